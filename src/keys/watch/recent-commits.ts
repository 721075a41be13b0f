import { HedgerowError } from "../../errors.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { isReservedKey } from "../../store/reserved-names.ts";
import { mayBeWatched, type NameFilter } from "./name-filter.ts";
import { PrefixMap } from "./prefix-map.ts";

/** Limits of one request or response: keys and prefixes, and their UTF-16 code units, each of which takes at most three bytes. */
export const MAX_NAMES = 10_000;
export const MAX_NAMES_LENGTH = 1024 * 1024;

/** Maximum commits to remember, and maximum waiting polls. */
const REMEMBERED = 4_096;
const MAX_POLLS = 4_096;
/** Number of written keys that end the wait of a poll with a filter, long before the first of them is forgotten. */
const MAX_DEFERRED = REMEMBERED / 8;

export interface WatchedNames {
  readonly keys: readonly string[];
  readonly prefixes: readonly string[];
}

/** The names for which a node waits. `all-keys`: all keys of users, which the node filters itself. */
export type AwaitedNames = WatchedNames | "all-keys";

/** Awaited keys and prefixes that were written. */
interface WrittenNames extends WatchedNames {
  /** Only for `all-keys`: the leader does not know which keys were written, or they are too many to name. */
  readonly anyKey?: true;
}

const NO_NAMES: WatchedNames = { keys: [], prefixes: [] };
const ANY_KEY: WrittenNames = { ...NO_NAMES, anyKey: true };

/** The leader's commits that a node knows: all commits with `token` up to number `since`. */
export interface SeenCommits {
  readonly token: number;
  readonly since: number;
}

/**
 * Requested keys and prefixes that were written after the commits that the node knows. If the leader does not know
 * which, it returns all requested names.
 */
export interface CommitsResponse extends SeenCommits, WrittenNames {}

interface Poll {
  readonly names: AwaitedNames;
  readonly seen: SeenCommits;
  readonly filter: NameFilter | undefined;
  /** Names of this poll in the commit that is being reported. */
  readonly hits: { readonly keys: string[]; readonly prefixes: string[] };
  readonly respond: (written: WrittenNames) => void;
  readonly fail: (error: HedgerowError) => void;
}

const KINDS = ["keys", "prefixes"] as const;

/** The leader's last written keys, counted per token, and the polls of the nodes that watch keys or prefixes. */
export class RecentCommits {
  readonly #ring: string[] = [];
  #token = 0;
  #count = 0;
  /** Number of the first commit since which all commits were counted. */
  #first = 0;
  readonly #pollsBy = { keys: new Map<string, Set<Poll>>(), prefixes: new PrefixMap<Set<Poll>>() };
  readonly #polls = new Set<Poll>();
  readonly #pollsOfAllKeys = new Set<Poll>();

  constructor(private readonly clock: Clock) {}

  /** Number of keys and prefixes for which polls wait. */
  get watched(): number {
    return this.#pollsBy.keys.size + this.#pollsBy.prefixes.size;
  }

