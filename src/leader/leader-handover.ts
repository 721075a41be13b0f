import type { StepDownOptions, StepDownResult } from "../api/leader.ts";
import { HedgerowError, type LeaderHint, messageOf, usageError } from "../errors.ts";
import { PeerService, type ResignLeaderRequest } from "../gen/hedgerow/v1/peer_pb.ts";
import { parseToken } from "../lease/row-name.ts";
import { leaderCallTimeoutMs } from "../lease/timing.ts";
import { type Address, type PeerRoute, serve } from "../rpc/port.ts";
import { Operation } from "../runtime/operation.ts";
import {
  type Attempt,
  callLeader,
  callNode,
  type LeaderAccess,
  notLeaderError,
} from "./call-leader.ts";

const { resignLeader, preferSuccessor } = PeerService.method;

/** Milliseconds for which the other nodes leave the free lock to the preferred successor. */
export const HEAD_START_MS = 1_000;
const NOTIFY_TIMEOUT_MS = 500;

/** A member that may lead. */
interface Candidate {
  readonly name: string;
  readonly address: Address;
  /** Set if the member runs with `--attach`, and no process offers to lead there. */
  readonly lacksProcess?: true | undefined;
}

/** A period in which this node does not contend for the lock. */
interface Abstention {
  /** Fencing token of the term whose end frees the lock. */
  readonly token: number;
  readonly until: number;
}

const NO_ABSTENTION: Abstention = { token: 0, until: 0 };

export interface LeaderHandoverOptions extends LeaderAccess {
  readonly leaseMs: number;
  /** Members that respond, and are neither passive nor stopping. */
  readonly candidates: () => readonly Candidate[];
  /** Ends the application's work as the leader. Returns null if there is none. */
  readonly endLeaderWork: () => Promise<void> | null;
  /** Releases the lease, and notifies the members. */
  readonly release: () => Promise<void>;
}

