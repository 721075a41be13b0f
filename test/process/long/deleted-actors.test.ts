// What stays of a deleted actor in the tables themselves. Each test waits for the leader's trimming, which takes minutes.
import { Database } from "bun:sqlite";
import { expect, spyOn, test } from "bun:test";
import { join } from "node:path";
import { actor, type Hedgerow, method, silentLogger } from "../../../src/index.ts";
import * as system from "../../../src/runtime/system.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { findFakeTime, PostgresServer } from "../../kit/postgres/server.ts";
import { STALL_PROOF, start } from "../../kit/started.ts";
import { until } from "../../kit/wait.ts";
import { Subscription } from "../subscriptions.ts";

const NAME = "a deleted actor leaves no row after the retention and the trimming";
const TIMEOUT_MS = 420_000;
const DAY_MS = 86_400_000;
/** The steps run with a clock that lags by this much, so their tombstones are older than the hour for which they stay. */
const LAG_SECONDS = 7_200;

const Reminded = actor({
  ...Subscription,
  methods: { ...Subscription.methods, remind: method((_sub, step) => step.setAlarm(DAY_MS)) },
  onAlarm() {},
});

/** Returns the key of each row in the tables of keys. */
type ReadKeys = () => Promise<string[]>;

function startNode(store: string): Promise<Hedgerow> {
  const local = { address: "127.0.0.1:0", tls: "none", logger: silentLogger } as const;
  return start({ ...STALL_PROOF, ...local, store, shards: 3, actors: [Reminded] });
}

/** Gives three actors each kind of row. A step deletes one of them, and a direct write another. */
async function liveAndDelete(store: string): Promise<void> {
  const node = await startNode(store);
  for (const id of ["gone-by-step", "gone-directly", "kept"]) {
    const sub = node.actor(Reminded, id);
    await sub.with({ id: "event-1", idTtl: id === "kept" ? "1d" : "1s" }).pay(5);
    await sub.start(DAY_MS);
    await sub.remind();
  }
  await node.actor(Reminded, "gone-by-step").remove();
  await node.delete("subs/gone-directly");
  const haveExpired = async () =>
    (await node.list({ prefix: "__calls/subs/gone" })).entries.length === 0;
  await until("the results of the calls expire", haveExpired);
  await node.stop();
}

async function expectErasure(store: string, readKeys: ReadKeys): Promise<void> {
  /** The distinct texts before `subs/ID` in the keys. */
  const rootsOf = async (id: string) => {
    const own = (await readKeys()).filter((key) => key.includes(`subs/${id}`));
    return [...new Set(own.map((key) => key.slice(0, key.indexOf("subs/"))))].sort();
  };
  const roots = ["", "__alarms/", "__calls/", "__timers/"];
  expect(await rootsOf("gone")).toEqual(expect.arrayContaining(roots));

  await using _ = await startNode(store);
  const deadline = performance.now() + TIMEOUT_MS - 60_000;
  while ((await rootsOf("gone")).length > 0 && performance.now() < deadline) await Bun.sleep(1_000);
  expect(await rootsOf("gone")).toEqual([]);
  expect(await rootsOf("kept")).toEqual(expect.arrayContaining(roots));
}

test(
  `on SQLite ${NAME}`,
  async () => {
    const path = join(await temporaryFolder(), "hedgerow.db");
    const { clock, random } = system.systemRuntime();
    const wallMicros = () => clock.wallMicros() - LAG_SECONDS * 1e6;
    {
      using lagging = spyOn(system, "systemRuntime");
      lagging.mockReturnValue({ clock: { ...clock, wallMicros }, random });
      await liveAndDelete(`sqlite:${path}`);
    }
    await expectErasure(`sqlite:${path}`, async () => {
      using database = new Database(path, { readonly: true });
      return database.query("SELECT key FROM logtable").values().map(String);
    });
  },
  TIMEOUT_MS,
);

describeWithPostgres("on PostgreSQL", () => {
  test.skipIf(findFakeTime() === null)(
    NAME,
    async () => {
      await using server = await PostgresServer.start();
      await server.stop("SIGINT");
      await server.restart(LAG_SECONDS);
      await liveAndDelete(server.url);
      await server.stop("SIGINT");
      await server.restart();
      await expectErasure(server.url, async () => {
        const query = "SELECT key FROM logtable UNION ALL SELECT key FROM logtable_keys";
        return (await server.sql(query)).map(({ key }) => String(key));
      });
    },
    TIMEOUT_MS,
  );
});
