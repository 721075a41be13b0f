// A spill store by its handle, through real nodes. test/unit/node/spill/spill-calls.test.ts has the rules of each call.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ConnectError, createClient, type Interceptor } from "@connectrpc/connect";
import {
  createConnectTransport,
  createGrpcTransport,
  createGrpcWebTransport,
} from "@connectrpc/connect-node";
import type { ErrorCode, HedgerowError } from "../../src/errors.ts";
import { HedgerowService, type SpillStatus } from "../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { fromConnectError } from "../../src/rpc/errors.ts";
import { expectCode } from "../kit/errors.ts";
import { LONG } from "../kit/long.ts";
import {
  type ApiClient,
  appendNumbered,
  checkNumbered,
  numberedBatch,
} from "../kit/spill-calls.ts";
import { until } from "../kit/wait.ts";
import { Cluster, freePlaces, type Node } from "./processes.ts";

const MB = 1_000_000;
const MIB = 2 ** 20;
const TEST_TIMEOUT_MS = 600_000;
const RW = "rw-0123456789abcdef";
const RO = "ro-0123456789abcdef";
const folder = mkdtempSync(join(tmpdir(), "hedgerow-handles-"));
afterAll(() => rmSync(folder, { recursive: true }));

const shared = (token: string) => {
  const withToken: Interceptor = (next) => (request) => {
    request.header.set("authorization", `Bearer ${token}`);
    return next(request);
  };
  return { interceptors: [withToken], httpVersion: "1.1" as const, defaultTimeoutMs: 60_000 };
};
const TRANSPORTS = {
  Connect: ({ url }: Node, token: string) =>
    createConnectTransport({ ...shared(token), baseUrl: url }),
  "Connect in JSON": ({ url }: Node, token: string) =>
    createConnectTransport({ ...shared(token), baseUrl: url, useBinaryFormat: false }),
  "gRPC-Web": ({ url }: Node, token: string) =>
    createGrpcWebTransport({ ...shared(token), baseUrl: url }),
  gRPC: ({ grpc }: Node, token: string) =>
    createGrpcTransport({ ...shared(token), baseUrl: `http://${grpc}` }),
};
type Protocol = keyof typeof TRANSPORTS;

function clientOf(node: Node, protocol: Protocol = "Connect", token = RW): ApiClient {
  return createClient(HedgerowService, TRANSPORTS[protocol](node, token));
}

/** Returns each node's client in turn, like a load balancer. */
function inTurn(nodes: readonly Node[], protocol?: Protocol): () => ApiClient {
  const clients = nodes.map((node) => clientOf(node, protocol));
  let calls = 0;
  return () => clients[calls++ % clients.length] as ApiClient;
}

function expectError(call: Promise<unknown>, code: ErrorCode): Promise<HedgerowError> {
  const converted = call.catch((error: unknown) => {
    throw fromConnectError(ConnectError.from(error));
  });
  return expectCode(converted, code);
}

/** Starts three nodes with these megabytes for spill stores. */
async function start(memory: number, disk: number, flags: readonly string[] = []) {
  const limits = ["--spill-memory", `${memory}MB`, "--spill-disk", `${disk}MB`];
  await using starting = new AsyncDisposableStack();
  const cluster = await Cluster.start({
    places: freePlaces(3, { grpc: true }),
    lease: "60s",
    flags: ["--spill-dir", folder, ...limits, ...flags],
  });
  starting.use(cluster);
  const knowsAll = async (node: Node) =>
    (
      await clientOf(node)
        .status({})
        .catch(() => null)
    )?.members.length === 3;
  for (const node of cluster.nodes) await until("all nodes are members", () => knowsAll(node));
  starting.move();
  return cluster;
}

const nodesOf = ({ nodes }: Cluster) => nodes as [Node, Node, Node];

async function open(node: Node, name: string, limits = {}): Promise<string> {
  const expiry = { seconds: 600n };
  const { store } = await clientOf(node).spillOpen({ name, limits: { expiry, ...limits } });
  return store?.handle ?? "";
}

async function expectAllTiers(client: ApiClient, handle: string): Promise<void> {
  const store = (await client.spillFind({ store: handle })).store as SpillStatus;
  for (const tier of [store.localMemory, store.localDisk, store.remoteMemory, store.remoteDisk])
    expect(tier?.records).toBeGreaterThan(store.records / 20n);
}

