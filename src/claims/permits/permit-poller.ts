import { errorFields, HedgerowError } from "../../errors.ts";
import { ClaimService } from "../../gen/hedgerow/v1/claims_pb.ts";
import { askLeader } from "../../leader/call-leader.ts";
import type { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import type { SemaphoreContext } from "./context.ts";
import { isGoLeaderError } from "./go-permits.ts";
import { MAX_CLAIMS } from "./leader/semaphore-server.ts";

const { awaitPermits } = ClaimService.method;

/** Milliseconds after a request that failed at once. */
const PAUSE_MS = 100;

/**
 * Waits for the permits of all waiting callers on this node, with one request at a time. The leader answers for all
 * grants of this node, whether the request names them or not. So a request names a grant only until the leader has
 * confirmed the grant. Each request names the oldest grant: a leader that does not know this grant may know none.
 */
export class PermitPoller {
  readonly #waiting = new Map<string, (deadline: number | null) => void>();
  /** Waiting grants that the leader has not confirmed yet. */
  readonly #unconfirmed = new Set<string>();
  /** Ends the request when no caller waits any more. */
  #poll: AbortController | null = null;

  constructor(
    private readonly options: SemaphoreContext,
    private readonly warner: RateLimitedWarner,
  ) {}

  /** Resolves to the permit's deadline; null: the leader does not know the waiter, which must apply again. */
  wait(grant: string): Promise<number | null> {
    return new Promise((resolve) => {
      this.#waiting.set(grant, resolve);
      this.#unconfirmed.add(grant);
      if (this.#poll === null) void this.#run();
    });
  }

  /** Removes a grant whose caller stopped waiting. */
  forget(grant: string): void {
    this.#waiting.delete(grant);
    this.#unconfirmed.delete(grant);
    if (this.#waiting.size > 0) return;
    this.#poll?.abort(new HedgerowError("canceled", "await permits: no caller waits any more"));
    this.#poll = null;
  }

  async #run(): Promise<void> {
    const poll = new AbortController();
    this.#poll = poll;
    const { runtime, shutdown } = this.options;
    while (!poll.signal.aborted && !shutdown.aborted) {
      try {
        await this.#ask(poll.signal);
      } catch (thrown) {
        if (poll.signal.aborted || shutdown.aborted) return;
        if (isGoLeaderError(thrown, this.options)) {
          // The callers request their permits again, and get the same error.
          for (const grant of this.#waiting.keys()) this.#resolveWaiter(grant, null);
          return;
        }
        const fields = errorFields(thrown);
        this.warner.warn(fields.code, "cannot poll the leader for permits", fields);
        this.#unconfirmAll();
        await sleep(runtime.clock, PAUSE_MS, poll.signal).catch(() => {}); // the loop checks the signal
      }
    }
  }

  async #ask(signal: AbortSignal): Promise<void> {
    const { timing, self, shutdown } = this.options;
    const { clock } = this.options.runtime;
    const timeoutMs = timing.pollMs + timing.pollGraceMs;
    using operation = new Operation(clock, "await permits", { signal }, timeoutMs, shutdown);
    let grants: string[] = [];
    const request = () => {
      // The response to an earlier attempt may have been lost, and this attempt may go to another leader.
      if (grants.length > 0) this.#unconfirmAll();
      grants = this.#grantsToSend();
      const waitMs = grants.length < MAX_CLAIMS ? timing.pollMs : 0; // 0: more grants may need confirmation
      return { holder: self, incarnation: BigInt(this.options.incarnation()), grants, waitMs };
    };
    const rules = { attemptTimeoutMs: timeoutMs };
    const poll = askLeader(this.options, operation, awaitPermits, request, rules);
    const { reply, sentAt } = await poll;
    const [oldest] = grants;
    const lostOldest = oldest !== undefined && reply.unknown.includes(oldest);
    if (lostOldest && !this.#unconfirmed.has(oldest)) this.#unconfirmAll();
    for (const grant of grants) this.#unconfirmed.delete(grant);
    const deadline = timing.heldUntil(sentAt, reply.leaseMs);
    for (const grant of reply.acquired) this.#resolveWaiter(grant, deadline);
    for (const grant of reply.unknown) this.#resolveWaiter(grant, null);
  }

  /** The oldest grant, then as many unconfirmed ones as fit. */
  #grantsToSend(): string[] {
    const [oldest] = this.#waiting.keys();
    if (oldest === undefined) return [];
    const others = this.#unconfirmed.values().filter((grant) => grant !== oldest);
    return [oldest, ...others.take(MAX_CLAIMS - 1)];
  }

  #unconfirmAll(): void {
    for (const grant of this.#waiting.keys()) this.#unconfirmed.add(grant);
  }

  #resolveWaiter(grant: string, deadline: number | null): void {
    const resolve = this.#waiting.get(grant);
    if (resolve === undefined) return; // the caller has gone, and its permit is being released
    this.forget(grant);
    resolve(deadline);
  }
}
