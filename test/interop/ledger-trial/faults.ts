import { expect } from "bun:test";
import type { TcpProxy } from "../../kit/tcp-proxy.ts";
import type { Status } from "../../process/processes.ts";
import type { Pod, Service } from "../attach-trial/pod.ts";
import type { LedgerCall } from "./checks.ts";
import type { Attempt } from "./ledger-calls.ts";
import type { LedgerScene } from "./ledger-scene.ts";

/** Ends its own effect. Returns the attempts that were in progress when it began. Throws unless it has seen its effect. */
type LedgerFault = (scene: LedgerScene, pod: Pod) => Promise<Attempt[]>;

/** Kills a part of the pod, and waits until another pod runs one of its keys. */
async function killOwner(scene: LedgerScene, pod: Pod, kill: () => Promise<void>) {
  const ledger = await scene.untilServes(pod);
  const interrupted = scene.calls.openAttempts;
  await kill();
  expect((await scene.podOf(ledger))?.name).not.toBe(pod.name);
  return interrupted;
}

async function killNode(scene: LedgerScene, pod: Pod): Promise<Attempt[]> {
  const interrupted = await killOwner(scene, pod, () => pod.endNode("SIGKILL"));
  expect(await pod.node.exited(), "a signal has ended the node").toBeNull();
  return interrupted;
}

async function restartNode(scene: LedgerScene, pod: Pod): Promise<void> {
  pod.node.start();
  await scene.untilServes(pod);
}

/**
 * The pod's process makes a call. The proxy holds the response until the step is stored, and then breaks the connection.
 * The caller retries after an error.
 */
async function loseResponse(scene: LedgerScene, pod: Pod, proxy: TcpProxy): Promise<Attempt[]> {
  const { group, calls } = scene;
  const tryOnce = async (call: LedgerCall) => {
    const response = proxy.loseReplyTo(call.label);
    let [hasPassed, hasEnded] = [false, false];
    void response.passed.then(() => (hasPassed = true));
    const sent = calls.send(serviceOf(pod), call).finally(() => (hasEnded = true));
    await group.until(`${call.label} is stored`, () => hasEnded || scene.isStored(call));
    const isLost = hasPassed && !hasEnded;
    response.cut();
    const attempt = await sent;
    if (attempt.outcome !== "result") await calls.untilResult(call);
    return isLost ? [attempt] : null;
  };
  return await group.until("a response is lost", () =>
    tryOnce(calls.add(`lost-${calls.calls.length}`)),
  );
}

function serviceOf({ services }: Pod): Service {
  return services.at(-1) as Service;
}

export const loseNodeResponse: LedgerFault = (scene, pod) =>
  loseResponse(scene, pod, serviceOf(pod).proxy);

/** The faults after which some callers must see an unknown outcome. */
export const KILLS: Readonly<Record<string, LedgerFault>> = {
  async "a service is killed"(scene, pod) {
    const interrupted = await killOwner(scene, pod, () => serviceOf(pod).kill());
    expect(await serviceOf(pod).exited(), "SIGKILL has ended the process").toBe(137);
    await scene.group.addService(pod);
    await scene.untilServes(pod);
    return interrupted;
  },

  async "an owner that does not lead is killed"(scene, wanted) {
    const { group } = scene;
    const leader = await group.leader();
    const pod = [wanted, ...group.pods].find(({ node }) => node !== leader) as Pod;
    const interrupted = await killNode(scene, pod);
    await restartNode(scene, pod);
    return interrupted;
  },

  async "the leader is killed"(scene) {
    const { group } = scene;
    const leader = await group.leader();
    const pod = group.pods.find(({ node }) => node === leader) as Pod;
    const { token = "0" } = await group.call<Status>("Status", {});
    const interrupted = await killNode(scene, pod);
    await group.until("another node leads, with a greater token", async () => {
      const status = await (await group.leader()).status();
      return status?.isLeader && BigInt(status.token ?? 0) > BigInt(token);
    });
    await restartNode(scene, pod);
    return interrupted;
  },
};

export const LEDGER_FAULTS: Readonly<Record<string, LedgerFault>> = {
  ...KILLS,
  "a node's response is lost": loseNodeResponse,
  "the database's response to a commit is lost": (scene, pod) =>
    loseResponse(scene, pod, scene.relay),

  async "the database crashes and restarts"({ postgres, calls }) {
    const readStart = () => postgres.sql("SELECT pg_postmaster_start_time()::text");
    const before = await readStart();
    const interrupted = calls.openAttempts;
    await postgres.stop("SIGQUIT");
    await postgres.restart();
    expect(await readStart()).not.toEqual(before);
    return interrupted;
  },
};
