// Activities in TypeScript on real nodes: in workers, in a sidecar's process, and in the library.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { context, propagation, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { W3CTraceContextPropagator } from "@opentelemetry/core";
import { join } from "node:path";
import { attach, connect, createClient } from "../../src/client/node.ts";
import {
  type Activity,
  type ActivityFailure,
  actor,
  Integer,
  type LogFields,
  method,
  Rejected,
  silentLogger,
} from "../../src/index.ts";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { serve, startProcess } from "../kit/cli/serve-kit.ts";
import { expectCode } from "../kit/errors.ts";
import { Collector } from "../kit/observe/collector.ts";
import { STALL_PROOF, start } from "../kit/started.ts";
import { until } from "../kit/wait.ts";

setDefaultTimeout(120_000);

const FLAGS = ["--shards", "3", "--state-prefix", "jobs/"];
const QUIET = { logger: silentLogger, timeoutMs: 60_000 };

const aborted = ({ signal }: Activity) =>
  new Promise((resolve) => signal.addEventListener("abort", resolve));

/** An actor whose activity `work` calls `run`. */
function jobOf(run: (activity: Activity, input: string) => unknown) {
  return actor({
    prefix: "jobs/",
    initial: { count: 0, results: [] as unknown[], failures: [] as ActivityFailure[] },
    methods: {
      start: method([String, Integer], (_job, step, input, count) =>
        Array.from({ length: count }, () => step.start("work", input)),
      ),
      cancel: method([String], (_job, step, id) => step.cancel(id)),
      add: method((job) => ++job.count),
    },
    activities: {
      work: {
        input: String,
        maxConcurrent: 1_000,
        firstPauseMs: 3_600_000,
        run,
        done: (job, _step, result) => job.results.push(result),
        failed: (job, _step, failure) => job.failures.push(failure),
      },
    },
  });
}

type Job = ReturnType<typeof jobOf>;

/** Starts a cluster. Returns a function that starts a process of this kind, and `close` ends that. */
async function clusterOf(kind: string) {
  const folder = await temporaryFolder();
  const store = `sqlite:${join(folder, "cluster.db")}`;
  const url =
    kind === "the library"
      ? null
      : (await serve(folder, [...FLAGS, kind === "a worker" ? "--workers" : "--attach"])).url;
  return async (Job: Job, activityGraceMs?: number) => {
    const options = { actors: [Job], activityGraceMs };
    if (url === null) {
      const node = await start({
        ...options,
        ...STALL_PROOF,
        store,
        shards: 3,
        address: "127.0.0.1:0",
        logger: silentLogger,
      });
      return { cluster: node, close: () => node.stop() };
    }
    const client = await attach(url, { ...options, ...QUIET });
    atEnd(() => client.close());
    return { cluster: client, close: client.close };
  };
}