  /** The keys and prefixes for which polls wait. */
  watchedNames(): WatchedNames {
    return { keys: [...this.#pollsBy.keys.keys()], prefixes: [...this.#pollsBy.prefixes.keys()] };
  }

  /** Records keys that were written during this token's term, or may have been. null: any key. */
  add(token: number, keys: readonly string[] | null): void {
    if (keys === null || token !== this.#token) this.#restartCount(token);
    if (keys === null) return;
    for (const key of keys) this.#ring[this.#count++ % REMEMBERED] = key;
    if (this.#polls.size === 0) return;
    const written = { keys: new Set(keys), prefixes: this.#pollsBy.prefixes.matching(keys) };
    const hit = new Set<Poll>();
    for (const kind of KINDS) {
      for (const name of written[kind]) {
        for (const poll of this.#pollsBy[kind].get(name) ?? []) {
          poll.hits[kind].push(name);
          hit.add(poll);
        }
      }
    }
    for (const poll of hit) poll.respond(poll.hits);
    if (this.#pollsOfAllKeys.size === 0) return;
    const all = usersKeys(written.keys);
    for (const { names, seen, filter, respond } of this.#pollsOfAllKeys) {
      if (!this.#endsWait(all, seen, filter)) continue;
      respond(filter === undefined ? all : this.#missed(names, seen));
    }
  }

  /**
   * Resolves when one of the names is written, at the latest after `waitMs`. Resolves at once if one was written
   * before. With `all-keys`, a `filter` selects the keys that end the wait. The result still has all written keys.
   */
  async next(
    token: number,
    names: AwaitedNames,
    seen: SeenCommits,
    waitMs: number,
    signal?: AbortSignal,
    filter?: NameFilter,
  ): Promise<CommitsResponse> {
    if (token !== this.#token) this.#restartCount(token);
    const missed = this.#missed(names, seen);
    if (this.#endsWait(missed, seen, filter)) return this.#respond(missed);
    if (this.#polls.size >= MAX_POLLS) {
      const message = "watch: too many nodes wait already: the node retries";
      throw new HedgerowError("overloaded", message, { retryDelayMs: 1_000 });
    }
    const { promise, resolve, reject } = Promise.withResolvers<CommitsResponse>();
    // The response has the current count, so a commit that follows at once belongs to the next request.
    const respond = (written: WrittenNames) => resolve(this.#respond(written));
    const hits = { keys: [], prefixes: [] };
    const poll: Poll = { names, seen, filter, hits, respond, fail: reject };
    const endWait = () => respond(filter === undefined ? NO_NAMES : this.#missed(names, seen));
    const timer = this.clock.schedule(waitMs, endWait);
    const unfollow = signal && onAbort(signal, endWait);
    if (signal?.aborted) endWait();
    this.#join(poll);
    try {
      return await promise;
    } finally {
      timer.cancel();
      unfollow?.();
      this.#leave(poll);
    }
  }

  /** Fails all waiting polls. Their nodes must poll the new leader. */
  end(error: HedgerowError): void {
    for (const poll of this.#polls) poll.fail(error);
  }

  /** Makes all nodes read all that they watch, since earlier counts say nothing about the latest commits. */
  #restartCount(token: number): void {
    this.#token = token;
    this.#first = ++this.#count;
    for (const poll of this.#polls) poll.respond(everyName(poll.names));
  }

  #endsWait(written: WrittenNames, { since }: SeenCommits, filter?: NameFilter): boolean {
    if (filter === undefined || written.anyKey) return hasNews(written);
    if (this.#count - since >= MAX_DEFERRED) return true;
    return written.keys.some((key) => mayBeWatched(filter, key));
  }

  #missed(names: AwaitedNames, { token, since }: SeenCommits): WrittenNames {
    const isUnknown = token !== this.#token || since < this.#first || since > this.#count;
    if (isUnknown || this.#count - since > REMEMBERED) return everyName(names);
    if (since === this.#count) return NO_NAMES;
    const written = new Set<string>();
    for (let i = since; i < this.#count; i++) written.add(this.#ring[i % REMEMBERED] as string);
    if (names === "all-keys") return usersKeys(written);
    const prefixes = new PrefixMap<null>();
    for (const prefix of names.prefixes) prefixes.set(prefix, null);
    const keys = names.keys.filter((key) => written.has(key));
    return { keys, prefixes: [...prefixes.matching(written)] };
  }

  #respond(written: WrittenNames): CommitsResponse {
    return { ...written, token: this.#token, since: this.#count };
  }

  #join(poll: Poll): void {
    this.#polls.add(poll);
    if (poll.names === "all-keys") return void this.#pollsOfAllKeys.add(poll);
    for (const kind of KINDS) {
      const pollsByName = this.#pollsBy[kind];
      for (const name of poll.names[kind]) {
        pollsByName.set(name, (pollsByName.get(name) ?? new Set<Poll>()).add(poll));
      }
    }
  }

  #leave(poll: Poll): void {
    this.#polls.delete(poll);
    if (poll.names === "all-keys") return void this.#pollsOfAllKeys.delete(poll);
    for (const kind of KINDS) {
      const pollsByName = this.#pollsBy[kind];
      for (const name of poll.names[kind]) {
        const polls = pollsByName.get(name);
        polls?.delete(poll);
        if (polls?.size === 0) pollsByName.delete(name);
      }
    }
  }
}

/** The response when any key may have been written. */
function everyName(names: AwaitedNames): WrittenNames {
  return names === "all-keys" ? ANY_KEY : names;
}

/** The response to `all-keys` after these writes. */
function usersKeys(written: ReadonlySet<string>): WrittenNames {
  const keys = [...written].filter((key) => !isReservedKey(key));
  const length = keys.reduce((sum, key) => sum + key.length, 0);
  return length > MAX_NAMES_LENGTH ? ANY_KEY : { keys, prefixes: [] };
}

function hasNews({ keys, prefixes, anyKey }: WrittenNames): boolean {
  return anyKey === true || keys.length + prefixes.length > 0;
}
