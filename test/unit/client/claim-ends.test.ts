import { afterAll, beforeAll, expect, test } from "bun:test";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { connect, createClient, type HedgerowClient } from "../../../src/client/node.ts";
import type { Hedgerow } from "../../../src/hedgerow.ts";
import type { Cluster } from "../../../src/api/cluster.ts";
import { type Logger, silentLogger } from "../../../src/observe/logger.ts";
import { SCHEDULE_LEASE_MS } from "../../../src/schedules/schedule-worker.ts";
import { startProcess } from "../../kit/cli/serve-kit.ts";
import { aborted } from "../../kit/cluster-suite/assertions.ts";
import { SuiteCluster } from "../../kit/cluster-suite/suite-cluster.ts";
import { TcpProxy } from "../../kit/tcp-proxy.ts";
import { failureOf, until } from "../../kit/wait.ts";

// How locks and permits end: by a stop, by a cancellation, and by the clock.

const LONG = { leaseMs: 120_000 };
const LEAP_DAY = "30 2 29 2 *";

let cluster: SuiteCluster;
let other: Hedgerow;
beforeAll(async () => {
  cluster = await SuiteCluster.start();
  other = cluster.nodes[0] as Hedgerow;
});
afterAll(() => cluster[Symbol.asyncDispose]());

const HOLDERS: Record<string, () => Promise<Cluster>> = {
  client: async () => connect(other.httpUrl ?? "", { logger: silentLogger, timeoutMs: 60_000 }),
  node: () => cluster.add(),
};

for (const [kind, open] of Object.entries(HOLDERS)) {
  test(`a ${kind} that stops keeps each claim until its work has ended, then releases it`, async () => {
    const own = await open();
    const events: string[] = [];
    let begun = 0;
    const work = async (form: string, signal: AbortSignal) => {
      begun++;
      await aborted(signal);
      await Bun.sleep(1_300);
      await own.put(`${kind}/${form}`, "last words");
      events.push(`${form} ended`);
    };
    const withPermit = async () => {
      await using permit = await own.semaphore(`${kind}/permit`, 1).acquire();
      await work("permit", permit.signal);
    };
    own.whileLocked(`${kind}/task`, ({ signal }) => work("task", signal), LONG);
    const working = Promise.all([
      failureOf(own.withLock(`${kind}/block`, ({ signal }) => work("block", signal), LONG)),
      withPermit(),
    ]);
    await until("all work has begun", () => begun === 3);
    const claims = {
      task: other.lock(`${kind}/task`, LONG),
      block: other.lock(`${kind}/block`, LONG),
      permit: other.semaphore(`${kind}/permit`, 1),
    };
    const next = Object.entries(claims).map(async ([form, claim]) => {
      await using _ = await claim.acquire({ timeoutMs: 60_000 });
      return events.includes(`${form} ended`);
    });
    await own[Symbol.asyncDispose]();
    expect(await Promise.all(next)).toEqual([true, true, true]);
    expect((await working)[0]).toMatchObject({ code: "claim_lost" });
  });

  test(`work that awaits the stop of its own ${kind} leaves its lock to expire`, async () => {
    const own = await open();
    await failureOf(own.withLock(`${kind}/late`, async () => own[Symbol.asyncDispose](), LONG));
    const refusal = await failureOf(other.lock(`${kind}/late`, LONG).tryAcquire());
    expect(refusal).toMatchObject({ code: "taken" });
  });
}

test("a job that outlasts the stop of its node or client leaves the schedule's lock to expire", async () => {
  const holders = Object.entries(HOLDERS).map(async ([kind, open]) => {
    const own = await open();
    const name = `outlasting-${kind}`;
    const begun = Promise.withResolvers<void>();
    own.schedule(name, LEAP_DAY, () => new Promise<void>(() => begun.resolve()));
    await until("the schedule", async () => (await own.schedules()).some((s) => s.name === name));
    await own.runSchedule(name);
    await begun.promise;
    await own[Symbol.asyncDispose]();
    return (await other.locks({ name: `schedule/${name}` })).locks[0]?.holders.length;
  });
  expect(await Promise.all(holders)).toEqual([1, 1]);
});

