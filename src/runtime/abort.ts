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

/** A signal that aborts with either of the two, until `leave`. `AbortSignal.any` would leak memory. */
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
  return { signal: joint.signal, leave };
}
