import { ConditionVariable } from "../../concurrency/condition-variable.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import type { InboxStore } from "../../store/inbox-ports.ts";
import type { CallSender } from "./call-sender.ts";
import { type Drainer, type DrainerOptions, STAND_IN } from "./drainer.ts";
import { feedKeys } from "./key-feed.ts";
import { type RunTarget, KeyRunner } from "./key-runner.ts";

/** Maximum keys of a prefix that the stand-in runs at once. */
export const STAND_IN_KEYS = 256;
/**
 * After a call that cannot run, its key still counts towards `STAND_IN_KEYS` for this many milliseconds. An owner of
 * 0.10.0 rewrites the row at each request, so a million such calls must not be sent at full speed.
 */
const IDLE_MS = 1_000;

interface StandInOptions extends Pick<DrainerOptions, "clock" | "onError"> {
  readonly runtime: Pick<Runtime, "clock" | "random">;
  readonly signal: AbortSignal;
  readonly inbox: Pick<InboxStore, "nextCalls">;
  readonly sender: Pick<CallSender, "send">;
}

/** Runs the keys of the owners that take none from this drainer, with a request for each call, until the signal aborts. */
export function standIn(drainer: Drainer, options: StandInOptions): void {
  const { clock, signal, sender } = options;
  const target: RunTarget = {
    has: (key) => drainer.needsStandIn(key),
    capacityOf: () => STAND_IN_KEYS,
    admits: () => true,
    async run(key, call, previousId) {
      const { isDone, pauseMs } = await sender.send(key, call, previousId);
      if (pauseMs === 0) return { isDone, pauseMs };
      await new ConditionVariable(clock).wait(IDLE_MS, signal);
      return { isDone, pauseMs: Math.max(0, pauseMs - IDLE_MS) };
    },
  };
  const runner = new KeyRunner({ ...options, target });
  void feedKeys({ ...options, owner: STAND_IN, runner, take: (request) => drainer.take(request) });
}
