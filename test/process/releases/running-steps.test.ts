// The last release knows neither the view of running steps nor the link in an alarm's row.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { attach, connect } from "../../../src/client/node.ts";
import { actor, method, silentLogger } from "../../../src/index.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { Collector } from "../../kit/observe/collector.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import { STALL_PROOF, start } from "../../kit/started.ts";
import { until } from "../../kit/wait.ts";
import { untilShardsShared } from "../shared-shards.ts";

const LONG = { timeoutMs: 600_000 };

test("the last release fires the linked alarms of this version, and commands work at either node of a mixed cluster", async () => {
  const folder = await temporaryFolder();
  const store = `sqlite:${join(folder, "hedgerow.db")}`;
  const fired: string[] = [];
  const released = Promise.withResolvers<void>();
  let isRolledBack = false;
  const fire = (name: string) => () => {
    if (!isRolledBack) throw new Error("not yet");
    fired.push(name);
  };
  const Plan = actor({
    prefix: "plans/",
    initial: {},
    methods: {
      start: method((_, step) => {
        step.setAlarm(0);
        step.setAlarm(0, "charge");
      }),
      wait: method(() => {
        fired.push("wait");
        return released.promise;
      }),
    },
    alarms: { charge: { longestPauseMs: 1_000, run: fire("charge") } },
    onAlarm: fire("plain"),
  });
  using collector = new Collector();
  const traced = await start({
    ...{ ...STALL_PROOF, store, address: "127.0.0.1:0", shards: 31, actors: [Plan] },
    ...{ otlpEndpoint: collector.url, logger: silentLogger },
  });
  await traced.actor(Plan, "7").with(LONG).start();
  for (const root of ["__alarms/", "__timers/"])
    expect((await traced.get(`${root}plans/7`))[0]?.value).toContain('"setBy":"00-');
  await traced.stop();

  isRolledBack = true;
  const flags = ["--store", store, "--workers", "--shards", "31"];
  const older = await serve(folder, flags, [await LAST_RELEASE.binary()]);
  const worker = await attach(older.url, { ...LONG, actors: [Plan] });
  atEnd(() => worker.close());
  await until("both alarms have fired", () => fired.length === 2);

  const newer = await serve(folder, flags);
  await untilShardsShared(newer.url, 2);
  const client = connect(newer.url, LONG);
  atEnd(() => client.close());
  const waiting = client.actor(Plan, "7").wait();
  atEnd(() => {
    released.resolve();
    return waiting;
  });
  await until("the method runs", () => fired.includes("wait"));
  for (const argv of [["status"], ["alarms"], ["actor", "show", "plans/7"]]) {
    const atOlder = await cli([...argv, "--server", older.url]);
    expect(atOlder.code).toBe(0);
    expect(atOlder.stdout + atOlder.stderr).not.toContain("warning");
    const { code, stdout } = await cli([...argv, "--server", newer.url]);
    expect(code).toBe(0);
    expect(stdout).not.toContain("waits for a worker");
    if (argv[0] !== "alarms") expect(stdout).toContain(`the steps at ${older.peer} are not shown`);
  }
});
