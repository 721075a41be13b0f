import { afterAll, beforeAll, expect, test } from "bun:test";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import * as grpc from "@grpc/grpc-js";
import { Envoy, ENDPOINT_HEADER } from "./envoy.ts";
import { describeUnless, missingPrograms } from "../kit/root.ts";
import { BINARY, type FreePlace, freePlaces, Node } from "./processes.ts";
import { until } from "../kit/wait.ts";

const SHARDS = 251;
/** Number of joins, and of stops. */
const ROUNDS = 10;
/** Milliseconds between the removal of an endpoint and the stop of its node, for requests in transit. */
const PRE_STOP_MS = 300;

/** Starts a service that answers with `endpoint`. */
type StartService = (endpoint: string) => Promise<{ readonly port: number; stop(): unknown }>;

interface Pod {
  readonly node: Node;
  /** `ip:port` where the gateway reaches it. */
  readonly endpoint: string;
}

/** Three pods behind an Envoy. */
class Gateway implements AsyncDisposable {
  readonly pods: Pod[] = [];
  envoy!: Envoy;
  readonly #opened = new AsyncDisposableStack();

  private constructor(
    private readonly folder: string,
    private readonly startService: StartService,
    private readonly flags: readonly string[],
  ) {
    this.#opened.defer(() => rm(folder, { recursive: true }));
  }

  static async start(startService: StartService, flags: string[] = [], hashPolicy?: unknown) {
    const folder = await mkdtemp(join(tmpdir(), "hedgerow-gateway-"));
    await using starting = new AsyncDisposableStack();
    const gateway = starting.use(new Gateway(folder, startService, flags));
    for (let i = 0; i < 3; i++) await gateway.startPod();
    await gateway.settled();
    const endpoints = gateway.pods.map(({ endpoint }) => endpoint);
    gateway.envoy = gateway.#opened.use(await Envoy.start(endpoints, hashPolicy));
    starting.move();
    return gateway;
  }

  get living(): Pod[] {
    return this.pods.filter(({ node }) => node.running);
  }

