import { expect, test } from "bun:test";
import type { NewEntry } from "../../../../src/store/ports.ts";
import { Grpc } from "../../../../src/store/spanner/errors.ts";
import { spannerLocks } from "../../../../src/store/spanner/lock.ts";
import { spannerLog } from "../../../../src/store/spanner/log.ts";
import { keySet } from "../../../../src/store/spanner/values.ts";
import { expectCode } from "../../../kit/errors.ts";
import { entry } from "../../../contract/world.ts";
import { type Call, COMMIT_MICROS, FakeWorld, type Script, settled } from "./fake.ts";

const LEADER = { name: "leader", token: 1_767_323_045_678_901 };
const THEIRS = { name: "theirs", token: 1_767_323_045_000_001 };
const WRITTEN = { kind: "written", timestamp: COMMIT_MICROS } as const;

const cells = (...texts: (string | null)[]) =>
  texts.map((stringValue) => (stringValue === null ? {} : { stringValue }));
const metadata = { transaction: { id: new Uint8Array([7]) } };

/** Answers reads of tokens, of newest versions, and of stored entries. */
class LogWorld extends FakeWorld {
  readonly log = spannerLog(this.connection, { lockTable: "locktable", logTable: "logtable" });
  readonly lock = spannerLocks(this.connection, "locktable");
  /** Tokens by lock. */
  tokens: Readonly<Record<string, string>> = {
    leader: "2026-01-02T03:04:05.678901Z",
    theirs: "2026-01-02T03:04:05.000001Z",
  };
  /** Ids of the newest versions, by key. */
  newest: Readonly<Record<string, string>> = {};
  /** Keys of the appended entries that exist. */
  stored: string[] = [];

  constructor() {
    super();
    this.spanner.onCall = (call) => this.#answer(call);
  }

  /** Names of all calls except those for sessions. */
  get trips(): string[] {
    return this.spanner.calls.map(({ method }) => method).filter((name) => !/Session/.test(name));
  }

  append(...entries: NewEntry[]) {
    return this.log.append(entries, LEADER);
  }

  #answer({ method, request }: Call): Script | undefined {
    if (method === "read") {
      const names = request.keySet.keys.map((key: { values: { stringValue: string }[] }) =>
        String(key.values[0]?.stringValue),
      );
      const rows = names.map((name: string) => {
        const token = this.tokens[name] ?? null;
        return { values: names.length === 1 ? cells(token) : cells(name, token) };
      });
      return { answer: { metadata, rows } };
    }
    if (method === "executeSql") {
      const { values } = request.params.fields.keys.listValue;
      const rows = values.map(({ stringValue: key }: { stringValue: string }) => ({
        values: cells(key, this.newest[key] ?? null),
      }));
      return { answer: { metadata, rows } };
    }
    if (method !== "streamingRead") return undefined;
    const rowType = { fields: [{}, {}, {}] };
    const values = this.stored.flatMap((key) => cells(key, "v", "2026-01-01T00:00:00.000007Z"));
    return { answer: { metadata: { ...metadata, rowType }, values } };
  }
}

test("a fenced append reads only the lock's token, and commits in the same transaction", async () => {
  const world = new LogWorld();
  const entries = [entry("a", "1", "v"), entry("b", "1", "v")];
  expect(await world.append(...entries)).toEqual([WRITTEN, WRITTEN]);
  expect(world.trips).toEqual(["read", "commit"]);
  const [read, commit] = [world.spanner.last("read"), world.spanner.last("commit")];
  expect(read.request).toMatchObject({ keySet: keySet(["leader"]), columns: ["token"] });
  expect(read.request.transaction).toEqual({ begin: { readWrite: {} } });
  expect(commit.request.transactionId).toEqual(metadata.transaction.id);
  expect(commit.request.session).toBe(read.request.session);
});

test("an append that finds an existing entry checks the fence again before it writes the others", async () => {
  const world = new LogWorld();
  world.spanner.next("commit", "silence");
  const append = expectCode(world.append(entry("a", "1", "v"), entry("b", "1", "v")), "fenced");
  await settled();
  world.tokens = { leader: "2026-02-02T03:04:05.678901Z" };
  world.spanner.last("commit").fail(Grpc.ALREADY_EXISTS);
  await append;
  expect(world.spanner.of("commit").length).toBe(1);
});

test("the deadline of an append includes both transactions", async () => {
  const world = new LogWorld();
  world.spanner.next("commit", "silence");
  world.spanner.next("streamingRead", "silence");
  const append = world.log.append([entry("a", "1", "v")], LEADER, { timeoutMs: 100 });
  const failing = expectCode(append, "unavailable");
  await world.pass(70);
  world.spanner.last("commit").fail(Grpc.ALREADY_EXISTS);
  await world.pass(0);
  expect(world.spanner.last("streamingRead").options.timeout).toBe(30);
  await world.pass(30);
  await failing;
});

