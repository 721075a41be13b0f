// Controls of the checkers for transactions, deletes, lifetimes and reads by prefix.
import { describe, setDefaultTimeout, test } from "bun:test";
import { MAX_LISTED_NAMES } from "../../../src/keys/watch/commit-notice-client.ts";
import type { Commit, LogStore, StoredEntry } from "../../../src/store/ports.ts";
import { expectFound } from "../control.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changedStore } from "../world/changed-store.ts";
import { type RunOptions, runSeed } from "../world/run-seed.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Returns a function that runs a seed with these options, and returns its violations. */
const runWith = (options: RunOptions) => (seed: number) =>
  runSeed(seed, { faultsMs: 15_000, hasKeys: true, ...options }).violations;

const withLog = (log: (real: LogStore) => Partial<LogStore>) =>
  runWith({ store: changedStore({ log }) });

/** A database that changes each commit before it judges it. */
const withCommits = (change: (commit: Commit) => Partial<Commit>) =>
  withLog((real) => ({
    commit: (commit, fence) => real.commit({ ...commit, ...change(commit) }, fence),
  }));

/** A database that changes the entries of each page of changes. */
const withChanges = (change: (entries: readonly StoredEntry[]) => readonly StoredEntry[]) =>
  withLog((real) => ({
    changes: async (prefix, ...rest) => {
      const page = await real.changes(prefix, ...rest);
      return prefix.startsWith("__") ? page : { ...page, entries: change(page.entries) };
    },
  }));

