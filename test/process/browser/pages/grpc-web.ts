// A script of a page, with Google's client for gRPC-Web. It uses base64, the default of Google's code generator.
import {
  type DescMessage,
  type DescMethod,
  fromBinary,
  type Message,
  toBinary,
  create,
} from "@bufbuild/protobuf";
import { GrpcWebClientBase, MethodDescriptor, type RpcError } from "grpc-web";
import {
  type BroadcastResponse,
  type GetResponse,
  HedgerowService,
  type WatchLogResponse,
} from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";

const client = new GrpcWebClientBase({ format: "text" });
const { put, get, broadcast, watchLog } = HedgerowService.method;

/** The descriptor that the code generator would write. */
function descriptorOf({ parent, name, methodKind, input, output }: DescMethod) {
  const encode = (message: Message) => toBinary(input as DescMessage, message);
  const decode = (bytes: Uint8Array) => fromBinary(output as DescMessage, bytes);
  const path = `/${parent.typeName}/${name}`;
  const type = Object as unknown as new () => Message; // unused
  return new MethodDescriptor(path, methodKind, type, type, encode, decode);
}

async function run(node: string) {
  const path = ({ parent, name }: DescMethod) => `${node}/${parent.typeName}/${name}`;
  const call = <T>(method: DescMethod, fields: Record<string, unknown>) =>
    client.unaryCall(
      path(method),
      create(method.input, fields) as Message,
      {},
      descriptorOf(method),
    ) as Promise<T>;
  const stream = (method: DescMethod, fields: Record<string, unknown>) =>
    client.serverStreaming(
      path(method),
      create(method.input, fields) as Message,
      {},
      descriptorOf(method),
    );

  await call(put, { key: "text", value: "first", id: "one" });
  const { entries } = await call<GetResponse>(get, { key: "text" });
  const conflict = await call(put, { key: "text", value: "other", id: "one" }).then(
    () => 0,
    (error: RpcError) => error.code,
  );

  const replies: string[] = [];
  await new Promise<void>((resolve, reject) => {
    const all = stream(broadcast, { data: new TextEncoder().encode("hi") });
    all.on("data", (reply) => void replies.push((reply as BroadcastResponse).node));
    all.on("error", reject);
    all.on("end", resolve);
  });

  // The stream also delivers versions that are written while it is open.
  const seen: string[] = [];
  await new Promise<void>((resolve, reject) => {
    const watching = stream(watchLog, { key: "text", fromId: "" });
    watching.on("error", reject);
    watching.on("data", (reply) => {
      seen.push((reply as WatchLogResponse).entry?.value ?? "");
      if (seen.length === 1) call(put, { key: "text", value: "second", id: "two" }).catch(reject);
      else resolve(watching.cancel());
    });
  });
  return { value: entries[0]?.value, conflict, replies: replies.sort(), seen };
}

Object.assign(globalThis, { run });
