// One node of Debian's etcd over its gRPC API. The client does not decode replies, which favors etcd.
import { create, toBinary } from "@bufbuild/protobuf";
import { AppendRequestSchema, DeliverRequestSchema } from "../../src/gen/hedgerow/v1/peer_pb.ts";
import { fill, keysFor, VALUE } from "../harness/keys.ts";
import type { Server } from "../harness/pair.ts";
import {
  endProcess,
  removeFolder,
  requireProgram,
  scratchFolder,
  startProgram,
} from "../harness/processes.ts";
import { freePort } from "../../test/kit/ports.ts";
import { playRole } from "../harness/roles.ts";
import { connectGrpcClient } from "./grpc-client.ts";

export async function startEtcd(): Promise<Server> {
  requireProgram("etcd", "etcd-server");
  const folder = await scratchFolder();
  const port = freePort();
  const client = `http://127.0.0.1:${port}`;
  const peer = `http://127.0.0.1:${freePort()}`;
  const command = [
    ["etcd", "--name=bench", `--data-dir=${folder}`, "--log-level=error"],
    [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`],
    [`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
    [`--initial-cluster=bench=${peer}`],
  ].flat();
  const child = await startProgram(command, {
    ready: async () => {
      const health = await fetch(`${client}/health`).catch(() => null);
      return health?.ok === true && (await health.text()).includes("true");
    },
  });
  return {
    info: { port },
    async [Symbol.asyncDispose]() {
      await endProcess(child);
      await removeFolder(folder);
    },
  };
}

// The bytes on the wire are the same for both: etcd's PutRequest begins with key = 1 and value = 2, like AppendRequest,
// and its RangeRequest with key = 1, like DeliverRequest.
async function connectPut(port: number): Promise<(key: string) => Promise<Uint8Array>> {
  const call = await connectGrpcClient(port, "/etcdserverpb.KV/Put");
  return (key) => {
    const request = create(AppendRequestSchema, { key, value: VALUE });
    return call(toBinary(AppendRequestSchema, request));
  };
}

/** A linearizable read, which is etcd's default. */
async function connectGet(port: number): Promise<(key: string) => Promise<Uint8Array>> {
  const call = await connectGrpcClient(port, "/etcdserverpb.KV/Range");
  return (key) => {
    const request = create(DeliverRequestSchema, { data: Buffer.from(key) });
    return call(toBinary(DeliverRequestSchema, request));
  };
}

if (import.meta.main) {
  await playRole({
    client: async (info) => {
      const port = Number(info.port);
      const key = keysFor(info);
      const put = await connectPut(port);
      if (!info.reads) return (n) => put(key(n));
      await fill(info, put);
      const get = await connectGet(port);
      return (n) => get(key(n));
    },
  });
}
