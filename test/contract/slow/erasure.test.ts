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
import type { ExpiryOptions } from "../../../src/keys/expiry/expiry-term.ts";
import type { Mark } from "../../../src/keys/marks.ts";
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
const runtime = systemRuntime();

/** Runs a leader's `Expiry` on fast clocks, until `keysOfRows` finds only the leader's two rows and the key that stays. */
async function expectNoRows(store: Store, keysOfRows: () => Promise<string[]>): Promise<void> {
  await using stack = new AsyncDisposableStack();
  stack.defer(() => store.close());
  const { signal: shutdown } = stack.adopt(new AbortController(), (stop) => stop.abort());
  const log = store.log as LogStore;
  const { clock } = runtime;
  const [fence, holder] = [await takeFence(store, "leader"), await takeFence(store, "holder")];
  const leadership = { heldLease: () => ({ token: fence.token, fence }), invalidate() {} };
  const shared = { leadership, self: "a:1", shutdown };
  const committer = new Committer({
    ...shared,
    store: log,
    format: { versionsPerKey: "one", backgroundRowsPerCommit: Infinity, forgetOrder: () => false },
    clock,
    random: runtime.random,
    logClock: new LogClock(clock, () => fence.token),
    onCommit() {},
    onKeyFailure() {},
    purgeDue: () => null,
  });
  const write = (key: string, mark: Mark, id = runtime.random.id()) =>
    committer.write({ id, changes: [{ key, value: "", mark }], conditions: [], fence: holder });
  for (const mark of ["purged", "ttl=1000", "ephemeral", "deleted"] as const) {
    await write(mark, "", "-");
    await write(mark, "ttl=86400000");
    await write(mark, mark);
  }
  await write("stays", "");
  await store.lock.release(holder.name, holder.token);
  expect(new Set(await keysOfRows()).size).toBe(11);

  const startedAt = clock.now();
  const fastNow = () => SPEED * (clock.now() - startedAt);
  const schedule = (ms: number, run: () => void) => clock.schedule(ms / SPEED, run);
  const time = async () => (await log.time()) + Math.floor(fastNow() * 1e3);
  const options: Partial<Record<keyof ExpiryOptions, unknown>> = {
    ...shared,
    runtime: { ...runtime, clock: { ...clock, now: fastNow, schedule } },
    store: new Proxy(log, {
      get: (_, name: keyof LogStore) => (name === "time" ? time : log[name].bind(log)),
    }),
    locks: store.lock,
    logger: silentLogger,
    directory: { onChange: queueMicrotask },
    leaseMs: 30_000,
    retention: { keepVersions: 10, keepAgeMs: null },
    otherLocks: async () => [],
    write: committer.write.bind(committer),
    writeInBackground: committer.writeInBackground.bind(committer),
  };
  new Expiry(options as ExpiryOptions);
  await until("three keys remain", async () => new Set(await keysOfRows()).size === 3);
  expect(new Set(await keysOfRows())).toEqual(new Set([FLOOR_KEY, CHECKPOINT_KEY, "stays"]));
}

const keysOf = (rows: readonly unknown[]) => rows.map((row) => (row as { key: string }).key);

test(`SQLite: ${NAME}`, async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/hedgerow-erasure-`);
  const path = `${folder.path}/hedgerow.db`;
  const store = await openSqlite({ path, lockTable: "locktable", logTable: "logtable", runtime });
  using file = new Database(path, { readonly: true });
  await expectNoRows(store, async () => keysOf(file.query("SELECT key FROM logtable").all()));
});

describeWithPostgres("PostgreSQL", () => {
  test(NAME, async () => {
    const { url } = await sharedPostgres();
    const tables = { lockTable: "erasure_locks", logTable: "erasure" };
    await using sql = new SQL(url, { max: 1, tls: false });
    await expectNoRows(await openPostgres({ url, ...tables, runtime }), async () =>
      // The store keeps the table's end in a row of its own.
      keysOf(await sql`SELECT key FROM erasure UNION ALL SELECT key FROM erasure_keys`).filter(
        (key) => key !== "__hedge/end",
      ),
    );
  });
});

describeWithEmulator("Spanner", () => {
  test(NAME, async () => {
    await using world = await spannerWorld();
    await expectNoRows(await world.connect({ log: true }), async () =>
      (await world.sql.query("SELECT key FROM logtable")).map(([key]) => key as string),
    );
  });
});
