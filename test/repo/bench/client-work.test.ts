import { expect, test } from "bun:test";
import {
  type Client,
  prepareWork,
  type Release,
  type Stored,
  type WorkName,
} from "../../../bench/contenders/client-work.ts";

/** A correct store in memory. */
function memoryClient(): Client {
  const keys = new Map<string, Stored>();
  const held = new Map<string, Promise<void>>();
  const watchers: ((value: string) => void)[] = [];
  const write = (key: string, value: string, expires = false): boolean => {
    keys.set(key, { key, value, version: value, expires });
    for (const onValue of watchers) onValue(value);
    return true;
  };
  const take = (name: string): Release => {
    const { promise, resolve } = Promise.withResolvers<void>();
    held.set(name, promise);
    return async () => {
      held.delete(name);
      resolve();
    };
  };
  return {
    put: async (key, value) => write(key, value),
    get: async (key) => keys.get(key),
    create: async (key, value) => !keys.has(key) && write(key, value, true),
    transact: async (a, b, value) => write(a.key, value) && write(b.key, value),
    async lock(name) {
      while (held.has(name)) await held.get(name);
      return take(name);
    },
    tryLock: async (name) => (held.has(name) ? null : take(name)),
    watch: async (_, onValue) => watchers.push(onValue),
  };
}

async function measureTwice(work: WorkName, client: Client): Promise<number | undefined> {
  const callers = work.startsWith("watch") || work === "hand-over" ? 1 : 4;
  const job = { client: "hedgerow", url: "", work, callers, watchers: 3 } as const;
  const measure = await prepareWork(job, async () => client);
  await measure(0.001);
  return (await measure(0.001)).perSecond;
}

const doNothing = async (): Promise<void> => {};
type Fault = (right: Client) => Partial<Client>;

test.each<[WorkName, string, Fault]>([
  ["put", "a key lacks its value", () => ({ put: doNothing })],
  ["get", "a key lacks its value", () => ({ get: async () => undefined })],
  [
    "new key",
    "a key has no ttl",
    ({ put }) => ({ create: async (key, value) => !!(await put(key, value)) }),
  ],
  [
    "new key",
    "a key was created twice",
    ({ create }) => ({ create: (key, value) => create(key, value).then(() => true) }),
  ],
  [
    "transaction",
    "a key lacks its value",
    ({ put }) => ({ transact: (a, _, value) => put(a.key, value) }),
  ],
  [
    "new lock",
    "a lock was not released",
    ({ lock }) => ({ lock: (name) => lock(name).then(() => doNothing) }),
  ],
  ["used lock", "a lock has two holders", () => ({ tryLock: async () => doNothing })],
  ["watch", "a watcher got a wrong value", ({ put }) => ({ put: (key) => put(key, "") })],
  [
    "watch by clients",
    "a watcher got a wrong value",
    ({ put }) => ({ put: (key) => put(key, "") }),
  ],
  ["seldom put", "a key lacks its value", () => ({ put: doNothing })],
  ["seldom get", "a key lacks its value", () => ({ get: async () => undefined })],
  ["seldom lock", "a lock has two holders", () => ({ tryLock: async () => doNothing })],
  ["random put by clients", "a key lacks its value", () => ({ put: doNothing })],
  ["hand-over", "a lock has two holders", () => ({ lock: async () => doNothing })],
  ["beside waits", "a lock has two holders", () => ({ tryLock: async () => doNothing })],
  [
    "beside 2 MiB",
    "a key lacks its large value",
    ({ put }) => ({ put: (key, value) => put(key, value.slice(0, 2 ** 20)) }),
  ],
])("the work %s is measured on a correct store, and fails if %s", async (work, problem, fault) => {
  expect(await measureTwice(work, memoryClient())).toBeGreaterThan(0);
  const right = memoryClient();
  await expect(measureTwice(work, { ...right, ...fault(right) })).rejects.toThrow(
    `the work was not done: ${problem}`,
  );
});