describe("with a database", () => {
  test("that checks no account: transfers change the sum", () =>
    expectFound(
      [6],
      withCommits(({ expected }) => ({
        expected: expected.filter(({ key }) => !key.startsWith("bank/")),
      })),
      /^the accounts add up to/,
    ));

  test("that checks only keys with rows: a transfer ignores the rules", () =>
    expectFound(
      [63],
      withCommits(({ rows, expected }) => ({
        expected: expected.filter(({ key }) => rows.some((row) => row.key === key)),
      })),
      /is written, though rules had changed/,
    ));

  test("that checks no timestamp: a condition holds after a noAppend put", () =>
    expectFound(
      [123],
      withCommits(({ expected }) => ({ expected: expected.map(({ key, id }) => ({ key, id })) })),
      /is written, though flag\/\d had changed/,
    ));

  test("that commits row by row: transactions are not atomic", () =>
    expectFound(
      [3],
      withLog((real) => ({
        commit: async (commit, fence) => {
          const outcome = await real.commit({ ...commit, rows: commit.rows.slice(0, 1) }, fence);
          if (outcome.kind !== "committed") return outcome;
          await real.commit({ ...commit, rows: commit.rows.slice(1), expected: [] }, fence);
          return { ...outcome, timestamps: commit.rows.map(() => outcome.time) };
        },
      })),
      /is not atomic/,
      /^write \w+ has another time/,
    ));

  test("that drops tombstones: acknowledged deletes are missing", () =>
    expectFound(
      [3],
      withCommits(({ rows }) => ({
        rows: rows.map((row) =>
          row.leader.endsWith(" deleted") ? { ...row, key: `lost/${row.key}` } : row,
        ),
      })),
      /is acknowledged, but not in the table/,
    ));

  test("that finds no version by its id: repetitions of written calls end with conflicts", () =>
    expectFound(
      [3],
      withLog((real) => ({
        lookUp: async (lookup) => ({
          ...(await real.lookUp(lookup)),
          versions: lookup.ids.map(() => null),
        }),
      })),
      /a conflict that fits no moment/,
    ));

  test("that reads no tombstones: gets return deleted keys", () =>
    expectFound(
      [3],
      withLog((real) => ({
        read: async (key, limit) => {
          const rows = (await real.read(key, -1)).filter(({ value }) => value !== "");
          return limit === -1 ? rows : rows.slice(0, Math.max(1, limit));
        },
      })),
      /^get of .* fits no moment/,
    ));

  test("that skips a change: readers miss it, get half a transaction, and stay behind", () =>
    expectFound(
      [3, 6],
      withChanges((entries) => entries.slice(1)),
      /: it missed /,
      /: a batch has .* without /,
      /^watch of .* no state of the table/,
      /^mirror of .* no state of the table/,
      /stays behind the table/,
    ));

  test("whose lookups of many keys find nothing: watchers among many names stay behind", () =>
    expectFound(
      [129],
      withLog((real) => ({
        lookUp: async (lookup) => {
          const found = await real.lookUp(lookup);
          const isOfWatchers = lookup.keys.length > MAX_LISTED_NAMES;
          return isOfWatchers ? { ...found, newest: lookup.keys.map(() => null) } : found;
        },
      })),
      / watches rare\/\d+: it saw nothing after/,
    ));

  test("whose scans of all prefixes find nothing: watchers that share them miss changes", () =>
    expectFound(
      [9],
      withLog((real) => ({
        changes: async (prefix, ...rest) => {
          const page = await real.changes(prefix, ...rest);
          return prefix === "" ? { ...page, entries: [] } : page;
        },
      })),
      /^watch of .*: it missed /,
    ));

  test("that repeats a change: so do watchers", () =>
    expectFound(
      [3],
      withChanges((entries) => [...entries, ...entries.slice(0, 1)]),
      /: it got .* after /,
    ));

  test("that ignores the position of a snapshot: lists mix moments", () =>
    expectFound(
      [6],
      withLog((real) => ({
        newest: async (prefix, at, ...rest) => {
          const page = await real.newest(prefix, null, ...rest);
          return { ...page, at: at ?? page.at };
        },
      })),
      /^list of .* no state of the table/,
    ));

  test("that stores no due rows: keys outlive their lifetimes, and purged rows stay", () =>
    expectFound(
      [3],
      withCommits(({ rows }) => ({
        rows: rows.map((row) => ({ ...row, key: row.key.replace("__hedgerow/due/", "lost/") })),
      })),
      /has outlived its lifetime/,
      /^the row .* is not erased/,
    ));

  test("that halves each ttl: keys expire early", () =>
    expectFound(
      [3],
      withCommits(({ rows }) => ({
        rows: rows.map((row) => ({
          ...row,
          value: row.value.replace(/"ttlMs":(\d+)/, (_, ms) => `"ttlMs":${ms >> 1}`),
        })),
      })),
      /with ttl=\d+ expired after/,
    ));

  test("that erases all versions of a purged key: later ones are lost", () =>
    expectFound(
      [3],
      withLog((real) => ({
        trim: (keys, ...rest) =>
          real.trim(
            keys.map(({ key }) => ({ key, before: 2 ** 52 })),
            ...rest,
          ),
      })),
      /is erased, though not purged/,
      /^\w+\/\d \S+ is lost/,
    ));

  test("that drops the floors of folders: a cursor skips an erased tombstone", () =>
    expectFound(
      [3],
      withCommits(({ rows }) => ({
        rows: rows.map((row) => ({
          ...row,
          value: row.value.replace(/"levels":.*,"terms"/, '"levels":[],"terms"'),
        })),
      })),
      /^a cursor of ".+" before the erased .* continues/,
    ));

  test("that finds no due row by its id: a put is acknowledged under a lock that its key does not belong to", () =>
    expectFound(
      [3],
      withLog((real) => ({
        lookUp: async (lookup) => {
          const found = await real.lookUp(lookup);
          const versions = found.versions.map((row) =>
            row?.key.includes("/due/ephemeral/") ? null : row,
          );
          return { ...found, versions };
        },
      })),
      /is acknowledged under a lock that it does not belong to/,
    ));

  test("that hides revocations: a revoked lock's keys are deleted within its lease", () => {
    const store = changedStore({
      lock: (real) => ({
        read: async (name) => {
          const row = await real.read(name);
          return row && { ...row, writer: row.writer.replace(/^revoked\S+ /, "") };
        },
      }),
    });
    expectFound([72], runWith({ store }), /is deleted while its lock is held/);
  });

  test("that shows the leader no locks: ephemeral keys are deleted while their locks are held", () => {
    const store = changedStore({
      lock: (real) => ({ read: async (name) => (name.startsWith("of-") ? null : real.read(name)) }),
    });
    expectFound([3], runWith({ store }), /is deleted while its lock is held/);
  });
});