test("an attempt that crosses the close of a starting client is recorded as interrupted", async () => {
  const name = "crossing-run";
  // The last run was in 2020, so the declaration gets an attempt.
  await other.put(`schedule/${name}`, '{"time":1582943400000,"attempt":1,"done":true}');
  await using proxy = await TcpProxy.before(new URL(other.httpUrl ?? "").host);
  const client = connect(`http://${proxy.host}`, { logger: silentLogger });
  const reply = proxy.loseReplyTo(name);
  client.schedule(name, LEAP_DAY, ({ signal }) => aborted(signal), { timeZone: "UTC" });
  await until("the attempt", async () => (await other.schedules()).some((s) => s.name === name));
  await Bun.sleep(100); // the node responds
  const closed = client.close();
  reply.release();
  await closed;
  expect((await other.runs(name))[0]).toMatchObject({ attempt: 1, outcome: "interrupted" });
});

const WAITS = {
  lock: (api: HedgerowClient, name: string, waitId: string) => api.acquireLock({ name, waitId }),
  permit: (api: HedgerowClient, name: string, waitId: string) =>
    api.acquireSemaphore({ name, limit: 1, owner: "waiter", waitId }),
};

for (const [kind, wait] of Object.entries(WAITS)) {
  test(`CancelWait at another node ends the wait for a ${kind}, also one that arrives later`, async () => {
    const name = `canceled-${kind}`;
    await using balanced = await cluster.add();
    await until("the member", () =>
      balanced.members().some((each) => each.address === other.address),
    );
    const claim = kind === "lock" ? other.lock(name, LONG) : other.semaphore(name, 1);
    await using _ = await claim.acquire();
    const api = createClient({ addresses: [other.httpUrl ?? ""] });
    const failure = failureOf(wait(api, name, name));
    await until("the waiter", async () => {
      const { locks, semaphores } = await other.locks({ name });
      return [...locks, ...semaphores].some(({ waiting }) => waiting === 1);
    });
    await createClient({ addresses: [balanced.httpUrl ?? ""] }).cancelWait({ waitId: name });
    const canceled = { code: "canceled", message: expect.stringContaining("CancelWait") };
    expect(await failure).toMatchObject(canceled);
    expect(await failureOf(wait(api, name, name))).toMatchObject(canceled);
  });
}

test("an attempt that crosses the close of a waiting client is recorded as interrupted", async () => {
  const name = "crossing-wait";
  await using proxy = await TcpProxy.before(new URL(other.httpUrl ?? "").host);
  const client = connect(`http://${proxy.host}`, { logger: silentLogger });
  client.schedule(name, LEAP_DAY, ({ signal }) => aborted(signal));
  await proxy.nextRequest(name); // the declaration
  await proxy.nextRequest(name); // the shared wait
  const reply = proxy.loseReplyTo(name);
  await other.runSchedule(name);
  await reply.passed;
  await until("the attempt", async () => (await other.runs(name)).length === 1);
  const closed = client.close();
  reply.release();
  await closed;
  expect((await other.runs(name))[0]).toMatchObject({ attempt: 1, outcome: "interrupted" });
});

type Cancelable = (at: Cluster, name: string, signal: AbortSignal) => Promise<unknown>;

