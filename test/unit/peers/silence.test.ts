import { expect, test } from "bun:test";
import { bytes, deliver, deliverRoute, echo, pair } from "../../kit/rpc/nodes.ts";
import { TcpProxy } from "../../kit/tcp-proxy.ts";
import { failureOf } from "../../kit/wait.ts";

test.each([false, true])(
  "a silent connection is replaced after one timeout (TLS %p)",
  async (secure) => {
    const { listener, clients } = pair({ secure, routes: [echo] });
    await using proxy = await TcpProxy.before(`127.0.0.1:${listener.port}`);
    const call = (timeoutMs: number) => clients.unary(proxy.host, deliver, {}, { timeoutMs });
    await call(2_000);
    const before = proxy.connections;
    proxy.silence();
    expect(await failureOf(call(200))).toMatchObject({ code: "timeout" });
    await call(2_000);
    expect(proxy.connections).toBe(before + 1);
  },
);

test("a slow handler ends no connection while the peer responds to other calls", async () => {
  const route = deliverRoute(async ({ data }) => {
    if (data.length > 0) await new Promise(() => {});
    return {};
  });
  const { listener, clients } = pair({ routes: [route] });
  await using proxy = await TcpProxy.before(`127.0.0.1:${listener.port}`);
  const call = (data: string, timeoutMs: number) =>
    clients.unary(proxy.host, deliver, { data: bytes(data) }, { timeoutMs });
  await Promise.all([call("", 2_000), call("", 2_000)]);
  const hanging = failureOf(call("hang", 300));
  await call("", 2_000);
  expect(await hanging).toMatchObject({ code: "timeout" });
  const before = proxy.connections;
  await call("", 2_000);
  expect(proxy.connections).toBe(before);
});
