import { expect } from "bun:test";
import { type Duration, expectWithin, markTimed, Stopwatch } from "../kit/real-time.ts";
import { type Namespace, type Pod, poll } from "./cluster/namespace.ts";
import { backendsOf, silence } from "./cluster/network.ts";
import { HEDGEROW_IMAGE } from "./images.ts";
import { LANGUAGES, SERVICE_IMAGE, servicesOf, startClients, stopClients } from "./load.ts";
import { checkLoad } from "./load-checks.ts";
import { applyManifest, deployNodes, WITH_DEMO_REPLIES, GUIDE_IMAGES } from "./manual-steps.ts";
import { describeInPods } from "./scenario.ts";

const ONE_NODE = `${WITH_DEMO_REPLIES}replicas: [{ name: hedgerow, count: 1 }]`;
/** A client must not retry these calls once a node may have them. */
const NOT_RETRIED = ["send", "broadcast", "publish"];
/** The promised 10 s, and one period of the readiness probe. */
const READY_WITHIN_MS = 15_000;
/** Time for the kubelet to restart a container whose startup probe has failed. */
const RESTART_MS = 15_000;

/** Starts three nodes, and clients that are all connected to the first. Returns that node's pod. */
async function connectClientsToOnePod(namespace: Namespace, role: string): Promise<Pod> {
  await deployNodes(namespace, ONE_NODE);
  const [first] = (await namespace.pods()) as [Pod];
  await startClients(namespace);
  await namespace.scale(3);
  const hedgerow = (...words: string[]) =>
    namespace.kubectl("exec", first.name, "--", "/hedgerow", ...words);
  if (role === "follower") await hedgerow("leader", "step-down");
  expect(await hedgerow("status")).toMatch(new RegExp(`^${first.ip}:8080 .* ${role} `, "m"));
  const clients = await namespace.pods("client");
  expect(clients).toHaveLength(LANGUAGES.length);
  for (const client of clients) {
    const backends = await backendsOf(namespace.cluster, client);
    console.log(`${client.name} has connections to ${backends}; the ${role} ${first.ip} vanishes`);
    expect(backends).toContain(first.ip);
  }
  return first;
}

/** Waits until so many pods have started a container. */
async function untilStarted(namespace: Namespace, count: number): Promise<void> {
  await poll(
    `${count} pods have started`,
    () => new Set(namespace.logs().map(({ pod }) => pod)).size === count,
  );
}

/** The longest time that a startup probe of the namespace allows. */
async function startupLimitMs(namespace: Namespace): Promise<number> {
  const probes: { periodSeconds: number; failureThreshold: number }[] = JSON.parse(
    await namespace.kubectl("get", "pods", "-o", "jsonpath-as-json={..startupProbe}"),
  );
  expect(probes).not.toBeEmpty();
  return Math.max(...probes.map((probe) => probe.periodSeconds * probe.failureThreshold * 1_000));
}

/** By pod: the time from now until it is ready. */
async function timesUntilReady(namespace: Namespace): Promise<Map<string, Duration>> {
  const stopwatch = new Stopwatch();
  const times = new Map<string, Duration>();
  await poll("all pods are ready", async () => {
    const pods = await namespace.pods();
    for (const { name, isReady } of pods)
      if (isReady && !times.has(name)) times.set(name, stopwatch.read());
    return times.size === pods.length;
  });
  return times;
}

describeInPods("faults", (scenario) => {
  for (const role of ["leader", "follower"]) {
    scenario(
      `when the pod of a ${role} vanishes, its clients keep their locks, and their watches miss nothing`,
      async (namespace) => {
        const victim = await connectClientsToOnePod(namespace, role);
        await silence(namespace.cluster, victim);
        await namespace.kubectl(
          "wait",
          `pod/${victim.name}`,
          "--for=condition=Ready=false",
          "--timeout=5m",
        );
        await namespace.kubectl("delete", `pod/${victim.name}`, "--wait=false");
        await stopClients(namespace);
        expect(checkLoad(namespace, NOT_RETRIED)).toEqual([]);
        for (const { events } of servicesOf(namespace)) {
          for (const kind of NOT_RETRIED)
            expect(events("called").findLast((call) => call.kind === kind)).toMatchObject({
              error: "",
            });
        }
      },
    );
  }

  markTimed(() => {
    scenario(
      "pods that start during a database outage beyond their startup probe's limit are not restarted, and are ready soon after it",
      async (namespace, database) => {
        const { withHttp, withProbes } = GUIDE_IMAGES;
        await namespace.cluster.load(SERVICE_IMAGE, withHttp, withProbes);
        await deployNodes(namespace, ONE_NODE);

        await database.stop();
        await namespace.kubectl("scale", "deployment/hedgerow", "--replicas=2");
        const library = "--mode library --replicas 1 --service-image";
        await applyManifest(
          namespace,
          `${library} ${withHttp.name} --name http --http --new-tokens`,
        );
        await applyManifest(namespace, `${library} ${withProbes.name} --name probes`);
        await untilStarted(namespace, 4); // the next three pods need consecutive addresses
        const images = `--image ${HEDGEROW_IMAGE.name} --service-image ${SERVICE_IMAGE.name}`;
        await applyManifest(
          namespace,
          `--mode attach --shards 251 ${images} --name attached --new-tokens`,
        );
        await untilStarted(namespace, 7);

        const outageMs = (await startupLimitMs(namespace)) + RESTART_MS;
        await Bun.sleep(outageMs);
        expect(namespace.restartedContainers()).toEqual([]);
        expect((await namespace.pods()).filter(({ isReady }) => isReady)).toEqual([]);
        expect(namespace.podsThatLogged(/waiting for the database/).size).toBe(6);

        await database.start();
        const times = await timesUntilReady(namespace);
        for (const [pod, { ms }] of times)
          console.log(
            `${pod} is ready ${Math.round(ms)} ms after an outage of over ${outageMs} ms`,
          );
        expect(namespace.restartedContainers()).toEqual([]);
        await poll("a service has attached in each language", () =>
          LANGUAGES.every((language) =>
            servicesOf(namespace).some((service) => service.language === language),
          ),
        );
        for (const [pod, time] of times) expectWithin(`${pod} is ready`, time, READY_WITHIN_MS);
      },
    );
  });
});
