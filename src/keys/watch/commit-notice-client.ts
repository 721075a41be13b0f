import { errorFields } from "../../errors.ts";
import { type AwaitCommitsResponse, ClaimService } from "../../gen/hedgerow/v1/claims_pb.ts";
import { askLeader, type LeaderAccess } from "../../leader/call-leader.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import type { Timer } from "../../runtime/runtime.ts";
import type { StoredLogOptions } from "../options.ts";
import { ChangeScanner, SCAN_INTERVAL_MS } from "./change-scanner.ts";
import type { NameFilter } from "./name-filter.ts";
import { commonPrefix } from "./prefix-map.ts";
import type { WatchTargets } from "./watch-targets.ts";

/** Maximum milliseconds between two responses of the leader. The node then polls again. */
const WAIT_MS = 500;
/** Milliseconds without a response after which the leader counts as silent. */
const SILENCE_MS = 1_000;
/** Timeout of a request with all its attempts, in milliseconds. */
const TIMEOUT_MS = 12_000;
/** Maximum pause between attempts while no leader responds, in milliseconds. A change of leader ends a pause. */
const PAUSE_MS = 2_000;
/** Minimum milliseconds between requests. Commits in between are reported together. */
const GAP_MS = 1;
/**
 * Number of written keys after which all prefixes are read, about one page of `changes`. A read skips the other keys'
 * rows since the previous read, so a change of a quiet prefix would otherwise wait for a long scan.
 */
const CATCH_UP_KEYS = 5_000n;
/**
 * Limits of the names that a request lists, and of their UTF-16 code units. Each response is followed by a request, so a
 * longer list would delay all watchers. Below these limits the list spares the node the commits of all other keys.
 */
export const MAX_LISTED_NAMES = 100;
const MAX_LISTED_LENGTH = 32 * 1024;
/** Maximum members of a cluster whose requests have no filter. A put there wakes at most two other nodes anyway. */
const MAX_UNFILTERED_MEMBERS = 3;
/** Milliseconds after a new name in which requests have no filter, so further new names need no request. */
const UNFILTERED_MS = 100;
/** Without a reason, each `abort` would create an exception with a stack trace. */
const POLL_ENDED = "the poll has ended";

/** The kind of a request: for the listed names that were written, or for all written keys. */
type RequestKind = "listed-names" | "all-keys";

/**
 * Notifies this node's watch targets when they were written. One request to the leader covers all targets, and the
 * leader responds when one was written. With many targets the node asks for all written keys, and filters them.
 * While the leader is silent or unreachable, nodes commit by themselves, so a `ChangeScanner` reads the table instead.
 * Nothing runs while nothing is watched.
 */
export class CommitNoticeClient {
  /** The leader's commits that this node knows. */
  #seen = { token: 0n, since: 0n };
  /** The leader's count when all prefixes last caught up. */
  #caughtUpAt = 0n;
  /** Shared by all requests until it aborts. That ends the one in progress, and those that still wait at a previous leader. */
  #polling = new AbortController();
  #running = false;
  #renewing = false;
  /** Time of the last response, or of the first request. */
  #respondedAt = 0;
  #silence: Timer | null = null;
  #isBroken = false;
  /** The kind of the last request. */
  #kind: RequestKind = "listed-names";
  /** Whether the last request had a filter, which lacks the names that were added later. */
  #hasFilter = false;
  /** Time at which the newest target was added. */
  #addedAt = Number.NEGATIVE_INFINITY;
  /** Whether the leader's responses leave out some commits. The node then scans for them. */
  #missesCommits = false;
  readonly #access: LeaderAccess;
  readonly #scanner: ChangeScanner;

  constructor(
    private readonly options: StoredLogOptions,
    private readonly targets: WatchTargets,
  ) {
    const onLeaderUnreachable = () => {
      options.onLeaderUnreachable();
      this.#markBroken();
    };
    this.#access = { ...options, onLeaderUnreachable };
    this.#scanner = new ChangeScanner(options, {
      intervalMs: () => this.#scanIntervalMs(),
      watched: () => ({ count: targets.size, prefix: this.#scannedPrefix() }),
      // A first scan also finds versions that the watchers have, so its signals are polls.
      onWritten: (rows) => {
        const keys = rows?.map(({ key }) => key);
        if (keys === undefined) targets.pollAll();
        else targets.markWritten(keys, "poll");
      },
      names: () => targets.names(),
      onNamesWritten: (names) => targets.markChanged({ keys: names, prefixes: names }, "poll"),
      onUnreachable: (error) => targets.reportOutage(error),
    });
  }

