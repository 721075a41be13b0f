import { create, type DescMethodUnary, type MessageInitShape } from "@bufbuild/protobuf";
import { HedgerowError } from "../errors.ts";
import { GossipService } from "../gen/hedgerow/v1/gossip_pb.ts";
import { PeerService } from "../gen/hedgerow/v1/peer_pb.ts";
import { DEFAULT_TIMEOUT_MS } from "../rpc/limits.ts";
import type { Peers } from "../rpc/port.ts";
import type { GoCalls } from "./go-calls.ts";

/** Wraps a node's peers, so its calls also reach Go nodes. `goCalls` returns null while the node is being created. */
export function mixedPeers(own: Peers, goCalls: () => GoCalls | null): Peers {
  return {
    speaksHedge: true,
    async unary(to, method, request, options = {}) {
      const calls = goCalls();
      if (calls?.isGoNode(to) !== true || isContact(method)) {
        return await own.unary(to, method, request, options);
      }
      const { timeoutMs = DEFAULT_TIMEOUT_MS, signal, what = method.name } = options;
      const route = calls.routeTo(to, method);
      if (route === undefined) throw goNodeError(what, to);
      const response = await route.handle(create(method.input, request), { timeoutMs, signal });
      return create(method.output, response as MessageInitShape<typeof method.output>);
    },
    async stream(to, ...rest) {
      if (goCalls()?.isGoNode(to) === true) throw goNodeError("stream", to);
      return await own.stream(to, ...rest);
    },
    forget: (address) => own.forget(address),
    lastReplyAt: (address) => own.lastReplyAt?.(address),
    lagGraceMs: () => own.lagGraceMs?.() ?? 0,
    isForeign: (address) => own.isForeign?.(address) === true,
  };
}

/**
 * Gossip and announcements always use Hedgerow's protocol. They detect that a Hedgerow node has taken over a Go node's
 * address.
 */
function isContact(method: DescMethodUnary): boolean {
  const isGossip = method.parent.typeName === GossipService.typeName;
  return isGossip || method === PeerService.method.announce;
}

function goNodeError(what: string, address: string): HedgerowError {
  const problem = `${what}: ${address} is a node of Go's hedge, which cannot serve this call`;
  return new HedgerowError("not_supported", `${problem}: try again when a Hedgerow node leads`);
}
