import { errorFields } from "../../errors.ts";
import { type AwaitCommitsResponse, ClaimService } from "../../gen/hedgerow/v1/claims_pb.ts";
import { askLeader } from "../../leader/call-leader.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import type { Timer } from "../../runtime/runtime.ts";
import type { StoredLogOptions } from "../options.ts";
import { ChangeScanner, SCAN_INTERVAL_MS } from "./change-scanner.ts";
import type { WatchTargets } from "./watch-targets.ts";

/** Maximum milliseconds between two responses of the leader. The node then polls again. */
const WAIT_MS = 500;
/** Milliseconds without a response after which the feed is broken. */
const SILENCE_MS = 1_000;
/** Timeout of a request with all its attempts, in milliseconds. */
const TIMEOUT_MS = 12_000;
/** Maximum pause between attempts while no leader responds, in milliseconds. A change of leader ends a pause. */
const PAUSE_MS = 2_000;
/** Minimum milliseconds between requests. Commits in between are reported together. */
const GAP_MS = 1;
/** Milliseconds between scans under a leader of a release that reports no prefixes. */
const OLD_LEADER_SCAN_MS = 1_000;
/**
 * Number of written keys after which all prefixes are read, about one page of `changes`. A read skips the other keys'
 * rows since the previous read, so a change of a quiet prefix would otherwise wait for a long scan.
 */
const CATCH_UP_KEYS = 5_000n;
/** Without a reason, each `abort` would create an exception with a stack trace. */
const POLL_ENDED = "the poll has ended";

/**
 * Notifies this node's watch targets when they were written. One request to the leader covers all targets, and the
 * leader responds when one was written. While the leader is silent or unreachable, nodes commit by themselves, so a
 * `ChangeScanner` reads the table instead. Nothing runs while nothing is watched.
 */
export class CommitFeed {
  /** The leader's commits that this node knows. */
  #seen = { token: 0n, since: 0n };
  /** The leader's count when all prefixes were last signalled. */
  #caughtUpAt = 0n;
  /** Ends the request in progress. */
  #polling: AbortController | null = null;
  #running = false;
  #renewing = false;
  /** Time of the last response, or of the first request. */
  #respondedAt = 0;
  #silence: Timer | null = null;
  #isBroken = false;
  #leaderKnowsPrefixes = true;
  readonly #scanner: ChangeScanner;

  constructor(
    private readonly options: StoredLogOptions,
    private readonly targets: WatchTargets,
  ) {
    this.#scanner = new ChangeScanner(options, {
      intervalMs: () => this.#scanIntervalMs(),
      watched: () => ({ count: targets.size, prefix: commonPrefix(targets) }),
      onWritten: (rows) => targets.markWritten(rows?.map(({ key }) => key) ?? null),
      names: () => targets.names(),
      onNamesWritten: (names) => targets.markWritten(names),
      onUnreachable: (error) => targets.reportOutage(error),
    });
  }

  /** Sends a new request with the new targets, once for all that were added in this turn of the event loop. */
  renew(): void {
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
    this.#polling?.abort();
  }

  async #run(): Promise<void> {
    const { runtime, shutdown, logger } = this.options;
    const { clock } = runtime;
    this.#running = true;
    this.#expectResponse();
    while (this.targets.size > 0 && !shutdown.aborted) {
      const askedAt = clock.now();
      const polling = new AbortController();
      this.#polling = polling;
      try {
        this.#receive(await this.#poll(polling.signal));
        // Waits at least one turn of the event loop, so the watchers' reads leave before the next request.
        await sleep(clock, Math.max(0, GAP_MS - (clock.now() - askedAt)));
      } catch (error) {
        if (!polling.signal.aborted) {
          const message = "the leader does not report its commits: polling the store";
          logger.debug(message, errorFields(error));
          this.#markBroken();
          await this.#pause(polling);
        }
      }
      polling.abort(POLL_ENDED); // ends a request that may still wait at a previous leader
    }
    this.#silence?.cancel();
    this.#isBroken = false;
    this.#running = false;
  }

  async #poll(signal: AbortSignal): Promise<AwaitCommitsResponse> {
    const { options } = this;
    const { clock } = options.runtime;
    using operation = new Operation(clock, "watch", { signal }, TIMEOUT_MS, options.shutdown);
    const names = this.targets.names();
    const request = () => {
      // Counts from the last response, or frequent new targets would keep the leader from responding.
      const waitMs = this.#isBroken ? 0 : Math.floor(this.#respondedAt + WAIT_MS - clock.now());
      return { ...this.#seen, ...names, waitMs: Math.max(0, waitMs) };
    };
    const onLeaderUnreachable = () => {
      options.onLeaderUnreachable();
      this.#markBroken();
    };
    const { awaitCommits } = ClaimService.method;
    const access = { ...options, onLeaderUnreachable };
    const rules = { longestPauseMs: PAUSE_MS };
    const { reply } = await askLeader(access, operation, awaitCommits, request, rules);
    return reply;
  }

  /** Waits before the next request. New targets and a change of leader end the pause. */
  async #pause(polling: AbortController): Promise<void> {
    const { directory, runtime } = this.options;
    const unlisten = directory.onChange(() => polling.abort());
    await sleep(runtime.clock, PAUSE_MS, polling.signal).catch(() => {}); // the caller continues in any case
    unlisten();
  }

  #receive(response: AwaitCommitsResponse): void {
    const { token, since, knowsPrefixes } = response;
    // The response says nothing about targets that were added after its request.
    if (!this.#renewing) this.#seen = { token, since };
    this.targets.markChanged(response);
    this.#catchUpIfBehind(since);
    this.#leaderKnowsPrefixes = knowsPrefixes;
    this.#isBroken = false;
    this.#scanIfNeeded();
    this.#expectResponse();
  }

  /** Signals all prefixes after every CATCH_UP_KEYS written keys. The count restarts under a new leader. */
  #catchUpIfBehind(count: bigint): void {
    if (count >= this.#caughtUpAt && count < this.#caughtUpAt + CATCH_UP_KEYS) return;
    this.#caughtUpAt = count;
    this.targets.markChanged({ keys: [], prefixes: this.targets.names().prefixes });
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
    if (this.#isBroken) return SCAN_INTERVAL_MS;
    return this.targets.hasPrefixes && !this.#leaderKnowsPrefixes ? OLD_LEADER_SCAN_MS : null;
  }
}

/** The longest prefix of all watched keys and prefixes. */
function commonPrefix(targets: WatchTargets): string {
  const { keys, prefixes } = targets.names();
  const names = [...keys, ...prefixes];
  let prefix = names[0] ?? "";
  for (const name of names) {
    while (!name.startsWith(prefix)) prefix = prefix.slice(0, -1);
  }
  return prefix.isWellFormed() ? prefix : prefix.slice(0, -1);
}