const CANCELABLE: Record<string, Cancelable> = {
  acquire: async (at, name, signal) => (await at.lock(name, LONG).acquire({ signal })).release(),
  try: async (at, name, signal) => (await at.lock(name, LONG).tryAcquire({ signal })).release(),
  permit: async (at, name, signal) => (await at.semaphore(name, 1).acquire({ signal })).release(),
  wait: (at, _, signal) => at.lock("busy", LONG).acquire({ signal }),
  block: (at, name, signal) => at.withLock(name, () => aborted(signal), { ...LONG, signal }),
  get: (at, name, signal) => at.get(name, { signal }),
  put: (at, name, signal) => at.put(name, "v", { signal }),
  watch: (at, name, signal) => Array.fromAsync(at.watch(name, { signal })),
  prefix: (at, prefix, signal) => Array.fromAsync(at.watch({ prefix, signal })),
};

for (const [kind, open] of Object.entries(HOLDERS)) {
  test(`calls of a ${kind} that are canceled at any moment leave no claim, and nothing in memory`, async () => {
    await using own = await open();
    await using _ = await other.lock("busy", LONG).acquire();
    const kept: [call: string, WeakRef<object>][] = [];
    const cancelAfter = async (turns: number, form: string, call: Cancelable) => {
      const cancel = new AbortController();
      const reason = new Error("the caller's reason");
      kept.push([form, new WeakRef(cancel.signal)], [form, new WeakRef(reason)]);
      const name = `canceled/${kind}/${form}/${turns}`;
      const ended = Promise.allSettled([call(own, name, cancel.signal)]);
      for (let i = 0; i < turns; i++) await new Promise(setImmediate);
      cancel.abort(reason);
      await ended;
    };
    const moments = 20;
    for (const [form, call] of Object.entries(CANCELABLE))
      for (let turns = 0; turns < moments; turns++) await cancelAfter(turns ** 2, form, call);
    await until("no claim is held", async () => {
      const { locks, semaphores } = await other.locks();
      const claims = [...locks, ...semaphores].filter(({ name }) => name.startsWith("canceled/"));
      return claims.every(({ holders }) => holders.length === 0);
    });
    // The collector is conservative, and a connection keeps its last request.
    await until("the calls are collected", () => {
      Bun.gc(true);
      const alive = kept.filter(([, weak]) => weak.deref() !== undefined);
      return [...Map.groupBy(alive, ([form]) => form).values()].every((of) => of.length <= 6);
    });
  });
}

test("after a blocked event loop, each kept signal of a claim is aborted before any timer runs", async () => {
  await using alone = await SuiteCluster.start({ lease: "2s" });
  const node = await until("the leader", () => alone.nodes.find(({ isLeader }) => isLeader));
  await using client = connect(node.httpUrl ?? "", { logger: silentLogger });
  const signals: Record<string, AbortSignal> = {};
  const keep =
    (name: string) =>
    async ({ signal }: { signal: AbortSignal }) => {
      signals[name] = signal;
      await aborted(signal);
    };
  const short = { leaseMs: 2_000 };
  for (const [kind, own] of Object.entries({ node, client })) {
    void own.withLock(`${kind}/block`, keep(`${kind} block`), short).catch(() => {}); // claim_lost
    own.whileLocked(`${kind}/task`, keep(`${kind} task`), short);
    signals[`${kind} permit`] = (await own.semaphore(`${kind}/permit`, 1).acquire()).signal;
    own.schedule(kind, LEAP_DAY, keep(`${kind} job`));
    await own.runSchedule(kind);
  }
  for (const each of alone.nodes) {
    each.whileLeader(keep("leader"));
    each.whileOwner("key", keep("owner"));
  }
  await until(
    "all work runs",
    () => Object.values(signals).filter((each) => !each.aborted).length === 10,
  );
  Bun.sleepSync(SCHEDULE_LEASE_MS);
  expect(Object.keys(signals).filter((name) => !signals[name]?.aborted)).toEqual([]);
  expect(() => signals["client block"]?.throwIfAborted()).toThrow("is lost");
});

