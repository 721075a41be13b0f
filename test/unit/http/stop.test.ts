// Clients that send an incomplete request, and stay connected when the node stops.
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { expect, test } from "bun:test";
import type { Served } from "../../../src/http/listener.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { withoutLong } from "../../kit/manual-clock.ts";
import { until } from "../../kit/wait.ts";
import { fakeNode } from "../../kit/http/fake-node.ts";
import { GrpcKit } from "./grpc/grpc-kit.ts";
import { appFor, serveApp } from "../../kit/http/serve-node.ts";

/** Without long timers, so a stop that waits for an incomplete request never ends. */
const clock = withoutLong(systemClock());
const SERVICE = "/hedgerow.v1.HedgerowService";

function serving(put: () => Promise<{ id: string; version: string; timestamp: number }>) {
  const app = appFor(fakeNode({ put }), { clock });
  let asked = 0;
  const counted: Served = {
    fetch(request, server) {
      asked++;
      return app.fetch(request, server);
    },
    stop: () => app.stop(),
  };
  return { listener: serveApp(counted, clock), asked: () => asked };
}

const never = () => new Promise<never>(() => {});

/** Sends the beginning of a POST, and collects the response until the connection closes. */
function sendPart(address: string, path: string, part: string) {
  const [host, port] = address.split(":");
  const socket = connect(Number(port), host);
  let response = "";
  socket.on("data", (data) => {
    response += data;
  });
  socket.write(`POST ${path} HTTP/1.1\r\nhost: ${address}\r\n${part}`);
  return new Promise<string>((resolve) => socket.on("close", () => resolve(response)));
}

const half = (type: string) => `content-type: ${type}\r\ncontent-length: 100\r\n\r\n{`;

test.each([
  ["a unary call", `${SERVICE}/Put`, "application/json", "the node is stopping"],
  ["a stream's only message", `${SERVICE}/WatchLog`, "application/connect+json", "stopping"],
  ["a stream's first message", `${SERVICE}/StreamToLeader`, "application/connect+json", ""],
  ["an upload", `${SERVICE}/SpillWrite`, "application/connect+proto", "is stopping"],
  ["gRPC-Web", `${SERVICE}/Put`, "application/grpc-web+proto", "stopping"],
  ["a demo endpoint", "/put", "text/plain", "is stopping"],
])("half of %s over HTTP/1.1 does not delay a stop", async (_, path, type, message) => {
  const { listener, asked } = serving(never);
  const response = sendPart(listener.address, path, half(type));
  await until("the request is served", () => asked() > 0);
  await listener.stop();
  expect(await response).toMatch(new RegExp(`^HTTP/1.1 .*${message}`, "s"));
});

test("half of a head does not delay a stop", async () => {
  const { listener } = serving(never);
  const response = sendPart(listener.address, "/put", "content-type: text/pl");
  await fetch(`${listener.url}/livez`);
  await listener.stop();
  expect(await response).toBe("");
});

test.each([
  ["Put", "application/proto"],
  ["WatchLog", "application/connect+proto"],
])("half of %s over HTTP/2 gets the error that the node stops", async (method, type) => {
  const { listener, asked } = serving(never);
  const session = connectHttp2(listener.url);
  session.on("error", () => {}); // the stop ends the session
  const headers = { ":method": "POST", ":path": `${SERVICE}/${method}`, "content-type": type };
  const stream = session.request(headers);
  let response = "";
  stream.on("data", (data) => {
    response += data;
  });
  const closed = new Promise((resolve) => stream.on("close", resolve));
  stream.write(new Uint8Array([0, 0]));
  await until("the request is served", () => asked() > 0);
  await listener.stop();
  await closed;
  expect(response).toContain("is stopping");
  session.destroy();
});

test.each(["Put", "WatchLog", "StreamToLeader", "SpillWrite"])(
  "half of %s over gRPC ends with UNAVAILABLE at once, and does not delay a stop",
  async (method) => {
    await using kit = await GrpcKit.serving({ put: never }, {}, clock);
    const session = connectHttp2(`http://${kit.listener.address}`);
    const headers = { ":method": "POST", "content-type": "application/grpc", te: "trailers" };
    const stream = session.request({ ...headers, ":path": `${SERVICE}/${method}` });
    const status = new Promise((resolve) =>
      stream.on("trailers", (trailers) => resolve(trailers["grpc-status"])),
    );
    stream.resume().write(new Uint8Array([0, 0]));
    await new Promise((resolve) => session.ping(() => resolve(null))); // arrives after the request
    await kit.listener.stop();
    expect(await status).toBe("14");
    session.destroy();
  },
);

test("running handlers finish, despite an incomplete request", async () => {
  const written = Promise.withResolvers<{ id: string; version: string; timestamp: number }>();
  let running = false;
  const { listener, asked } = serving(() => {
    running = true;
    return written.promise;
  });
  const incomplete = sendPart(listener.address, `${SERVICE}/Put`, half("application/json"));
  await until("the incomplete request is served", () => asked() === 1);
  const complete = fetch(`${listener.url}${SERVICE}/Put`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: '{"key": "k", "value": "v"}',
  });
  await until("the handler runs", () => running);
  const stopped = listener.stop();
  await incomplete; // ends while the handler runs
  written.resolve({ id: "one", version: "1", timestamp: 1 });
  expect(await (await complete).json()).toMatchObject({ id: "one" });
  await stopped;
});
