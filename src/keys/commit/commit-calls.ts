import type { DescMethod, MessageInitShape } from "@bufbuild/protobuf";
import { HedgerowError, type LeaderHint, usageError } from "../../errors.ts";
import type { Load } from "../../concurrency/call-gate.ts";
import {
  type CommitRequest,
  type CommitResponseSchema,
  LogService,
} from "../../gen/hedgerow/v1/log_pb.ts";
import { type AppendRequest, PeerService } from "../../gen/hedgerow/v1/peer_pb.ts";
import { type LeaderAccess, notLeaderError } from "../../leader/call-leader.ts";
import { fromBatchError, toBatchError } from "../../rpc/errors.ts";
import { type PeerRoute, type ServedCall, serve } from "../../rpc/port.ts";
import type { LogOptions } from "../options.ts";
import { callOf, unconfirmedError } from "../write.ts";
import { WriteOrder } from "../write-order.ts";
import type { LogFormat } from "../log-format.ts";
import type { Committer } from "./committer.ts";
import type { LogClock } from "./log-clock.ts";
import { commitAppend } from "./go-append.ts";
import { fromWire, type Outcome, type TimedWrite, toWire } from "./write-wire.ts";

// Both ends of `Commit`, the call that carries writes to the leader.

/** Maximum requests that are remembered. A proxy sends its copy within seconds. */
const MAX_REQUESTS = 10_000;

/**
 * Keeps the leader from serving a second copy of a request, unless all writes of the first were committed. A refusal
 * need not be permanent: a key that existed may be deleted. The copy would then be written, while the sender reports
 * the refusal.
 */
class RefusedRequests {
  /** Ids of the requests in progress and of those with a refusal, oldest first. */
  readonly #ids = new Set<number>();

  /** Returns false for a copy. The request counts as refused until `markCommitted`. The id 0 means that the request has none. */
  admit(id: number): boolean {
    if (this.#ids.has(id)) return false;
    if (id !== 0) this.#ids.add(id);
    if (this.#ids.size > MAX_REQUESTS) this.#ids.delete(this.#ids.values().next().value as number);
    return true;
  }

  /** Called when all writes of the request are committed. A copy finds their rows. */
  markCommitted(id: number): void {
    this.#ids.delete(id);
  }
}

/** Limits of one request. A larger write goes alone. */
export const REQUEST_LIMITS = { writes: 256, bytes: 1024 * 1024 } as const;

/** The follower's end. */
export class CommitClient {
  constructor(
    private readonly access: Pick<LeaderAccess, "peers" | "runtime">,
    private readonly logClock: LogClock,
  ) {}

  /** Sends writes in one request, and returns their outcomes. Never rejects. */
  async commit(
    leader: LeaderHint,
    writes: readonly TimedWrite[],
    timeoutMs: number,
  ): Promise<Outcome[]> {
    try {
      return await this.#commit(leader, writes, timeoutMs);
    } catch (thrown) {
      const error = HedgerowError.from(thrown);
      return writes.map(() => error);
    }
  }

  async #commit(
    { address }: LeaderHint,
    writes: readonly TimedWrite[],
    timeoutMs: number,
  ): Promise<Outcome[]> {
    const { peers, runtime } = this.access;
    const now = runtime.clock.now();
    const request = {
      id: runtime.random.next(),
      writes: writes.map((timed) => toWire(timed, Math.min(timeoutMs, timed.deadline - now))),
    };
    const response = await peers.unary(address, LogService.method.commit, request, { timeoutMs });
    if (Number.isSafeInteger(response.time) && response.time > 0)
      this.logClock.update(response.time);
    const outcomes = writes.map(({ write }, i): Outcome => {
      const timestamp = response.timestamps[i] ?? 0;
      return timestamp > 0 ? timestamp : unconfirmedError(write);
    });
    for (const { index, error, key } of response.failures) {
      if (error === undefined || index >= outcomes.length) continue;
      const { code, message, leader, retryDelayMs, current, reason, facts } = fromBatchError(error);
      const extras = { leader, retryDelayMs, current, key, reason, facts };
      outcomes[index] = new HedgerowError(code, message, extras);
    }
    return outcomes;
  }
}

export interface CommitServerOptions extends LeaderAccess, Pick<LogOptions, "mayHaveGoReaders"> {
  readonly logClock: LogClock;
  readonly format: LogFormat;
  /** Commits with the leader's fence. */
  readonly committer: Committer;
}

/** `server` throws if this node has no log table. */
export function commitRoutes(server: () => CommitServer): PeerRoute[] {
  return [
    serve(LogService.method.commit, async (request) => server().serveCommit(request)),
    serve(PeerService.method.append, async (request, call) => server().serveAppend(request, call)),
  ];
}

/** The size of a request with writes, for the leader's gate; undefined for other methods. A ping has no calls. */
export function loadOfWrites(method: DescMethod, request: unknown): Load | undefined {
  if (method === PeerService.method.append)
    return { calls: 1, bytes: (request as AppendRequest).value.length };
  if (method !== LogService.method.commit) return undefined;
  const { writes } = request as CommitRequest;
  let bytes = 0;
  for (const { changes } of writes) for (const { value } of changes) bytes += value.length;
  return { calls: writes.length, bytes };
}

/** The leader's end. */
export class CommitServer {
  readonly #refused = new RefusedRequests();
  readonly #order = new WriteOrder();

