// A stream of 1 GB to a slow handler, beside a lock and other messages of the same sender.
import { expect, test } from "bun:test";
import { TcpBalancer } from "../process/tcp-balancer.ts";
import { BulkDriver } from "./bulk-trial/bulk-driver.ts";
import { PAIRS } from "./bulk-trial/drivers.ts";
import { digestOf, ITEMS_PER_MB, items } from "./bulk-trial/items.ts";
import { MemoryPeak } from "./bulk-trial/memory-peak.ts";
import { startAttachNodes, startLeadingHandler, TIMEOUT_MS } from "./bulk-trial/scene.ts";

const COUNT = 1_000 * ITEMS_PER_MB;
const MAX_CLIENT_GROWTH_MB = 100;
const MAX_NODE_GROWTH_MB = 150;
/** Of the leader and of the lock. */
const LEASE_MS = 10_000;
/** The handler first reads nothing for this time, and then needs as long again for the messages. */
const STALL_MS = 2 * LEASE_MS;

test.each(PAIRS)(
  "1 GB from %s to a slow handler in %s needs bounded memory, and costs no lease",
  async (senderLanguage, handlerLanguage) => {
    const cluster = await startAttachNodes(`${LEASE_MS}ms`);
    const { handler, leader, followers } = await startLeadingHandler(handlerLanguage, cluster);
    // Like a Service. A client with HTTP/2 then has one connection for its stream, its renewals and its messages.
    await using balancer = await TcpBalancer.start(followers.map(({ place }) => place.http));
    const sender = await BulkDriver.start(senderLanguage, balancer.url);
    const token = (await leader.status(60_000))?.token;
    await sender.call("BeginWork", { leaseMs: LEASE_MS });
    const peaks = [sender, handler, leader, ...followers].map((each) => new MemoryPeak(each));

    await sender.call("Stream", { count: COUNT, metadata: { stallMs: `${STALL_MS}` } });
    const { isHeld, sends = [] } = await sender.call("EndWork");
    const [senderMb = NaN, handlerMb = NaN, ...nodesMb] = peaks.map(({ growthMb }) => growthMb);
    console.log(
      `growth: sender in ${senderLanguage} ${senderMb} MB, handler in ${handlerLanguage} ${handlerMb} MB,`,
      `leader and followers ${nodesMb.join(", ")} MB;`,
      `${sends.length} sends, max ${Math.max(...sends.map(({ ms }) => ms))} ms`,
    );
    expect(await handler.next("handled")).toEqual(digestOf(items(COUNT)));
    expect(await leader.status(60_000)).toMatchObject({ isLeader: true, token });
    // A send that waited behind the stalled stream would have timed out.
    expect([...new Set(sends.map(({ reply }) => reply))]).toEqual([token as string]);
    expect(isHeld).toBe(true);
    expect(Math.max(senderMb, handlerMb)).toBeLessThanOrEqual(MAX_CLIENT_GROWTH_MB);
    expect(Math.max(...nodesMb)).toBeLessThanOrEqual(MAX_NODE_GROWTH_MB);
  },
  TIMEOUT_MS,
);
