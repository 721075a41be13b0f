// A process with a node, which takes many locks or permits at once, keeps them, and releases them.
import { Failures, type Load, loadOf, serveParent } from "../load-child.ts";

export interface Claims {
  readonly kind: "locks" | "permits" | "waiters";
  readonly count: number;
  /** How long they are kept, in milliseconds. */
  readonly keepMs: number;
}

export interface ClaimsOutcome {
  readonly held: number;
  /** Claims that were lost while they were kept. */
  readonly lost: number;
  readonly failures: Record<string, number>;
  readonly acquire: Load;
  readonly keep: Load;
  readonly release: Load;
}

interface Held {
  readonly signal: AbortSignal;
  release(): Promise<void>;
}

let round = 0;

await serveParent({}, async (node, { kind, count, keepMs }: Claims) => {
  round++;
  const semaphore = node.semaphore(`many-${round}`, kind === "waiters" ? 1 : count);
  const take = (i: number): Promise<Held> =>
    kind === "locks"
      ? node.lock(`order-${round}-${i}`).acquire()
      : semaphore.acquire({ owner: `owner ${process.pid} ${i}` });
  const held: Held[] = [];
  const keep = async (each: Held) => {
    // A waiter gets the permit when the previous holder releases it.
    if (kind === "waiters") await each.release();
    else held.push(each);
  };
  const failures = new Failures();
  const acquired = await loadOf(() =>
    Promise.all(Array.from({ length: count }, (_, i) => take(i).then(keep).catch(failures.add))),
  );
  const kept = await loadOf(() => Bun.sleep(keepMs));
  const lost = held.filter(({ signal }) => signal.aborted).length;
  const released = await loadOf(() => Promise.all(held.map((each) => each.release())));
  return {
    held: held.length,
    lost,
    failures: failures.counts,
    acquire: acquired,
    keep: kept,
    release: released,
  } satisfies ClaimsOutcome;
});