  async startPod(): Promise<void> {
    const [place] = freePlaces(1) as [FreePlace];
    const endpoint = `127.0.0.1:${place.spare[0]}`;
    const service = await this.startService(endpoint);
    const flags = [
      ...["--store", `sqlite:${this.folder}/test.db`, "--lease", "20s"],
      ...["--shards", `${SHARDS}`, "--placement", "maglev"],
      ...["--route", endpoint, "--route-to", `127.0.0.1:${service.port}`, ...this.flags],
    ];
    const node = new Node(this.folder, place, flags, BINARY);
    node.start();
    this.pods.push({ node, endpoint });
    this.#opened.defer(async () => {
      node.signal("SIGKILL");
      await node.exited();
      await service.stop();
    });
  }

  async nameEndpoints(named: readonly Pod[]): Promise<void> {
    await this.envoy.setEndpoints(named.map(({ endpoint }) => endpoint));
  }

  /** Waits until each living node holds its share of the shards. */
  async settled(): Promise<void> {
    const nodes = this.living.map(({ node }) => node);
    const share = Math.floor(SHARDS / nodes.length) - 1;
    await until(`${nodes.length} nodes share the shards`, async () => {
      const held = await Promise.all(nodes.map(shardsHeld));
      const all = held.reduce((sum, count) => sum + count, 0);
      return all === SHARDS && held.every((count) => count >= share);
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#opened.disposeAsync();
  }
}

/** Answers with the endpoint and the request's body. */
const startHttpService: StartService = async (endpoint) => {
  const service = Bun.serve({
    port: 0,
    hostname: "127.0.0.1",
    fetch: async (request) => new Response(`${endpoint} ${await request.text()}`),
  });
  return { port: service.port as number, stop: () => service.stop(true) };
};

const ECHO = "/test.Documents/Echo";
const toBytes = (text: string) => Buffer.from(text);

/** Answers each message of a stream with the endpoint and the message, and ends with a trailer. */
const startGrpcService: StartService = async (endpoint) => {
  const server = new grpc.Server();
  const echo = (call: grpc.ServerDuplexStream<string, string>) => {
    call.on("data", (text: string) => call.write(`${endpoint} ${text}`));
    call.on("end", () => call.end(metadataOf("served-by", endpoint)));
  };
  server.register(ECHO, echo, toBytes, String, "bidi");
  const bind = promisify(server.bindAsync.bind(server));
  const port = await bind("127.0.0.1:0", grpc.ServerCredentials.createInsecure());
  return { port, stop: () => server.forceShutdown() };
};

function metadataOf(name: string, value: string): grpc.Metadata {
  const metadata = new grpc.Metadata();
  metadata.set(name, value);
  return metadata;
}

describeUnless(missingPrograms("envoy"), "behind an Envoy gateway", () => {
  let gateway: Gateway;
  let pods: readonly Pod[];
  let envoy: Envoy;

  beforeAll(async () => {
    gateway = await Gateway.start(startHttpService);
    ({ pods, envoy } = gateway);
  });

  afterAll(() => gateway?.[Symbol.asyncDispose]());

  /** The node that got the request, and the node whose service responded. */
  async function ask(url: string, key: string) {
    const response = await fetch(url, {
      method: "POST",
      body: key,
      headers: { "x-shard-key": key },
    });
    const [answered = "", ...body] = (await response.text()).split(" ");
    const first = response.headers.get(ENDPOINT_HEADER);
    return { status: response.status, first, answered, body: body.join(" ") };
  }

  test("1,000 keys reach their owners without forwarding", async () => {
    const before = await forwards(pods);
    const endpoints = new Set<string>();
    for (let i = 0; i < 1_000; i++) {
      const reply = await ask(envoy.url, `document ${i}`);
      expect(reply.answered).toBe(reply.first as string);
      endpoints.add(reply.answered);
    }
    expect(endpoints.size).toBe(3);
    expect(await forwards(pods)).toBe(before);
    // Without the gateway, two of three nodes have to forward.
    for (const { endpoint } of pods) await ask(`http://${endpoint}`, "document 1");
    expect(await forwards(pods)).toBe(before + 2);
  });

  test("keys in the query also reach their owners without forwarding", async () => {
    const before = await forwards(pods);
    for (let i = 0; i < 100; i++) {
      const reply = await fetch(`${envoy.url}/?x-shard-key=document-${i}`);
      expect(await reply.text()).toStartWith(`${reply.headers.get(ENDPOINT_HEADER)} `);
    }
    expect(await forwards(pods)).toBe(before);
  });

  test("no request is lost while nodes join and stop", async () => {
    const lost: unknown[] = [];
    let asked = 0;
    let isOver = false;
    const call = async (caller: number) => {
      for (let i = 0; !isOver; i++) {
        const key = `document ${caller} ${i}`;
        const reply = await ask(envoy.url, key).catch(String);
        asked++;
        const isSound = typeof reply === "object" && reply.status === 200 && reply.body === key;
        if (!isSound) lost.push(reply);
      }
    };
    const callers = Array.from({ length: 8 }, (_, caller) => call(caller));
    for (let round = 0; round < ROUNDS; round++) {
      await gateway.startPod();
      await gateway.settled();
      await gateway.nameEndpoints(gateway.living);
      // As Kubernetes does with a preStop hook: the gateway knows before the node stops.
      const [leaving, ...staying] = gateway.living as [Pod, ...Pod[]];
      await gateway.nameEndpoints(staying);
      await Bun.sleep(PRE_STOP_MS);
      leaving.node.signal("SIGTERM");
      expect(await leaving.node.exited()).toBe(0);
      await gateway.settled();
    }
    await until("enough requests", () => asked > 100 * ROUNDS, 60_000);
    isOver = true;
    await Promise.all(callers);
    expect(lost).toEqual([]);
  }, 300_000);

  test("gRPC streams reach their owners without forwarding, with their trailers", async () => {
    await using own = await Gateway.start(startGrpcService);
    const client = new grpc.Client(new URL(own.envoy.url).host, grpc.credentials.createInsecure());
    const endpoints = new Set<string>();
    try {
      for (let i = 0; i < 50; i++) {
        const key = metadataOf("x-shard-key", `document ${i}`);
        const call = client.makeBidiStreamRequest(ECHO, toBytes, String, key);
        const ended = once(call, "status");
        call.write("a line");
        const [reply] = await once(call, "data"); // before the request has ended
        call.end();
        const [{ code, metadata }] = (await ended) as [grpc.StatusObject];
        const endpoint = String(metadata.get("served-by"));
        expect([code, reply]).toEqual([grpc.status.OK, `${endpoint} a line`]);
        endpoints.add(endpoint);
      }
    } finally {
      client.close();
    }
    expect(endpoints.size).toBe(3);
    expect(await forwards(own.pods)).toBe(0);
  });

  test("with the hash policies of reference/router.md, keys of all sources reach their owners without forwarding", async () => {
    const page = await Bun.file(join(import.meta.dir, "../../docs/reference/router.md")).text();
    const [, sources = "", policy = ""] =
      /```yaml\n# --route-key '(.*?)'\n(.*?)```/s.exec(page) ?? [];
    const { hash_policy: hashPolicy } = Bun.YAML.parse(policy) as { hash_policy: unknown };
    await using own = await Gateway.start(startHttpService, ["--route-key", sources], hashPolicy);
    for (let i = 0; i < 30; i++) {
      const key = `room-${i}.example`;
      const requests = [
        { path: "/", headers: { cookie: `a=b; room=${key}` } },
        { path: `/?roomId=${key}` },
        { path: `/rooms/${key}/messages?after=1` },
      ];
      const answers = new Set<string>();
      for (const { path, headers = {} } of requests) {
        const reply = await fetch(own.envoy.url + path, { headers });
        expect(await reply.text()).toBe(`${reply.headers.get(ENDPOINT_HEADER)} `);
        answers.add(String(reply.headers.get(ENDPOINT_HEADER)));
      }
      expect(answers.size).toBe(1);
    }
    const keyed = 'hedgerow_route_requests_total{key="present"}';
    const counts = await Promise.all(own.pods.map(({ node }) => node.metric(keyed)));
    expect(counts.reduce((sum, count) => sum + count)).toBe(90);
    expect(await forwards(own.pods)).toBe(0);
  });
});

/** 0 while the node does not answer. */
const shardsHeld = (node: Node) => node.metric("hedgerow_shards_held").catch(() => 0);

/** Number of requests that the nodes have forwarded. */
async function forwards(pods: readonly Pod[]): Promise<number> {
  const forwarded = 'hedgerow_peer_streams_total{opener="self"}';
  const counts = await Promise.all(pods.map(({ node }) => node.metric(forwarded)));
  return counts.reduce((sum, count) => sum + count, 0);
}
