import { expect } from "bun:test";
import type { DescMethodUnary } from "@bufbuild/protobuf";
import { GossipService } from "../../src/gen/hedgerow/v1/gossip_pb.ts";
import { PeerService } from "../../src/gen/hedgerow/v1/peer_pb.ts";
import { connectPeers } from "../../src/peers/peer-clients.ts";
import { addressOf, runtime } from "../kit/rpc/nodes.ts";
import { expectTypedByPeer } from "./kit/errors.ts";
import { hostileBytes } from "./kit/messages.ts";
import { hostileServer } from "./kit/responses.ts";
import { rounds, test } from "./kit/rounds.ts";

const { deliver } = PeerService.method;
const { sync } = GossipService.method;

test("a call to a peer ends with a result or a typed error, whatever the response", async () => {
  const outcomes = await rounds(40, async (prng) => {
    const method: DescMethodUnary = prng.chance(0.25) ? deliver : sync; // on a link, or as a contact
    using server = hostileServer(prng, () => hostileBytes(prng, method.output));
    const clients = connectPeers({ clock: runtime.clock, tls: () => null });
    const codes: string[] = [];
    for (let left = 5; left > 0; left--) {
      const call = clients.unary(addressOf(server), method, {}, { timeoutMs: 60 });
      codes.push(
        await call.then(
          () => "succeeded",
          (error: unknown) => expectTypedByPeer(error, "a call"),
        ),
      );
    }
    await clients.close();
    return codes;
  });
  expect(new Set(outcomes.flat()).size).toBeGreaterThan(3);
});
