import { expect, test } from "bun:test";
import { join } from "node:path";
import { createClient } from "@connectrpc/connect";
import { createConnectTransport } from "@connectrpc/connect-node";
import { credentials, loadPackageDefinition } from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { $ } from "bun";
import { HedgerowService as Service } from "../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { callOf, codeOf, methods, outcomesOf } from "../kit/http/batches.ts";
import { fakeNode } from "../kit/http/fake-node.ts";
import { ClientListeners } from "../unit/http/client-listeners.ts";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { HoldCommand } from "../process/hold-command.ts";
import { BINARY, Cluster, freePlaces, type Node } from "../process/processes.ts";
import { until } from "../kit/wait.ts";
import { allConclusive } from "../kit/real-time.ts";
import { PROXIES, RealProxy, type ProxyName } from "./proxy-kit.ts";

/** Idle timeout that ends quiet requests, despite their heartbeats. */
const SHORT_IDLE_S = 3;
/** Longer than the proxies' default idle timeouts. */
const QUIET_MS = 65_000;
/** A holder outlasts the leader's crash and a stall. A permit's lease is twice the nodes' lease plus 2 s. */
const NODE_LEASE_S = 15;
const CLAIM_LEASE_S = 2 * NODE_LEASE_S + 2;
/** The warning of a command whose call has taken longer than SHORT_IDLE_S, as without a leader or in a stall. */
const PROXY_TIMED_OUT = /^hedgerow: HTTP status 504 .*: raise its time-out.*: trying again\n/gm;
const WAIT_MS = 90_000;
const TIMEOUT_MS = 600_000;

/** Starts a cluster of three nodes with HTTP and gRPC listeners. */
async function start() {
  const places = await freePlaces(3, { grpc: true });
  const cluster = await Cluster.start({ places, flags: ["--lease", `${NODE_LEASE_S}s`] });
  const leader = await cluster.settled(WAIT_MS);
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

/** Checks all proxies at once, since each check mostly waits. */
async function behindEachProxy(check: (name: ProxyName) => Promise<void>): Promise<void> {
  const checks = PROXIES.map((name) =>
    check(name).catch((cause: Error) => {
      throw new Error(`behind ${name}: ${cause.message}`, { cause });
    }),
  );
  await allConclusive(checks);
}

async function checkClaimsAndWatch(name: ProxyName): Promise<void> {
  const { cluster, nodes } = await start();
  await using _ = cluster;
  await using proxy = await proxyOf(name, nodes, SHORT_IDLE_S);
  const [leader, second, third] = nodes;
  const watched = watch(proxy.url, "k");
  const end = join(await temporaryFolder(), "end");
  const script = `echo begun; until [ -e ${end} ]; do sleep 1; done; echo done`;
  const lockWords = ["lock", "jobs", "--lease", `${CLAIM_LEASE_S}s`];
  const permitWords = ["semaphore", "acquire", "jobs", "--limit", "1"];
  const lock = new HoldCommand(proxy, [...lockWords, "--wait", "60s"], script);
  const permit = new HoldCommand(proxy, [...permitWords, "--wait", "60s"], script);
  await Promise.all([lock.printed("begun", WAIT_MS), permit.printed("begun", WAIT_MS)]);
  const written: string[] = [];
  const write = async () => {
    const value = `v${written.length}`;
    written.push(value);
    await until(
      `${value} is written`,
      async () => (await third.put("k", value, value)).ok,
      WAIT_MS,
    );
    await until(`watch prints ${value}`, () => watched.values.includes(value), WAIT_MS);
  };
  await write();
  await Bun.sleep((SHORT_IDLE_S + 1) * 1e3);
  await write();
  await proxy.restart();
  await write();
  await proxy.restartGracefully(); // the open watch would delay it for ever without a grace period
  await write();
  second.signal("SIGTERM");
  await second.exited();
  await write();
  leader.signal("SIGKILL");
  await write();
  await Bun.sleep(CLAIM_LEASE_S * 1e3); // only renewals after the faults keep the claims for so long
  await Bun.write(end, "");
  for (const holder of [lock, permit])
    expect([await holder.ended(), holder.stderr.replace(PROXY_TIMED_OUT, "")]).toEqual([0, ""]);
  expect([lock.stdout, permit.stdout]).toEqual(["begun\ndone\n", "begun\ndone\n"]);
  // The lock is free long before its lease would end.
  const next = new HoldCommand(proxy, [...lockWords, "--wait", "10s"], "true");
  expect([await next.ended(), next.stderr]).toEqual([0, ""]);
  expect(watched.values).toEqual(written);
  expect(await watched.end()).toBe(0);
}

test(
  "watch, lock and permit continue behind each proxy, through quiet times, its restarts, and a new leader",
  () => behindEachProxy(checkClaimsAndWatch),
  TIMEOUT_MS,
);

const LINES = 60_000;
const text = Array.from({ length: LINES }, (_, i) => `${i} ${"x".repeat(50)}\n`).join("");

async function checkSpillAndGrpc(name: ProxyName): Promise<void> {
  // A spill store lives on one node.
  const places = freePlaces(1, { grpc: true });
  await using cluster = await Cluster.start({ places, flags: ["--lease", "60s"] });
  await using proxy = await proxyOf(name, [await cluster.settled(WAIT_MS)]);
  const spill = (words: string[], input = "") =>
    $`${BINARY} spill ${words} --server ${proxy.url} < ${Buffer.from(input)}`.quiet().nothrow();
  const written = await spill(["write", "s"], text);
  expect([written.exitCode, written.stderr.toString()]).toEqual([0, ""]);
  expect((await spill(["read", "s"])).text() === text).toBe(true);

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
    const call = { deadline: Date.now() + WAIT_MS };
    await new Promise<void>((resolve, reject) =>
      client.put({ key: "g", value }, call, (error: Error | null) =>
        error === null ? resolve() : reject(error),
      ),
    );
    await until(`the stream delivers ${value}`, () => seen.includes(value), WAIT_MS);
    if (value === "a") await Bun.sleep(QUIET_MS);
  }
  expect(seen).toEqual(["a", "b"]);
  stream.cancel();
  client.close();
}

test(
  "behind each proxy a spill store of 3 MB works, and a quiet gRPC stream outlasts the default idle timeout",
  () => behindEachProxy(checkSpillAndGrpc),
  TIMEOUT_MS,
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
  TIMEOUT_MS,
);
