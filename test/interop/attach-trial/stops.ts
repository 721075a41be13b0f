// Planned and unplanned stops of services: promises 36 and 37.
import { type Duration, Stopwatch } from "../../kit/real-time.ts";
import type { AttachTrial } from "./attach-trial.ts";
import { KEYS, longestVacancyMs, type SentMessage } from "./checks.ts";
import { victimOf } from "./faults.ts";

/** What a node logs if an attachment or its own lease expires. */
const EXPIRY =
  /.*(stopped renewing|not renewed in time|it will expire|cannot close the session).*/g;

/** Evidence of expired leases: lines of the nodes' logs, and a task that had no holder for half a lease. */
export function expiriesOf(trial: AttachTrial, leaseMs: number): string[] {
  const vacancyMs = longestVacancyMs(trial.services);
  const lines = trial.pods.flatMap(({ node }) => node.stderr.match(EXPIRY) ?? []);
  return vacancyMs < leaseMs / 2 ? lines : [...lines, `no holder for ${vacancyMs} ms`];
}

/** Replaces each pod, and checks safety. Returns the messages that have failed meanwhile, also at one member. */
export async function restartPods(trial: AttachTrial): Promise<SentMessage[]> {
  const since = Date.now();
  for (const pod of [...trial.pods]) {
    await trial.addPod();
    await pod.stop();
  }
  await trial.load.settled();
  await trial.expectNoViolation("a rolling restart");
  const messages = trial.load.messages.filter(({ sentAt }) => sentAt >= since);
  const failed = messages.filter(
    ({ outcome, failed = [] }) => outcome !== "ok" || failed.length > 0,
  );
  const vacancy = `no holder for up to ${longestVacancyMs(trial.services)} ms`;
  console.log(`restart: ${failed.length} of ${messages.length} messages failed, ${vacancy}`);
  return failed;
}

/** Kills the owner of a key, and checks safety. Returns the time until all keys are served again. */
export async function killOwner(trial: AttachTrial): Promise<Duration> {
  const { service } = await victimOf(trial, KEYS[0] as string);
  const stopwatch = new Stopwatch();
  await service.kill();
  const isServed = async (key: string) =>
    (await trial.load.send("SendToOwner", key))?.outcome === "ok";
  await Promise.all(KEYS.map((key) => trial.until(`${key} is served`, () => isServed(key))));
  const duration = stopwatch.read();
  console.log(`kill -9: all keys are served after ${Math.round(duration.ms)} ms`);
  await trial.expectNoViolation("kill -9");
  return duration;
}
