// Counts the calls of an idle attached service in each language. All clusters run side by side.
// test/simulation/attach-idle.test.ts counts the node's queries, which vary too much in real time.
import { expect, test } from "bun:test";
import { repository } from "../../bench/harness/processes.ts";
import { SERVICES } from "../../bench/cases/attach/services.ts";
import { attach, silentLogger } from "../../src/client/node.ts";
import { atEnd } from "../kit/at-end.ts";
import { testFolder } from "../kit/cli/process-kit.ts";
import { serve, startProcess } from "../kit/cli/serve-kit.ts";
import { describeTimed } from "../kit/real-time.ts";
import { until } from "../kit/wait.ts";

const SHARDS = 251;
const TASKS = 1_000;
const LEASE_MS = 5_000;
const MAX_CALLS_PER_SECOND = 5;
const WINDOW_MS = LEASE_MS;
const START_MS = 120_000;

/** A node with `--attach`, behind a proxy that counts its calls. */
async function countedNode() {
  const flags = ["--attach", "--shards", `${SHARDS}`, "--lease", `${LEASE_MS}ms`];
  const node = await serve(await testFolder(), flags);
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
  return { url: proxy.url.origin, calls: () => calls };
}

async function idleService(program: readonly string[]) {
  const { url, calls } = await countedNode();
  const service = startProcess(["attach", url, `${TASKS}`], await testFolder(), {}, program);
  const isReady = () => {
    if (service.child.exitCode !== null) throw new Error(`the service ended: ${service.stderr}`);
    return service.stdout.includes("ready");
  };
  await until("all tasks run", isReady, START_MS);
  return calls;
}

/** The control: a service that reads a key for each of its first tasks. */
async function readingService() {
  const { url, calls } = await countedNode();
  const options = { logger: silentLogger, shareRequests: false, timeoutMs: START_MS };
  const node = await attach(url, { ...options, onKey: (data) => data });
  atEnd(() => node.close());
  const readKey = (_: unknown, task: number) => node.get(`tenant-${task}`);
  return { calls, read: () => Promise.all(Array.from({ length: 100 }, readKey)) };
}

async function callsPerSecond(calls: () => number) {
  const [before, began] = [calls(), performance.now()];
  await Bun.sleep(WINDOW_MS);
  return (calls() - before) / ((performance.now() - began) / 1e3);
}

describeTimed("in real time", () => {
  test(
    "an idle attachment with 251 shards and 1,000 waiting whileOwner tasks makes at most 5 calls a second in each language",
    async () => {
      const programs: (readonly string[])[] = [];
      for (const { build } of SERVICES) programs.push(await build(repository));
      const [reader, ...idle] = await Promise.all([readingService(), ...programs.map(idleService)]);
      await Bun.sleep(LEASE_MS / 2); // the calls of the start are over
      const [rates, control] = await Promise.all([
        Promise.all(idle.map(callsPerSecond)),
        callsPerSecond(reader.calls),
        reader.read(),
      ]);
      expect(control).toBeGreaterThan(MAX_CALLS_PER_SECOND);
      for (const [index, rate] of rates.entries()) {
        const language = SERVICES[index]?.language;
        expect(rate, language).toBeGreaterThan(0);
        expect(rate, language).toBeLessThanOrEqual(MAX_CALLS_PER_SECOND);
      }
    },
    3 * START_MS,
  );
});
