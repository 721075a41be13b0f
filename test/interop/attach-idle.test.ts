// Counts the calls of an idle attached service in each language, and its node's queries. All clusters run side by side.
import { expect, test } from "bun:test";
import { once } from "node:events";
import { repository } from "../../bench/processes.ts";
import { SERVICES } from "../../bench/services.ts";
import { attach, silentLogger } from "../../src/client/node.ts";
import { atEnd } from "../kit/at-end.ts";
import { testFolder } from "../kit/cli/process-kit.ts";
import { serve, startProcess } from "../kit/cli/serve-kit.ts";
import { PostgresProxy } from "../kit/postgres/proxy.ts";
import { describeWithPostgres } from "../kit/postgres/rule.ts";
import { PostgresServer } from "../kit/postgres/server.ts";
import { start } from "../kit/started.ts";
import { until } from "../kit/wait.ts";

const SHARDS = 251;
const TASKS = 1_000;
const LEASE_MS = 5_000;
const MAX_CALLS_PER_SECOND = 5;
const WINDOW_MS = 10_000;
/** Counts of equal nodes differ by up to half in one window. A query for each task or shard would exceed this factor. */
const MAX_QUERIES_FACTOR = 2;
const START_MS = 120_000;

/** Totals since the start of a cluster of one node. */
interface Counts {
  readonly calls: number;
  readonly queries: number;
}

/** A new database, behind a proxy that counts its queries. */
async function countedStore(server: PostgresServer) {
  const name = `idle_${crypto.randomUUID().slice(0, 8)}`;
  await server.sql(`CREATE DATABASE ${name}`);
  const proxy = await PostgresProxy.listen(server);
  atEnd(() => proxy[Symbol.asyncDispose]());
  const url = Object.assign(new URL(server.url), { host: proxy.host, pathname: name });
  return { store: url.href, queries: () => proxy.sent.length };
}

/** A node with `--attach`, behind a proxy that counts its calls. */
async function countedNode(server: PostgresServer) {
  const { store, queries } = await countedStore(server);
  const flags = ["--attach", "--shards", `${SHARDS}`, "--lease", `${LEASE_MS}ms`];
  const node = await serve(await testFolder(), flags, undefined, { HEDGEROW_STORE: store });
  let calls = 0;
  const proxy = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    idleTimeout: 0,
    async fetch(request) {
      calls++;
      const { method, headers, signal } = request;
      const init = { method, headers, signal, body: await request.bytes(), decompress: false };
      return await fetch(node.url + new URL(request.url).pathname, init);
    },
  });
  atEnd(() => proxy.stop(true));
  return { url: proxy.url.origin, counts: (): Counts => ({ calls, queries: queries() }) };
}

async function idleService(server: PostgresServer, program: readonly string[]) {
  const { url, counts } = await countedNode(server);
  const service = startProcess(["attach", url, `${TASKS}`], await testFolder(), {}, program);
  const isReady = () => {
    if (service.child.exitCode !== null) throw new Error(`the service ended: ${service.stderr}`);
    return service.stdout.includes("ready");
  };
  await until("all tasks run", isReady, START_MS);
  return counts;
}

async function idleLibraryNode(server: PostgresServer) {
  const { store, queries } = await countedStore(server);
  const options = { store, address: "127.0.0.1:0", shards: SHARDS, lease: LEASE_MS };
  const node = await start({ ...options, logger: silentLogger, onKey: (data) => data });
  const running = new Set<string>();
  for (let i = 0; i < TASKS; i++) {
    node.whileOwner(`tenant-${i}`, ({ key, signal }) => {
      running.add(key);
      return once(signal, "abort");
    });
  }
  await until("all tasks run", () => running.size === TASKS, START_MS);
  return (): Counts => ({ calls: 0, queries: queries() });
}

/** The control: a service that reads keys in the window. */
async function readingService(server: PostgresServer) {
  const { url, counts } = await countedNode(server);
  const options = { logger: silentLogger, shareRequests: false, timeoutMs: START_MS };
  const node = await attach(url, { ...options, onKey: (data) => data });
  atEnd(() => node.close());
  const readKey = async (_: unknown, reader: number) => {
    for (let i = 0; i < 20; i++) await node.get(`key-${reader}`);
  };
  return { counts, read: () => Promise.all(Array.from({ length: 20 }, readKey)) };
}

async function countFor(ms: number, counts: () => Counts) {
  const [before, began] = [counts(), performance.now()];
  await Bun.sleep(ms);
  const { calls, queries } = counts();
  const seconds = (performance.now() - began) / 1e3;
  return { callsPerSecond: (calls - before.calls) / seconds, queries: queries - before.queries };
}

describeWithPostgres("an idle attachment with 251 shards and 1,000 whileOwner tasks", () => {
  test(
    "makes at most 5 calls a second in each language, and about the queries of a library node",
    async () => {
      const server = await PostgresServer.start();
      atEnd(() => server[Symbol.asyncDispose]());
      const programs: (readonly string[])[] = [];
      for (const { build } of SERVICES) programs.push(await build(repository));
      const [node, reader, ...idle] = await Promise.all([
        idleLibraryNode(server),
        readingService(server),
        ...programs.map((program) => idleService(server, program)),
      ]);
      await Bun.sleep(LEASE_MS); // the queries of the start are over
      const [library, services] = await Promise.all([
        countFor(WINDOW_MS, node),
        Promise.all(idle.map((counts) => countFor(WINDOW_MS, counts))),
      ]);
      // Afterwards, since its reads would delay the timers of the library's node in this process.
      const [control] = await Promise.all([countFor(WINDOW_MS, reader.counts), reader.read()]);
      const maxQueries = MAX_QUERIES_FACTOR * library.queries;
      expect(control.callsPerSecond).toBeGreaterThan(MAX_CALLS_PER_SECOND);
      expect(control.queries).toBeGreaterThan(maxQueries);
      for (const [index, { callsPerSecond, queries }] of services.entries()) {
        const language = SERVICES[index]?.language;
        expect(callsPerSecond, language).toBeGreaterThan(0);
        expect(callsPerSecond, language).toBeLessThanOrEqual(MAX_CALLS_PER_SECOND);
        expect(queries, language).toBeLessThanOrEqual(maxQueries);
      }
    },
    3 * START_MS,
  );
});