  /**
   * Sends a new request with the new targets, once for all that were added in this tick of the event loop. A request for
   * all keys without a filter covers them already.
   */
  renew(): void {
    this.#addedAt = this.options.runtime.clock.now();
    if (this.#running && this.#kind === "all-keys" && !this.#hasFilter) {
      this.#scanIfNeeded();
      return;
    }
    if (this.#renewing) return;
    this.#renewing = true;
    this.options.runtime.clock.schedule(0, () => {
      this.#renewing = false;
      this.interrupt();
      if (!this.#running) void this.#run();
      this.#scanIfNeeded();
    });
  }

  /** Ends the request in progress. */
  interrupt(): void {
    this.#polling.abort(POLL_ENDED);
  }

  async #run(): Promise<void> {
    const { runtime, shutdown, logger } = this.options;
    const { clock } = runtime;
    this.#running = true;
    this.#expectResponse();
    while (this.targets.size > 0 && !shutdown.aborted) {
      const askedAt = clock.now();
      if (this.#polling.signal.aborted) this.#polling = new AbortController();
      const polling = this.#polling;
      try {
        this.#receive(await this.#poll(polling.signal));
        // Waits at least one tick of the event loop, so the watchers' reads leave before the next request.
        await sleep(clock, Math.max(0, GAP_MS - (clock.now() - askedAt)));
      } catch (error) {
        if (!polling.signal.aborted) {
          const message = "the leader does not report its commits: polling the store";
          logger.debug(message, errorFields(error));
          this.#markBroken();
          await this.#pause(polling);
        }
      }
    }
    this.#silence?.cancel();
    this.#isBroken = false;
    this.#missesCommits = false;
    this.#running = false;
  }

  async #poll(signal: AbortSignal): Promise<AwaitCommitsResponse> {
    const { options } = this;
    const { clock } = options.runtime;
    using operation = new Operation(clock, "watch", { signal }, TIMEOUT_MS, options.shutdown);
    const allKeys = this.#hasManyNames();
    this.#kind = allKeys ? "all-keys" : "listed-names";
    const filter = allKeys ? this.#nextFilter() : null;
    this.#hasFilter = filter !== null;
    const names = allKeys ? { allKeys, ...filter } : this.targets.names();
    const request = () => {
      // Counts from the last response, or frequent new targets would keep the leader from responding.
      const waitMs = this.#isBroken ? 0 : Math.floor(this.#respondedAt + WAIT_MS - clock.now());
      return { ...this.#seen, ...names, waitMs: Math.max(0, waitMs) };
    };
    const { awaitCommits } = ClaimService.method;
    const rules = { longestPauseMs: PAUSE_MS };
    const { reply } = await askLeader(this.#access, operation, awaitCommits, request, rules);
    return reply;
  }

  #nextFilter(): NameFilter | null {
    const { runtime, members } = this.options;
    if (runtime.clock.now() - this.#addedAt < UNFILTERED_MS) return null;
    return members().length > MAX_UNFILTERED_MEMBERS ? this.targets.filter() : null;
  }

  /** Waits before the next request. New targets and a change of leader end the pause. */
  async #pause(polling: AbortController): Promise<void> {
    const { directory, runtime } = this.options;
    const unlisten = directory.onChange(() => polling.abort());
    await sleep(runtime.clock, PAUSE_MS, polling.signal).catch(() => {}); // the caller continues in any case
    unlisten();
  }

  #receive(response: AwaitCommitsResponse): void {
    const { token, since } = response;
    if (this.#kind === "all-keys") this.#signalAllKeys(response);
    else this.#signalListedNames(response);
    // The response says nothing about targets that were added after its request.
    if (!this.#renewing) this.#seen = { token, since };
    this.#catchUpIfBehind(since);
    this.#isBroken = false;
    this.#scanIfNeeded();
    this.#expectResponse();
  }

  #signalListedNames(response: AwaitCommitsResponse): void {
    this.targets.markChanged(response, "write");
    this.#missesCommits = false;
  }

  #signalAllKeys({ keys, anyKey, reportsAllKeys, token }: AwaitCommitsResponse): void {
    this.targets.markWritten(keys);
    // A first scan looks back only a little.
    const startsScans = !reportsAllKeys && !this.#missesCommits;
    if (anyKey || startsScans || token !== this.#seen.token) this.targets.pollAll();
    this.#missesCommits = !reportsAllKeys;
  }

  /** Lets all prefixes catch up after every CATCH_UP_KEYS written keys. The count restarts under a new leader. */
  #catchUpIfBehind(count: bigint): void {
    if (count >= this.#caughtUpAt && count < this.#caughtUpAt + CATCH_UP_KEYS) return;
    this.#caughtUpAt = count;
    this.targets.catchUpPrefixes();
  }

  #expectResponse(): void {
    const { clock } = this.options.runtime;
    this.#respondedAt = clock.now();
    this.#silence?.cancel();
    this.#silence = clock.schedule(SILENCE_MS, () => this.#markBroken());
  }

  #markBroken(): void {
    if (this.#isBroken) return;
    this.#isBroken = true;
    this.#scanner.scanNow();
    this.#scanIfNeeded();
  }

  #scanIfNeeded(): void {
    if (this.#scanIntervalMs() === null) return;
    this.#scanner.start(this.options.runtime.clock.now() - this.#respondedAt + SILENCE_MS);
  }

  #scanIntervalMs(): number | null {
    return this.#isBroken || this.#missesCommits ? SCAN_INTERVAL_MS : null;
  }

  /** A prefix of all watched keys and prefixes. */
  #scannedPrefix(): string {
    if (this.#hasManyNames()) return "";
    const { keys, prefixes } = this.targets.names();
    return commonPrefix([...keys, ...prefixes]);
  }

  #hasManyNames(): boolean {
    return this.targets.size > MAX_LISTED_NAMES || this.targets.length > MAX_LISTED_LENGTH;
  }
}
