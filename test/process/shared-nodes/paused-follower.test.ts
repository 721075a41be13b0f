// Three nodes with `--workers` on PostgreSQL, each with a worker. A follower is paused under calls, and resumes.
import { expect } from "bun:test";
import { attach, connect } from "../../../src/client/node.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { type ServedNode, serve } from "../../kit/cli/serve-kit.ts";
import { sharedPostgres } from "../../kit/postgres/server.ts";
import { expectWithin, realTimeTests, Stopwatch } from "../../kit/real-time.ts";
import { until } from "../../kit/wait.ts";
import { callApi, type Status } from "../processes.ts";
import { POSTGRES } from "../stores.ts";

const KEYS_PER_CALLER = 4;
/** The calls must not fill two cores, or the test would time their queues. */
const CALL_PAUSE_MS = 100;
const BOUND_MS = 500;
/** The client's default. It sends a duplicate after half of it. */
const TIMEOUT_MS = 10_000;
/** Milliseconds of calls after the keys have moved, and again after the follower has resumed. */
const OBSERVED_MS = 3_000;

interface Call {
  readonly key: string;
  readonly label: string;
  readonly sentAt: number;
  readonly endedAt: number;
  readonly error: HedgerowError | null;
}

/** Each step stores its message. The empty message reads them all. */
const KEY_STATES = {
  "lists/": {
    initial: { labels: [] as string[] },
    onMessage({ labels }: { labels: string[] }, data: Uint8Array): string {
      if (data.length === 0) return JSON.stringify(labels);
      return String(labels.push(textOf(data)));
    },
  },
};

async function ownerOf({ url }: ServedNode, key: string) {
  const answer = await callApi<{ owner?: string; token?: string }>(url, "Owner", { key });
  if (!answer.ok) throw new Error(answer.message);
  return answer.value;
}

/** Keeps calling each of its keys, one call at a time. */
class Caller {
  readonly calls: Call[] = [];
  readonly #loops: Promise<void>[];
  #isStopped = false;

  constructor(
    nodes: readonly ServedNode[],
    readonly keys: readonly string[],
    private readonly hasIds: boolean,
  ) {
    const client = connect(nodes.map(({ url }) => url));
    atEnd(() => this.stop().then(() => client.close()));
    this.#loops = keys.map((key) => this.#keepCalling(client, key));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  async #keepCalling(client: ReturnType<typeof connect>, key: string): Promise<void> {
    for (let number = 0; !this.#isStopped; number++) {
      const [label, sentAt] = [`${number}`, performance.now()];
      const options = this.hasIds ? { id: label, timeoutMs: TIMEOUT_MS } : { timeoutMs: 3_000 };
      const error = await client.sendToOwner(key, label, options).then(
        () => null,
        (thrown: unknown) => HedgerowError.from(thrown),
      );
      this.calls.push({ key, label, sentAt, endedAt: performance.now(), error });
      await Bun.sleep(CALL_PAUSE_MS);
    }
  }
}

let databases = 0;

async function startNodes(): Promise<{ follower: ServedNode; others: ServedNode[] }> {
  const server = await sharedPostgres();
  const name = `paused_follower_${databases++}`;
  await server.sql(`CREATE DATABASE ${name}`);
  const store = ["--store", `postgres://postgres@${server.host}/${name}`, "--lease", "5s"];
  const nodes: ServedNode[] = [];
  for (let i = 0; i < 3; i++) {
    const flags = [...store, "--workers", "--state-prefix", "lists/"];
    const node = await serve(await temporaryFolder(), flags);
    const worker = await attach(node.url, { keyStates: KEY_STATES });
    atEnd(() => worker.close());
    nodes.push(node);
  }
  const status = await callApi<Status>((nodes[0] as ServedNode).url, "Status", {});
  const follower = nodes.slice(0, -1).find(({ peer }) => status.ok && peer !== status.value.leader);
  if (follower === undefined) throw new Error("the first node has no status");
  return { follower, others: nodes.filter((node) => node !== follower) };
}

async function keysOf(node: ServedNode, count: number): Promise<string[]> {
  const keys: string[] = [];
  let number = 0;
  await until(`${node.peer} owns enough keys`, async () => {
    for (let tries = 0; tries < 50 && keys.length < count; tries++) {
      const key = `lists/${number++}`;
      const { owner, token } = await ownerOf(node, key);
      if (token && owner === node.peer) keys.push(key);
    }
    return keys.length === count;
  });
  return keys;
}

