import {
  create,
  type DescMessage,
  type DescMethodUnary,
  type MessageInitShape,
  type MessageShape,
} from "@bufbuild/protobuf";
import {
  explainedTimeoutError,
  HedgerowError,
  isOutcomeUnknown,
  type LeaderHint,
} from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import type { Address, PeerCallOptions, PeerRoute, Peers, ServedCall } from "../rpc/port.ts";
import { interruptedError } from "../rpc/refusals.ts";
import type { Operation } from "../runtime/operation.ts";
import { backoffMs, type Clock, type Runtime } from "../runtime/runtime.ts";
import type { LeaderDirectory } from "./directory.ts";
import { goLeaderError } from "./go-leader.ts";
import { CUT_OFF_FIX, cutOffProblem } from "./network-problems.ts";
import type { Leadership } from "../lease/lease.ts";

/** The dependencies of a component that does the leader's work. */
export interface LeaderRole {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly directory: LeaderDirectory;
  readonly leadership: Leadership;
  /** This node's address. */
  readonly self: Address;
}

/** The dependencies of a component that calls the leader, which may be this node. */
export interface LeaderAccess extends LeaderRole {
  readonly peers: Peers;
  /** This node's handlers for requests from other nodes. They also serve this node's own requests. */
  readonly routes: () => readonly PeerRoute[];
  /** Called when the known leader does not respond. The node then reads the lock's row. */
  readonly onLeaderUnreachable: () => void;
  /** Aborts when the node stops. */
  readonly shutdown: AbortSignal;
}

export interface RetryRules {
  /**
   * Maximum retries after attempts with an unknown outcome. Other attempts do not count. Default: no limit, for
   * idempotent calls.
   */
  readonly repeats?: number;
  /** Maximum number of attempts. Default: until the operation ends. */
  readonly attempts?: number;
  /** Milliseconds after which a repeatable attempt is replaced by the next one. Default 3,000. */
  readonly attemptTimeoutMs?: number;
  /**
   * Maximum pause between attempts, in milliseconds. Default 500, so calls continue soon after a failover. A change
   * of leader ends a pause at once.
   */
  readonly longestPauseMs?: number;
  /** Whether this node's own handler ends its calls when another node leads. Default: they are abandoned then. */
  readonly endsWithTerm?: boolean;
}

const FIRST_PAUSE_MS = 20;
/** Milliseconds without a successful call after which errors name the database. */
const STORE_OUTAGE_MS = 1_000;

/** Limits of one attempt. */
export interface Attempt {
  readonly timeoutMs: number;
  /** The caller's signal. */
  readonly signal: AbortSignal | undefined;
  /** Name of the caller's operation, for errors. */
  readonly what: string;
}

export interface LeaderReply<O extends DescMessage> {
  readonly reply: MessageShape<O>;
  /** Send time of the successful request, by this node's clock. */
  readonly sentAt: number;
  /** Fencing token of the leader that responded. */
  readonly token: number;
}

/** Sends a request to the leader until the operation ends. `request` creates it for each attempt. */
export function askLeader<I extends DescMessage, O extends DescMessage>(
  access: LeaderAccess,
  operation: Operation,
  method: DescMethodUnary<I, O>,
  request: () => MessageInitShape<I>,
  rules: RetryRules = {},
): Promise<LeaderReply<O>> {
  return callLeader(operation, access, rules, async ({ address, token }, attempt) => {
    const sentAt = access.runtime.clock.now();
    const call = callNode(access, address, method, request(), attempt);
    return { reply: await (address === access.self ? operation.race(call) : call), sentAt, token };
  });
}

/** Calls a node. If the address is this node's own, calls its handlers directly. */
export async function callNode<I extends DescMessage, O extends DescMessage>(
  { peers, self, routes }: Pick<LeaderAccess, "peers" | "self" | "routes">,
  address: Address,
  method: DescMethodUnary<I, O>,
  request: MessageInitShape<I>,
  call: ServedCall & PeerCallOptions,
): Promise<MessageShape<O>> {
  if (address !== self) return await peers.unary(address, method, request, call);
  const route = routes().find((each) => each.method === method) as PeerRoute;
  const reply = await route.handle(create(method.input, request), call);
  return create(method.output, reply as MessageInitShape<O>);
}

/**
 * Calls the leader, and retries after a change of leader until the operation ends. Retries only if there is no leader
 * or the transport failed, never because of an error from the leader's handler. Fails at once if it cannot call a Go leader.
 */