test.each(["renew", "release"] as const)(
  "%s reads the lock's token and heartbeat, and writes only the heartbeat",
  async (call) => {
    const world = new LogWorld();
    expect(await world.lock[call](LEADER.name, LEADER.token)).toMatch(/ed$/);
    expect(world.trips).toEqual(["read", "commit"]);
    expect(world.spanner.last("read").request.columns).toEqual(["token", "heartbeat"]);
    const [{ update }] = world.spanner.last("commit").request.mutations;
    expect(update).toMatchObject({ table: "locktable", columns: ["name", "heartbeat"] });
  },
);

test("another lock's token is read together with the leader's", async () => {
  const world = new LogWorld();
  const claimed = { ...entry("a", "1", "v"), fence: THEIRS };
  expect(await world.append(claimed, entry("b", "1", "v"))).toEqual([WRITTEN, WRITTEN]);
  expect(world.trips).toEqual(["read", "commit"]);
  expect(world.spanner.last("read").request.columns).toEqual(["name", "token"]);
});

test("newest versions take one query, only for keys with conditions", async () => {
  const world = new LogWorld();
  world.newest = { a: "0", b: "" };
  const outcomes = await world.append(
    { ...entry("a", "1", "v"), ifVersion: "0" },
    { ...entry("b", "1", "v"), ifVersion: "" },
    entry("c", "1", "v"),
  );
  expect(outcomes).toEqual([WRITTEN, WRITTEN, WRITTEN]);
  expect(world.trips).toEqual(["read", "executeSql", "commit"]);
  const { keys } = world.spanner.last("executeSql").request.params.fields;
  expect(keys.listValue.values).toEqual(cells("a", "b"));
});

test("for rejected entries a read checks whether they exist, and the others are written", async () => {
  const world = new LogWorld();
  world.newest = { a: "9", b: "9" };
  world.stored = ["b"];
  const outcomes = await world.append(
    { ...entry("a", "1", "v"), ifVersion: "0" },
    { ...entry("b", "1", "v"), ifVersion: "0" },
    { ...entry("c", "1", "v"), fence: { ...THEIRS, token: 1 } },
    entry("d", "1", "v"),
  );
  expect(outcomes).toEqual([
    { kind: "other-version", current: "9" },
    { kind: "written", timestamp: 1_767_225_600_000_007 },
    { kind: "fenced" },
    WRITTEN,
  ]);
  expect(world.trips).toEqual(["read", "executeSql", "streamingRead", "commit"]);
  const asked = world.spanner.last("streamingRead").request.keySet.keys;
  expect(asked.map((key: { values: object[] }) => key.values[0])).toEqual(cells("a", "b", "c"));
  const [{ insert }] = world.spanner.last("commit").request.mutations;
  expect(insert.values.map((row: { values: object[] }) => row.values[0])).toEqual(cells("d"));
});

test("if all entries are rejected nothing is committed", async () => {
  const world = new LogWorld();
  world.newest = { a: "9" };
  const outcomes = await world.append({ ...entry("a", "1", "v"), ifVersion: "" });
  expect(outcomes).toEqual([{ kind: "other-version", current: "9" }]);
  expect(world.trips).toEqual(["read", "executeSql", "streamingRead", "rollback"]);
});

test("a conditional direct write is one transaction, an unconditional one is one round trip", async () => {
  const world = new LogWorld();
  const conditional = { ...entry("a", "1", "v"), ifVersion: "" };
  expect(await world.log.append([conditional], null)).toEqual([WRITTEN]);
  expect(world.trips).toEqual(["executeSql", "commit"]);
  const { transaction } = world.spanner.last("executeSql").request;
  expect(transaction).toEqual({ begin: { readWrite: {} } });
  expect(await world.log.append([entry("a", "2", "v")], null)).toEqual([WRITTEN]);
  expect(world.trips).toEqual(["executeSql", "commit", "commit"]);
});

test("old versions are searched outside the transaction that deletes them", async () => {
  const world = new LogWorld();
  const answer = { metadata: { rowType: { fields: [{}, {}] } }, values: cells("a", "1", "a", "2") };
  world.spanner.next("executeStreamingSql", { answer });
  expect(await world.log.trim([{ key: "a", before: 1_000 }], 1, 10, LEADER)).toBe(2);
  expect(world.trips).toEqual(["executeStreamingSql", "read", "commit"]);
  expect(world.spanner.last("executeStreamingSql").request.transaction).toHaveProperty("singleUse");
  const [{ delete: deleted }] = world.spanner.last("commit").request.mutations;
  expect(deleted.keySet.keys).toEqual([{ values: cells("a", "1") }, { values: cells("a", "2") }]);
});