test("a stopping leader has a successor while its work still holds a permit", async () => {
  await using pair = await SuiteCluster.start();
  const [leader, follower] = pair.nodes as [Hedgerow, Hedgerow];
  await until("the follower is known", () => leader.isLeader && leader.members().length === 2);
  const permit = await leader.semaphore("slow", 1).acquire();
  const { signal } = permit;
  const stopped = leader.stop();
  await until("the next leader", () => follower.isLeader);
  expect(signal.aborted).toBe(true);
  const refusal = await failureOf(follower.semaphore("slow", 1).tryAcquire());
  expect(refusal).toMatchObject({ code: "taken" });
  await permit.release();
  await stopped;
  await follower.semaphore("slow", 1).tryAcquire();
});

test("a task that fails after the close of its client is logged, unless its signal caused the error", async () => {
  const logged: unknown[] = [];
  const logger: Logger = { ...silentLogger, error: (_, fields) => logged.push(fields) };
  const client = connect(other.httpUrl ?? "", { logger });
  const ends: Record<string, (signal: AbortSignal) => unknown> = {
    cleanup: () => Promise.reject(new Error("no ink")),
    reason: (signal) => signal.throwIfAborted(),
    call: (signal) => client.get("k", { signal }),
    timer: (signal) => setTimeout(1, null, { signal }),
  };
  let begun = 0;
  for (const [name, end] of Object.entries(ends)) {
    client.whileLocked(name, async ({ signal }) => {
      begun++;
      await aborted(signal);
      await end(signal);
    });
  }
  await until("all tasks have begun", () => begun === 4);
  await client.close();
  expect(logged).toEqual([
    { task: "whileLocked cleanup", error: "no ink", stack: expect.stringContaining("no ink") },
  ]);
});

test("a client's wait for a lock that times out names the fix, at the node and behind another caller", async () => {
  await using _ = await other.lock("slow-holder", LONG).acquire();
  await using client = connect(other.httpUrl ?? "");
  const waits = [300, 100].map((timeoutMs) =>
    failureOf(client.lock("slow-holder", LONG).acquire({ timeoutMs })),
  );
  const message = expect.stringMatching(/not done within .*: try again, or raise timeoutMs$/);
  for (const failure of await Promise.all(waits))
    expect(failure).toMatchObject({ code: "timeout", message });
});

test("a client that closes gives `stopped` to a mirror's onError, and does not wait for onChange", async () => {
  const client = connect(other.httpUrl ?? "");
  const events: string[] = [];
  await client.mirror("closing/", {
    onChange: () => new Promise<void>(() => events.push("change")),
    onError: ({ code }) => events.push(code),
  });
  await other.put("closing/a", "1");
  await until("the change", () => events.length === 1);
  await client.close();
  await until("the error", () => events.length === 2);
  expect(events).toEqual(["change", "stopped"]);
});

test("the program of reference/clients.md ends cleanly at SIGTERM while it waits for its lock", async () => {
  const root = join(import.meta.dir, "../../..");
  const source = await Bun.file(`${root}/examples/clients/tour.mjs`).text();
  const program = source.replaceAll(/http:\/\/127\.0\.0\.1:909\d/g, other.httpUrl ?? "");
  await using _ = await other.lock("orders").acquire();
  // The signal's listener runs only when the program waits.
  const signaled = `setImmediate(() => process.kill(process.pid));\n${program}`;
  const child = startProcess(["--input-type=module", "-e", signaled], root, {}, ["node"]);
  await child.ended();
  expect([child.child.signalCode, child.stderr, child.stdout]).toEqual(["SIGTERM", "", ""]);
});

test("at a hanging address, the timeout of a wait says that the node has not responded", async () => {
  await using hanging = await TcpProxy.before(new URL(other.httpUrl ?? "").host);
  await using client = connect(`http://${hanging.host}`, { logger: silentLogger });
  await client.get("hanging");
  hanging.blackHole();
  expect(await failureOf(client.lock("hanging").acquire({ timeoutMs: 200 }))).toMatchObject({
    code: "timeout",
    message: expect.stringContaining("the node has not responded"),
  });
});
