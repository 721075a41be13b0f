import { expect, test } from "bun:test";
import * as grpc from "@grpc/grpc-js";
import { atEnd, runtime } from "../../kit/rpc/nodes.ts";
import { stallFreeClock } from "../../kit/manual-clock.ts";
import { type RoutedNode, twoNodes } from "./cluster.ts";

const bytes = {
  serialize: (text: string) => Buffer.from(text),
  parse: (data: Buffer) => data.toString(),
};
const method = (path: string, requestStream: boolean, responseStream: boolean) => ({
  path: `/test.Documents/${path}`,
  requestStream,
  responseStream,
  requestSerialize: bytes.serialize,
  requestDeserialize: bytes.parse,
  responseSerialize: bytes.serialize,
  responseDeserialize: bytes.parse,
});
const service = {
  get: method("Get", false, false),
  watch: method("Watch", false, true),
  edit: method("Edit", true, true),
};

type Unary = grpc.ServerUnaryCall<string, string>;

async function startApplication(name: string): Promise<number> {
  const server = new grpc.Server();
  server.addService(service, {
    get({ request, metadata }: Unary, reply: grpc.sendUnaryData<string>) {
      if (request === "fail") {
        reply({ code: grpc.status.NOT_FOUND, details: "no such document" });
        return;
      }
      const trailer = new grpc.Metadata();
      trailer.set("served-by", name);
      reply(null, `${name} ${request} ${metadata.get("hedgerow-token")}`, trailer);
    },
    watch(call: grpc.ServerWritableStream<string, string>) {
      call.write(`${name} ${call.request}`);
    },
    edit(call: grpc.ServerDuplexStream<string, string>) {
      call.on("data", (text: string) => call.write(`${name} ${text.length}`));
      call.on("end", () => call.end());
    },
  });
  const port = await new Promise<number>((resolve, reject) => {
    const credentials = grpc.ServerCredentials.createInsecure();
    server.bindAsync("127.0.0.1:0", credentials, (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    );
  });
  atEnd(() => server.forceShutdown());
  return port;
}

function connect({ at }: RoutedNode, key: string) {
  const Client = grpc.makeGenericClientConstructor(service, "Documents");
  const client = new Client(at, grpc.credentials.createInsecure());
  atEnd(() => client.close());
  const metadata = new grpc.Metadata();
  metadata.set("x-shard-key", key);
  type Method = (...args: unknown[]) => unknown;
  return {
    get: (text: string) =>
      new Promise<{ reply: string; servedBy: grpc.MetadataValue | undefined }>(
        (resolve, reject) => {
          let reply = "";
          const call = (client.get as Method).call(
            client,
            text,
            metadata,
            (error: Error | null, got: string) => {
              if (error !== null) reject(error);
              reply = got;
            },
          ) as grpc.ClientUnaryCall;
          call.on("status", (status) => {
            if (status.code === 0)
              resolve({ reply, servedBy: status.metadata.get("served-by")[0] });
          });
        },
      ),
    watch: (text: string) =>
      (client.watch as Method).call(client, text, metadata) as grpc.ClientReadableStream<string>,
    edit: () =>
      (client.edit as Method).call(client, metadata) as grpc.ClientDuplexStream<string, string>,
  };
}

const startTwo = async (options = {}) =>
  twoNodes(await startApplication("a"), await startApplication("b"), options);

test("gRPC calls reach the owner of the key in their metadata, with trailers, errors and both directions", async () => {
  const { cluster, a, b } = await startTwo();
  const key = cluster.keyOf(a);
  const { token } = a.owners.messages.owned(key) ?? {};
  for (const node of [a, b]) {
    const client = connect(node, key);
    expect(await client.get("x")).toEqual({ reply: `a x ${token}`, servedBy: "a" });
    expect(await client.get("fail").catch((error: unknown) => error)).toMatchObject({
      code: grpc.status.NOT_FOUND,
      details: "no such document",
    });
    const edit = client.edit();
    const replies: string[] = [];
    edit.on("data", (text: string) => void replies.push(text));
    const ended = new Promise((resolve) => edit.on("status", resolve));
    for (const size of [1, 1_000_000, 0]) edit.write("x".repeat(size));
    while (replies.length < 3) await Bun.sleep(1);
    edit.end();
    expect(await ended).toMatchObject({ code: 0 });
    expect(replies).toEqual(["a 1", "a 1000000", "a 0"]);
  }
});

test("a watch ends with UNAVAILABLE when its key moves, and the next one finds the new owner", async () => {
  const clock = stallFreeClock();
  const { cluster, a, b } = await startTwo({ drainMs: 50, runtime: { ...runtime, clock } });
  const key = cluster.keyOf(a);
  const watch = async (node: RoutedNode) => {
    const call = connect(node, key).watch("x");
    const ended = new Promise<grpc.ServiceError>((resolve) => call.on("error", resolve as never));
    const first = await new Promise<string>((resolve) => call.once("data", resolve));
    return { first, ended, call };
  };
  const before = await Promise.all([a, b].map(watch));
  expect(before.map(({ first }) => first)).toEqual(["a x", "a x"]);
  const start = clock.now();
  await a.owners.participate(false);
  for (const { ended } of before) expect((await ended).code).toBe(grpc.status.UNAVAILABLE);
  const after = await Promise.all([a, b].map(watch));
  expect(after.map(({ first }) => first)).toEqual(["b x", "b x"]);
  expect(clock.now() - start).toBeLessThan(900);
  for (const { call } of after) call.cancel();
});
