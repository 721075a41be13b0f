/** Functions to run when a signal aborts. */
const followers = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Calls `run` once when `signal` aborts, unless the caller calls the returned function first. All callers share one
 * listener, since each additional listener of a signal slows down the others. Thousands of calls may share a signal.
 */
export function onAbort(signal: AbortSignal, run: () => void): () => void {
  let runs = followers.get(signal);
  if (runs === undefined) {
    const shared = new Set<() => void>();
    runs = shared;
    followers.set(signal, shared);
    const abort = () => {
      for (const each of shared) {
        shared.delete(each);
        each();
      }
    };
    signal.addEventListener("abort", abort, { once: true });
  }
  runs.add(run);
  return () => void runs.delete(run);
}

/** Functions that abort a signal if its time is over. */
const checks = new WeakMap<AbortSignal, () => void>();

function checkedProperty(name: keyof AbortSignal): PropertyDescriptor {
  return {
    configurable: true,
    get(this: AbortSignal): unknown {
      checks.get(this)?.();
      return Reflect.get(Object.getPrototypeOf(this), name, this);
    },
  };
}

const CHECKED_PROPERTIES: PropertyDescriptorMap = {
  aborted: checkedProperty("aborted"),
  reason: checkedProperty("reason"),
  throwIfAborted: {
    configurable: true,
    writable: true,
    value(this: AbortSignal): void {
      if (this.aborted) throw this.reason;
    },
  },
};

/**
 * Makes `aborted`, `reason` and `throwIfAborted` of a claim's signal call `check` first, which aborts the signal if the
 * lease is over. So they are correct after a pause, before any timer has run. `check` must not read this signal.
 */
export function checkOnRead(signal: AbortSignal, check: () => void): AbortSignal {
  if (!checks.has(signal)) Object.defineProperties(signal, CHECKED_PROPERTIES);
  checks.set(signal, check);
  return signal;
}

/**
 * A signal that aborts with either of the two, until `leave`. It has their `checkOnRead`. `AbortSignal.any` would leak
 * memory.
 */
export function anySignal(caller: AbortSignal, end: AbortSignal) {
  const joint = new AbortController();
  const unfollows: (() => void)[] = [];
  const leave = () => {
    for (const unfollow of unfollows) unfollow();
  };
  for (const signal of [caller, end]) {
    const abort = () => {
      leave();
      joint.abort(signal.reason);
    };
    if (signal.aborted) joint.abort(signal.reason);
    else unfollows.push(onAbort(signal, abort));
  }
  if (joint.signal.aborted) leave();
  if (checks.has(caller) || checks.has(end))
    checkOnRead(joint.signal, () => caller.aborted || end.aborted);
  return { signal: joint.signal, leave };
}
