import { expect, test } from "bun:test";
import { join } from "node:path";
import { createClient } from "@connectrpc/connect";
import { createConnectTransport } from "@connectrpc/connect-node";
import { credentials, loadPackageDefinition } from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { HedgerowService as Service } from "../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { callOf, codeOf, methods, outcomesOf } from "../kit/http/batches.ts";
import { fakeNode } from "../kit/http/fake-node.ts";
import { LONG } from "../kit/long.ts";
import { ClientListeners } from "../unit/http/client-listeners.ts";
import { atEnd } from "../kit/at-end.ts";
import { HoldCommand } from "../process/hold-command.ts";
import { BINARY, Cluster, freePlaces, type Node } from "../process/processes.ts";
import { until } from "../kit/wait.ts";
import { expectWithin, realTimeTests, Stopwatch } from "../kit/real-time.ts";
import { PROXIES, RealProxy, type ProxyName } from "./proxy-kit.ts";

/** Time without writes, and the running time of the commands that hold locks and permits. */
const QUIET_MS = LONG ? 60_000 : 4_000;
const JOB_S = LONG ? 150 : 22;
/** Idle timeout of the proxies. The short one ends their quiet requests; undefined: their default. */
const IDLE_S = LONG ? undefined : 3;
const testInRealTime = realTimeTests(LONG ? 400_000 : 90_000);

/** Starts a cluster of three nodes with HTTP and gRPC listeners. */
async function start() {
  const places = await freePlaces(3, { grpc: true });
  const cluster = await Cluster.start({ places, flags: ["--lease", "5s"] });
  const leader = await cluster.settled();
  const [second, third] = cluster.nodes.filter((node) => node !== leader) as [Node, Node];
  return { cluster, nodes: [leader, second, third] as const };
}

function proxyOf(name: ProxyName, nodes: readonly Node[], idleS?: number): Promise<RealProxy> {
  const http = nodes.map((node) => new URL(node.url).host);
  return RealProxy.start(name, { http, grpc: nodes.map((node) => node.grpc), idleS });
}

/** Starts `hedgerow watch KEY`, and collects the printed values. */
function watch(url: string, key: string) {
  const child = Bun.spawn([BINARY, "watch", key, "--from", "oldest", "--json", "--server", url], {
    stdout: "pipe",
    stderr: "pipe",
  });
  atEnd(() => child.kill("SIGKILL"));
  const values: string[] = [];
  const read = (async () => {
    let rest = "";
    const decoder = new TextDecoder();
    for await (const chunk of child.stdout) {
      const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) values.push(JSON.parse(line).value);
    }
  })();
  const end = async () => {
    child.kill("SIGTERM");
    await read;
    return await child.exited;
  };
  return { values, end };
}

for (const name of PROXIES) {
  testInRealTime(
    `watch, lock and permit continue behind ${name}, through quiet times, its restarts, and a new leader`,
    async () => {
      const { cluster, nodes } = await start();
      await using _ = cluster;
      await using proxy = await proxyOf(name, nodes, IDLE_S);
      const [leader, second, third] = nodes;
      const watched = watch(proxy.url, "k");
      const script = `echo begun; i=0; while [ $i -lt ${JOB_S} ]; do sleep 1; i=$((i+1)); done; echo done`;
      const lock = new HoldCommand(proxy, ["lock", "jobs"], script);
      const permit = new HoldCommand(
        proxy,
        ["semaphore", "acquire", "jobs", "--limit", "1"],
        script,
      );
      await Promise.all([lock.printed("begun"), permit.printed("begun")]);
      const written: string[] = [];
      const write = async () => {
        const value = `v${written.length}`;
        written.push(value);
        await until(
          `${value} is written`,
          async () => {
            return (await third.put("k", value, value)).ok;
          },
          15_000,
        );
        await until(`watch prints ${value}`, () => watched.values.includes(value), 15_000);
      };
      await write();
      await Bun.sleep(QUIET_MS);
      await write();
      await proxy.restart();
      await write();
      const stopwatch = new Stopwatch();
      await proxy.restartGracefully();
      expectWithin("the proxy restarts", stopwatch.read(), 3_500); // shorter than a lease
      await write();
      second.signal("SIGTERM");
      await second.exited();
      await write();
      leader.signal("SIGKILL");
      await write();
      expect([await lock.ended(), lock.stderr]).toEqual([0, ""]);
      expect([await permit.ended(), permit.stderr]).toEqual([0, ""]);
      expect([lock.stdout, permit.stdout]).toEqual(["begun\ndone\n", "begun\ndone\n"]);
      // The lock is free at once.
      const next = new HoldCommand(proxy, ["lock", "jobs", "--wait", "3s"], "true");
      expect([await next.ended(), next.stderr]).toEqual([0, ""]);
      expect(watched.values).toEqual(written);
      expect(await watched.end()).toBe(0);
    },
  );
}

