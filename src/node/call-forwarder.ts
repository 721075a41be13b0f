import type {
  DescMessage,
  DescMethodUnary,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import { HedgerowError } from "../errors.ts";
import { ForwardService } from "../gen/hedgerow/v1/forward_pb.ts";
import { isUnknownMethod } from "../rpc/errors.ts";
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
import type { Random } from "../runtime/runtime.ts";

const { forwardCall } = ForwardService.method;

/** Separates the random part of an id from the address of its node. */
const AT = "@";
/** A host name, a colon and a port. Errors repeat the address. */
const MAX_ADDRESS_LENGTH = 260;
/** The other node's timeout is shorter by up to these milliseconds, so its own error reaches the client. */
const MARGIN_MS = 50;

export interface CallForwarderOptions {
  readonly self: Address;
  readonly peers: Peers;
  readonly random: Random;
  /** Addresses of all other members. */
  readonly others: () => readonly Address[];
  /** Whether the last process at the address has announced its stop. */
  readonly hasLeft: (address: Address) => boolean;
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
   * handler's errors, `not_found` if the id's node has left, or `unavailable` if that node is unknown or out of reach.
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
    { timeoutMs, signal }: ServedCall,
  ): Promise<MessageShape<O>> {
    const { peers, others } = this.options;
    // The id comes from a client, which must not make this node call any other address.
    if (!others().includes(address)) throw this.#absentError(noun, address, "is not a member");
    const marginMs = Math.min(MARGIN_MS, timeoutMs / 10);
    const options = { timeoutMs, marginMs, signal, what: method.name };
    const wrapped = { method: method.name, data: encodeKept(method.input, request) };
    try {
      const { data } = await peers.unary(address, forwardCall, wrapped, options);
      freeKept(request); // after a failure the link may still be sending it
      return decodeAndKeep(method.output, data);
    } catch (error) {
      // An older release issues no ids, so it has replaced the id's process.
      if (isUnknownMethod(error)) throw goneError(noun, address);
      // A client would take these codes to describe the called node.
      if (!HedgerowError.is(error, "unavailable", "outcome_unknown", "stopped", "wrong_cluster"))
        throw error;
      throw this.#absentError(noun, address, `did not respond (${error.code})`, error);
    }
  }

  #absentError(noun: string, address: Address, problem: string, cause?: unknown): HedgerowError {
    if (this.options.hasLeft(address)) return goneError(noun, address);
    const message = `the ${noun}'s node ${address} ${problem}: try again later, or create a new ${noun} if that node has crashed, since none survives a crash`;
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
