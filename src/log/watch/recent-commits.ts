import { HedgerowError } from "../../errors.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { Clock } from "../../runtime/runtime.ts";

/** Maximum commits to remember, and maximum waiting polls. */
const REMEMBERED = 4_096;
const MAX_POLLS = 4_096;

/** The leader's commits that a node knows: all commits with `token` up to number `since`. */
export interface SeenCommits {
  readonly token: number;
  readonly since: number;
}

export interface CommitsAnswer extends SeenCommits {
  /**
   * Requested keys that were written after the commits that the node knows. If the leader cannot tell, all requested
   * keys.
   */
  readonly keys: readonly string[];
}

interface Poll {
  readonly keys: readonly string[];
  /** Keys of this poll in the commit that is being reported. */
  readonly hits: string[];
  readonly answer: (keys: readonly string[]) => void;
  readonly fail: (error: HedgerowError) => void;
}

/** The leader's last written keys, counted per token, and the polls of the nodes that watch keys. */
export class RecentCommits {
  readonly #ring: string[] = [];
  #token = 0;
  #count = 0;
  /** Number of the first commit of this token that was counted. */
  #first = 0;
  readonly #pollsByKey = new Map<string, Set<Poll>>();
  readonly #polls = new Set<Poll>();

  constructor(private readonly clock: Clock) {}

  /** Records keys that were written with this token, or may have been. */
  add(token: number, keys: readonly string[]): void {
    this.#turnTo(token);
    for (const key of keys) this.#ring[this.#count++ % REMEMBERED] = key;
    if (this.#polls.size === 0) return;
    const hit = new Set<Poll>();
    for (const key of keys) {
      for (const poll of this.#pollsByKey.get(key) ?? []) {
        poll.hits.push(key);
        hit.add(poll);
      }
    }
    for (const poll of hit) poll.answer(poll.hits);
  }

  /**
   * Resolves when one of the keys is written, at the latest after `waitMs`. Resolves at once if a key was written
   * before.
   */
  async next(
    token: number,
    keys: readonly string[],
    seen: SeenCommits,
    waitMs: number,
    signal?: AbortSignal,
  ): Promise<CommitsAnswer> {
    this.#turnTo(token);
    const missed = this.#missed(keys, seen);
    if (missed.length > 0) return this.#answer(missed);
    if (this.#polls.size >= MAX_POLLS) {
      const message = "watch: too many nodes wait already: the node retries";
      throw new HedgerowError("overloaded", message, { retryDelayMs: 1_000 });
    }
    const { promise, resolve, reject } = Promise.withResolvers<CommitsAnswer>();
    // The response has the present count, so a commit that follows at once belongs to the next request.
    const answer = (written: readonly string[]) => resolve(this.#answer(written));
    const poll: Poll = { keys, hits: [], answer, fail: reject };
    const timer = this.clock.schedule(waitMs, () => answer([]));
    const unfollow = signal && onAbort(signal, () => answer([]));
    if (signal?.aborted) answer([]);
    this.#join(poll);
    try {
      return await promise;
    } finally {
      timer.cancel();
      unfollow?.();
      this.#leave(poll);
    }
  }

  /** Fails all waiting polls. Their nodes must ask the new leader. */
  end(error: HedgerowError): void {
    for (const poll of this.#polls) poll.fail(error);
  }

  /** Starts a new count for a new token. Earlier counts say nothing about its commits. */
  #turnTo(token: number): void {
    if (token === this.#token) return;
    this.#token = token;
    this.#first = ++this.#count;
    for (const poll of this.#polls) poll.answer(poll.keys);
  }

  #missed(keys: readonly string[], { token, since }: SeenCommits): readonly string[] {
    const untold = token !== this.#token || since < this.#first || since > this.#count;
    if (untold || this.#count - since > REMEMBERED) return keys;
    if (since === this.#count) return [];
    const asked = new Set(keys);
    const missed = new Set<string>();
    for (let i = since; i < this.#count; i++) {
      const key = this.#ring[i % REMEMBERED] as string;
      if (asked.has(key)) missed.add(key);
    }
    return [...missed];
  }

  #answer(keys: readonly string[]): CommitsAnswer {
    return { keys, token: this.#token, since: this.#count };
  }

  #join(poll: Poll): void {
    this.#polls.add(poll);
    for (const key of poll.keys) {
      const polls = this.#pollsByKey.get(key);
      if (polls === undefined) this.#pollsByKey.set(key, new Set([poll]));
      else polls.add(poll);
    }
  }

  #leave(poll: Poll): void {
    this.#polls.delete(poll);
    for (const key of poll.keys) {
      const polls = this.#pollsByKey.get(key);
      polls?.delete(poll);
      if (polls?.size === 0) this.#pollsByKey.delete(key);
    }
  }
}
