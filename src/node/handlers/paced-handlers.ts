import type { MessageContext } from "../../api/messages.ts";
import type { OwnedKey } from "../../api/owners.ts";
import type { StepOutcome, StepRequest } from "../../api/step-runner.ts";
import { HedgerowError } from "../../errors.ts";
import { copiedReply } from "../../messaging/handler-runner.ts";
import { RelayError } from "../../messaging/relay-error.ts";
import { HandlerPacer, hasAlarmWaitedTooLong } from "../../portable/messages/handler-pacer.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { keyMovedError } from "../../owners/step-errors.ts";

type Reply = ReturnType<typeof copiedReply>;
type KeyContext = MessageContext & OwnedKey;

/** Begins the library's handlers through a `HandlerPacer`. A handler that has waited begins only if it is still wanted. */
export class PacedHandlers {
  readonly #pacer: HandlerPacer;

  constructor(private readonly clock: Clock) {
    this.#pacer = new HandlerPacer(clock);
  }

  /** A broadcast is handled even if its sender has left. */
  runBroadcast(handle: () => Reply): Reply {
    return this.#runMessage(handle, () => {});
  }

  runSend(context: MessageContext, handle: () => Reply): Reply {
    return this.#runMessage(handle, () => context.signal.throwIfAborted());
  }

  runKey(context: KeyContext, handle: () => Reply): Reply {
    return this.#runMessage(handle, () => checkWanted(context));
  }

  runStep(
    { prefix, data, isQueued }: StepRequest,
    context: KeyContext,
    handle: () => Promise<StepOutcome>,
  ): StepOutcome | Promise<StepOutcome> {
    if (!this.#pacer.isQueuing) return this.#pacer.run(null, handle);
    const arrivedAt = this.clock.now();
    const isAttempt = data === null || isQueued === true;
    return this.#pacer.run(isAttempt ? prefix : null, () => {
      if (isAttempt && hasAlarmWaitedTooLong(this.clock.now() - arrivedAt, context.timeoutMs))
        throw new RelayError(alarmPostponedError());
      checkWanted(context);
      return handle();
    });
  }

  /** The next waiting handler begins before the reply's promise resolves, and may reuse the reply's buffer. */
  #runMessage(handle: () => Reply, check: () => void): Reply {
    if (!this.#pacer.isQueuing) return this.#pacer.run(null, handle);
    return this.#pacer.run(null, () => {
      check();
      return copiedReply(handle());
    });
  }
}

/** No handler has run, so the message may go to the key's next owner. */
function checkWanted({ key, heldForMs, signal }: KeyContext): void {
  if (heldForMs === 0 || signal.aborted) throw new RelayError(keyMovedError(key));
}

/** The code is that of an attached process's refusal. The attempt does not count. */
function alarmPostponedError(): HedgerowError {
  const problem =
    "the alarm or queued call is postponed, since other handlers block the event loop";
  return new HedgerowError("overloaded", `${problem}: shorten them, or lower maxConcurrentAlarms`);
}
