import type { PendingNotices } from "../../concurrency/pending-notices.ts";
import { errorFields, HedgerowError } from "../../errors.ts";
import { ClaimService } from "../../gen/hedgerow/v1/claims_pb.ts";
import { askLeader, type LeaderAccess } from "../../leader/call-leader.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import { MAX_NAMES, MAX_NAMES_LENGTH } from "./recent-commits.ts";

/** Milliseconds for which a report is repeated. After that the watchers' periodic reads have found the commits. */
const TIMEOUT_MS = 30_000;
/** Minimum milliseconds between reports. Commits in between are reported together. */
const GAP_MS = 20;

/** Notifies the leader of commits that this node made without it. The leader then signals the watchers on all nodes. */
export class CommitReporter {
  /** Keys that were not reported yet; null: too many to name. */
  #keys: Set<string> | null = new Set();
  #length = 0;
  #running = false;
  /** Token of a leader whose release takes no reports. */
  #oldLeader: number | undefined;
  readonly #access: LeaderAccess;

  constructor(
    access: LeaderAccess,
    private readonly notices: PendingNotices,
  ) {
    // A report is no reason to read the lock's row: each new leader makes all watchers read.
    this.#access = { ...access, onLeaderUnreachable: () => {} };
  }

  report(keys: readonly string[]): void {
    const { leader } = this.#access.directory;
    if (leader !== null && leader.token === this.#oldLeader) return;
    for (const key of keys) {
      if (this.#keys === null || this.#keys.has(key)) continue;
      this.#keys.add(key);
      this.#length += key.length;
      if (this.#keys.size > MAX_NAMES || this.#length > MAX_NAMES_LENGTH) this.#keys = null;
    }
    if (!this.#running) void this.notices.add(this.#run());
  }

  async #run(): Promise<void> {
    const { runtime, shutdown, logger, directory } = this.#access;
    this.#running = true;
    while (this.#keys?.size !== 0 && !shutdown.aborted) {
      const request = { keys: [...(this.#keys ?? [])], anyKey: this.#keys === null };
      this.#keys = new Set();
      this.#length = 0;
      const token = directory.leader?.token;
      try {
        using operation = new Operation(runtime.clock, "watch", {}, TIMEOUT_MS, shutdown);
        await askLeader(this.#access, operation, ClaimService.method.reportCommits, () => request);
        await sleep(runtime.clock, GAP_MS, shutdown);
      } catch (error) {
        if (HedgerowError.is(error, "not_supported")) this.#oldLeader = token;
        logger.debug("cannot notify the leader of this node's commits", errorFields(error));
      }
    }
    this.#running = false;
  }
}
