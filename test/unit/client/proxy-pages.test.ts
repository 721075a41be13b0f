import { expect, test } from "bun:test";
import { createClient } from "../../../src/client/index.ts";
import { failureOf, httpServer, serving } from "./client-kit.ts";

test("calls and streams work through a proxy that compresses", async () => {
  const node = serving();
  const compressing = httpServer(async (request) => {
    const response = await fetch(node + new URL(request.url).pathname, request);
    const headers = new Headers(response.headers);
    headers.set("content-encoding", "gzip");
    headers.delete("content-length");
    return new Response(Bun.gzipSync(await response.arrayBuffer()), { headers });
  });
  const client = createClient({ addresses: compressing.url });
  expect((await client.put({ key: "k", value: "v", id: "i" })).id).toBe("i");
  expect(await Array.fromAsync(client.broadcast({}))).toHaveLength(2);
  expect(compressing.seen.requests).toBe(3); // the put reads the log's time first
});

test.each(["application/connect+json", "application/grpc-web+json"])(
  "a stream in %s tells proxies not to buffer",
  async (type) => {
    const url = `${serving()}/hedgerow.v1.HedgerowService/WatchMembers`;
    const body = Buffer.from([0, 0, 0, 0, 2, ...Buffer.from("{}")]);
    const leaving = new AbortController();
    const init = { method: "POST", headers: { "content-type": type }, body };
    const { headers } = await fetch(url, { ...init, signal: leaving.signal });
    leaving.abort();
    expect(headers.get("x-accel-buffering")).toBe("no");
  },
);

const PAGES = ["<html>no</html>", `{"code":"internal","message":"no"}`, `{"code":429}`] as const;

test.each([
  [401, "unauthenticated", 1],
  [403, "forbidden", 1],
  [413, "too_large", 1],
  [429, "overloaded", 1],
  [502, "outcome_unknown", 1],
  [503, "outcome_unknown", 1],
  [504, "outcome_unknown", 1],
] as const)("a proxy's status %i is %s after %i request(s)", async (status, code, requests) => {
  for (const page of PAGES) {
    const headers = { "content-type": page.startsWith("{") ? "application/json" : "text/html" };
    const refusing = httpServer(() => new Response(page, { status, headers }));
    const client = createClient({ addresses: refusing.url, retries: 2 });
    for (const call of [() => Array.fromAsync(client.broadcast({})), () => client.send({})]) {
      refusing.seen.requests = 0;
      expect((await failureOf(call())).code).toBe(code);
      expect(refusing.seen.requests).toBe(requests);
    }
  }
});
