import { expect, test } from "bun:test";
import type { DescMessage } from "@bufbuild/protobuf";
import { GossipService } from "../../../src/gen/hedgerow/v1/gossip_pb.ts";
import { PeerService } from "../../../src/gen/hedgerow/v1/peer_pb.ts";
import { BATCHED_METHODS } from "../../../src/node/routes.ts";
import { serve } from "../../../src/rpc/port.ts";
import {
  addressOf,
  announce,
  append,
  bytes,
  deliver,
  echo,
  listen,
  pair,
} from "../../kit/rpc/nodes.ts";
import { until } from "../../kit/wait.ts";

const { deliverBroadcast } = PeerService.method;
const { ping, pingIndirect, sync } = GossipService.method;
const LONG = { timeoutMs: 20_000 };

/** Maximum concurrent requests per peer for these methods. */
const MAX_LONG = 48;

/** A node that responds, but whose appends and message handlers hang. */
function stalledPeer(secure: boolean) {
  const hanging = { append: 0, deliver: 0 };
  const hangIn = (method: keyof typeof hanging) => () => {
    hanging[method]++;
    return new Promise<never>(() => {});
  };
  const routes = [
    serve(append, hangIn("append")),
    serve(deliver, hangIn("deliver")),
    serve(deliverBroadcast, async ({ data }) => ({ data })),
    serve(announce, async () => ({})),
    serve(ping, async () => ({})),
    serve(pingIndirect, async () => ({})),
    serve(sync, async () => ({})),
  ];
  const batched = BATCHED_METHODS;
  const { clients, address } = pair({ secure, batched, routes }, { batched });
  /** Starts a call, and does not await it. */
  const hang = (method: "append" | "deliver") =>
    void clients
      .unary<DescMessage, DescMessage>(address, PeerService.method[method], {}, LONG)
      .catch(() => {});
  return { clients, address, hanging, hang };
}

for (const secure of [false, true]) {
  test(`C2: hanging appends delay neither membership nor leadership (TLS ${secure})`, async () => {
    const { clients, address, hanging, hang } = stalledPeer(secure);
    for (let request = 1; request <= 4; request++) {
      for (let i = 0; i < 3; i++) hang("append");
      await until("the calls are in progress", () => hanging.append === 3 * request);
    }
    for (let i = 0; i < 300; i++) hang("append");
    const timeoutMs = 1_000;
    for (let i = 0; i < 5; i++) {
      await clients.unary(address, ping, {}, { timeoutMs });
      await clients.unary(address, announce, {}, { timeoutMs });
    }
    await clients.unary(address, sync, {}, { timeoutMs });
    await clients.unary(address, pingIndirect, {}, { timeoutMs });
  });

  test(`C7: hanging handlers delay neither other methods nor membership (TLS ${secure})`, async () => {
    const { clients, address, hanging, hang } = stalledPeer(secure);
    for (let i = 0; i <= MAX_LONG; i++) hang("deliver");
    await until("all peers have connections", () => hanging.deliver === MAX_LONG);
    const timeoutMs = 1_000;
    const data = bytes("x");
    const reply = await clients.unary(address, deliverBroadcast, { data }, { timeoutMs });
    expect(reply.data).toEqual(data);
    await clients.unary(address, ping, {}, { timeoutMs });
    await clients.unary(address, announce, {}, { timeoutMs });
    expect(hanging.deliver).toBe(MAX_LONG);
  });
}

test("C2: hanging calls of users leave requests for membership, for any number of peers", async () => {
  let hanging = 0;
  const slow = serve(deliver, () => {
    hanging++;
    return new Promise(() => {});
  });
  const stuck = Array.from({ length: 120 }, () => addressOf(listen({ routes: [slow] })));
  const { clients, address: healthy } = pair({
    routes: [echo, serve(ping, async () => ({}))],
  });
  const giveUp = new AbortController();
  for (const address of stuck) {
    for (let i = 0; i < 3; i++) {
      clients.unary(address, deliver, {}, { signal: giveUp.signal }).catch(() => {});
    }
  }
  await until("users' calls have all their requests", () => hanging === 192);
  await clients.unary(healthy, ping, {}, { timeoutMs: 1_000 });
  giveUp.abort();
  await clients.unary(healthy, deliver, {}, { timeoutMs: 1_000 });
});
