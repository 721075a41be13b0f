import { expect, test } from "bun:test";
import { createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import * as grpc from "@grpc/grpc-js";
import { ApplicationMonitor } from "../../../src/node/node-route.ts";
import { HealthCheck } from "../../../src/router/health-check.ts";
import { systemRuntime } from "../../../src/runtime/system.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { freePort } from "../../kit/ports.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { until } from "../../kit/wait.ts";
import { CLIENTS, keysShared, metricOf, newStore, startPod, startService } from "./route-pods.ts";

const { clock } = systemRuntime();
const HOST = "127.0.0.1";
const hang = () => new Promise<Response>(() => {});

/** Returns a function that checks the application at this port once. */
function checkOf(port: number, path: string): () => Promise<void> {
  const check = new HealthCheck(clock, { host: HOST, port }, path);
  return () => check.run(new AbortController().signal);
}

test.each([
  ["answers 503", () => new Response("", { status: 503 }), "/healthz returned 503"],
  ["hangs", hang, "/healthz"],
])("a pod whose service %s has no keys until it recovers", async (_, fail, problem) => {
  let isFailing = false;
  const store = await newStore();
  const service = (name: string, fails: () => boolean) =>
    startService(() => (fails() ? fail() : new Response(name)));
  const options = { health: "/healthz" };
  const failing = await startPod(
    store,
    service("a", () => isFailing),
    options,
  );
  const healthy = await startPod(
    store,
    service("b", () => false),
    options,
  );
  await keysShared([failing, healthy]);
  const keys = Array.from({ length: 300 }, (_, key) => `${key}`);
  const key = keys.find((each) => failing.node.owned(each) !== null) as string;

  isFailing = true;
  await keysShared([healthy]);
  const get = () => CLIENTS["HTTP/1.1"](failing.port, { headers: { "x-shard-key": key } });
  expect(await get()).toBe("200 b");
  expect(failing.warnings).toContainEqual(expect.stringContaining(problem));
  await expect(failing.node.ready()).rejects.toThrow(problem);
  await expect(failing.node.serving()).rejects.toThrow(problem);
  expect(await metricOf(failing, "hedgerow_route_service_up")).toBe(0);

  isFailing = false;
  await keysShared([failing, healthy]);
  expect(await get()).toBe("200 a");
  await failing.node.ready();
  await failing.node.serving();
  expect(await metricOf(failing, "hedgerow_route_service_up")).toBe(1);
});

test("one check that times out and one that fails do not move keys", async () => {
  const ok = () => new Response();
  const responses = [ok, hang, () => new Response("", { status: 500 }), ok, ok];
  const port = startService(() => (responses.shift() ?? ok)());
  const changes: boolean[] = [];
  using _ = new ApplicationMonitor(clock, { host: HOST, port }, (isUp) => changes.push(isUp), "/");
  await until("all responses are used", () => responses.length === 0);
  expect(changes).toEqual([true]);
});

test("a service that supports only HTTP/2 is checked by HTTP/2", async () => {
  let status = 204;
  const server = createServer((_, response) => void response.writeHead(status).end());
  await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
  atEnd(() => void server.close());
  const check = checkOf((server.address() as AddressInfo).port, "/healthz");
  await check();
  status = 503;
  await expect(check()).rejects.toThrow("/healthz returned 503");
});

test("a gRPC server is healthy while its health service returns SERVING", async () => {
  const [SERVING, NOT_SERVING] = [1, 2];
  let status = SERVING;
  const path = "/grpc.health.v1.Health/Check";
  const same = (bytes: Buffer) => bytes;
  const server = new grpc.Server();
  const reply = (_: unknown, send: grpc.sendUnaryData<Buffer>) =>
    send(null, Buffer.from([8, status]));
  server.register(path, reply, same, same, "unary");
  const port = await new Promise<number>((resolve) => {
    const credentials = grpc.ServerCredentials.createInsecure();
    server.bindAsync(`${HOST}:0`, credentials, (_, bound) => resolve(bound));
  });
  atEnd(() => server.forceShutdown());
  await checkOf(port, path)();
  status = NOT_SERVING;
  await expect(checkOf(port, path)()).rejects.toThrow("did not return SERVING");
});

test.each([
  ["HTTP/1.0 200 OK\r\n\r\n", null],
  ["HTTP/1.1 103 Early Hints\r\nlink: </a>\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n", null],
  ["HTTP/1.1 302 Found\r\nlocation: /\r\n\r\n", "/h returned 302"],
  ["HTTP/1.1 400 Bad Request\r\n\r\n", "/h returned 400"],
  ["", "/h got no response"],
])("a check with the response %j has the problem %p", async (response, problem) => {
  const data = (socket: Bun.Socket) => void socket.end(response);
  using listener = Bun.listen({ hostname: HOST, port: 0, socket: { data } });
  const checked = checkOf(listener.port, "/h")();
  await (problem === null ? checked : expect(checked).rejects.toThrow(problem));
});

test.each([
  ["--route-health", "/healthz", "this node routes no requests: give --route"],
  ["--route-key", "cookie:room", "this node routes no requests: give --route"],
  ["--route-health", "http://127.0.0.1/healthz", "give a path"],
])("serve %s %s is refused", async (flag, value, fix) => {
  const { code, stderr } = await cli(["serve", "--http-addr", `${HOST}:0`, flag, value]);
  expect(stderr).toContain(`${flag} ${value}: ${fix}`);
  expect(code).toBe(2);
});

test("serve --route-header without --route starts as in earlier releases, with a warning", async () => {
  const { process } = await serve(await temporaryFolder(), ["--route-header", "room"]);
  expect(process.stderr).toContain("--route-header room: this node routes no requests");
});

test("if --route-key is given twice, both sources count, in their order", async () => {
  using service = Bun.serve({
    hostname: HOST,
    port: 0,
    fetch: ({ headers }) => new Response(headers.get("hedgerow-lock")),
  });
  const route = `${HOST}:${freePort()}`;
  await serve(await temporaryFolder(), [
    ...["--shards", "251", "--route", route, "--route-to", `${HOST}:${service.port}`],
    ...["--route-key", "query:first", "--route-key", "query:second"],
  ]);
  const lockOf = async (query: string) => (await fetch(`http://${route}/?${query}`)).text();
  const lock = await lockOf("second=a");
  expect(await lockOf("second=b")).not.toBe(lock);
  expect(await lockOf("second=b&first=a")).toBe(lock);
});
