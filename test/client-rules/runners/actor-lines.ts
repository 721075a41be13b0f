import type { ActorInfo } from "../../../src/client/index.ts";

/** The result of the call `inspectActor`. */
export function actorLines(info: ActorInfo): string {
  return [
    [info.key, info.state, info.owner, info.hasMoreQueuedCalls, info.unreportedNodes.join()],
    ...info.alarms.map((a) => [a.name, a.phase, a.time?.getUTCFullYear(), a.attempts, a.error]),
    ...info.activities.map((a) => [
      a.id,
      a.name,
      a.phase,
      a.startedAt.getUTCFullYear(),
      a.time?.getUTCFullYear(),
      a.attempts,
      a.error,
      a.isCanceled,
      a.worker,
    ]),
    ...info.queuedCalls.map((c) => [
      c.id,
      c.message,
      c.phase,
      c.queuedAt.getUTCFullYear(),
      c.attempts,
      c.error,
    ]),
    ...info.running.map((s) => [
      s.kind,
      s.name,
      s.stage,
      s.worker,
      s.ageMs / 1e3,
      s.waitingCalls,
      s.isAbandoned,
    ]),
  ]
    .map((fields) => fields.join("|"))
    .join("\n");
}
