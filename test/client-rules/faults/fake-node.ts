// The responses of a node to the calls of locks, permits and jobs.
import type { BatchResult, Fields, NodeError, Response, Success } from "../case.ts";
import { DONE, STATUS, unknownMethodError } from "../cases/responses.ts";
import type { DecodedRequest } from "../wire.ts";
import { type ClaimKind, LEASE_MS, type LeaseStore } from "./lease-store.ts";

/** A node's state at one moment. Without a field the node is healthy, and of today's release. */
export interface NodeState {
  /** A frozen node responds to nothing. A killed one refuses connections. */
  readonly outage?: "frozen" | "killed";
  /** The node serves, but closes each connection, as during its `--shutdown-delay`. */
  readonly isLeaving?: true;
  /** The error of each call that needs the store. */
  readonly fails?: NodeError;
  /** The node, or a proxy before it, refuses `RenewClaims` and `RunService`. */
  readonly refusesGroups?: true;
  /** For a negative control: the node confirms renewals without making them. */
  readonly forgetsRenewals?: true;
  /** Milliseconds for which each request waits at the node. */
  readonly delayMs?: number;
}

/** The fields of one call, alone or in a batch. */
export interface NodeCall {
  readonly method: string;
  readonly name?: string;
  readonly token?: string;
  readonly owner?: string;
  readonly hold?: string;
  readonly locks?: readonly NodeCall[];
  readonly permits?: readonly NodeCall[];
  readonly runs?: readonly NodeCall[];
  readonly schedules?: readonly NodeCall[];
}

export type NodeResponse = Exclude<Response, "served" | "heartbeat">;

const TOKEN = "7";
const RUN = { time: "2025-01-01T00:00:00Z", attempt: 1 };
const EMPTY_REQUEST: NodeError = { error: "invalid_argument", saying: "the request is empty" };

export function callsOf({ method, fields }: DecodedRequest): readonly NodeCall[] {
  const calls = method.name === "BatchClaims" ? fields.calls : [{ ...fields, method: method.name }];
  return calls as unknown as NodeCall[];
}

/** The names of the claims that a call acquires or renews. */
export function claimsOf(call: NodeCall): string[] {
  return (call.locks ?? call.permits ?? call.runs ?? [call]).flatMap(({ name }) => name ?? []);
}

/** A node at one moment. Its methods throw if a call shows that a claim is lost. */
export class FakeNode {
  /** The names of the claims that the node's responses confirm. */
  readonly renewed: string[] = [];

  constructor(
    private readonly store: LeaseStore,
    private readonly state: NodeState,
    private readonly nowMs: number,
  ) {}

  respond(request: DecodedRequest): NodeResponse {
    if (this.state.outage === "frozen") return "nothing";
    if (this.state.outage === "killed") return "connection refused";
    const calls = callsOf(request);
    if (request.method.name !== "BatchClaims") return this.#serve(calls[0] as NodeCall);
    return { results: calls.map((call) => this.#serveInBatch(call)) };
  }

  #serveInBatch(call: NodeCall): BatchResult {
    const { method, locks = [], permits = [] } = call;
    if (method === "AcquireLock" || method === "AcquireSemaphore")
      return this.#serve(call) as BatchResult;
    if (method !== "RenewClaims" || this.state.refusesGroups) return "send alone";
    if (locks.length > 0 === permits.length > 0) return EMPTY_REQUEST;
    if (this.state.fails) return this.state.fails;
    for (const lock of locks) this.#renew("lock", lock);
    for (const permit of permits) this.#renew("permit", permit);
    return { message: leaseOf(locks.length > 0 ? "lock" : "permit") };
  }

  #serve(call: NodeCall): Success | NodeError | "nothing" {
    const { method, name, runs, schedules } = call;
    const { refusesGroups, fails } = this.state;
    if (method === "Status") return STATUS;
    if (method === "CancelWait") return DONE;
    if (refusesGroups && (method === "RenewRuns" || method === "AwaitRuns"))
      return unknownMethodError(method);
    if ((name ?? runs ?? schedules) === undefined) return EMPTY_REQUEST;
    if (method === "AwaitRuns") return "nothing";
    if (runs === undefined) return fails ?? { message: this.#serveClaim(call) };
    // Unlike RenewClaims, this call succeeds even if each of its renewals fails.
    const renewals = runs.map((run) => (fails ? { error: fails.error } : this.#renew("job", run)));
    return { message: { renewals } };
  }

  #serveClaim(call: NodeCall): Fields {
    const { method, name = "", token, owner = name } = call;
    switch (method) {
      case "AcquireLock":
        return { token: TOKEN, ...(token ? this.#renew("lock", call) : this.#grant("lock", call)) };
      case "AcquireSemaphore": {
        const isHeld = this.store.has(name);
        return { owner, ...(isHeld ? this.#renew("permit", call) : this.#grant("permit", call)) };
      }
      case "AcquireRun": {
        const lock = `schedule/${name}`;
        return { declared: true, run: RUN, lock, token: TOKEN, ...this.#grant("job", call) };
      }
      case "RenewRun":
        return this.#renew("job", call);
      default:
        throw new Error(`no program has asked for the ${method} of ${name}`);
    }
  }

  #grant(kind: ClaimKind, { name = "", hold = TOKEN }: NodeCall): Fields {
    this.store.acquire(kind, name, hold, this.nowMs);
    return leaseOf(kind);
  }

  #renew(kind: ClaimKind, { name = "", token = "", hold = token }: NodeCall): Fields {
    this.renewed.push(name);
    if (!this.state.forgetsRenewals) this.store.renew(kind, name, hold, this.nowMs);
    return leaseOf(kind);
  }
}

function leaseOf(kind: ClaimKind): Fields {
  return { lease: `${LEASE_MS[kind] / 1_000}s` };
}