/** Moves the leadership to another node at an operator's request: DESIGN.md. */
export class LeaderHandover {
  /** Handlers for requests from all nodes, including this one. */
  readonly routes: readonly PeerRoute[] = [
    serve(resignLeader, ({ to, token }) => this.#serveResign(to, Number(token))),
    serve(preferSuccessor, async ({ token, successor }) => {
      if (successor === this.options.self) this.#resigned = NO_ABSTENTION;
      else this.#headStart = this.#abstain(Number(token), HEAD_START_MS);
      return {};
    }),
  ];
  /** Lasts for one lease after this node's own resignation. */
  #resigned = NO_ABSTENTION;
  /** The head start that this node gives to other nodes. */
  #headStart = NO_ABSTENTION;
  #resigning: Promise<void> | null = null;

  constructor(private readonly options: LeaderHandoverOptions) {}

  /** Called when the lock is free. Returns for how many milliseconds this node must still leave it to others. */
  stayOutMs(): number {
    const { directory, runtime } = this.options;
    const now = runtime.clock.now();
    const token = directory.newest?.token ?? 0;
    if (now < this.#resigned.until) {
      if (token <= this.#resigned.token) return this.#resigned.until - now;
      // The successor has resigned or stopped, too. This node may be the last candidate, so it waits only briefly.
      if (token > this.#headStart.token) this.#headStart = this.#abstain(token, HEAD_START_MS);
    }
    return token > this.#headStart.token ? 0 : Math.max(0, this.#headStart.until - now);
  }

  /** Asks the leader to step down, and waits for the next leader. */
  async stepDown({ to = "", token, ...call }: StepDownOptions = {}): Promise<StepDownResult> {
    const { runtime, leaseMs, shutdown } = this.options;
    const timeoutMs = leaderCallTimeoutMs(leaseMs);
    const request = { to, token: BigInt(token === undefined ? 0 : parseToken("token", token)) };
    using operation = new Operation(runtime.clock, "stepDown", call, timeoutMs, shutdown);
    // A retry could reach the next leader, and make it step down too.
    const reply = await callLeader(operation, this.options, { repeats: 0 }, (leader, attempt) =>
      operation.race(this.#askToResign(leader, request, attempt)),
    );
    const { address: former } = reply;
    if (reply.stays) return { former, leader: former, token: String(reply.token) };
    using successor = this.#watchSuccessor(Number(reply.token));
    const next = await operation.race(successor.known);
    if (next.address !== former) return { former, leader: next.address, token: String(next.token) };
    const message = `no other node took over, so ${former} leads again: see \`hedgerow doctor\``;
    throw new HedgerowError("not_enough_nodes", message);
  }

  /** Also resolves when the leader is replaced without a response, as a paused one is. */
  async #askToResign(
    { address, token }: LeaderHint,
    request: Pick<ResignLeaderRequest, "to" | "token">,
    attempt: Attempt,
  ) {
    using successor = this.#watchSuccessor(token);
    const replaced = successor.known.then(() => ({ address, token: BigInt(token), stays: false }));
    const reply = callNode(this.options, address, resignLeader, request, attempt);
    return await Promise.race([reply, replaced]);
  }

  /** `known` resolves to the first leader with a greater token. */
  #watchSuccessor(token: number): Disposable & { readonly known: Promise<LeaderHint> } {
    const { directory } = this.options;
    const { promise, resolve } = Promise.withResolvers<LeaderHint>();
    const check = () => {
      const { newest } = directory;
      if (newest !== null && newest.token > token) resolve(newest);
    };
    check();
    return { known: promise, [Symbol.dispose]: directory.onChange(check) };
  }

  /** `expected`: 0 for any token. */
  async #serveResign(to: string, expected: number) {
    const { leadership, self } = this.options;
    const token = leadership.heldLease()?.token;
    if (token === undefined) throw notLeaderError("this node does not lead", this.options);
    if (expected !== 0 && expected !== token) {
      const problem = `${self} leads now, with the token ${token}`;
      throw new HedgerowError("conflict", `${problem}: check with \`hedgerow status\``);
    }
    const successor = this.#findSuccessor(to);
    const stays = successor === self;
    if (!stays) {
      this.#resigning ??= this.#resign(token, successor).finally(() => (this.#resigning = null));
      await this.#resigning;
    }
    return { address: self, token: BigInt(token), stays };
  }

  /** The preferred successor; null: any. Throws if there is none. */
  #findSuccessor(to: string): Address | null {
    const all = this.options.candidates();
    // A member without a process would step down again for a member that has one.
    const withProcess = all.filter(({ lacksProcess }) => lacksProcess !== true);
    const candidates = withProcess.length > 0 ? withProcess : all;
    const named = candidates.find(({ name, address }) => to === name || to === address);
    if (named !== undefined) return named.address;
    const others = candidates.filter(({ address }) => address !== this.options.self);
    if (others.length === 0) {
      const message = all.some(({ address }) => address !== this.options.self)
        ? "no other member has a process that leads: attach one to another node"
        : "no other member may lead: start another node, without --passive";
      throw new HedgerowError("not_enough_nodes", message);
    }
    if (to === "") return null;
    const names = others.map(({ name }) => name).join(", ");
    throw usageError(
      `${JSON.stringify(to)} is not a member that responds and may lead: choose among ${names}`,
    );
  }

  async #resign(token: number, successor: Address | null): Promise<void> {
    const { endLeaderWork, leadership, leaseMs, release } = this.options;
    await endLeaderWork();
    if (successor !== null) await this.#nameSuccessor(token, successor);
    this.#resigned = this.#abstain(token, leaseMs);
    // The term may have ended meanwhile. A later term must not be released, since its work was not stopped.
    if ((leadership.heldLease()?.token ?? token) === token) await release();
  }

  /** A candidate that misses the message contends as usual. */
  async #nameSuccessor(token: number, successor: Address): Promise<void> {
    const { candidates, self, peers, logger } = this.options;
    const others = candidates().filter(({ address }) => address !== self);
    const request = { token: BigInt(token), successor };
    const notify = ({ address }: Candidate) =>
      peers
        .unary(address, preferSuccessor, request, { timeoutMs: NOTIFY_TIMEOUT_MS })
        .catch((error: unknown) =>
          logger.debug("preference missed", { member: address, error: messageOf(error) }),
        );
    await Promise.all(others.map(notify));
  }

  #abstain(token: number, forMs: number): Abstention {
    return { token, until: this.options.runtime.clock.now() + forMs };
  }
}