async function holdsKey(nodes: readonly ServedNode[], key: string): Promise<boolean> {
  return (await Promise.all(nodes.map((node) => ownerOf(node, key)))).some(({ token }) => token);
}

/** The longest time for which one of the calls has gone on after its `dueAt`. */
function longestWaitMs(calls: readonly Call[], dueAt: (call: Call) => number): number {
  return Math.round(Math.max(0, ...calls.map((call) => call.endedAt - dueAt(call))));
}

POSTGRES.describe("a paused follower", () => {
  realTimeTests(120_000)(
    "calls with an id succeed as soon as their keys have an owner again, and after its resume no call waits for over 500 ms",
    async () => {
      const { follower, others } = await startNodes();
      // The steps of these keys wait only if they meet the follower's worker. The last node owns keys last.
      const otherKeys = await keysOf(others.at(-1) as ServedNode, 2 * KEYS_PER_CALLER);
      const keys = await keysOf(follower, 3 * KEYS_PER_CALLER);
      const take = () => keys.splice(0, KEYS_PER_CALLER);
      const withIds = new Caller(others, take(), true);
      const atFollower = new Caller([follower, ...others], take(), true);
      const withoutIds = new Caller(
        others.toReversed(),
        [...take(), ...otherKeys.splice(0, KEYS_PER_CALLER)],
        false,
      );
      const elsewhere = new Caller(others, otherKeys, true);
      const callers = [withIds, atFollower, withoutIds, elsewhere];
      await until("calls work", () => callers.every(({ calls }) => calls.length > 100));

      const stopwatch = new Stopwatch();
      const { child } = follower.process;
      child.kill("SIGSTOP");
      atEnd(() => void child.kill("SIGCONT"));
      const pausedAt = performance.now();
      const movedAt = new Map<string, number>();
      for (const key of [...withIds.keys, ...atFollower.keys]) {
        while (!(await holdsKey(others, key))) await Bun.sleep(20);
        movedAt.set(key, performance.now());
      }
      await Bun.sleep(OBSERVED_MS);
      child.kill("SIGCONT");
      const resumedAt = performance.now();
      await until("the follower has its keys again", () =>
        holdsKey([follower], `${withIds.keys[0]}`),
      );
      await Bun.sleep(OBSERVED_MS);
      await Promise.all(callers.map((caller) => caller.stop()));
      const { stalledMs } = stopwatch.read();

      const calls = callers.flatMap((caller) => caller.calls);
      const ownedAt = ({ key, sentAt }: Call) => Math.max(sentAt, movedAt.get(key) as number);
      const inPause = ({ calls }: Caller) => calls.filter(({ sentAt }) => sentAt < resumedAt);
      const waits = {
        "a call with an id, after its key had an owner": longestWaitMs(inPause(withIds), ownedAt),
        "the same from a client of the follower, and after half of its timeout": longestWaitMs(
          inPause(atFollower),
          (call) => Math.max(ownedAt(call), call.sentAt + TIMEOUT_MS / 2),
        ),
        "any call, after the follower has resumed": longestWaitMs(calls, ({ sentAt }) =>
          Math.max(sentAt, resumedAt),
        ),
      };
      const moveMs = Math.round(Math.max(...movedAt.values()) - pausedAt);
      console.log(
        `${calls.length} calls; the follower's keys had owners ${moveMs} ms after its pause`,
      );
      for (const [what, ms] of Object.entries(waits))
        console.log(`longest wait of ${what}: ${ms} ms`);

      const failures = ({ calls }: Caller) => calls.flatMap(({ error }) => error?.message ?? []);
      expect([withIds, atFollower, elsewhere].flatMap(failures)).toEqual([]);
      expect(failures(withoutIds)).not.toBeEmpty();
      for (const message of failures(withoutIds)) expect(message).toContain(follower.peer);
      await using reader = connect(others.map(({ url }) => url));
      for (const [key, ofKey] of Map.groupBy(calls, (call) => call.key)) {
        const stored: string[] = JSON.parse(textOf(await reader.sendToOwner(key, "")));
        const unknown = new Set(ofKey.flatMap(({ label, error }) => (error ? label : [])));
        expect(new Set(stored).size).toBe(stored.length);
        expect(stored.filter((label) => !unknown.has(label))).toEqual(
          ofKey.flatMap(({ label, error }) => (error ? [] : label)),
        );
      }
      for (const [what, ms] of Object.entries(waits))
        expectWithin(what, { ms, stalledMs }, BOUND_MS);
    },
  );
});