describe.each(["a worker", "a sidecar's process", "the library"])("%s", (kind) => {
  test("runs activities beside the actor's calls, and an operator retries and cancels them", async () => {
    const waiting: Activity[] = [];
    const Job: Job = jobOf(async (activity, input) => {
      const { id, key, attempt, fence, node, signal } = activity;
      if (input === "reject") throw new Rejected("no", "never");
      if (input === "wait") {
        waiting.push(activity);
        await aborted(activity);
        signal.throwIfAborted();
      }
      await node.put("written", key, { fence });
      const count = await node.actor(Job, "1").with({ id }).add();
      if (attempt === 1) throw new Error("the first attempt fails");
      return [count, attempt];
    });
    const { cluster } = await (await clusterOf(kind))(Job);
    const job = cluster.actor(Job, "1");

    // More than the 256 steps that a process runs at once.
    const [first = "", second = ""] = await job.start("wait", 300);
    await until("all run", () => waiting.length === 300);
    const [flaky = ""] = await job.start("flaky", 1);
    const failed = await until("the failure", async () =>
      (await cluster.inspectActor(job.key)).activities.find(({ error }) => error !== null),
    );
    expect(failed).toMatchObject({
      id: flaky,
      name: "work",
      phase: "retrying",
      attempts: 1,
      error: "the first attempt fails",
      worker: null,
    });
    expect(await cluster.retryActivity(job.key, flaky)).toBe(true);
    await until("done", async () => (await job.state()).results.length > 0);
    expect(await job.state()).toMatchObject({ count: 1, results: [[1, 2]] });
    await expectCode(cluster.retryActivity(job.key, flaky), "not_found");

    expect((await cluster.inspectActor(job.key)).activities[0]).toMatchObject({
      id: first,
      phase: "running",
      worker: expect.stringContaining(`${process.pid}`),
    });
    expect(await cluster.retryActivity(job.key, first)).toBe(false);
    await job.cancel(first);
    expect(await cluster.cancelActivity(job.key, second)).toBe(true);
    await until("both have failed", async () => (await job.state()).failures.length === 2);
    const signaled = waiting.filter(({ signal }) => signal.aborted);
    expect(signaled.map(({ id }) => id).sort()).toEqual([first, second]);
    await job.start("reject", 1);
    await until("the rejection", async () => (await job.state()).failures.length === 3);
    expect((await job.state()).failures).toMatchObject([
      { reason: "canceled", hasBegun: true },
      { reason: "canceled", hasBegun: true },
      { reason: "rejected", code: "no", message: "never", attempts: 1 },
    ]);
    await cluster.eraseActor(job.key);
    await until("the erasure signals the others", () =>
      waiting.every(({ signal }) => signal.aborted),
    );
  });

  test("serves its activities' calls during the grace, and an attempt that it then ends does not count", async () => {
    const open = await clusterOf(kind);
    const seen: Activity[] = [];
    const closing = Promise.withResolvers<void>();
    const Closing: Job = jobOf(async (activity) => {
      await first.close(); // returns at once, since the close waits for this handler
      closing.resolve();
      return await activity.node.actor(Closing, "1").add();
    });
    const first = await open(Closing, 100_000);
    await first.cluster.actor(Closing, "1").start("close", 1);
    await closing.promise;
    await first.close();

    const Waiting = jobOf((activity) =>
      seen.push(activity) === 1 ? aborted(activity).then(() => "half") : "whole",
    );
    const second = await open(Waiting, 0);
    await until(
      "done",
      async () => (await second.cluster.actor(Waiting, "1").state()).results.length === 1,
    );
    await second.cluster.actor(Waiting, "1").start("wait", 1);
    await until("the attempt", () => seen.length === 1);
    await second.close();

    const { cluster } = await open(Waiting);
    await until(
      "done",
      async () => (await cluster.actor(Waiting, "1").state()).results.length === 2,
    );
    expect(await cluster.actor(Waiting, "1").state()).toEqual({
      count: 1,
      results: [1, "whole"],
      failures: [],
    });
    const [ended, next] = seen as [Activity, Activity];
    expect([next.id, next.attempt, seen.length]).toEqual([ended.id, 1, 2]);
    await expectCode(cluster.put("late", "write", { fence: ended.fence }), "fenced");
  });
});