const LINES = 60_000;
const text = Array.from({ length: LINES }, (_, i) => `${i} ${"x".repeat(50)}\n`).join("");

test.each(PROXIES)(
  "a spill store of 3 MB and gRPC work behind %s",
  async (name) => {
    const { cluster, nodes } = await start();
    await using _ = cluster;
    // A spill store lives on one node.
    await using proxy = await proxyOf(name, [nodes[1]]);
    const spill = (...words: string[]) =>
      Bun.spawnSync([BINARY, "spill", ...words, "--server", proxy.url], {
        stdin: Buffer.from(text),
        maxBuffer: 10 * text.length,
      });
    const written = spill("write", "s");
    expect([written.exitCode, written.stderr.toString()]).toEqual([0, ""]);
    expect(spill("read", "s").stdout.toString() === text).toBe(true);

    const schema = loadSync("hedgerow/v1/hedgerow.proto", {
      includeDirs: [join(import.meta.dir, "../../proto")],
    });
    // biome-ignore lint/suspicious/noExplicitAny: its types come from the schema, at run time.
    const { HedgerowService } = (loadPackageDefinition(schema) as any).hedgerow.v1;
    const client = new HedgerowService(proxy.grpc, credentials.createInsecure());
    const seen: string[] = [];
    const stream = client.watchLog({ key: "g", fromId: "", heartbeats: true });
    stream.on("data", ({ entry }: { entry?: { value: string } }) => {
      if (entry !== undefined) seen.push(entry.value); // heartbeats have no entry
    });
    stream.on("error", () => {}); // the test cancels the stream below
    for (const value of ["a", "b"]) {
      const call = { deadline: Date.now() + 10_000 };
      await new Promise<void>((resolve, reject) =>
        client.put({ key: "g", value }, call, (error: Error | null) =>
          error === null ? resolve() : reject(error),
        ),
      );
      await until(`the stream delivers ${value}`, () => seen.includes(value), 10_000);
      if (value === "a") await Bun.sleep(QUIET_MS);
    }
    expect(seen).toEqual(["a", "b"]);
    stream.cancel();
    client.close();
  },
  LONG ? 200_000 : 60_000,
);

test.each(PROXIES)(
  "behind %s, a batch delivers its first result while another call waits",
  async (name) => {
    const slow = Promise.withResolvers<void>();
    const node = fakeNode({
      async put(key) {
        if (key === "slow") await slow.promise;
        return { id: key, version: key, timestamp: 1 };
      },
    });
    await using listeners = await ClientListeners.open(node);
    const { http, grpc } = listeners;
    await using proxy = await RealProxy.start(name, { http: [http.address], grpc: [grpc.address] });
    const transport = createConnectTransport({ baseUrl: proxy.url, httpVersion: "1.1" });
    const client = createClient(Service, transport);
    const calls = ["slow", "fast"].map((key) => callOf(methods.put, { key }));
    const order: number[][] = [];
    for await (const { results } of client.batchWrites({ calls })) {
      order.push(results.map(({ index }) => index));
      slow.resolve();
    }
    expect(order).toEqual([[1], [0]]);
    // The largest request of a client, with a whole response.
    const full = Array(256).fill(callOf(methods.put, { key: "fast", value: "v".repeat(1_000) }));
    const codes = (await outcomesOf(client, "batchWrites", full)).map(codeOf);
    expect(new Set(codes)).toEqual(new Set(["response"]));
  },
  60_000,
);
