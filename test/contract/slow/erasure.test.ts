// The leader's erasure on real databases. The hour before it passes in about two seconds.
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { SQL } from "bun";
import { Committer } from "../../../src/keys/commit/committer.ts";
import { LogClock } from "../../../src/keys/commit/log-clock.ts";
import { CHECKPOINT_KEY } from "../../../src/keys/expiry/erasure-checkpoint.ts";
import { Expiry } from "../../../src/keys/expiry/expiry.ts";
import { FLOOR_KEY } from "../../../src/keys/expiry/floor.ts";
import { FOLDER_FLOORS_KEY } from "../../../src/keys/expiry/folder-floors.ts";
import type { ExpiryOptions } from "../../../src/keys/expiry/expiry-term.ts";
import { TRIM_PROGRESS_KEY } from "../../../src/keys/expiry/trim-progress.ts";
import type { Mark } from "../../../src/keys/marks.ts";
import { judgeByFolderFloors } from "../../../src/keys/read/floor-check.ts";
import { StatePrefixes } from "../../../src/keys/state-prefixes/state-prefixes.ts";
import { lockRowName } from "../../../src/lease/row-name.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { systemRuntime } from "../../../src/runtime/system.ts";
import type { LogStore, Store } from "../../../src/store/ports.ts";
import { openPostgres } from "../../../src/store/postgres/open.ts";
import { openSqlite } from "../../../src/store/sqlite/open.ts";
import { spannerWorld } from "../spanner-world.ts";
import { takeFence } from "../world.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../kit/postgres/server.ts";
import { describeWithEmulator } from "../../kit/spanner/rule.ts";
import { until } from "../../kit/wait.ts";

const SPEED = 2_000;
const NAME = "keys that were purged, expired, ephemeral or deleted leave no row";
const STATES_NAME =
  "under a state prefix only each key's newest version stays, and deleted keys leave no row and spare other cursors";
const runtime = systemRuntime();

/** Reads the key of each row from the database itself. */
type KeysOfRows = () => Promise<string[]>;

/** A leader's writes, and its `Expiry` on fast clocks. `stack` closes the store. */
async function openLeader(store: Store, stack: AsyncDisposableStack) {
  stack.defer(() => store.close());
  const { signal: shutdown } = stack.adopt(new AbortController(), (stop) => stop.abort());
  const log = store.log as LogStore;
  const { clock } = runtime;
  const [fence, holder] = [
    await takeFence(store, lockRowName("leader")),
    await takeFence(store, "holder"),
  ];
  const leadership = { heldLease: () => ({ token: fence.token, fence }), invalidate() {} };
  const shared = { leadership, self: "a:1", shutdown };
  const committer = new Committer({
    ...shared,
    store: log,
    format: { versionsPerKey: "one", backgroundRowsPerCommit: Infinity },
    clock,
    random: runtime.random,
    logClock: new LogClock(clock, () => fence.token),
    onCommit() {},
    onKeyFailure() {},
    purgeDue: () => null,
  });
  const write = (key: string, mark: Mark, id = runtime.random.id()) =>
    committer.write({ id, changes: [{ key, value: "", mark }], conditions: [], fence: holder });
  let startedAt = 0;
  const fastNow = () => SPEED * (clock.now() - startedAt);
  const schedule = (ms: number, run: () => void) => clock.schedule(ms / SPEED, run);
  const time = async () => (await log.time()) + Math.floor(fastNow() * 1e3);
  const options: Partial<Record<keyof ExpiryOptions, unknown>> = {
    ...shared,
    runtime: { ...runtime, clock: { ...clock, now: fastNow, schedule } },
    store: new Proxy(log, {
      get: (_, name: keyof LogStore) =>
        name === "time" ? time : name === "timeline" ? undefined : log[name]?.bind(log),
    }),
    locks: store.lock,
    logger: silentLogger,
    directory: { onChange: queueMicrotask },
    leaseMs: 30_000,
    settings: store.settings,
    lockName: "leader",
    members: () => [],
    otherLocks: async () => [],
    write: committer.write.bind(committer),
    writeInBackground: committer.writeInBackground.bind(committer),
  };
  const startExpiry = async (retention: ExpiryOptions["retention"], prefixes: string[]) => {
    startedAt = clock.now();
    const statePrefixes = new StatePrefixes(options as ExpiryOptions);
    await statePrefixes.add(prefixes, { trimHistory: true });
    new Expiry({ ...options, retention, statePrefixes } as ExpiryOptions);
  };
  return { write, holder, startExpiry };
}

