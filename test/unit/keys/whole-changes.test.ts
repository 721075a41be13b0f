import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { readWholeChanges } from "../../../src/keys/watch/whole-changes.ts";
import type { ChangePage, StoredEntry } from "../../../src/store/ports.ts";

/** Transactions in the table's order. Each row is within the prefix or not. */
const transactions = fc.array(
  fc.record({
    rows: fc.array(fc.boolean(), { minLength: 1, maxLength: 8 }),
    gap: fc.constantFrom(1, 2, 1_000),
  }),
  { maxLength: 20 },
);

type Read = (store: { changes: Changes }, after: number) => Promise<ChangePage>;
type Changes = (prefix: string, after: number) => Promise<ChangePage>;

/** Checks that `read` yields each row once, and each transaction in one page, wherever the store's pages end. */
function checkPages(read: Read): Promise<void> {
  const property = fc.property(
    transactions,
    fc.integer({ min: 1, max: 9 }),
    async (written, scanned) => {
      let timestamp = 0;
      const table = written.flatMap(({ rows, gap }, id) => {
        timestamp += gap - 1;
        return rows.map((matches): StoredEntry => {
          return {
            key: matches ? "p" : "q",
            id: `${id}`,
            value: "",
            leader: "",
            timestamp: ++timestamp,
          };
        });
      });
      const changes: Changes = async (prefix, after) => {
        const rest = table.filter((row) => row.timestamp > after);
        const rows = rest.slice(0, scanned);
        const entries = rows.filter(({ key }) => key === prefix);
        return { entries, position: rows.at(-1)?.timestamp ?? after, more: rest.length > scanned };
      };
      const pages: (readonly StoredEntry[])[] = [];
      for (let page: ChangePage = { entries: [], position: 0, more: true }; page.more;) {
        page = await read({ changes }, page.position);
        pages.push(page.entries);
      }
      expect(pages.flat()).toEqual(table.filter(({ key }) => key === "p"));
      const ids = pages.flatMap((entries) => [...new Set(entries.map(({ id }) => id))]);
      expect(ids).toEqual([...new Set(ids)]);
    },
  );
  return fc.assert(property, { numRuns: 300, endOnFailure: true });
}

test("wherever the store's pages end, each transaction is in one page", async () => {
  await checkPages((store, after) => readWholeChanges(store, "p", after));
});

test("control: the store's own pages split transactions", async () => {
  await expect(checkPages((store, after) => store.changes("p", after))).rejects.toThrow();
});

test("an endless run of rows with one id is cut after 16 pages", async () => {
  const changes: Changes = async (key, after) => {
    const timestamp = after + 1;
    return {
      entries: [{ key, id: "same", value: "", leader: "", timestamp }],
      position: timestamp,
      more: true,
    };
  };
  expect((await readWholeChanges({ changes }, "p", 0)).entries).toHaveLength(16);
});

test("a transaction that begins on the 16th joined page is left to the next page", async () => {
  const changes: Changes = async (key, after) => {
    const timestamp = after + 1;
    const id = timestamp < 16 ? "first" : "second";
    const entries = [{ key, id, value: "", leader: "", timestamp }];
    return { entries, position: timestamp, more: true };
  };
  const { entries, position } = await readWholeChanges({ changes }, "p", 0);
  expect([entries.at(-1)?.id, position]).toEqual(["first", 15]);
});