export async function callLeader<T>(
  operation: Operation,
  access: Pick<LeaderAccess, "runtime" | "directory" | "onLeaderUnreachable" | "self">,
  rules: RetryRules,
  call: (leader: LeaderHint, attempt: Attempt) => Promise<T>,
): Promise<T> {
  const { directory, runtime } = access;
  const { repeats: maxRepeats = Infinity, attempts = Infinity } = rules;
  const { attemptTimeoutMs = 3_000, longestPauseMs = 500 } = rules;
  const hasEffect = rules.repeats !== undefined;
  let failure: HedgerowError | null = null;
  let hasUnknownOutcome = false;
  let repeats = 0;
  for (let attempt = 0; attempt < attempts; attempt++) {
    if (attempt > 0) {
      const ms = backoffMs(runtime.random, attempt - 1, FIRST_PAUSE_MS, longestPauseMs);
      if (!(await pause(operation, directory, runtime.clock, ms))) break;
    }
    const { leader, unreachedGoLeader: goLeader } = directory;
    if (goLeader !== null) {
      failure = goLeaderError(operation.what, goLeader);
      access.onLeaderUnreachable();
      break;
    }
    if (leader === null) {
      failure = noLeaderError(operation.what);
      access.onLeaderUnreachable();
      continue;
    }
    const repeatable = repeats < maxRepeats;
    const remainingMs = operation.remainingMs();
    const timeoutMs = repeatable ? Math.min(remainingMs, attemptTimeoutMs) : remainingMs;
    try {
      const work = call(leader, {
        timeoutMs,
        signal: operation.callerSignal,
        what: operation.what,
      });
      const ends = rules.endsWithTerm === true && leader.address === access.self;
      return await (repeatable && !ends ? unlessLeaderChanges(work, leader, directory) : work);
    } catch (error) {
      failure = HedgerowError.from(error);
      if (hasEffect && failure === operation.ended)
        failure = interruptedError(operation.what, failure);
      directory.learn(failure.leader);
      if (leader.address === directory.cutOffAddress) failure = withCutOffCause(failure, leader);
      const isUnknown = isOutcomeUnknown(failure);
      if (!isRetryable(failure, repeatable)) {
        // This attempt did nothing, but an earlier one may still take effect. No refusal of these calls is permanent.
        const isRefusal =
          !isUnknown && failure.code !== "handler_failed" && failure.code !== "canceled";
        if (hasUnknownOutcome && isRefusal) break;
        throw failure;
      }
      hasUnknownOutcome ||= isUnknown;
      if (isUnknown) repeats++;
      if (unavailableForMs(failure) > operation.remainingMs()) break;
      if (failure.code !== "overloaded") access.onLeaderUnreachable();
    }
  }
  const { ended } = operation;
  if (ended?.code === "canceled") throw ended;
  if (ended?.code === "stopped" && !hasUnknownOutcome) throw ended;
  failure ??= noLeaderError(operation.what);
  if (!hasUnknownOutcome) throw failure;
  if (ended?.code !== "timeout") throw unknownOutcomeError(operation.what, failure);
  if (failure.message === ended.message) throw ended;
  throw explainedTimeoutError(ended, failure.message, failure);
}

/** Milliseconds for which a node has declared itself unavailable, as it does without an attached process; else 0. */
export function unavailableForMs({ code, retryDelayMs = 0 }: HedgerowError): number {
  return code === "unavailable" ? retryDelayMs : 0;
}

function isRetryable(failure: HedgerowError, repeatable: boolean): boolean {
  if (failure.reason === "too_many_waiters") return false;
  // `other_cluster`: another cluster's node now has the previous leader's address.
  const isLeaderElsewhere = HedgerowError.is(
    failure,
    "no_leader",
    "not_leader",
    "fenced",
    "other_cluster",
  );
  if (isLeaderElsewhere || HedgerowError.is(failure, "unavailable", "overloaded")) return true;
  // The leader is stopping, or the connection to it broke. Another leader will follow.
  return repeatable && (HedgerowError.is(failure, "stopped") || isOutcomeUnknown(failure));
}

/** Ends the wait for a call when a new leader is known, since the old leader may never respond. */
function unlessLeaderChanges<T>(
  work: Promise<T>,
  leader: LeaderHint,
  directory: LeaderDirectory,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const unlisten = directory.onChange(() => {
      if (directory.leader === null || directory.leader.token === leader.token) return;
      unlisten(); // the call may never end
      const message = "the leader changed during the call: check whether it took effect";
      reject(new HedgerowError("outcome_unknown", message));
    });
    work.then(unlisten, unlisten);
    work.then(resolve, reject);
  });
}

/** The error of a node that does not lead. With `role` it names the leader, if this node knows one. */
export function notLeaderError(
  message: string,
  role?: Pick<LeaderRole, "directory" | "self">,
): HedgerowError {
  const leader = role?.directory.leader ?? undefined;
  const elsewhere = leader?.address === role?.self ? undefined : leader;
  return new HedgerowError("not_leader", message, { leader: elsewhere });
}

/** Adds the cause to the error of a call that has not reached a leader that is cut off. */
function withCutOffCause(error: HedgerowError, { address }: LeaderHint): HedgerowError {
  const isFromTransport = HedgerowError.is(error, "timeout", "unavailable", "outcome_unknown");
  if (!isFromTransport || error.retryDelayMs !== undefined) return error;
  const message = `${cutOffProblem(address)} (${error.message}): ${CUT_OFF_FIX}`;
  return new HedgerowError(error.code, message, { cause: error });
}

/** Adds the cause to the error of a call that has run out of time while this node lacks its database. */
export function withStoreCause(error: unknown, { storeWaitMs = 0 }: Leadership): unknown {
  if (storeWaitMs < STORE_OUTAGE_MS || !HedgerowError.is(error, "timeout", "no_leader"))
    return error;
  const problem = `no call to the database has succeeded for ${Math.round(storeWaitMs / 1e3)} s`;
  const message = `${problem} (${error.message}): check the database`;
  return new HedgerowError(error.code, message, { cause: error });
}

function noLeaderError(what: string): HedgerowError {
  return new HedgerowError("no_leader", `${what}: no leader is known: see \`hedgerow doctor\``);
}

function unknownOutcomeError(what: string, cause: HedgerowError): HedgerowError {
  const message = `${what}: the connection to the leader broke: check whether the call took effect`;
  return new HedgerowError("outcome_unknown", message, { cause });
}

/** Waits until the pause ends or the leader changes. Returns false if the operation is over. */
async function pause(
  operation: Operation,
  directory: LeaderDirectory,
  clock: Clock,
  pauseMs: number,
): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const timer = clock.schedule(pauseMs, resolve);
  const unlisten = directory.onChange(resolve);
  await operation.race(promise).catch(() => {}); // the caller continues in any case
  unlisten();
  timer.cancel();
  return operation.ended === null;
}