/** Runs the `Expiry` until the table has only the leader's own rows and the key that stays. */
async function expectNoRows(store: Store, keysOfRows: KeysOfRows): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const { write, holder, startExpiry } = await openLeader(store, stack);
  for (const mark of ["purged", "ttl=1000", "ephemeral", "deleted"] as const) {
    await write(mark, "", "-");
    await write(mark, "ttl=86400000");
    await write(mark, mark);
  }
  await write("stays", "");
  await store.lock.release(holder.name, holder.token);
  expect(new Set(await keysOfRows()).size).toBe(11);

  await startExpiry({ keepVersions: 10, keepAgeMs: null }, []);
  await until("four keys remain", async () => new Set(await keysOfRows()).size === 4);
  expect(new Set(await keysOfRows())).toEqual(
    new Set([FLOOR_KEY, FOLDER_FLOORS_KEY, CHECKPOINT_KEY, "stays"]),
  );
}

async function expectTrimmedStates(store: Store, keysOfRows: KeysOfRows): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const { write, startExpiry } = await openLeader(store, stack);
  const log = store.log as LogStore;
  const [kept, deleted] = [
    ["games/1", "__alarms/games/1"],
    ["games/2", "__alarms/games/2"],
  ];
  for (const id of ["a", "b"])
    for (const key of [...kept, ...deleted, "other"]) await write(key, "", id);
  for (const key of [...deleted, "other"]) await write(key, "deleted", "c");

  await startExpiry(null, ["games/"]);
  const ids = async (key: string) => (await log.read(key, -1)).map(({ id }) => id).join();
  await until("the deleted keys are gone", async () =>
    (await keysOfRows()).every((key) => !deleted.includes(key)),
  );
  expect(await Promise.all([...kept, "other"].map(ids))).toEqual(["b", "b", "c,b,a"]);
  const own = [FLOOR_KEY, FOLDER_FLOORS_KEY, TRIM_PROGRESS_KEY];
  expect(new Set(await keysOfRows())).toEqual(new Set([...own, ...kept, "other"]));
  const cursors = ["games/", "__alarms/games/", "other"].map((prefix) => ({ prefix, at: 1 }));
  const verdicts = await judgeByFolderFloors({ store: log, locks: store.lock }, cursors, {});
  expect(verdicts).toEqual(["erased", "erased", "kept"]);
}

const CASES = [
  [NAME, expectNoRows, "erasure"],
  [STATES_NAME, expectTrimmedStates, "trimming"],
] as const;

const keysOf = (rows: readonly unknown[]) => rows.map((row) => (row as { key: string }).key);

test.each([...CASES])("SQLite: %s", async (_, check, _table) => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/hedgerow-erasure-`);
  const path = `${folder.path}/hedgerow.db`;
  const store = await openSqlite({ path, lockTable: "locktable", logTable: "logtable", runtime });
  using file = new Database(path, { readonly: true });
  await check(store, async () => keysOf(file.query("SELECT key FROM logtable").all()));
});

describeWithPostgres("PostgreSQL", () => {
  test.each([...CASES])("%s", async (_, check, table) => {
    const { url } = await sharedPostgres();
    const tables = { lockTable: `${table}_locks`, logTable: table };
    await using sql = new SQL(url, { max: 1, tls: false });
    await check(await openPostgres({ url, ...tables, runtime }), async () =>
      // The store keeps the table's end in a row of its own.
      keysOf(
        await sql.unsafe(`SELECT key FROM ${table} UNION ALL SELECT key FROM ${table}_keys`),
      ).filter((key) => key !== "__hedge/end"),
    );
  });
});

describeWithEmulator("Spanner", () => {
  test.each([...CASES])("%s", async (_, check, _table) => {
    await using world = await spannerWorld();
    await check(await world.connect({ log: true }), async () =>
      (await world.sql.query("SELECT key FROM logtable")).map(([key]) => key as string),
    );
  });
});
