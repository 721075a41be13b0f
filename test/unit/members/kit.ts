import type { MessageInitShape } from "@bufbuild/protobuf";
import { GossipService, type PingRequestSchema } from "../../../src/gen/hedgerow/v1/gossip_pb.ts";
import { type MemberRecord, toWire } from "../../../src/members/member.ts";
import { FAST_PROFILE } from "../../../src/members/timing.ts";
import { serveBy, Swarm, type SwarmNode } from "../../simulation/swarm/swarm.ts";

export const timing = FAST_PROFILE;

/** A swarm that has run for `ms` milliseconds. */
export function runningSwarm(seed: number, nodes: number, ms = 1_000): Swarm {
  const swarm = new Swarm(seed, { nodes, timing });
  swarm.pass(ms);
  return swarm;
}

/** Lets the node serve a ping from `from`. */
export function ping(
  to: SwarmNode,
  from: MemberRecord,
  message: MessageInitShape<typeof PingRequestSchema> = {},
) {
  const target = memberAt(to).name;
  const request = { label: "swarm", target, self: toWire(from), ...message };
  return serveBy(to, GossipService.method.ping, request);
}

/** A node's record of the member at an address. Default: its record of itself. */
export function memberAt(node: SwarmNode, address = node.address): MemberRecord {
  const member = node.gossip.members().find((one) => one.address === address);
  if (member === undefined) throw new Error(`no member at ${address}`);
  return member;
}
