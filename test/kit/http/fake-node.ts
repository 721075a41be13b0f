import type { LogEntry } from "../../../src/api/keys.ts";
import { HedgerowError } from "../../../src/errors.ts";
import type * as api from "../../../src/api/index.ts";

/** Methods that replace those of a fake node. `watch` needs only its form for a key, and a semaphore no `withPermit`. */
export type FakeMethods = Partial<Omit<api.HedgerowNode, "watch" | "semaphore">> & {
  readonly semaphore?: (name: string, limit: number) => api.Semaphore;
  readonly watch?: (key: string, options?: api.WatchOptions) => AsyncIterableIterator<LogEntry>;
};

/** A node that keeps its log in memory. A test can replace any method. */
export function fakeNode(replaced: FakeMethods = {}): api.HedgerowNode {
  const entries: LogEntry[] = [];
  const self = "10.0.0.1:8080";
  const member = (address: string, suspect = false): api.MemberInfo => ({
    name: address,
    address,
    incarnation: 1_763_688_845_123,
    state: "participant",
    suspect,
    release: suspect ? undefined : "0.2.0",
  });
  const members = [member(self), member("10.0.0.2:8080", true)];
  const reply = (kind: string, data: api.Bytes) => Buffer.from(`${kind} ${textOf(data)}`);
  const node: api.HedgerowNode = {
    name: self,
    address: self,
    isLeader: true,
    leader: self,
    token: "1735787045123456",
    state: "participant",
    running: true,
    update: notFaked,
    delete: notFaked,
    purge: notFaked,
    transaction: notFaked,
    async put(key, value, options = {}) {
      if (options.id === "taken") throw new HedgerowError("conflict", "id taken has another value");
      const id = options.noAppend ? "-" : (options.id ?? `id-${entries.length}`);
      const timestamp = 1_735_787_045_123_456 + entries.length;
      entries.unshift({ key, value, id, version: id, timestamp, leader: self });
      return { id, version: id, timestamp };
    },
    async get(key, { limit = 0 } = {}) {
      const found = entries.filter((entry) => entry.key === key);
      return limit === -1 ? found : found.slice(0, Math.max(1, limit));
    },
    async getPage(key, { limit = 0, pageToken = "0" } = {}) {
      const all = await node.get(key, { limit });
      const from = Number(pageToken);
      const next = from + 2 < all.length ? `${from + 2}` : null;
      return { entries: all.slice(from, from + 2), nextPageToken: next };
    },
    async keys({ prefix = "", limit = 1_000, pageToken = "" } = {}) {
      const all = [...new Set(entries.map(({ key }) => key))].sort();
      const left = all.filter((key) => key.startsWith(prefix) && key > pageToken);
      const keys = left.slice(0, limit).map((key) => {
        const times = entries.filter((entry) => entry.key === key).map((entry) => entry.timestamp);
        return { key, oldest: Math.min(...times), newest: Math.max(...times) };
      });
      return { keys, nextPageToken: left.length > limit ? (keys.at(-1)?.key ?? null) : null };
    },
    watch: async function* (key: string, { fromId = "" }: api.WatchOptions = {}) {
      const versions = entries.filter((entry) => entry.key === key).reverse();
      yield* versions.slice(versions.findIndex(({ id }) => id === fromId) + 1);
    } as FakeMethods["watch"] as api.HedgerowNode["watch"],
    send: async (data) => reply("sent", data),
    sendToLeader: async (data) => reply("reliably sent", data),
    broadcast: async (data) =>
      members.map(({ address }) => ({ node: address, data: reply(address, data) })),
    async *broadcastStream(data) {
      for (const { address } of members) yield { node: address, data: reply(address, data) };
    },
    actor: () => {
      throw new Error("no route calls actor");
    },
    sendToOwner: async (key, data) => reply(`sent to the owner of ${key}`, data),
    ownerOf: () => members[0] ?? null,
    owned: () => null,
    observeOwned: () => () => {},
    whileOwner: () => () => {},
    whileLeader: () => () => {},
    whileLocked: () => () => {},
    withLock: notFaked,
    listMembers: async () => members,
    schedule: () => Object.assign(() => {}, { accepted: Promise.resolve() }),
    schedules: async () => [],
    runs: async () => [],
    pauseSchedule: () => Promise.reject(new Error("the fake node has no schedules")),
    resumeSchedule: () => Promise.reject(new Error("the fake node has no schedules")),
    deleteSchedule: () => Promise.reject(new Error("the fake node has no schedules")),
    runSchedule: () => Promise.reject(new Error("the fake node has no schedules")),
    async *streamToLeader(input) {
      for await (const data of input) yield reply("streamed", data);
    },
    async *streamBroadcast(input) {
      for await (const data of input) {
        for (const { address } of members) yield { node: address, data: reply(address, data) };
      }
    },
    getEntry: async (key) => (await node.get(key))[0],
    scan: notFaked,
    scanKeys: notFaked,
    listActors: notFaked,
    history: notFaked,
    list: notFaked,
    mirror: notFaked,
    publish: notFaked,
    subscribe: notFaked,
    lock: notFaked,
    semaphore: notFaked,
    spill: notFaked,
    findSpill: notFaked,
    spillStores: () => [],
    members: () => members,
    observe: () => () => {},
    handler: () => ({ route: "/hedgerow/peer/*", fetch: () => new Response() }),
    get sharder() {
      return notFaked();
    },
    join: async () => {},
    locks: () => Promise.reject(new Error("the fake node lists no locks")),
    revokeLock: () => Promise.reject(new Error("the fake node revokes nothing")),
    revokePermit: () => Promise.reject(new Error("the fake node revokes nothing")),
    stepDown: () => Promise.reject(new Error("the fake node always leads")),
    changeState: async () => {},
    status: () => ({
      node: self,
      name: self,
      leader: self,
      isLeader: true,
      token: node.token,
      members,
      leaseMs: 30_000,
      iterations: 1,
    }),
    metrics: async () =>
      "# HELP hedgerow_faked Faked.\n# TYPE hedgerow_faked gauge\nhedgerow_faked 1\n",
    ready: async () => {},
    serving: async () => {},
    stop: async () => {},
    [Symbol.asyncDispose]: async () => {},
  };
  return Object.assign(node, replaced);
}

function textOf(data: api.Bytes): string {
  return typeof data === "string" ? data : Buffer.from(data).toString();
}

function notFaked(): never {
  throw new HedgerowError("not_supported", "this is not faked");
}