  constructor(private readonly options: CommitServerOptions) {}

  async serveCommit({
    id,
    writes,
  }: CommitRequest): Promise<MessageInitShape<typeof CommitResponseSchema>> {
    const { runtime, leadership, logClock } = this.options;
    if (!this.#refused.admit(id)) {
      throw new HedgerowError("outcome_unknown", "the leader got the request twice: send it again");
    }
    if (leadership.heldLease() === null) {
      throw notLeaderError("put: this node does not lead", this.options);
    }
    if (writes.length === 0) return {};
    if (writes.length > REQUEST_LIMITS.writes) {
      throw usageError(`more than ${REQUEST_LIMITS.writes} writes in one request: split it`);
    }
    const now = runtime.clock.now();
    const checked = writes.map((wire): TimedWrite => {
      const { timeoutMs, validUntil } = wire;
      if (!Number.isSafeInteger(validUntil) || validUntil < 0)
        throw usageError("invalid valid_until");
      return { write: fromWire(wire), deadline: now + timeoutMs, validUntil };
    });
    const results = await Promise.allSettled(checked.map((timed) => this.#commit(timed)));
    const timestamps = results.map((result) => (result.status === "fulfilled" ? result.value : 0));
    const failures = results.flatMap((result, index) => {
      if (result.status === "fulfilled") return [];
      const error = this.#withLeaderHint(result.reason);
      return { index, error: toBatchError(error), key: error.key };
    });
    if (failures.length === 0) this.#refused.markCommitted(id);
    return { timestamps, failures, time: logClock.reading };
  }

  async serveAppend(request: AppendRequest, call: ServedCall): Promise<{ timestamp: number }> {
    try {
      return { timestamp: await commitAppend(this.options, request, call) };
    } catch (thrown) {
      throw this.#withLeaderHint(thrown);
    }
  }

  #commit(timed: TimedWrite): Promise<number> {
    const { committer, format } = this.options;
    const { write } = timed;
    const mustWait = !format.allows(write) || this.#order.isBehind(write);
    return mustWait ? this.#commitInOrder(timed) : committer.write(write, timed);
  }

  /** The sender may have noticed a new format of the log before this node. */
  async #commitInOrder(timed: TimedWrite): Promise<number> {
    const { committer, format, runtime } = this.options;
    const { write, deadline } = timed;
    using ticket = this.#order.takeTicket(write);
    if (!format.allows(write)) {
      await format.requireMarks(callOf(write), { timeoutMs: deadline - runtime.clock.now() });
    }
    await ticket.reached;
    // Not awaited: the ticket is released when the write is in the committer's queue.
    return committer.write(write, timed);
  }

  #withLeaderHint(thrown: unknown): HedgerowError {
    const error = HedgerowError.from(thrown);
    return error.code === "not_leader" ? notLeaderError(error.message, this.options) : error;
  }
}
