// Three nodes with `--workers` in network namespaces. One of them loses its link to the home of the only worker.
import { expect, test } from "bun:test";
import { describeUnless } from "../../kit/root.ts";
import { until } from "../../kit/wait.ts";
import {
  HostPostgres,
  missingFor,
  runOn,
  startOn,
  succeedsOn,
} from "../../repo/docs/without-kubernetes/host-programs.ts";
import { type Host, PrivateNetwork } from "../../repo/docs/without-kubernetes/private-network.ts";
import { BINARY } from "../processes.ts";
import { resumedAt, STEP_KINDS, Tallies } from "./tallies.ts";

const DATABASE = "postgres://hedgerow:secret@db.example/hedgerow";
/** Each node listens for clients only on its own host. */
const URL = "http://127.0.0.1:9090";

describeUnless(missingFor(), "a cut link between the leader and a service's only home", () => {
  test("the service's calls, alarms and queued calls go on, nothing is lost, and doctor names the link", async () => {
    const network = await PrivateNetwork.create();
    await HostPostgres.create(await network.addHost("db.example"), "hedgerow", "secret");
    const store = ["--store", `${DATABASE}?schema=hedgerow&sslmode=disable`];
    const startNode = async (name: string) => {
      const host = await network.addHost(name);
      const addresses = ["--peer-addr", `${host.address}:8080`, "--http-addr", "127.0.0.1:9090"];
      const actors = ["--workers", "--state-prefix", "tallies/", "--inbox", "tallies/"];
      startOn(host, [BINARY, "serve", ...addresses, ...actors, ...store]);
      await until(`${name} is ready`, () => succeedsOn(host, ["curl", "-sf", `${URL}/readyz`]));
      return host;
    };
    const leader = await startNode("leader");
    const home = await startNode("home");
    const third = await startNode("third");
    const tallies = new Tallies(DATABASE, home.within);
    await tallies.startService(URL);
    await tallies.startQueuing();
    await tallies.untilAllWork(URL, Date.now());

    const cut = (from: Host, to: Host) =>
      runOn(from, ["ip", "route", "add", "blackhole", to.address]);
    await Promise.all([cut(leader, home), cut(home, leader)]);
    const cutAt = Date.now();
    const since = cutAt + 1_000;
    const states = await tallies.untilAllWork(URL, since);
    const workedAt = Date.now();
    for (const kind of STEP_KINDS)
      console.log(`${kind}: works again after ${resumedAt(states, kind, since) - cutAt} ms`);
    await tallies.untilAllWork(URL, workedAt + 10_000);
    expect(tallies.calls.filter(({ sentAt, error }) => sentAt > workedAt && error)).toEqual([]);

    const doctor = startOn(third, [BINARY, "doctor", ...store]);
    expect(await doctor.ended()).toBe(1);
    const link = `${leader.address}:8080 does not reach the workers of ${home.address}:8080`;
    expect(doctor.stdout).toContain(link);
    await tallies.finishQueuing();
    expect(await tallies.findLosses(URL)).toEqual([]);
  }, 300_000);
});
