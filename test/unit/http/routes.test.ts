import { expect, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { envelope } from "../../../src/rpc/envelopes.ts";
import { UnsentReplies } from "../../../src/rpc/unsent-replies.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { until } from "../../kit/wait.ts";
import { appKit } from "./app-kit.ts";
import { fakeNode } from "../../kit/http/fake-node.ts";
import { loneApi } from "../../kit/http/lone-api.ts";
import { appFor } from "../../kit/http/serve-node.ts";

const hang = () => new Promise<void>(() => {});
const fail = () => Promise.reject(new HedgerowError("no_leader", "no leader is known yet"));

test.each([
  ["/livez", "whose store hangs", hang, 200, /^ok\n$/],
  ["/readyz", "that is ready", async () => {}, 200, /^ok\n$/],
  ["/readyz", "that lacks a condition", fail, 503, /^no leader is known yet\n$/],
  ["/readyz", "whose store hangs", hang, 503, /^readiness: not done within \d+ ms\n$/],
])("%s of a node %s", async (path, _, ready, status, text) => {
  const response = await appKit({ ready }).ask(path);
  expect(response.status).toBe(status);
  expect(await response.text()).toMatch(text);
});

test("/servingz reports whether the node serves, whatever its readiness", async () => {
  expect((await appKit({ ready: fail }).ask("/servingz")).status).toBe(200);
  const response = await appKit({ serving: fail }).ask("/servingz");
  expect([response.status, await response.text()]).toEqual([503, "no leader is known yet\n"]);
});

test("gRPC's health service reports the same as /readyz", async () => {
  let ready: () => Promise<void> = async () => {};
  const { call } = appKit({ ready: () => ready() });
  const check = "/grpc.health.v1.Health/Check";
  const service = "hedgerow.v1.HedgerowService";
  expect(await call(check, { service })).toEqual({ status: 200, body: { status: "SERVING" } });
  ready = fail;
  await until("the previous result has expired", async () => {
    return (await call(check, {})).body.status === "NOT_SERVING";
  });
  expect((await call(check, { service: "no.Such" })).body.code).toBe("not_found");
});

test("the replies of health checks do not count as unread", async () => {
  const node = fakeNode();
  const clock = systemClock();
  const unsent = new UnsentReplies(clock, { connectionBytes: 1, totalBytes: 1 });
  const app = appFor(node, { api: { ...loneApi(node, clock), unsent } });
  const post = async (path: string) => {
    const headers = { "content-type": "application/json" };
    const init = { method: "POST", headers, body: "{}" };
    const response = await app.fetch(new Request(`http://127.0.0.1:9090${path}`, init));
    await response.text();
    return response.status;
  };
  expect(await post("/grpc.health.v1.Health/Check")).toBe(200);
  expect(await post("/hedgerow.v1.HedgerowService/Send")).toBe(200); // if there is room for the reply
  app.stop();
});

test("reflection is served, but no other gRPC service", async () => {
  const { ask, call } = appKit();
  for (const version of ["v1", "v1alpha"]) {
    const path = `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`;
    const response = await ask(path, {
      method: "POST",
      headers: { "content-type": "application/grpc-web+json" },
      body: envelope(Buffer.from('{"listServices":""}')),
    });
    expect(await response.text()).toContain('"name":"hedgerow.v1.HedgerowService"');
  }
  expect((await call("/grpc.health.v1.Health/Chock", {})).status).toBe(404);
  expect((await ask("/grpc.channelz.v1.Channelz/GetServers")).status).toBe(404);
});

test("an unknown route lists the existing routes", async () => {
  const response = await appKit().ask("/nope");
  expect(response.status).toBe(404);
  expect(await response.text()).toMatch(/^no route \/nope: there are \/put \/get .*\n$/);
});

test.each(["/livez", "/readyz", "/metrics"])("a POST to %s is told to use GET", async (path) => {
  const response = await appKit().ask(path, { method: "POST" });
  expect([response.status, response.headers.get("allow")]).toEqual([405, "GET, HEAD"]);
  expect(await response.text()).toBe(`${path} takes no POST: use GET\n`);
});

test("browsers do not interpret values as pages", async () => {
  const { headers } = await appKit().ask("/get", { method: "POST", body: "k" });
  expect(headers.get("content-type")).toBe("text/plain; charset=utf-8");
  expect(headers.get("x-content-type-options")).toBe("nosniff");
});
