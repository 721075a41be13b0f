import { isError } from "../errors.ts";
import type { Clock } from "./runtime.ts";
import {
  endBySignal,
  isIgnored,
  SAME_SIGNAL_MS,
  type StopSignal,
  signalExitListeners,
} from "./signals.ts";

/** Maximum milliseconds of a stop before the signal ends the process anyway. Docker kills a container after 10 s. */
const STOP_LIMIT_MS = 8_000;
/** Milliseconds after a stop within which a program sees the errors of its ended calls. */
const ERRORS_MS = 100;
const UNCAUGHT = ["uncaughtException", "unhandledRejection"] as const;

/** State of all of Hedgerow's listeners. A process may have nodes and clients, and several copies of this module. */
interface AllListeners {
  /** The functions that listen for signals. */
  readonly functions: WeakSet<object>;
  /** The listeners that have got a signal, and whose stop has not ended. */
  readonly stopping: Set<object>;
}

const ALL_LISTENERS = Symbol.for("hedgerow.signal-listeners");

function allListeners(): AllListeners {
  const shared = globalThis as { [ALL_LISTENERS]?: AllListeners };
  shared[ALL_LISTENERS] ??= { functions: new WeakSet(), stopping: new Set() };
  return shared[ALL_LISTENERS];
}

/** Whether a function that listens for a signal is the program's or its framework's. */
export function isProgramListener(listener: object): boolean {
  return !allListeners().functions.has(listener);
}

/** Whether the program listens for `signal`, and so decides when the process ends. */
export function programListens(signal: StopSignal): boolean {
  return (
    globalThis.process.listeners(signal).filter(isProgramListener).length > signalExitListeners()
  );
}

/** Listens for the signals that ask a process to end, for its nodes or its clients, and ends the process after their stop. */
export class SignalListener {
  #signaledAt: number | null = null;

  constructor(
    private readonly clock: Clock,
    private readonly signals: readonly StopSignal[],
    private readonly onSignal: (signal: StopSignal) => void,
  ) {
    allListeners().functions.add(onSignal);
  }

  /** A listener that runs `first` also finds the program's listeners of `process.once`, which are removed when they run. */
  listen(order: "first" | "last"): void {
    const { process } = globalThis;
    const listener = this.onSignal as NodeJS.SignalsListener;
    for (const signal of this.signals.filter((each) => !isIgnored(each))) {
      if (order === "first") process.prependListener(signal, listener);
      else process.on(signal, listener);
    }
  }

  unlisten(): void {
    for (const signal of this.signals) globalThis.process.off(signal, this.onSignal);
  }

  /**
   * At the first signal runs `stop`, and then ends the process. A second signal ends it at once, and so does a stop that
   * takes `extraMs` longer than STOP_LIMIT_MS.
   */
  stopAndEnd(signal: StopSignal, stop: () => Promise<void>, extraMs: number): void {
    const now = this.clock.now();
    if (this.#signaledAt === null) {
      this.#signaledAt = now;
      allListeners().stopping.add(this);
      this.clock.schedule(STOP_LIMIT_MS + extraMs, () => this.#end(signal));
      void stop().then(() => this.#end(signal));
    } else if (now - this.#signaledAt >= SAME_SIGNAL_MS) {
      this.#end(signal);
    }
  }

  /** The last listener whose stop ends also ends the process. */
  #end(signal: StopSignal): void {
    const { stopping } = allListeners();
    this.unlisten();
    stopping.delete(this);
    if (stopping.size === 0) endBySignal(signal);
  }
}

/**
 * Runs all `stops` at once, and handles the process's uncaught errors meanwhile. A stop fails the program's calls, and
 * their errors would otherwise end the process before the stop is complete. Never rejects.
 */
export async function stopDespiteErrors(
  clock: Clock,
  stops: readonly (() => Promise<void>)[],
): Promise<void> {
  const { process } = globalThis;
  for (const event of UNCAUGHT) process.on(event, printUnlessInterrupted);
  await Promise.allSettled(stops.map((stop) => stop()));
  clock.schedule(ERRORS_MS, () => {
    for (const event of UNCAUGHT) process.off(event, printUnlessInterrupted);
  });
}

/** Node's own functions wrap the reason of an aborted signal in an AbortError. */
function printUnlessInterrupted(error: unknown): void {
  const reason = isError(error) && error.name === "AbortError" ? error.cause : error;
  // Compares by name, since each copy of the module has its own class.
  if (!(isError(reason) && reason.name === "HedgerowError")) console.error(error);
}