describe("three nodes that require tokens", () => {
  let cluster: Cluster;
  beforeAll(async () => {
    writeFileSync(join(folder, "tokens"), `rw ${RW}\nro ${RO}\n`);
    cluster = await start(200, 200, ["--client-token-file", join(folder, "tokens")]);
  }, TEST_TIMEOUT_MS);
  afterAll(() => cluster[Symbol.asyncDispose]());

  test.each(Object.keys(TRANSPORTS) as Protocol[])(
    "in %s each node serves a store's handle, also for a record of 8 MiB",
    async (protocol) => {
      const [owner, ...others] = nodesOf(cluster);
      const next = inTurn(others, protocol);
      const handle = (await clientOf(owner, protocol).spillOpen({ name: "a" })).store?.handle ?? "";
      const { writer } = await next().spillAppend({ handle });
      const request = { handle, writer, records: numberedBatch(0, 1, 8 * MIB) };
      await Promise.all([next().spillAppend(request), next().spillAppend(request)]);
      expect(await checkNumbered(next, handle, 8 * MIB)).toBe(1);
      expect((await next().spillFind({ store: handle })).store).toMatchObject({
        name: "a",
        handle,
      });
      await expectError(next().spillFind({ store: "a" }), "not_found");
      const broken = { ...request, first: 1n, records: { values: new Uint8Array(1) } };
      await expectError(next().spillAppend(broken), "invalid_argument");
      await next().spillFree({ handle });
      await next().spillFree({ handle });
      await expectError(next().spillAppend(request), "not_found");
      for (const node of cluster.nodes)
        expect((await clientOf(node).spillStats({})).stores).toEqual([]);
    },
    TEST_TIMEOUT_MS,
  );

  test("a read-only token finds and fetches, but does not open, append or free", async () => {
    const [owner, other] = nodesOf(cluster);
    const handle = await open(owner, "read-only");
    await appendNumbered(inTurn([owner]), handle, 3, 100);
    const reader = clientOf(other, "Connect", RO);
    expect((await reader.spillFind({ store: handle })).store?.records).toBe(3n);
    await expectError(reader.spillOpen({ name: "b" }), "forbidden");
    await expectError(reader.spillAppend({ handle }), "forbidden");
    await expectError(reader.spillFree({ handle }), "forbidden");
    expect(await checkNumbered(() => reader, handle, 100)).toBe(3);
  });

  test("the calls with a name refuse a handle, and create no store", async () => {
    const [owner, other] = nodesOf(cluster);
    const name = await open(owner, "named");
    for (const client of [clientOf(owner, "gRPC"), clientOf(other, "gRPC")]) {
      const calls = [
        () =>
          client.spillWrite(
            (async function* () {
              yield { name };
            })(),
          ),
        () => Array.fromAsync(client.spillRead({ name })),
        () => client.spillStats({ name }),
        () => client.spillClose({ name }),
      ];
      for (const call of calls) await expectError(call(), "invalid_argument");
    }
    expect((await clientOf(other).spillStats({})).stores).toEqual([]);
  });
});

if (LONG) {
  test(
    "1 GB passes through all four tiers by way of other nodes, whose memory stays bounded",
    async () => {
      const [total, memory, disk] = [1_000, 128, 256];
      await using cluster = await start(memory, disk);
      const [owner, ...others] = nodesOf(cluster);
      const handle = await open(owner, "all");
      const before = cluster.nodes.map((node) => node.memoryMb);
      let growth = 0;
      const inTurns = inTurn(others);
      const next = () => {
        const grown = cluster.nodes.map((node, i) => node.memoryMb - (before[i] ?? 0));
        growth = Math.max(growth, ...grown);
        return inTurns();
      };
      const count = (total * MB) / 1_000;
      await appendNumbered(next, handle, count, 1_000);
      await expectAllTiers(next(), handle);
      expect(await checkNumbered(next, handle, 1_000)).toBe(count);
      expect(growth).toBeLessThan(memory + 200);
    },
    TEST_TIMEOUT_MS,
  );
}

test(
  "records return from all four tiers, until their host is killed; an owner's crash, restart or stop ends its handles",
  async () => {
    await using cluster = await start(4, 4);
    const [owner, entry, host] = nodesOf(cluster);
    const client = clientOf(entry);
    const handle = await open(owner, "a");
    await appendNumbered(() => client, handle, 18_000, 1_000);
    await expectAllTiers(client, handle);
    expect(await checkNumbered(() => client, handle, 1_000)).toBe(18_000);

    host.signal("SIGKILL");
    await host.exited();
    const { lost } = await expectError(
      checkNumbered(() => client, handle, 1_000),
      "data_lost",
    );
    expect(lost?.to).toBeGreaterThan(lost?.from ?? Infinity);

    owner.signal("SIGKILL");
    await owner.exited();
    const isGone = (store: string) =>
      client.spillFind({ store }).then(
        () => expect.unreachable(),
        (error: ConnectError) => fromConnectError(error).code === "not_found",
      );
    await until("the crash is noticed", () => isGone(handle));
    await until(
      "the owner is no member",
      async () => (await entry.status())?.members?.length === 1,
    );
    await expectError(client.spillFetch({ handle }), "not_found");
    owner.start();
    await until("the owner serves", () => owner.status());
    const second = await open(owner, "a");
    await until("the first store is gone", () => isGone(handle));
    await expectError(client.spillAppend({ handle }), "not_found");
    await until("the second store is found", () =>
      client.spillFind({ store: second }).catch(() => null),
    );

    // A forwarded call reaches the new process before it has joined. Only a member announces its stop.
    await until("both nodes list the new process and each other", async () => {
      const [own, seen] = [await owner.status(), await entry.status()];
      const listsEntry = own?.members?.some(({ address }) => address === entry.address);
      const [ownStart, seenStart] = [own, seen].map(
        (status) => status?.members?.find(({ address }) => address === owner.address)?.incarnation,
      );
      return listsEntry && ownStart === seenStart;
    });
    owner.signal("SIGTERM");
    await owner.exited();
    await until("the second store is gone", () => isGone(second));
    await client.spillFree({ handle: second });
  },
  TEST_TIMEOUT_MS,
);
