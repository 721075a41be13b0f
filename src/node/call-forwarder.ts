import type {
  DescMessage,
  DescMethodUnary,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import { HedgerowError } from "../errors.ts";
import { ForwardService } from "../gen/hedgerow/v1/forward_pb.ts";
import { Liveness } from "../members/member.ts";
import type { LivenessSince } from "../members/table.ts";
import { isRefusedConnection } from "../rpc/errors.ts";
import { decodeAndKeep, encodeKept, freeKept } from "../rpc/kept-encoding.ts";
import {
  type Address,
  type PeerHandler,
  type PeerRoute,
  type Peers,
  serve,
  type ServedCall,
} from "../rpc/port.ts";
import { isAddress } from "../runtime/hosts.ts";
import { sleep } from "../runtime/operation.ts";
import type { Clock, Random } from "../runtime/runtime.ts";

const { forwardCall } = ForwardService.method;

/** Separates the random part of an id from the address of its node. */
const AT = "@";
/** A host name, a colon and a port. Errors repeat the address. */
const MAX_ADDRESS_LENGTH = 260;
/** The other node's timeout is shorter by up to these milliseconds, so its own error reaches the client. */
const MARGIN_MS = 50;
/** Milliseconds that a call waits for an unknown node, which may just have joined, and between two checks. */
export const JOIN_WAIT_MS = 2_000;
const JOIN_POLL_MS = 100;
/** Milliseconds for which a dead member may be behind a partition, and the timeout of calls to it meanwhile. */
export const PARTITION_MS = 30_000;
const DEAD_TIMEOUT_MS = 1_000;

export interface CallForwarderOptions {
  readonly self: Address;
  readonly peers: Peers;
  readonly random: Random;
  readonly clock: Clock;
  /** Addresses of all other members. */
  readonly others: () => readonly Address[];
  /** null if no member at the address is remembered. */
  readonly livenessAt: (address: Address) => LivenessSince | null;
  /** Throws before this node has joined its cluster, and during its stop. */
  readonly checkServing: () => void;
}

/** A unary method of the client API whose request names something that lives at one node. It must be safe to retry. */
export interface ForwardedMethod<I extends DescMessage, O extends DescMessage> {
  readonly method: DescMethodUnary<I, O>;
  /** What the id names, for errors, such as "spill store". */
  readonly noun: string;
  /** Returns the request's id, which ends like one of `newId`; null serves the call at the called node. */
  readonly idOf: (request: MessageShape<I>) => string | null;
  /**
   * Serves the call at the node that the id names, and at the called node if the id names none. A forwarded call has no
   * `headers` and no `reply`. The response is encoded later, so its bytes must not change.
   */
  readonly handle: PeerHandler<I, O>;
}

/** Takes a client's call to the member that an id names. Behind a load balancer the call reaches any node. */
export class CallForwarder {
  readonly routes: readonly PeerRoute[] = [
    serve(forwardCall, async ({ method: name, data }, call) => {
      const local = this.#localRoutes.get(name);
      // This process has issued no id of that kind.
      if (local === undefined) throw goneError("spill store or stream", this.options.self);
      const response = await local.handle(decodeAndKeep(local.method.input, data), call);
      return { data: encodeKept(local.method.output, response as MessageInitShape<DescMessage>) };
    }),
  ];
  /** By the method's name. */
  readonly #localRoutes = new Map<string, PeerRoute>();

  constructor(private readonly options: CallForwarderOptions) {}

  /** Returns an id that has 120 random bits, and names this node. */
  newId(): string {
    const { random, self } = this.options;
    return `${random.id()}${random.id()}${AT}${self}`;
  }

  /**
   * Serves the method for other members from now on, and returns its route for the client API. The route throws the
   * handler's errors, `not_found` if the id's node is gone or unknown, or `unavailable` if that node is out of reach.
   */
  route<I extends DescMessage, O extends DescMessage>(forwarded: ForwardedMethod<I, O>): PeerRoute {
    const { method, idOf, handle } = forwarded;
    this.#localRoutes.set(method.name, serve(method, handle));
    return serve(method, async (request, call) => {
      const address = addressIn(idOf(request));
      if (address === null || address === this.options.self) return handle(request, call);
      return this.#forward(address, forwarded, request, call);
    });
  }

  async #forward<I extends DescMessage, O extends DescMessage>(
    address: Address,
    { method, noun }: ForwardedMethod<I, O>,
    request: MessageShape<I>,
    call: ServedCall,
  ): Promise<MessageShape<O>> {
    const { peers, others } = this.options;
    const { signal } = call;
    const isMember = others().includes(address);
    const timeoutMs = isMember ? call.timeoutMs : await this.#admitAbsent(noun, address, call);
    const marginMs = Math.min(MARGIN_MS, timeoutMs / 10);
    const options = { timeoutMs, marginMs, signal, what: method.name };
    const wrapped = { method: method.name, data: encodeKept(method.input, request) };
    try {
      const { data } = await peers.unary(address, forwardCall, wrapped, options);
      freeKept(request); // after a failure the link may still be sending it
      return decodeAndKeep(method.output, data);
    } catch (error) {
      // A client would take these codes to describe the called node.
      if (HedgerowError.is(error, "unavailable", "outcome_unknown", "stopped", "wrong_cluster"))
        throw this.#noResponseError(noun, address, error);
      throw !isMember && HedgerowError.is(error, "timeout")
        ? this.#noResponseError(noun, address, error)
        : error;
    }
  }

  /**
   * Returns the timeout for a call to an address that is no member's, or throws `not_found`. The id comes from a client, which
   * must not make this node call an address that has never been a member's.
   */
  async #admitAbsent(noun: string, address: Address, call: ServedCall): Promise<number> {
    const { clock, livenessAt, checkServing } = this.options;
    const begun = clock.now();
    const waitMs = Math.min(JOIN_WAIT_MS, call.timeoutMs / 2);
    while (livenessAt(address) === null && clock.now() - begun < waitMs)
      await sleep(clock, Math.min(JOIN_POLL_MS, waitMs), call.signal);
    const leftMs = call.timeoutMs - (clock.now() - begun);
    const known = livenessAt(address);
    if (known?.liveness === Liveness.LEFT) throw goneError(noun, address);
    if (known !== null && known.liveness !== Liveness.DEAD) return leftMs;
    if (known !== null && clock.now() - known.since < PARTITION_MS)
      return Math.min(leftMs, DEAD_TIMEOUT_MS);
    checkServing(); // otherwise this node's list may be incomplete
    const problem =
      known === null
        ? `has ended, or is in another cluster: open a new ${noun}, or call that cluster`
        : `has been silent for over ${PARTITION_MS / 1e3} s, and counts as crashed: open a new ${noun}`;
    const message = `the ${noun}'s node ${address} ${problem}`;
    throw new HedgerowError("not_found", message);
  }

  /** A refused connection alone proves no crash, since a firewall may also refuse it. */
  #noResponseError(noun: string, address: Address, cause: HedgerowError): HedgerowError {
    const { liveness = Liveness.ALIVE } = this.options.livenessAt(address) ?? {};
    const hasCrashed = liveness !== Liveness.ALIVE && isRefusedConnection(cause.cause);
    if (hasCrashed || liveness === Liveness.LEFT) return goneError(noun, address);
    const message = `the ${noun}'s node ${address} did not respond (${cause.code}): create a new ${noun} if that node has crashed, since none survives a crash, or else try again`;
    return new HedgerowError("unavailable", message, { cause });
  }
}

/** The address of the node that an id names; null if it names none. */
export function addressIn(id: string | null): Address | null {
  if (id === null || !id.includes(AT)) return null;
  const address = id.slice(id.indexOf(AT) + 1);
  return address.length <= MAX_ADDRESS_LENGTH && isAddress(address) ? address : null;
}

function goneError(noun: string, address: Address): HedgerowError {
  const message = `the ${noun} has ended with its node ${address}: open a new one`;
  return new HedgerowError("not_found", message);
}
