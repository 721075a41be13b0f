import { errorFields, type HedgerowError, usageError } from "../../errors.ts";
import type { AwaitCommitsRequest, ReportCommitsRequest } from "../../gen/hedgerow/v1/claims_pb.ts";
import { notLeaderError } from "../../leader/call-leader.ts";
import type { ServedCall } from "../../rpc/port.ts";
import type { VersionHead } from "../../store/ports.ts";
import { addressOf } from "../marks.ts";
import type { StoredLogOptions } from "../options.ts";
import { ChangeScanner, SCAN_INTERVAL_MS } from "./change-scanner.ts";
import { isUsableFilter } from "./name-filter.ts";
import { MAX_NAMES, RecentCommits } from "./recent-commits.ts";
import { READ_LIMITS } from "./watch-target.ts";

/** Maximum milliseconds for which a request waits for a commit. */
const MAX_WAIT_MS = 10_000;
/** Milliseconds that the first scan looks back. They cover the time until a cut-off member is suspected. */
const LOOK_BACK_MS = 10_000;

/**
 * The leader's side of the commit notices. `RecentCommits` holds the written keys and the waiting requests. The keys come
 * from the leader's own commits, from reports of other nodes, and from a `ChangeScanner` while a member may be writing
 * without a way to report.
 */
export class CommitNoticeServer {
  readonly #commits: RecentCommits;
  readonly #scanner: ChangeScanner;
  /** Time of the last sign of a cut-off member. */
  #cutOffAt = Number.NEGATIVE_INFINITY;
  /** Time of the last request of a node that relies on this leader's scans. */
  #polledAt = Number.NEGATIVE_INFINITY;
  /** Whether a scan finds all written keys, and so also serves the nodes that list no names; null until that is read. */
  #scansAllKeys: boolean | null = null;

  /** `onUnreachable` is called when the scans get no response from the store. */
  constructor(
    private readonly options: StoredLogOptions,
    onUnreachable: (error: HedgerowError) => void,
  ) {
    const { runtime, directory, leadership } = options;
    this.#commits = new RecentCommits(runtime.clock);
    this.#scanner = new ChangeScanner(options, {
      intervalMs: () => (this.#needsScans() ? SCAN_INTERVAL_MS : null),
      watched: () => ({ count: this.#watchedCount(), prefix: "" }),
      onWritten: (rows) => this.#addScanned(rows),
      names: () => this.#commits.watchedNames(),
      onNamesWritten: (names) => {
        const lease = leadership.heldLease();
        if (lease !== null) this.#commits.add(lease.token, names);
      },
      onUnreachable,
    });
    directory.onChange(() => {
      if (leadership.heldLease() === null)
        this.#commits.end(notLeaderError("watch: this node does not lead"));
    });
  }

  /** Records keys that the leader wrote with this token, or may have written. */
  add(token: number, keys: readonly string[]): void {
    this.#commits.add(token, keys);
  }

  /** Responds with the written ones among a node's watched keys and prefixes, or with all written keys. */
  async serveAwaitCommits(request: AwaitCommitsRequest, { timeoutMs, signal }: ServedCall) {
    const leaderToken = this.#checkRequest(request.keys.length + request.prefixes.length);
    const seen = { token: Number(request.token), since: Number(request.since) };
    const waitMs = Math.min(request.waitMs, MAX_WAIT_MS, timeoutMs);
    const { allKeys } = request;
    const awaited = allKeys ? "all-keys" : { keys: request.keys, prefixes: request.prefixes };
    const filter = allKeys && isUsableFilter(request) ? request : undefined;
    const answer = this.#commits.next(leaderToken, awaited, seen, waitMs, signal, filter);
    const scansForNode = !allKeys || this.#scansAllKeys === true;
    if (scansForNode) {
      this.#polledAt = this.options.runtime.clock.now();
      if (this.#needsScans()) this.#scanner.start(LOOK_BACK_MS);
    } else if (this.#scansAllKeys === null) void this.#readAbilities();
    const { keys, prefixes, anyKey = false, token, since } = await answer;
    return {
      keys: [...keys],
      prefixes: [...prefixes],
      anyKey,
      token: BigInt(token),
      since: BigInt(since),
      knowsPrefixes: true, // 0.11.0 scans without it
      reportsAllKeys: allKeys && (scansForNode || !this.#needsScans()),
    };
  }

  /** Records the commits that a node made without the leader. */
  async serveReportCommits({ keys, anyKey }: ReportCommitsRequest): Promise<object> {
    this.#commits.add(this.#checkRequest(keys.length), anyKey ? null : keys);
    this.options.statePrefixes.nameless.reported(anyKey ? null : keys);
    return {};
  }

  async #readAbilities(): Promise<void> {
    const { store, logger } = this.options;
    try {
      const { scansForChanges } = await store.abilities(READ_LIMITS);
      this.#scansAllKeys = !scansForChanges;
    } catch (error) {
      // Until the next read, the nodes scan by themselves.
      logger.debug("cannot read the table's abilities", errorFields(error));
    }
  }

  /** Returns this leader's token. */
  #checkRequest(names: number): number {
    if (names > MAX_NAMES) throw usageError(`watch: more than ${MAX_NAMES} keys in one request`);
    const lease = this.options.leadership.heldLease();
    if (lease === null) throw notLeaderError("watch: this node does not lead");
    return lease.token;
  }

  #needsScans(): boolean {
    const { runtime, leadership, hasCutOffMember, putTimeoutMs } = this.options;
    if (leadership.heldLease() === null) return false;
    if (hasCutOffMember()) this.#cutOffAt = runtime.clock.now();
    // A member that was declared dead asks the leader to yield within about two leases, the timeout of a put.
    return runtime.clock.now() - this.#cutOffAt < 1.5 * putTimeoutMs;
  }

  /**
   * Number of watched keys and prefixes. Minimum 1 after a recent request, since its node may be about to poll again.
   */
  #watchedCount(): number {
    const wasAsked = this.options.runtime.clock.now() - this.#polledAt < MAX_WAIT_MS;
    return Math.max(this.#commits.watched, wasAsked ? 1 : 0);
  }

  #addScanned(rows: readonly VersionHead[] | null): void {
    const { leadership, self } = this.options;
    const lease = leadership.heldLease();
    if (lease === null) return;
    const ofOthers = rows?.filter(({ leader }) => addressOf(leader) !== self);
    this.#commits.add(lease.token, ofOthers?.map(({ key }) => key) ?? null);
  }
}
