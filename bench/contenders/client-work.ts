// The kinds of work of `bench client`, and their measurement. on-go/work.go has the same, and on_python.py most of them.
import { setTimeout as sleep } from "node:timers/promises";
import type { Sample } from "../harness/harness.ts";
import { Histogram } from "../harness/histogram.ts";

export type WorkName =
  | "put"
  | "get"
  | "new key"
  | "transaction"
  | "new lock"
  | "used lock"
  | "watch"
  | "watch by clients"
  | "seldom put"
  | "seldom get"
  | "seldom lock"
  | "random put"
  | "random put by clients"
  | "hand-over"
  | "beside waits"
  | "beside 2 MiB";

/** The one argument of each language's driver, as JSON. */
export interface Job {
  /** `generated` puts through the language's generated client. `unshared` turns shared requests off. */
  readonly client: "hedgerow" | "unshared" | "generated" | "etcd";
  readonly url: string;
  readonly work: WorkName;
  readonly callers: number;
  readonly watchers: number;
  /** The start of the job's keys and locks. Default "name/". */
  readonly prefix?: string;
}

export interface Stored {
  readonly key: string;
  readonly value: string;
  readonly version: string;
  readonly expires: boolean;
}

export type Release = () => Promise<unknown>;

/** A client of Hedgerow or etcd. */
export interface Client {
  put(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<Stored | undefined>;
  /** Puts a key with a ttl. Returns false if the key exists. */
  create(key: string, value: string): Promise<boolean>;
  /** Puts the value to both keys. Rejects unless both still have their version. */
  transact(a: Stored, b: Stored, value: string): Promise<unknown>;
  lock(name: string): Promise<Release>;
  /** Replaces `lock` where the caller must wait, if `lock` cannot. */
  waitForLock?(name: string): Promise<Release>;
  /** Returns null if the lock is held. */
  tryLock(name: string): Promise<Release | null>;
  /** Resolves when the watch has begun. */
  watch(prefix: string, onValue: (value: string) => void): Promise<unknown>;
}

/** Creates another client of the job's node. */
type Connect = () => Promise<Client>;

/** `n` counts a caller's calls from 0, through all rounds. */
type Step = (caller: number, n: number) => Promise<unknown>;

interface Work {
  /** Runs before each call, outside its latency. */
  readonly before?: Step;
  readonly call: Step;
  /** Runs after a round for each caller's last call, unless each call checks itself. */
  readonly verify?: Step;
  /** Runs at the start of a round and then each BESIDE_MS, and is not measured. */
  readonly beside?: () => Promise<unknown>;
}

const KEYS = 2_560;
const USED_NAMES = 256;
const FILLERS = 64;
/** Time for a waiter to join the queue. etcd takes up to 100 ms to catch up a new watch, and notifies late until then. */
const HOLD_MS = 150;
/** The pause of a seldom caller, after which its connection is still open but the processors are idle. */
const SELDOM_MS = 100;
/** The mean pause of a caller whose puts come at random. */
const RANDOM_PAUSE_MS = 40;
/** A fixed pace gives all contenders the same load beside their calls. */
const BESIDE_MS = 250;
const WAIT_MS = 5_000;
const LARGE_VALUE_LENGTH = 2 ** 21;
/** No call puts this value. */
const FIRST_VALUE = "v".repeat(64);

const valueAt = (n: number): string => String(n).padStart(64, "v");

const prefixOf = (job: Job): string => job.prefix ?? "name/";

/** One of `count` names, which no other caller uses. */
const ownName = (job: Job, count: number, caller: number, n: number): string =>
  `${prefixOf(job)}${(n * job.callers + caller) % count}`;

export function check(isSo: boolean, problem: string): asserts isSo {
  if (!isSo) throw new Error(`the work was not done: ${problem}`);
}

async function read(client: Client, key: string, n: number): Promise<Stored> {
  const stored = await client.get(key);
  check(stored?.value === valueAt(n), "a key lacks its value");
  return stored;
}

async function inParallel(count: number, run: (i: number) => Promise<unknown>): Promise<void> {
  await Promise.all(Array.from({ length: count }, (_, i) => run(i)));
}

function fill(count: number, write: (i: number) => Promise<unknown>): Promise<void> {
  return inParallel(FILLERS, async (first) => {
    for (let i = first; i < count; i += FILLERS) await write(i);
  });
}

function lockWork(job: Job, client: Client, other: Client, names: number): Work {
  return {
    call: async (caller, n) => (await client.lock(ownName(job, names, caller, n)))(),
    async verify(caller, n) {
      const name = ownName(job, names, caller, n);
      const release = await other.tryLock(name);
      check(release !== null, "a lock was not released");
      check((await client.tryLock(name)) === null, "a lock has two holders");
      await release();
    },
  };
}

function putWork(job: Job, client: Client, other: Client): Work {
  return {
    call: (caller, n) => client.put(ownName(job, KEYS, caller, n), valueAt(n)),
    verify: (caller, n) => read(other, ownName(job, KEYS, caller, n), n),
  };
}

/** `watcherClient` returns the client of each watcher. */
async function watchWork(job: Job, client: Client, watcherClient: Connect): Promise<Work> {
  let [missing, onAll] = [0, (): void => {}];
  await inParallel(job.watchers, async () => {
    let next = 0;
    await (
      await watcherClient()
    ).watch(prefixOf(job), (value) => {
      check(value === valueAt(next++), "a watcher got a wrong value");
      if (--missing === 0) onAll();
    });
  });
  return {
    call(caller, n) {
      missing = job.watchers;
      const delivered = new Promise<void>((resolve) => {
        onAll = resolve;
      });
      return Promise.all([client.put(ownName(job, KEYS, caller, n), valueAt(n)), delivered]);
    },
  };
}

const seldom = (work: Work): Work => ({ ...work, before: () => sleep(SELDOM_MS) });

/** `callerClient` returns the client of each caller. */
async function randomPutWork(job: Job, other: Client, callerClient: Connect): Promise<Work> {
  const clients = await Promise.all(Array.from({ length: job.callers }, callerClient));
  const works = clients.map((client) => putWork(job, client, other));
  return {
    ...putWork(job, other, other),
    before: () => sleep(-Math.log(1 - Math.random()) * RANDOM_PAUSE_MS),
    call: (caller, n) => (works[caller] as Work).call(caller, n),
  };
}

/** Waits for a lock, which `holder` keeps for WAIT_MS. */
async function waitForHolder(waiter: Client, holder: Client, name: string): Promise<void> {
  const release = await holder.lock(name);
  const waiting = waiter.lock(name);
  const early = await Promise.race([waiting, sleep(WAIT_MS, null, { ref: false })]);
  check(early === null, "a lock has two holders");
  await release();
  await (
    await waiting
  )();
}

async function runBeside({ beside }: Work, seconds: number): Promise<void> {
  if (beside === undefined) return;
  const started = performance.now();
  let dueAt = started;
  do {
    await sleep(Math.max(0, dueAt - performance.now()));
    await beside();
    dueAt += BESIDE_MS;
  } while (Math.max(dueAt, performance.now()) < started + seconds * 1_000);
}

/** `other` is a second client of the same node. */
type PrepareWork = (job: Job, client: Client, other: Client, connect: Connect) => Promise<Work>;

const WORKS: Record<WorkName, PrepareWork> = {
  async put(job, client, other) {
    await fill(KEYS, (i) => client.put(`${prefixOf(job)}${i}`, FIRST_VALUE));
    return putWork(job, client, other);
  },
  async get(job, client) {
    await fill(KEYS, (i) => client.put(`${prefixOf(job)}${i}`, valueAt(i)));
    return {
      call(caller, n) {
        const i = (n * job.callers + caller) % KEYS;
        return read(client, `${prefixOf(job)}${i}`, i);
      },
    };
  },
  "new key": async (job, client, other) => ({
    async call(caller, n) {
      check(await client.create(ownName(job, Infinity, caller, n), valueAt(n)), "a new key exists");
    },
    async verify(caller, n) {
      const key = ownName(job, Infinity, caller, n);
      check((await read(other, key, n)).expires, "a key has no ttl");
      check(!(await client.create(key, "")), "a key was created twice");
    },
  }),
  async transaction(job, client, other) {
    await fill(2 * job.callers, (i) => client.put(`${prefixOf(job)}${i}`, valueAt(0)));
    const readBoth = async (by: Client, caller: number, n: number): Promise<[Stored, Stored]> => [
      await read(by, `${prefixOf(job)}${2 * caller}`, n),
      await read(by, `${prefixOf(job)}${2 * caller + 1}`, n),
    ];
    return {
      call: async (caller, n) =>
        client.transact(...(await readBoth(client, caller, n)), valueAt(n + 1)),
      verify: (caller, n) => readBoth(other, caller, n + 1),
    };
  },
  "new lock": async (job, client, other) => lockWork(job, client, other, Infinity),
  async "used lock"(job, client, other) {
    await fill(USED_NAMES, async (i) => (await client.lock(`${prefixOf(job)}${i}`))());
    return lockWork(job, client, other, USED_NAMES);
  },
  watch: (job, client) => watchWork(job, client, async () => client),
  "watch by clients": (job, client, _, connect) => watchWork(job, client, connect),
  "seldom put": async (job, client, other) => seldom(putWork(job, client, other)),
  async "seldom get"(_, client) {
    await client.put("name", valueAt(0));
    return seldom({ call: () => read(client, "name", 0) });
  },
  "seldom lock": async (job, client, other) => seldom(lockWork(job, client, other, Infinity)),
  "random put": (job, client, other) => randomPutWork(job, other, async () => client),
  "random put by clients": (job, _, other, connect) => randomPutWork(job, other, connect),
  async "hand-over"(_, client, other) {
    const wait = (by: Client): Promise<Release> => by.waitForLock?.("name") ?? by.lock("name");
    let release = await wait(client);
    let releasing: Promise<unknown> | undefined;
    let waiting: Promise<Release>;
    return {
      async before(_, n) {
        await releasing;
        waiting = wait(n % 2 === 0 ? other : client);
        const early = await Promise.race([waiting, sleep(HOLD_MS, null)]);
        check(early === null, "a lock has two holders");
      },
      async call() {
        releasing = release();
        release = await waiting;
      },
    };
  },
  async "beside waits"(job, client, other) {
    let waits = 0;
    return {
      ...lockWork(job, client, other, Infinity),
      async beside() {
        // A failure is an unhandled rejection, which ends the driver.
        void waitForHolder(client, other, `held/${prefixOf(job)}${waits++}`);
      },
    };
  },
  async "beside 2 MiB"(job, client, other, connect) {
    let n = 0;
    return {
      ...(await WORKS.transaction(job, client, other, connect)),
      async beside() {
        const value = String(n++).padStart(LARGE_VALUE_LENGTH, "v");
        await client.put("large", value);
        check((await client.get("large"))?.value === value, "a key lacks its large value");
      },
    };
  },
};

/** Prepares the job's work. Returns a function that measures one round, in a closed loop, and verifies it. */
export async function prepareWork(
  job: Job,
  connect: Connect,
): Promise<(seconds: number) => Promise<Sample>> {
  const work = await WORKS[job.work](job, await connect(), await connect(), connect);
  const counts = new Array<number>(job.callers).fill(0);
  return async (seconds) => {
    const latencies = new Histogram();
    const [started, cpuBefore] = [performance.now(), process.cpuUsage()];
    let [calls, totalMs] = [0, 0];
    const calling = inParallel(job.callers, async (caller) => {
      let n = counts[caller] ?? 0;
      do {
        if (work.before !== undefined) await work.before(caller, n);
        const before = performance.now();
        await work.call(caller, n++);
        const latencyMs = performance.now() - before;
        latencies.record(latencyMs);
        totalMs += latencyMs;
        calls++;
      } while (performance.now() < started + seconds * 1_000);
      counts[caller] = n;
    }).then(() => [performance.now() - started, process.cpuUsage(cpuBefore)] as const);
    const [[elapsedMs, cpu]] = await Promise.all([calling, runBeside(work, seconds)]);
    await Promise.all(counts.map((count, caller) => work.verify?.(caller, count - 1)));
    return {
      perSecond: calls / (elapsedMs / 1_000),
      meanMs: totalMs / calls,
      p50Ms: latencies.quantile(0.5),
      p99Ms: latencies.quantile(0.99),
      cpuUs: (cpu.user + cpu.system) / calls,
    };
  };
}
