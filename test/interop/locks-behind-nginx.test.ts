// nginx sends each request to the next node. So two pods that renew at the same pace can each keep meeting one node.
import { expect, test } from "bun:test";
import { connect } from "../../src/client/node.ts";
import { until } from "../kit/wait.ts";
import { Cluster } from "../process/processes.ts";
import { POSTGRES } from "../process/stores.ts";
import { eventsOf } from "./client-trial/checks.ts";
import { DriverProcess, proxiesBefore } from "./client-trial/driver-process.ts";
import { DRIVERS } from "./client-trial/drivers.ts";
import { preparedDrivers } from "./client-trial/prepared-drivers.ts";
import { RealProxy } from "./proxy-kit.ts";

const PODS = ["pod1", "pod2"];
/** More than the 16 claims that have calls of their own. */
const LOCKS = 20;
const LEASE_MS = 10_000;
/** Half the time between two renewals. So the pods take turns, even if their timers are late. */
const STAGGER_MS = LEASE_MS / 18;
const PATIENCE_MS = 120_000;

const commandOf = preparedDrivers(DRIVERS);

const locksOf = (pod: string) => Array.from({ length: LOCKS }, (_, i) => `${pod}-${i}`);

/** The driver's work ends only at the lock's signal. */
async function holdLocks(pod: DriverProcess): Promise<void> {
  for (const name of locksOf(pod.name))
    void pod.call("Lock", { name, leaseMs: LEASE_MS, windDownMs: 1 }, PATIENCE_MS);
  const holdsAll = () => eventsOf(pod.events, "began").length === LOCKS;
  await until(`${pod.name} holds its locks`, holdsAll, PATIENCE_MS);
}

function lostBy(pods: readonly DriverProcess[]): string[] {
  return pods.flatMap(({ events }) => eventsOf(events, "ended").map(({ name }) => name));
}

// On SQLite, the frozen node could keep the whole database locked.
POSTGRES.describe("two pods behind nginx", () => {
  test.each(Object.keys(DRIVERS))(
    `%s: each keeps its ${LOCKS} locks while the follower is frozen`,
    async (language) => {
      await using stack = new AsyncDisposableStack();
      const store = await POSTGRES.make();
      const cluster = stack.use(await Cluster.start({ nodes: 2, lease: "60s", store }));
      const leader = await cluster.settled();
      const http = cluster.nodes.map(({ url }) => new URL(url).host);
      // The configuration needs backends for gRPC, which get no calls.
      const nginx = stack.use(await RealProxy.start("nginx", { http, grpc: http }));
      const toNginx = await proxiesBefore([new URL(nginx.url).host], stack);
      const pods = PODS.map((name) =>
        stack.use(new DriverProcess(commandOf(language), name, toNginx)),
      );
      const firstCalls = pods.map((pod) => pod.call("Get", { key: "k", limit: "1" }, PATIENCE_MS));
      expect(await Promise.all(firstCalls)).toMatchObject([{ ok: true }, { ok: true }]);
      await Promise.all(pods.map((pod, i) => Bun.sleep(i * STAGGER_MS).then(() => holdLocks(pod))));
      await Bun.sleep(LEASE_MS / 2); // the renewals find their pace
      expect(lostBy(pods), "before the fault").toEqual([]);

      for (const node of cluster.nodes) if (node !== leader) node.signal("SIGSTOP");
      await Bun.sleep(3 * LEASE_MS);

      for (const pod of pods) pod.requireRunning();
      expect(lostBy(pods)).toEqual([]);
      const rival = stack.use(connect(leader.url));
      const refusals = PODS.flatMap(locksOf).map((name) =>
        rival
          .lock(name, { leaseMs: LEASE_MS })
          .tryAcquire()
          .catch(({ code }) => code),
      );
      expect(new Set(await Promise.all(refusals))).toEqual(new Set(["taken"]));
    },
    5 * PATIENCE_MS,
  );
});
