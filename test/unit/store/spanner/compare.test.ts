import { expect, test } from "bun:test";
import { type Table, tablesOf } from "../../../../src/store/spanner/ddl.ts";
import { compareSchema, type SchemaObject } from "../../../../src/store/spanner/inspect.ts";

const TABLES = { lockTable: "locktable", logTable: "logtable" };
const [LOCK, LOG] = tablesOf(TABLES) as [Table, Table];
const INDEX: SchemaObject = {
  owner: "Logtable_By_Time",
  column: null,
  type: "(Key ASC, timestamp DESC) of LogTable",
  takesNull: false,
  filledIn: false,
  takesCommitTimestamp: false,
  primaryKey: "",
};

/** The columns of a table that `schema apply` created. */
function made(table: Table): SchemaObject[] {
  return table.columns.map(({ name, definition }) => ({
    owner: table.name,
    column: name,
    type: definition.split(" ", 1)[0] as string,
    takesNull: !definition.endsWith("NOT NULL"),
    filledIn: false,
    takesCommitTimestamp: definition.includes("allow_commit_timestamp=true"),
    primaryKey: table.primaryKey.join(", "),
  }));
}

const changed = (table: Table, name: string, change: Partial<SchemaObject>) =>
  made(table).map((found) => (found.column === name ? { ...found, ...change } : found));

/** Compares one table. The others are correct. */
function compareTable(table: Table, found: readonly SchemaObject[]) {
  const other = made(table === LOCK ? LOG : LOCK);
  const { problems, missing } = compareSchema(TABLES, [...found, ...other, INDEX]);
  return { problems, missing };
}

const FINE = { problems: [], missing: [] };

test.each([
  [LOCK, "name", 1068, " NOT NULL"],
  [LOCK, "writer", 1024, ""],
  [LOG, "key", 4096, ""],
  [LOG, "id", 1042, ""],
  [LOG, "value", 2_097_152, ""],
  [LOG, "leader", 1024, ""],
])(
  "a text column may have a maximum length, but not below the longest text: %#",
  (table, name, least, end) => {
    const bounded = (length: number) =>
      compareTable(table, changed(table, name, { type: `STRING(${length})` }));
    expect(bounded(least)).toEqual(FINE);
    const { problems, missing } = bounded(least - 1);
    expect(missing).toEqual([]);
    expect(problems).toEqual([
      `column ${name} of ${table.name} is STRING(${least - 1}), which must be STRING(${least}) or more: run ALTER TABLE ${table.name} ALTER COLUMN ${name} STRING(MAX)${end}, or name another table with ${table.flag}`,
    ]);
  },
);

test("other programs' columns are accepted if rows can be written without them", () => {
  const other = { ...made(LOCK)[3], column: "note" } as SchemaObject;
  expect(compareTable(LOCK, [...made(LOCK), other])).toEqual(FINE);
  const filled = { ...other, takesNull: false, filledIn: true };
  expect(compareTable(LOCK, [...made(LOCK), filled])).toEqual(FINE);
  expect(compareTable(LOCK, [...made(LOCK), { ...other, takesNull: false }]).problems).toEqual([
    "column note of locktable is NOT NULL, and Hedgerow does not write it: give it a default, or name another table with --lock-table",
  ]);
});

test.each([
  ["as spindle v3 creates it", ["name", "token"]],
  ["with the columns that an older release has added", ["name", "token", "heartbeat", "writer"]],
])("a lock table with an owner is refused, and lacks nothing: %s", (_, names) => {
  const owner = { ...made(LOCK)[3], column: "Owner" } as SchemaObject;
  const others = made(LOCK).filter(({ column }) => names.includes(column ?? ""));
  expect(compareTable(LOCK, [...others, owner])).toEqual({
    problems: [expect.stringMatching(/spindle v3.*: stop .*DROP COLUMN Owner/)],
    missing: [],
  });
  expect(compareTable(LOG, [...made(LOG), { ...owner, owner: LOG.name }])).toEqual(FINE);
});

const withKey = (table: Table, primaryKey: string) =>
  made(table).map((column) => ({ ...column, primaryKey }));
test.each([
  ["column writer of locktable is INT64 ", LOCK, changed(LOCK, "writer", { type: "INT64" })],
  ["instead of TIMESTAMP", LOCK, changed(LOCK, "token", { type: "STRING(MAX)" })],
  ["heartbeat of locktable is NOT N", LOCK, changed(LOCK, "heartbeat", { takesNull: false })],
  ["primary key (name, writer) instead of", LOCK, withKey(LOCK, "name, writer")],
  ["primary key () instead of (name)", LOCK, withKey(LOCK, "")],
  ["primary key (id, key) instead of (key, id)", LOG, withKey(LOG, "id, key")],
])("a table of another kind is reported: %s", (problem, table, found) => {
  const { problems } = compareTable(table, found);
  expect(problems).toHaveLength(1);
  expect(problems[0]).toContain(problem);
  expect(problems[0]).toContain(`name another table with ${table.flag}`);
  expect(problems[0]).not.toMatch(/: drop/);
});

test("a missing index gets the table's name", () => {
  const found = [...made(LOCK), ...made(LOG).map((column) => ({ ...column, owner: "LogTable" }))];
  expect(compareSchema(TABLES, found)).toEqual({
    ...FINE,
    missingIndex: {
      what: "index LogTable_by_time",
      statement: "CREATE INDEX LogTable_by_time ON LogTable (key, timestamp DESC)",
    },
  });
  expect(compareSchema(TABLES, [...found, INDEX])).toEqual({ ...FINE, missingIndex: null });
});

test.each([
  [INDEX, "(key ASC, timestamp ASC) of LogTable", "INDEX"],
  [INDEX, "(key ASC, timestamp DESC) of others", "INDEX"],
  [INDEX, "(key ASC, timestamp DESC) of LogTable, without rows that have none", "INDEX"],
  [{ ...INDEX, column: "id" }, "a table", "TABLE"],
])("another object with the index's name is reported with the fix: %#", (object, is, kind) => {
  const index = { ...object, type: is };
  const { problems, missingIndex } = compareSchema(TABLES, [...made(LOCK), ...made(LOG), index]);
  expect(missingIndex).toBeNull();
  expect(problems).toEqual([
    `Logtable_By_Time is ${kind === "TABLE" ? "" : "an index on "}${is} instead of an index on (key, timestamp DESC) of logtable: run DROP ${kind} Logtable_By_Time if nobody needs it, or name another table with --log-table`,
  ]);
});
