import { expect, test } from "bun:test";
import { Code, type ConnectError, createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { HedgerowError } from "../../../../src/errors.ts";
import { HedgerowService } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { PeerService } from "../../../../src/gen/hedgerow/v1/peer_pb.ts";
import { GrpcListener } from "../../../../src/http/grpc/listener.ts";
import { fromConnectError } from "../../../../src/rpc/errors.ts";
import { withoutLong } from "../../../kit/manual-clock.ts";
import { clock, GrpcKit } from "./grpc-kit.ts";
import { failureOf, lookedAtLater } from "../../../kit/wait.ts";

async function errorOf(call: Promise<unknown>): Promise<HedgerowError> {
  return fromConnectError((await failureOf(call)) as ConnectError);
}

const FAILURE = new HedgerowError("no_leader", "no leader: 100 % of ünits, try again", {
  leader: { address: "10.0.0.9:8080", token: 17, released: true },
  retryDelayMs: 250,
});

test("unary calls and streams work", async () => {
  await using kit = await GrpcKit.serving();
  const client = kit.client(HedgerowService);
  expect((await client.status({})).node).toBe("10.0.0.1:8080");
  const { id } = await client.put({ key: "k", value: "v" });
  expect((await client.get({ key: "k" })).entries.map(({ value }) => value)).toEqual(["v"]);
  const replies = await Array.fromAsync(client.broadcast({ data: Buffer.from("hi") }));
  expect(replies.map(({ node }) => node)).toEqual(["10.0.0.1:8080", "10.0.0.2:8080"]);
  const versions = await Array.fromAsync(client.watchLog({ key: "k", fromId: "" }));
  expect(versions.map(({ entry }) => entry?.id)).toEqual([id]);
});

test("errors have code, leader and retry delay, in unary calls and streams", async () => {
  await using kit = await GrpcKit.serving({
    send: () => Promise.reject(FAILURE),
    // biome-ignore lint/correctness/useYield: it fails before its first reply
    async *broadcastStream() {
      throw FAILURE;
    },
  });
  const client = kit.client(HedgerowService);
  const calls = [client.send({}), Array.fromAsync(client.broadcast({}))];
  for (const call of lookedAtLater(calls)) {
    const { code, message, leader, retryDelayMs } = FAILURE;
    expect(await errorOf(call)).toMatchObject({ code, message, leader, retryDelayMs });
  }
});

test("an internal error shows no details", async () => {
  await using kit = await GrpcKit.serving({ send: () => Promise.reject(new Error("s3cret")) });
  const error = await errorOf(kit.client(HedgerowService).send({}));
  expect(error).toMatchObject({ code: "internal", message: "internal error" });
});

test("a deadline of years counts as none", async () => {
  await using kit = await GrpcKit.serving();
  const headers = { "grpc-timeout": "99999999S" };
  expect((await kit.client(HedgerowService).status({}, { headers })).node).toBe("10.0.0.1:8080");
});

test("a message over the limit gets Hedgerow's error, and neither ends the connection nor delays a stop", async () => {
  const kit = await GrpcKit.serving({}, {}, withoutLong(clock));
  const client = kit.client(HedgerowService);
  const error = await errorOf(client.put({ key: "k", value: "x".repeat(30_000_000) }));
  expect(error.code).toBe("too_large");
  expect((await client.status({})).node).toBe("10.0.0.1:8080");
  await kit[Symbol.asyncDispose](); // long timers never fire, so a wait would not end
});

test("the query of a path is ignored", async () => {
  await using kit = await GrpcKit.serving();
  const transport = createGrpcTransport({
    baseUrl: `http://${kit.listener.address}`,
    interceptors: [(next) => (request) => next({ ...request, url: `${request.url}?a=1` })],
  });
  expect((await createClient(HedgerowService, transport).status({})).node).toBe("10.0.0.1:8080");
});

test("an unknown method fails with Unimplemented", async () => {
  await using kit = await GrpcKit.serving();
  const rawMessage = "nothing is served at /hedgerow.v1.PeerService/Append";
  const error = await failureOf(kit.client(PeerService).append({}));
  expect(error).toMatchObject({ code: Code.Unimplemented, rawMessage });
});

test("before the node has started, calls fail with unavailable", async () => {
  await using kit = await GrpcKit.starting();
  const error = await errorOf(kit.client(HedgerowService).status({}));
  expect(error).toMatchObject({ code: "unavailable", message: "the node is starting: try again" });
});

test("a call with an invalid token is rejected before its message is read", async () => {
  const asked: string[] = [];
  let sent = 0;
  await using kit = await GrpcKit.serving(
    { send: async () => new Uint8Array([++sent]) },
    {
      tokens: {
        permissionOf(token) {
          asked.push(token);
          return "read";
        },
        onChange: () => () => {},
      },
    },
  );
  const headers = { authorization: "Bearer t" };
  const error = await errorOf(kit.client(HedgerowService).send({}, { headers }));
  expect(error.code).toBe("forbidden");
  expect([asked, sent]).toEqual([["t"], 0]);
});

test("stop ends streams with `stopped`", async () => {
  const kit = await GrpcKit.serving();
  const members = kit.client(HedgerowService).watchMembers({})[Symbol.asyncIterator]();
  expect((await members.next()).value?.members.length).toBe(2);
  const end = errorOf(members.next());
  await kit.listener.stop();
  expect((await end).code).toBe("stopped");
  await kit[Symbol.asyncDispose]();
});

test("data that is not gRPC ends only its own connection", async () => {
  await using kit = await GrpcKit.serving();
  const client = kit.client(HedgerowService);
  await client.status({});
  await kit.raw("GET / HTTP/1.1\r\nhost: x\r\n\r\n");
  await kit.raw(`PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n${"\xff".repeat(100)}`);
  expect((await client.status({})).node).toBe("10.0.0.1:8080");
});

test("a port in use is reported in one line with the flag", async () => {
  await using kit = await GrpcKit.starting();
  const { address } = kit.listener;
  const error = (await failureOf(GrpcListener.open({ address, clock }))) as HedgerowError;
  expect(error.message).toMatch(
    /^--grpc-addr 127\.0\.0\.1:\d+: port \d+ is in use: stop what listens there or choose another port$/,
  );
});
