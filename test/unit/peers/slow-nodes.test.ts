import { expect, test } from "bun:test";
import { PeerService } from "../../../src/gen/hedgerow/v1/peer_pb.ts";
import { LagMeter } from "../../../src/peers/lag-meter.ts";
import { LATE_REQUEST_MS, MAX_LATE_REQUESTS } from "../../../src/peers/late-requests.ts";
import { SMALL_CALL_BYTES } from "../../../src/peers/link/limits.ts";
import { serve } from "../../../src/rpc/port.ts";
import { atEnd } from "../../kit/at-end.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { deliver, echo, pair } from "../../kit/rpc/nodes.ts";
import { TcpProxy } from "../../kit/tcp-proxy.ts";
import { failureOf, lookedAtLater, until, untilStill } from "../../kit/wait.ts";

const { announce } = PeerService.method;

class LaggingClock extends ManualClock {
  /** Milliseconds by which each new timer is late. */
  lagMs = 0;

  override schedule(ms: number, run: () => void) {
    return super.schedule(ms + this.lagMs, run);
  }
}

/** A caller whose clock the test moves, and a proxy before its peer. */
async function proxiedPair(secure = false) {
  const clock = new LaggingClock();
  const routes = [serve(announce, async () => ({})), echo];
  const { address, clients } = pair({ secure, routes }, { clock });
  const proxy = await TcpProxy.before(address);
  atEnd(() => proxy[Symbol.asyncDispose]());
  const ping = (timeoutMs = 60_000) => clients.unary(proxy.host, announce, {}, { timeoutMs });
  const settle = () => untilStill(() => proxy.connections + proxy.responseBytes, 30);
  const timeOut = async (call: Promise<unknown> = ping(200)) => {
    const failure = failureOf(call);
    await settle();
    clock.pass(200 + clock.lagMs);
    expect(await failure).toMatchObject({ code: "timeout" });
  };
  const slowDown = () => {
    clock.lagMs = 200;
    clock.pass(8_000);
  };
  return { clock, clients, proxy, ping, timeOut, settle, slowDown };
}

test.each([false, true])(
  "a late ping finishes, and keeps its connection (TLS %p)",
  async (secure) => {
    const { proxy, ping, timeOut, settle } = await proxiedPair(secure);
    // With TLS, the first timeout is during the handshake.
    for (let round = 0; round < 2; round++) {
      const release = proxy.holdBack();
      const late = ping(200);
      await until(() => proxy.heldBack > 0);
      await timeOut(late);
      release();
      await settle();
    }
    await ping();
    expect(proxy.connections).toBe(1);
  },
);

test("after a ping's timeout on silent connections, the next ping opens a new one at once", async () => {
  const { clock, proxy, ping, timeOut } = await proxiedPair();
  await Promise.all([ping(), ping(), ping()]);
  clock.pass(1);
  proxy.silence();
  await timeOut();
  await ping();
  expect(proxy.connections).toBe(4);
});

test("a peer that accepts connections without responding gets a new one each second", async () => {
  const { clock, proxy, ping, timeOut } = await proxiedPair();
  proxy.blackHole();
  for (let i = 0; i < 6; i++) await timeOut();
  expect(proxy.connections).toBe(2);
  proxy.heal();
  await ping();
  expect(proxy.connections).toBe(3);
  expect(clock.now()).toBe(1_000 + 6 * 200);
});

test("late pings are limited in number and time", async () => {
  const { clock, proxy, timeOut } = await proxiedPair();
  proxy.dropsRequests = true;
  for (let i = 0; i < MAX_LATE_REQUESTS + 2; i++) {
    await timeOut();
    clock.pass(800);
  }
  expect(proxy.connections).toBe(MAX_LATE_REQUESTS + 2);
  await until(() => proxy.openConnections === MAX_LATE_REQUESTS);
  clock.pass(LATE_REQUEST_MS);
  await until(() => proxy.openConnections === 0);
});

test("closing a node ends its late pings, and leaves no timer", async () => {
  const { clock, clients, proxy, timeOut } = await proxiedPair();
  proxy.dropsRequests = true;
  await timeOut();
  await clients.close();
  await until(() => proxy.openConnections === 0 && clock.timers.size === 0);
});

test("a slow node waits for the connection of its late ping", async () => {
  const { proxy, ping, timeOut, slowDown } = await proxiedPair();
  await ping();
  slowDown();
  const release = proxy.holdBack();
  for (let i = 0; i < 3; i++) await timeOut();
  const next = ping();
  release();
  await next;
  expect(proxy.connections).toBe(1);
});

test("a slow node replaces its links every 3 s, and a dead connection after LATE_REQUEST_MS", async () => {
  const { clock, clients, proxy, ping, timeOut, settle, slowDown } = await proxiedPair();
  await ping();
  slowDown();
  proxy.blackHole();
  await timeOut();
  const call = (bytes: number) =>
    clients.unary(proxy.host, deliver, { data: new Uint8Array(bytes) });
  lookedAtLater([call(1), call(SMALL_CALL_BYTES + 1)]); // each takes a link of its own
  await until(() => proxy.connections > 1);
  clock.pass(1_000);
  await settle();
  expect(proxy.connections).toBe(2);
  proxy.heal();
  clock.pass(LATE_REQUEST_MS);
  await settle();
  clock.pass(3_000);
  await ping();
});

test("a node is slow while its timers are late, but not after one suspension", () => {
  const clock = new LaggingClock();
  const meter = new LagMeter(clock);
  clock.lagMs = 60_000;
  meter.start();
  clock.lagMs = 0;
  clock.pass(61_000);
  expect(meter.graceMs).toBe(0);
  clock.lagMs = 400;
  clock.pass(4_000);
  expect(meter.graceMs).toBeGreaterThan(1_000);
  clock.lagMs = 0;
  clock.pass(4_500);
  expect(meter.graceMs).toBe(0);
});
