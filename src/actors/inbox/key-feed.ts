import { ConditionVariable } from "../../concurrency/condition-variable.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import { WAIT_MS } from "./call-rules.ts";
import type { KeyRunner } from "./key-runner.ts";
import { type KeyRequest, type NamedKeys, type PrefixDemand, SWEPT_KEYS } from "./named-keys.ts";

interface KeyFeedOptions {
  readonly runtime: Pick<Runtime, "clock" | "random">;
  readonly signal: AbortSignal;
  /** The name under which the drainer knows the runner. */
  readonly owner: string;
  readonly runner: KeyRunner;
  /** Sends a request to the drainer. Its caller reports its errors. */
  readonly take: (request: KeyRequest) => Promise<readonly NamedKeys[]>;
}

/** Passes the keys that a drainer names to a `KeyRunner`, until the signal aborts. */
export async function feedKeys(options: KeyFeedOptions): Promise<void> {
  const { runtime, signal, owner, runner, take } = options;
  const changed = new ConditionVariable(runtime.clock);
  onAbort(
    signal,
    runner.observe(() => changed.wakeAll()),
  );
  let session = runtime.random.id();
  let open = 0;
  let pausedUntil = -Infinity;

  async function request(): Promise<void> {
    open++;
    try {
      for (const keys of await take({ owner, session, prefixes: runner.demands })) runner.add(keys);
    } catch {
      // The lost response may have had keys.
      session = runtime.random.id();
      pausedUntil = runtime.clock.now() + WAIT_MS.min;
    }
    open--;
    changed.wakeAll();
  }

  let sent = "";
  while (!signal.aborted) {
    const pauseMs = Math.ceil(pausedUntil - runtime.clock.now());
    const demands = urgentPartOf(runner.demands);
    // A second request brings new demands, and ends the first. Canceling that one instead could lose its keys.
    if (pauseMs <= 0 && (open === 0 || (open === 1 && demands !== sent))) {
      sent = demands;
      void request();
    }
    await changed.wait(pauseMs > 0 ? pauseMs : Infinity, signal);
  }
}

/** What the drainer must learn at once. The exact `sweptKeys` changes with each key that starts, and waits for the next request. */
function urgentPartOf(demands: readonly PrefixDemand[]): string {
  return JSON.stringify(
    demands.map((each) => ({ ...each, sweptKeys: each.sweptKeys < SWEPT_KEYS.low })),
  );
}
