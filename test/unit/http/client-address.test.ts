import { expect, test } from "bun:test";
import type { HandlerContext } from "@connectrpc/connect";
import {
  clientOf,
  clientOfCall,
  withClientAddress,
} from "../../../src/http/access/client-address.ts";
import { TrustedProxies } from "../../../src/http/access/trusted-proxies.ts";
import { envelope } from "../../../src/rpc/envelopes.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { fakeNode } from "../../kit/http/fake-node.ts";
import { appFor } from "../../kit/http/serve-node.ts";
import { loneApi } from "../../kit/http/lone-api.ts";

const trustedProxies = TrustedProxies.of(["10.0.0.0/8", "fd00::/8", "192.0.2.1"]);

test.each([
  ["10.1.2.3", "198.51.100.7", "198.51.100.7"],
  ["10.1.2.3", "203.0.113.9, 198.51.100.7, 10.9.9.9", "198.51.100.7"],
  ["::ffff:10.1.2.3", "198.51.100.7", "198.51.100.7"],
  ["fd00::1", "2001:db8::7", "2001:db8::7"],
  ["192.0.2.1", "10.0.0.5", "10.0.0.5"],
  ["192.0.2.1", null, "192.0.2.1"],
  ["192.0.2.1", "unknown", "192.0.2.1"],
  ["192.0.2.2", "198.51.100.7", "192.0.2.2"], // not a trusted proxy
  ["", "198.51.100.7", ""],
])("from %p, forwarded for %p: the client is %p", (address, forwarded, client) => {
  expect(trustedProxies?.clientOf(address, forwarded)).toBe(client);
});

test.each(["10.0.0.0/33", "::/129", "proxy", "10.0.0", "", "10.0.0.1/"])(
  "%p is not a valid proxy",
  (item) => expect(TrustedProxies.of(["10.0.0.1", item])).toBeUndefined(),
);

test("clients behind one proxy are distinguished by address, or by their tokens if those are checked", () => {
  const call = (forwarded: string, authorization: string) =>
    ({
      values: withClientAddress("10.0.0.1"),
      requestHeader: new Headers({ "x-forwarded-for": forwarded, authorization }),
    }) as unknown as HandlerContext;
  const count = (rules: Parameters<typeof clientOf>[1]) => {
    const calls = [
      call("192.0.2.7", "Bearer a"),
      call("192.0.2.7", "Bearer b"),
      call("192.0.2.8", "Bearer b"),
    ];
    return new Set(calls.map((each) => clientOf(each, rules))).size;
  };
  expect(count({})).toBe(1);
  expect(count({ trustedProxies })).toBe(2);
  expect(count({ clientTokenFile: "tokens" })).toBe(2);
  expect(count({ trustedProxies, clientTokenFile: "tokens" })).toBe(3);
});

test("all spellings of a token's header are one client", () => {
  const clients = ["Bearer a", "bearer a", "BEARER   a"].map((authorization) =>
    clientOfCall({ headers: new Headers({ authorization }) }, { clientTokenFile: "tokens" }),
  );
  expect(new Set(clients).size).toBe(1);
});

test.each(["application/connect+json", "application/grpc-web+json"])(
  "each client has its own limit of streams (%s)",
  async (type) => {
    const node = fakeNode();
    const api = loneApi(node, systemClock(), { maxCalls: 10, maxStreams: 1 });
    const app = appFor(node, { api });
    /** The first bytes of a stream that does not end. */
    const watch = async (address: string) => {
      const url = "http://127.0.0.1:9090/hedgerow.v1.HedgerowService/WatchMembers";
      const init = { method: "POST", headers: { "content-type": type } };
      const request = new Request(url, { ...init, body: envelope(Buffer.from("{}")) });
      const response = await app.fetch(request, { timeout() {}, requestIP: () => ({ address }) });
      const first = await response.body?.getReader().read();
      const text = Buffer.from(first?.value ?? []).toString();
      return text.replaceAll("%20", " "); // gRPC-Web encodes messages like URLs
    };
    const refusal = "streams of this client are open already";
    expect(await watch("10.0.0.1")).not.toContain(refusal);
    expect(await watch("10.0.0.2")).not.toContain(refusal);
    expect(await watch("10.0.0.1")).toContain(refusal);
    app.stop();
  },
);

test("a stream counts after its deadline until the client reads the rest or leaves", async () => {
  const node = fakeNode();
  const api = loneApi(node, systemClock(), { maxCalls: 10, maxStreams: 1 });
  const app = appFor(node, { api });
  const watch = () => {
    const headers = { "content-type": "application/connect+json", "connect-timeout-ms": "20" };
    const body = envelope(Buffer.from("{}"));
    const url = "http://127.0.0.1:9090/hedgerow.v1.HedgerowService/WatchMembers";
    return app.fetch(new Request(url, { method: "POST", headers, body }));
  };
  const unread = await watch();
  await Bun.sleep(40);
  expect(await (await watch()).text()).toContain("streams of this client are open already");
  await unread.body?.cancel();
  expect(await (await watch()).text()).toContain("not done within 20 ms");
  app.stop();
});

test("at the limit of single watches, the error names each client's option for a feed", async () => {
  const node = fakeNode();
  const app = appFor(node, { api: loneApi(node, systemClock(), { maxCalls: 10, maxStreams: 1 }) });
  const open = (method: string) => {
    const url = `http://127.0.0.1:9090/hedgerow.v1.HedgerowService/${method}`;
    const init = { method: "POST", headers: { "content-type": "application/connect+json" } };
    return app.fetch(new Request(url, { ...init, body: envelope(Buffer.from("{}")) }));
  };
  await (await open("WatchMembers")).body?.getReader().read();
  const refusal = await (await open("WatchPrefix")).text();
  app.stop();
  expect(refusal).toMatch(/shareRequests.*ShareRequests.*share_requests/);
});
