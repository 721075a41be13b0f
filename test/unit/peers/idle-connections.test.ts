import { expect, test } from "bun:test";
import { IdleConnections, MAX_IDLE_CONNECTIONS } from "../../../src/peers/idle-connections.ts";
import { IDLE_MS } from "../../../src/peers/link/limits.ts";
import { serve } from "../../../src/rpc/port.ts";
import { atEnd } from "../../kit/at-end.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { announce, deliver, echo, pair } from "../../kit/rpc/nodes.ts";
import { TcpProxy } from "../../kit/tcp-proxy.ts";
import { until } from "../../kit/wait.ts";

test("idle connections close after a minute, and the oldest beyond the maximum after a second", () => {
  const clock = new ManualClock();
  const idle = new IdleConnections(clock);
  const closed: number[] = [];
  const closers = Array.from(
    { length: MAX_IDLE_CONNECTIONS + 3 },
    (_, i) => () => void closed.push(i),
  );
  for (const close of closers) idle.add(close);
  idle.delete(closers[0] as () => void);
  clock.pass(999);
  expect(closed).toEqual([]);
  clock.pass(IDLE_MS - 1_000);
  expect(closed).toEqual([1, 2]);
  clock.pass(1);
  expect([closed.length, clock.timers.size]).toEqual([MAX_IDLE_CONNECTIONS + 2, 0]);
});

test("after calls and contacts to 80 nodes, 64 links and 64 other connections stay open", async () => {
  const { address, clients } = pair({ routes: [echo, serve(announce, async () => ({}))] });
  const nodes = await Promise.all(Array.from({ length: 80 }, () => TcpProxy.before(address)));
  for (const node of nodes) atEnd(() => node[Symbol.asyncDispose]());
  const callAll = () =>
    Promise.all(
      nodes.flatMap(({ host }) => [
        clients.unary(host, deliver, {}),
        clients.unary(host, announce, {}),
      ]),
    );
  await callAll();
  const open = () => nodes.reduce((sum, node) => sum + node.openConnections, 0);
  await until("the others close", () => open() === 2 * MAX_IDLE_CONNECTIONS);
  await callAll();
});
