// A hosted platform starts a second instance of the only node, and switches its proxy. The instances share only the
// database, and the old one keeps running.
import { expect } from "bun:test";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { temporaryFolder } from "../../kit/at-end.ts";
import { expectWithin, realTimeTests, Stopwatch } from "../../kit/real-time.ts";
import { describeUnless } from "../../kit/root.ts";
import { until } from "../../kit/wait.ts";
import {
  HostPostgres,
  missingFor,
  startOn,
  succeedsOn,
} from "../../repo/docs/without-kubernetes/host-programs.ts";
import { type Host, PrivateNetwork } from "../../repo/docs/without-kubernetes/private-network.ts";
import { BINARY } from "../processes.ts";
import { resumedAt, STEP_KINDS, Tallies } from "./tallies.ts";

const BOUND_MS = 15_000;
/** A step that began this soon after the switch may still be the old instance's. */
const SWITCH_MS = 200;
const DATABASE = "postgres://hedgerow:secret@db.example/hedgerow";
const URL = "http://127.0.0.1:9090";
const TOKEN = "a".repeat(64);
const VARIABLES = {
  HEDGEROW_STORE: `${DATABASE}?schema=hedgerow&sslmode=disable`,
  HEDGEROW_HTTP_ADDR: ":9090",
  HEDGEROW_PEER_ADDR: "127.0.0.1:0",
  HEDGEROW_WORKERS: "true",
  HEDGEROW_STATE_PREFIX: "tallies/",
  HEDGEROW_INBOX: "tallies/",
  HEDGEROW_CLIENT_TOKENS: `rw ${TOKEN}`,
};

/** Starts HAProxy before the instances, of which it uses the first. Returns the function that switches to another. */
async function startProxy(host: Host, instances: readonly Host[]) {
  const folder = await temporaryFolder();
  const [file, socket] = [join(folder, "haproxy.cfg"), join(folder, "admin.sock")];
  const servers = instances.map(
    ({ address }, i) => `  server instance${i} ${address}:9090 ${i === 0 ? "" : "disabled"}\n`,
  );
  await Bun.write(
    file,
    `global
  stats socket ${socket} level admin
listen hedgerow
  bind 127.0.0.1:9090
  mode http
  timeout connect 5s
  timeout client 50s
  timeout server 50s
  http-request set-header authorization "Bearer ${TOKEN}"
${servers.join("")}`,
  );
  startOn(host, ["haproxy", "-f", file]);
  await until("the proxy responds", () => succeedsOn(host, ["curl", "-sf", `${URL}/readyz`]));
  return async (from: number, to: number) => {
    const admin = connect(socket);
    admin.write(`enable server hedgerow/instance${to}; disable server hedgerow/instance${from}\n`);
    expect((await text(admin)).trim()).toBe("");
  };
}

describeUnless(missingFor("haproxy"), "one node behind a platform's proxy", () => {
  realTimeTests(300_000)(
    "a rollout with two isolated instances and its undoing lose nothing, and all steps work again within 15 s of each switch",
    async () => {
      const network = await PrivateNetwork.create();
      await HostPostgres.create(await network.addHost("db.example"), "hedgerow", "secret");
      const service = await network.addHost("service");
      const old = await network.addHost("old", { isIsolated: true });
      const next = await network.addHost("next", { isIsolated: true });
      const deploy = async (host: Host) => {
        startOn(host, [BINARY, "serve"], VARIABLES);
        const probe = ["curl", "-sf", `http://${host.address}:9090/livez`];
        await until("the instance is live", () => succeedsOn(service, probe));
      };
      await deploy(old);
      const switchProxy = await startProxy(service, [old, next]);
      const tallies = new Tallies(DATABASE, service.within);
      for (let i = 0; i < 2; i++) await tallies.startService(URL);
      await tallies.startQueuing();
      await tallies.untilAllWork(URL, Date.now());
      await deploy(next);

      const durations = [];
      for (const [from, to] of [
        [0, 1],
        [1, 0],
      ] as const) {
        await switchProxy(from, to);
        const [switchedAt, stopwatch] = [Date.now(), new Stopwatch()];
        const since = switchedAt + SWITCH_MS;
        const states = await tallies.untilAllWork(URL, since);
        for (const kind of STEP_KINDS) {
          const ms = resumedAt(states, kind, since) - switchedAt;
          console.log(`instance ${to}, ${kind}: works again after ${ms} ms`);
          durations.push({ kind, ...stopwatch.read(), ms });
        }
        const workedAt = Date.now();
        await tallies.untilAllWork(URL, workedAt + 5_000);
        expect(tallies.calls.filter(({ sentAt, error }) => sentAt > workedAt && error)).toEqual([]);
      }

      await tallies.finishQueuing();
      expect(await tallies.findLosses(URL)).toEqual([]);
      console.log(`${tallies.calls.length} calls, which failed with`, new Set(tallies.failures));
      for (const duration of durations) expectWithin(duration.kind, duration, BOUND_MS);
    },
  );
});