test.each([
  ["a worker on Node", "attach", "node"],
  ["the library", "library", process.execPath],
])("at SIGTERM, %s ends after its activity's result is stored", async (_, kind, runtime) => {
  const folder = await temporaryFolder();
  const store = `sqlite:${join(folder, "cluster.db")}`;
  const { url } = await serve(folder, [
    "--store",
    store,
    ...FLAGS,
    kind === "attach" ? "--workers" : "--passive",
  ]);
  const program = [runtime, join(import.meta.dir, "children/activity-worker.mjs")];
  const child = startProcess([kind, kind === "attach" ? url : store], folder, {}, program);
  await child.waitForOutput(/started/);
  await using client = connect(url, QUIET);
  await client.sendToOwner("jobs/1", '{"method":"start","args":["wait"]}');
  await child.waitForOutput(/running/);
  child.child.kill("SIGTERM");
  // The process still serves steps. After this one it has handled the signal.
  await client.sendToOwner("jobs/2", '{"method":"start","args":["wait"]}');
  await child.child.stdin.write("go on\n");
  await child.child.stdin.flush();
  await child.ended();
  expect([child.child.signalCode, child.stderr]).toEqual(["SIGTERM", ""]);
  const { entries } = await client.list({ prefix: "__activities/" });
  const stored = [await client.getEntry("jobs/1"), ...entries].map((entry) => entry?.value);
  expect(stored.join()).toContain("in its grace");
  expect(child.stdout).toBe("started\nrunning\n");
});

test("a worker gets past a node without activities, and its attempt outlasts the stop of the leader", async () => {
  const folder = await temporaryFolder();
  const [leader, other] = [
    await serve(folder, [...FLAGS, "--workers"]),
    await serve(folder, [...FLAGS, "--workers"]),
  ];
  let refused = 0;
  // Responds to the new calls as 0.11.0 does.
  await using older = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    idleTimeout: 0,
    async fetch(request) {
      const { pathname } = new URL(request.url);
      if (!pathname.endsWith("Activities"))
        return await fetch(other.url + pathname, {
          method: "POST",
          headers: request.headers,
          body: await request.bytes(),
          signal: request.signal,
        }).catch(() => new Response("", { status: 502 }));
      refused++;
      return Response.json({ code: "unimplemented", message: "no such method" }, { status: 501 });
    },
  });
  atEnd(() => older.stop(true));
  const end = Promise.withResolvers<void>();
  const runs: Activity[] = [];
  const Job = jobOf(async (activity) => {
    runs.push(activity);
    await end.promise;
    await activity.node.put("written", "late", { fence: activity.fence });
    return activity.signal.aborted;
  });
  const warnings: LogFields[] = [];
  const logger = {
    ...silentLogger,
    warn: (message: string, fields?: LogFields) => void warnings.push({ message, ...fields }),
  };
  await using worker = await attach([older.url.origin, leader.url, other.url], {
    ...QUIET,
    logger,
    actors: [Job],
  });
  const job = worker.actor(Job, "1");
  await job.start("wait", 1);
  await until("the attempt", () => runs.length > 0);
  leader.process.child.kill("SIGTERM");
  await leader.process.ended();
  end.resolve();
  await until("done", async () => (await job.state()).results.length > 0);
  expect([(await job.state()).results, runs.length, refused > 0]).toEqual([[false], 1, true]);
  expect(warnings.filter(({ message }) => String(message).includes("activit"))).toEqual([]);
});

test("with the program's OpenTelemetry SDK an activity continues the trace of its step", async () => {
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  propagation.setGlobalPropagator(new W3CTraceContextPropagator());
  atEnd(() => [context.disable(), propagation.disable()]);
  using collector = new Collector();
  const { url } = await serve(await temporaryFolder(), [
    ...FLAGS,
    "--workers",
    "--otlp-endpoint",
    collector.url,
  ]);
  const Job = jobOf(() => trace.getSpanContext(context.active())?.traceId ?? "no trace");
  await using worker = await attach(url, { ...QUIET, actors: [Job] });
  const traceId = "ab".repeat(16);
  const headers = { traceparent: `00-${traceId}-${"cd".repeat(8)}-01` };
  const data = Buffer.from('{"method":"start","args":["",1]}');
  await createClient({ addresses: [url] }).sendToOwner(
    { key: "jobs/1", data },
    { headers, timeoutMs: 60_000 },
  );
  const job = worker.actor(Job, "1");
  await until("done", async () => (await job.state()).results.length > 0);
  expect((await job.state()).results).toEqual([traceId]);
});
