import { afterEach, describe, expect, test } from "bun:test";
import type { LogEntry } from "../../src/api/keys.ts";
import { LeaderDirectory } from "../../src/leader/directory.ts";
import { dueRows } from "../../src/keys/expiry/due-rows.ts";
import { LogReader } from "../../src/keys/read/log-reader.ts";
import { type Mark, withMark } from "../../src/keys/marks.ts";
import type { StoredLogOptions } from "../../src/keys/options.ts";
import { Promotions } from "../../src/keys/promotions.ts";
import { StatePrefixes } from "../../src/keys/state-prefixes/state-prefixes.ts";
import type { WatchBatch } from "../../src/api/watches.ts";
import { NO_LEADERSHIP } from "../../src/node/no-store.ts";
import { silentLogger } from "../../src/observe/logger.ts";
import { systemRuntime } from "../../src/runtime/system.ts";
import type { LogStore } from "../../src/store/ports.ts";
import { append } from "../kit/append.ts";
import { expectCode } from "../kit/errors.ts";
import { until } from "../kit/wait.ts";
import { LATER, type MakeWorld, useWorld, WRITER } from "./world.ts";

/** A key, its value, and its mark. */
type Put = readonly [key: string, value: string, mark?: Mark];

const describeEntries = (entries: readonly LogEntry[]) =>
  entries.map(({ key, value, deleted }) => (deleted ? `${key} deleted` : `${key}=${value}`));
const entriesOf = (batches: readonly WatchBatch[]) => batches.flatMap(({ entries }) => entries);
const emptyPut = (key: string): Put => [key, ""];
const numbered = (prefix: string, count: number, value = "v") =>
  Array.from({ length: count }, (_, i): Put => [`${prefix}${`${i}`.padStart(4, "0")}`, value]);

/** The reader of a node that knows no leader. */
function openReader(store: LogStore, shutdown: AbortSignal): LogReader {
  const options: Partial<StoredLogOptions> = {
    store,
    shutdown,
    runtime: systemRuntime(),
    logger: silentLogger,
    directory: new LeaderDirectory(),
    leadership: NO_LEADERSHIP,
    onLeaderUnreachable: () => {},
    pollMs: 30_000,
    retention: null,
    purgeDue: () => null,
    settings: { read: async () => null, list: async () => new Map(), change: async () => null },
  };
  const statePrefixes = new StatePrefixes(options as StoredLogOptions);
  const promotions = new Promotions(store, options as StoredLogOptions);
  return new LogReader({ ...options, statePrefixes, promotions } as StoredLogOptions);
}

