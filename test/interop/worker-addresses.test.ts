// Workers in each language that have the addresses of all nodes, and no balancer. The long form has each fault at each node.
import { expect, test } from "bun:test";
import { connect } from "hedgerow/client";
import { LONG } from "../kit/long.ts";
import { freePort } from "../kit/ports.ts";
import { until } from "../kit/wait.ts";
import type { Node } from "../process/processes.ts";
import { POSTGRES } from "../process/stores.ts";
import { preparedDrivers } from "./client-trial/prepared-drivers.ts";
import { CounterService, startCounterNodes } from "./counter-service/counter-service.ts";
import { COUNTER_DRIVERS } from "./counter-service/drivers.ts";

const TIMEOUT_MS = 600_000;
const RECOVERY_MS = 120_000;
const LANGUAGES = LONG ? Object.keys(COUNTER_DRIVERS) : ["Node", "Python with asyncio", "Go"];
/** Each fault with its node. Workers begin at the first address, so the first fault hits their home. */
const FAULTS: readonly (readonly [NodeJS.Signals, number])[] = LONG
  ? (["SIGSTOP", "SIGKILL", "SIGTERM"] as const).flatMap((signal) =>
      [0, 1, 2].map((node) => [signal, node] as const),
    )
  : [["SIGSTOP", 0]];

const commandOf = preparedDrivers(COUNTER_DRIVERS);

function servicesAt(urls: readonly string[]): CounterService[] {
  return LANGUAGES.map((name, i) => new CounterService(name, commandOf(name), i, urls));
}

/** Waits until a new call to this node has run in each worker. A call that meets the fault itself may fail. */
async function untilAllServe(services: readonly CounterService[], { url }: Node): Promise<void> {
  await using client = connect(url, { timeoutMs: 2_000 });
  const serve = async (service: CounterService) => {
    let lastError: unknown;
    const add = () =>
      client
        .sendToOwner(service.prefix + crypto.randomUUID(), '{"method":"add","args":[]}')
        .catch((error: unknown) => {
          lastError = error;
        });
    await until(`${service.name} serves`, add, RECOVERY_MS).catch((cause: unknown) => {
      throw new Error(`${lastError}\n${service.stderr}`, { cause });
    });
  };
  await Promise.all(services.map(serve));
}

POSTGRES.describe("a process with several addresses", () => {
  test(
    "goes on as a worker while any one of its nodes is paused, killed or stopped",
    async () => {
      const cluster = await startCounterNodes(3, "3s", ["--workers"]);
      const urls = cluster.nodes.map(({ url }) => url);
      const services = servicesAt(urls);
      await Promise.all(services.map((service) => service.attached()));
      await untilAllServe(services, cluster.nodes[0] as Node);
      for (const [signal, index] of FAULTS) {
        const node = cluster.nodes[index] as Node;
        const began = performance.now();
        node.signal(signal);
        if (signal !== "SIGSTOP") await node.exited();
        await untilAllServe(services, cluster.nodes.at(index - 1) as Node);
        const ms = Math.round(performance.now() - began);
        console.log(`${signal} at node ${index}: all workers serve after ${ms} ms`);
        if (!LONG) return;
        if (signal === "SIGSTOP") node.signal("SIGCONT");
        else node.start();
        await cluster.settled();
      }
    },
    TIMEOUT_MS,
  );

  test(
    "is refused by sidecars, and attaches past a silent address, a closed one and a sidecar",
    async () => {
      const [sidecars, shared] = await Promise.all([
        startCounterNodes(1, "60s", ["--attach"]),
        startCounterNodes(1, "60s", ["--workers"]),
      ]);
      const [sidecar, node] = [...sidecars.nodes, ...shared.nodes] as [Node, Node];
      using silent = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
      const useless = [silent.port, freePort()].map((port) => `http://127.0.0.1:${port}`);
      const refused = servicesAt([sidecar.url, sidecar.url.replace("127.0.0.1", "localhost")]);
      const workers = servicesAt([...useless, sidecar.url, node.url]);
      await Promise.all(workers.map((worker) => worker.attached()));
      for (const service of refused)
        expect(await service.refusal()).toMatch(
          /several addresses is a worker, but \S+ takes none: give all nodes --workers, or \w+ only the URL of the node beside/,
        );
    },
    TIMEOUT_MS,
  );
});
