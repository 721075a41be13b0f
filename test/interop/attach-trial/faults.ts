import { PERFECT } from "../../kit/tcp-proxy.ts";
import type { Prng } from "../../simulation/world/prng.ts";
import type { AttachTrial } from "./attach-trial.ts";
import type { Service } from "./pod.ts";

/** The process that works on a task. */
export interface Victim {
  readonly service: Service;
  /** Waits until another process works on that task. */
  readonly replaced: () => Promise<Service>;
}

/** Acts on the victim or its pod, and ends its own effect. */
export type AttachFault = (
  trial: Pick<AttachTrial, "addPod" | "addService">,
  victim: Victim,
  prng: Prng,
) => Promise<void>;

/** The shortest lease. */
export const LEASE_MS = 2_000;
/** Less than a renewal's timeout, which is half of the lease. */
const RESPONSE_DELAY_MS = 750;

export async function victimOf(trial: AttachTrial, task: string): Promise<Victim> {
  const service = await trial.holder(task);
  return { service, replaced: () => trial.holder(task, service) };
}

/** A client that counts from the response works beside the next holder. So does any client if its node does not wait. */
export async function stopWithoutConfirmation({ service, replaced }: Victim): Promise<void> {
  service.proxy.responseDelayMs = RESPONSE_DELAY_MS;
  await Bun.sleep(RESPONSE_DELAY_MS);
  service.proxy.dropsRequests = true;
  await service.pod.endNode("SIGTERM");
  await replaced();
  service.pod.node.start();
  service.reconnect();
}

export const ATTACH_FAULTS: Readonly<Record<string, AttachFault>> = {
  async "the process is killed"(trial, { service, replaced }, prng) {
    await service.kill();
    // A restart comes before or after the end of the attachment.
    if (prng.chance(0.5)) await replaced();
    await trial.addService(service.pod);
  },

  async "the node is killed"(_, { service, replaced }, prng) {
    await service.pod.endNode("SIGKILL");
    if (prng.chance(0.5)) await replaced();
    service.pod.node.start();
  },

  async "the process is paused"(_, { service, replaced }) {
    service.signal("SIGSTOP");
    await replaced();
    service.signal("SIGCONT");
  },

  async "the node is paused"(_, { service, replaced }) {
    service.pod.node.signal("SIGSTOP");
    await replaced();
    service.pod.node.signal("SIGCONT");
  },

  async "the process is cut off from its node"(_, { service, replaced }) {
    service.proxy.blackHole();
    await replaced();
    service.proxy.heal(); // its connections stay silent
  },

  async "a proxy delays and breaks"(_, { service }) {
    service.proxy.quality = { delayMs: 150, lost: 0.05, broken: 0.03 };
    await Bun.sleep(LEASE_MS / 2);
    service.proxy.breakAll();
    await Bun.sleep(LEASE_MS / 2);
    service.proxy.quality = PERFECT;
  },

  "responses come late, then requests are lost and the node stops": (_, victim) =>
    stopWithoutConfirmation(victim),

  async "a pod joins, and another leaves"(trial, { service }) {
    await trial.addPod();
    await service.pod.stop();
  },

  async "the active one of three workers ends"(trial, { service, replaced }, prng) {
    const [, spare] = await Promise.all([
      trial.addService(service.pod),
      trial.addService(service.pod),
    ]);
    await (prng.chance(0.5) ? service.kill() : service.stop());
    await replaced();
    await spare.stop();
  },
};