/** The ways in which users read the log, on each store. Scenarios test what needs time or faults. */
export function readerContract(makeWorld: MakeWorld): void {
  describe("the log's reader", () => {
    let shutdown = new AbortController();
    afterEach(() => {
      shutdown.abort();
      shutdown = new AbortController();
    });
    const { store, other } = useWorld(makeWorld);
    const reader = () => openReader(other().log, shutdown.signal);
    let writes = 0;

    /** The rows of a transaction, as a node writes them. */
    const rowsOf = (puts: readonly Put[], id = `id-${100_000 + writes++}`) => {
      const changes = puts.map(([key, value, mark = ""]) => ({ key, value, mark }));
      const due = dueRows({ id, changes, conditions: [], fence: null });
      return [
        ...changes.map(({ mark, ...row }) => ({ ...row, id, leader: withMark(WRITER, mark) })),
        ...due.map(({ key, value, isAppended }) => ({
          key,
          value,
          id: isAppended ? id : "-",
          leader: WRITER,
        })),
      ];
    };
    /** Commits a transaction. Returns the timestamp of its first row. */
    const write = async (...puts: Put[]) => (await append(store().log, rowsOf(puts)))[0] as number;

    const watchUntilSynced = async (prefix: string, cursor?: string) => {
      const batches: WatchBatch[] = [];
      for await (const batch of reader().watchPrefix({ prefix, cursor })) {
        batches.push(batch);
        if (batch.synced) break;
      }
      return batches;
    };

    /** The versions of a key up to the one with this value. */
    const watchKey = async (key: string, fromId: string, lastValue: string) => {
      const entries: LogEntry[] = [];
      for await (const entry of reader().watch(key, { fromId })) {
        entries.push(entry);
        if (entry.value === lastValue) break;
      }
      return describeEntries(entries);
    };

    test("entries have a version and fields for their marks, and a leader without the mark", async () => {
      const timestamp = await write(["k", "1"]);
      for (const mark of ["ttl=30000", "ephemeral", "deleted"] as const)
        await write(["k", "", mark]);
      const [noAppend] = await append(store().log, rowsOf([["k", "2"]], "-"));
      const entries = await reader().get("k", { limit: -1 });
      const id = entries.at(-1)?.id as string;
      expect(entries.at(-1)).toStrictEqual({
        key: "k",
        id,
        version: id,
        value: "1",
        leader: WRITER,
        timestamp,
      });
      expect(entries.slice(0, -1)).toMatchObject([
        { id: "-", version: `-@${noAppend}` },
        { deleted: true, leader: WRITER },
        { ephemeral: true, leader: WRITER },
        { ttlMs: 30_000, leader: WRITER },
      ]);
    });

    test("a deleted key is absent from get and keys, and its history shows the deletion", async () => {
      await write(["a", "1"], ["b", "1"], ["c", "1"]);
      await write(["a", "", "deleted"], ["c", "", "deleted"]);
      const log = reader();
      expect([await log.get("a"), (await log.getPage("a")).entries]).toEqual([[], []]);
      expect(await log.keys({ limit: 1 })).toMatchObject({
        keys: [{ key: "b" }],
        nextPageToken: null,
      });
      expect(describeEntries(await log.get("a", { limit: 1 }))).toEqual(["a deleted"]);
      expect(describeEntries(await log.get("a", { limit: -2 }))).toEqual(["a=1"]);
      await write(["a", "2"]);
      expect(await watchKey("a", "", "2")).toEqual(["a=1", "a deleted", "a=2"]);
    });

    test("a purge hides all older versions at once from each read of the key, also after a put with a ttl", async () => {
      for (let i = 0; i < 34; i++) await write(["k", "secret", i === 1 ? "purged" : ""]);
      const log = reader();
      const [oldest] = await store().log.read("k", -2);
      const purgedAt = await write(["k", "", "purged"]);
      await write(["k", "new", "ttl=60000"]);
      const visible = ["k=new", "k deleted"];
      for (const limit of [-1, 2, 3, 1_000]) {
        expect(describeEntries(await log.get("k", { limit }))).toEqual(visible);
        const { entries, nextPageToken } = await log.getPage("k", { limit });
        expect([describeEntries(entries), nextPageToken]).toEqual([visible, null]);
      }
      expect(await log.get("k", { limit: -2 })).toMatchObject([{ timestamp: purgedAt }]);
      expect((await log.getPage("k", { limit: -2 })).entries).toMatchObject([
        { timestamp: purgedAt },
      ]);
      expect((await log.keys()).keys).toMatchObject([{ key: "k", oldest: purgedAt }]);
      for (const fromId of ["", oldest?.id as string]) {
        expect(await watchKey("k", fromId, "new")).toEqual(visible.toReversed());
      }
      // Control: the table still has the versions.
      expect(await store().log.read("k", -1)).toHaveLength(36);
    });

    test("a purge between two pages of a history ends it", async () => {
      for (let i = 0; i < 3; i++) await write(["k", "s".repeat(600_000)]);
      const pageToken = (await reader().getPage("k", { limit: -1 })).nextPageToken as string;
      expect((await reader().getPage("k", { limit: -1, pageToken })).entries).toHaveLength(1);
      await write(["k", "", "purged"]);
      expect(await reader().getPage("k", { limit: -1, pageToken })).toEqual({
        entries: [],
        nextPageToken: null,
      });
    });

    test("a key's watch continues after the version of a `-` row that has been replaced", async () => {
      await write(["k", "before"]);
      await append(store().log, rowsOf([["k", "1"]], "-"));
      const [{ version }] = (await reader().get("k")) as [LogEntry];
      await write(["k", "2"]);
      await append(store().log, rowsOf([["k", "3"]], "-"));
      expect(await watchKey("k", version, "3")).toEqual(["k=2", "k=3"]);
      await expectCode(watchKey("k", `-@${LATER}`, ""), "invalid_argument");
    });

    test("reads of later versions at the same time each keep their key, position, limit and large values", async () => {
      const large = "v".repeat(300_000);
      const first = await write(["a", "1"], ["b", "1"]);
      await write(["a", "2"], ["b", large]);
      await write(["a", "3"]);
      const read = async (key: string, timestamp: number, limit: number) => {
        const rows = await store().log.readAfter(key, { timestamp, id: "z" }, limit);
        return rows.map(({ value }) => value);
      };
      const reads = [read("a", 0, 9), read("a", 0, 2), read("c", 0, 9), read("b", 0, 9)];
      expect(await Promise.all([...reads, read("a", first, 9)])).toEqual([
        ["1", "2", "3"],
        ["1", "2"],
        [],
        ["1", large],
        ["2", "3"],
      ]);
    });

    test("many watches of keys that start at once continue after their versions, also after older ones", async () => {
      const keys = numbered("k/", 40).map(([key]) => key);
      await append(store().log, rowsOf(numbered("k/", 40, "first"), "a"));
      await append(store().log, rowsOf(numbered("k/", 20, "second"), "b"));
      const log = reader();
      const values = keys.map(async (key) => {
        for await (const { value } of log.watch(key, { fromId: "a" })) return value;
        return null;
      });
      expect(await Promise.all(values.slice(0, 20))).toEqual(Array(20).fill("second"));
      await append(store().log, rowsOf(numbered("k/", 40, "third"), "c"));
      expect(await Promise.all(values.slice(20))).toEqual(Array(20).fill("third"));
    });

    test("all pages of a list show the moment of the first, except purged keys, and a watch continues there", async () => {
      await write(...["p/a", "p/b", "p/c", "p/d", "p/e", "p/f", "q"].map((key): Put => [key, "1"]));
      await write(["p/b", "", "deleted"]);
      let page = await reader().list({ prefix: "p/", limit: 1 });
      const { cursor } = page;
      const entries = [...page.entries];
      await write(["p/c", "2"], ["p/cc", "2"], ["p/d", "", "deleted"], ["p/e", "", "purged"]);
      while (page.nextPageToken !== null) {
        page = await reader().list({ prefix: "p/", limit: 1, pageToken: page.nextPageToken });
        expect([page.cursor, page.entries.length <= 1]).toEqual([cursor, true]);
        entries.push(...page.entries);
      }
      expect(describeEntries(entries)).toEqual(["p/a=1", "p/c=1", "p/d=1", "p/f=1"]);
      const changes = describeEntries(entriesOf(await watchUntilSynced("p/", cursor)));
      expect(changes).toEqual(["p/c=2", "p/cc=2", "p/d deleted", "p/e deleted"]);
      const all = describeEntries((await reader().list()).entries);
      expect(all).toEqual(["p/a=1", "p/c=2", "p/cc=2", "p/f=1", "q=1"]);
    });

    test("keys that a purge hides between two pages leave no page empty", async () => {
      await write(...numbered("p/", 4));
      const first = await reader().list({ prefix: "p/", limit: 1 });
      await write(["p/0001", "", "purged"], ["p/0002", "", "purged"]);
      const pageToken = first.nextPageToken as string;
      const second = await reader().list({ prefix: "p/", limit: 1, pageToken });
      expect(describeEntries(second.entries)).toEqual(["p/0003=v"]);
    });

    test("keys lists the rows of schedules only for a prefix that names them", async () => {
      await write(...["__a", "__schedule/state/job", "__schedule0", "schedule/job"].map(emptyPut));
      const keysOf = async (prefix: string) =>
        (await reader().keys({ prefix })).keys.map(({ key }) => key);
      expect(await keysOf("")).toEqual(["__a", "__schedule0", "schedule/job"]);
      expect(await keysOf("__schedule")).toEqual(["__schedule0"]);
      expect(await keysOf("__schedule/")).toEqual(["__schedule/state/job"]);
    });

    test("lists and watches have the rows of schedules only for such a prefix", async () => {
      const { cursor } = await reader().list();
      await write(...["__schedule/state/job", "schedule/job"].map(emptyPut));
      const expected = {
        "": ["schedule/job="],
        __s: [],
        "__schedule/": ["__schedule/state/job="],
      };
      for (const [prefix, entries] of Object.entries(expected)) {
        expect(describeEntries((await reader().list({ prefix })).entries)).toEqual(entries);
        expect(describeEntries(entriesOf(await watchUntilSynced(prefix)))).toEqual(entries);
        expect(describeEntries(entriesOf(await watchUntilSynced(prefix, cursor)))).toEqual(entries);
      }
    });

    test("a watch continues at each of its cursors, in the snapshot and after it", async () => {
      const large = "v".repeat(400_000);
      for (const put of numbered("p/", 5, large)) await write(put);
      const batches: WatchBatch[] = [];
      for await (const batch of reader().watchPrefix({ prefix: "p/" })) {
        if (batches.push(batch) === 1) for (const put of numbered("p/", 5, large)) await write(put);
        if (batch.synced) break;
      }
      const versionsOf = (some: WatchBatch[]) => entriesOf(some).map(({ version }) => version);
      expect([new Set(versionsOf(batches)).size, batches.length > 3]).toEqual([10, true]);
      for (const [i, { cursor }] of batches.entries()) {
        expect(versionsOf(await watchUntilSynced("p/", cursor))).toEqual(
          versionsOf(batches.slice(i + 1)),
        );
      }
    });

    test("no batch splits a transaction, although the store's pages end by count and by bytes", async () => {
      const { cursor } = await reader().list();
      const transactions = Array.from({ length: 12 }, (_, i) => numbered(`p/${i}/`, 90));
      transactions.push(numbered("p/large/", 4, "v".repeat(700_000)), numbered("p/last/", 1));
      for (const puts of transactions) await write(...puts);
      const batches = await watchUntilSynced("p/", cursor);
      const ids = batches.flatMap(({ entries }) => [...new Set(entries.map(({ id }) => id))]);
      expect([ids.length, batches.length > 1]).toEqual([transactions.length, true]);
      expect(entriesOf(batches)).toHaveLength(transactions.flat().length);
    });

    test("a watch from an old cursor skips purged versions, also on pages before the purge", async () => {
      const { cursor } = await reader().list();
      await write(["p/purged", "secret"]);
      for (const put of numbered("p/", 4, "v".repeat(600_000))) await write(put);
      await write(["p/purged", "secret"]);
      await write(["p/purged", "", "purged"]);
      const entries = entriesOf(await watchUntilSynced("p/", cursor));
      expect(describeEntries(entries.filter(({ key }) => key === "p/purged"))).toEqual([
        "p/purged deleted",
      ]);
      expect(entries).toHaveLength(5);
    });

    test("a mirror that opens during transfers always has their sum, and ends equal to the table", async () => {
      const balances = [100, 100, 100];
      const putOf = (account: number): Put => [`p/${account}`, `${balances[account]}`];
      await write(...[0, 1, 2].map(putOf));
      const sums = new Set<number>();
      const onChange = () =>
        void sums.add(mirror.values().reduce((sum, { value }) => sum + Number(value), 0));
      const log = reader();
      const transfer = async (from: number, to: number) => {
        balances[from] = (balances[from] as number) - from - 1;
        balances[to] = (balances[to] as number) + from + 1;
        await write(putOf(from), putOf(to));
        log.committed(null, ["p/0"]);
      };
      const [mirror] = await Promise.all([log.mirror("p/", { onChange }), transfer(0, 1)]);
      for (let i = 0; i < 20; i++) await transfer(i % 3, (i + 1) % 3);
      const { entries } = await log.list({ prefix: "p/" });
      await until("the mirror has all", () =>
        entries.every((entry) => Bun.deepEquals(mirror.get(entry.key), entry)),
      );
      await mirror.close();
      expect([...sums]).toEqual([300]);
    });

    test("a cursor beyond the table's end has expired, and other bad input is refused", async () => {
      await write(["p/a", "1"], ["p/b", "1"]);
      const log = reader();
      const { cursor, nextPageToken } = await log.list({ prefix: "p/", limit: 1 });
      const pageToken = nextPageToken as string;
      await expectCode(watchUntilSynced("p/", `${LATER}`), "expired");
      await expectCode(
        log.list({ prefix: "p/", pageToken: pageToken.replace(/^\d+/, `${LATER}`) }),
        "expired",
      );
      const refused = [
        () => watchUntilSynced("p/", "yesterday"),
        () => watchUntilSynced("q/", pageToken),
        () => watchUntilSynced("__hedgerow/"),
        () => log.list({ prefix: "q/", pageToken }),
        () => log.list({ prefix: "p/", pageToken: cursor }),
        () => log.list({ prefix: "__hedgerow/due/" }),
        () => log.list({ limit: 1_001 }),
        () => log.mirror("\ud800"),
      ];
      for (const call of refused) await expectCode(call(), "invalid_argument");
    });
  });
}
