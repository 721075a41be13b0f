import { CString, dlopen, type Pointer, ptr, read, toArrayBuffer } from "bun:ffi";
import { constants } from "bun:sqlite";

// The part of bun:sqlite that Hedgerow uses, on a shared library of SQLite. Bun loads such a library only on macOS.

export { constants };

const STATEMENT = { args: ["ptr"], returns: "i32" } as const;
const { symbols: c } = dlopen(process.env.TEST_OLD_SQLITE ?? "libsqlite3.so.0", {
  sqlite3_open_v2: { args: ["buffer", "buffer", "i32", "ptr"], returns: "i32" },
  sqlite3_close_v2: { args: ["ptr"], returns: "i32" },
  sqlite3_errmsg: { args: ["ptr"], returns: "ptr" },
  sqlite3_extended_errcode: { args: ["ptr"], returns: "i32" },
  sqlite3_changes: { args: ["ptr"], returns: "i32" },
  sqlite3_get_autocommit: { args: ["ptr"], returns: "i32" },
  sqlite3_file_control: { args: ["ptr", "ptr", "i32", "buffer"], returns: "i32" },
  sqlite3_prepare_v2: { args: ["ptr", "buffer", "i32", "buffer", "ptr"], returns: "i32" },
  sqlite3_bind_null: { args: ["ptr", "i32"], returns: "i32" },
  sqlite3_bind_int64: { args: ["ptr", "i32", "i64"], returns: "i32" },
  sqlite3_bind_double: { args: ["ptr", "i32", "f64"], returns: "i32" },
  sqlite3_bind_text: { args: ["ptr", "i32", "buffer", "i32", "i64"], returns: "i32" },
  sqlite3_step: STATEMENT,
  sqlite3_reset: STATEMENT,
  sqlite3_finalize: STATEMENT,
  sqlite3_column_count: STATEMENT,
  sqlite3_column_name: { args: ["ptr", "i32"], returns: "ptr" },
  sqlite3_column_type: { args: ["ptr", "i32"], returns: "i32" },
  sqlite3_column_double: { args: ["ptr", "i32"], returns: "f64" },
  sqlite3_column_text: { args: ["ptr", "i32"], returns: "ptr" },
  sqlite3_column_bytes: { args: ["ptr", "i32"], returns: "i32" },
});

// Constants of sqlite3.h.
const OK = 0;
const ROW = 100;
const DONE = 101;
const TEXT = 3;
const NULL = 5;
const TRANSIENT = -1;

type Value = string | number | null;
type Row = Record<string, Value>;
type OpenMode = number | { readonly readonly?: boolean; readonly create?: boolean };

const cString = (text: string) => Buffer.from(`${text}\0`);

export class SQLiteError extends Error {
  readonly errno: number;

  constructor(database: Pointer) {
    super(String(new CString(c.sqlite3_errmsg(database) as Pointer)));
    this.errno = c.sqlite3_extended_errcode(database);
  }
}

export class Database implements Disposable {
  readonly #handle: Pointer;
  readonly #statements: Pointer[] = [];
  #isClosed = false;

  constructor(path = ":memory:", mode: OpenMode = {}) {
    const out = new BigUint64Array(1);
    const code = c.sqlite3_open_v2(cString(path), out, flagsOf(mode), null);
    this.#handle = read.ptr(ptr(out)) as Pointer;
    if (code !== OK) throw new SQLiteError(this.#handle);
    this.fileControl(constants.SQLITE_FCNTL_PERSIST_WAL, 1); // the default of Apple's build
  }

  get inTransaction(): boolean {
    return c.sqlite3_get_autocommit(this.#handle) === 0;
  }

  prepare(sql: string): Statement {
    const out = new BigUint64Array(1);
    if (c.sqlite3_prepare_v2(this.#handle, cString(sql), -1, out, null) !== OK)
      throw new SQLiteError(this.#handle);
    const statement = read.ptr(ptr(out)) as Pointer;
    this.#statements.push(statement);
    return new Statement(this.#handle, statement);
  }

  query(sql: string): Statement {
    return this.prepare(sql);
  }

  run(sql: string, values: readonly Value[] = []): { changes: number } {
    return this.prepare(sql).run(...values);
  }

  transaction<A extends unknown[], T>(
    work: (...given: A) => T,
  ): Record<"deferred" | "immediate", (...given: A) => T> {
    const begin =
      (kind: string) =>
      (...given: A) => {
        this.run(`BEGIN ${kind}`);
        try {
          const result = work(...given);
          this.run("COMMIT");
          return result;
        } finally {
          if (this.inTransaction) this.run("ROLLBACK");
        }
      };
    return { deferred: begin("DEFERRED"), immediate: begin("IMMEDIATE") };
  }

  fileControl(command: number, value: number | Int32Array): number {
    const argument = typeof value === "number" ? Int32Array.of(value) : value;
    return c.sqlite3_file_control(this.#handle, null, command, argument);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const statement of this.#statements) c.sqlite3_finalize(statement);
    c.sqlite3_close_v2(this.#handle);
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

function flagsOf(mode: OpenMode): number {
  if (typeof mode === "number") return mode;
  if (mode.readonly) return constants.SQLITE_OPEN_READONLY;
  return (
    constants.SQLITE_OPEN_READWRITE | (mode.create === false ? 0 : constants.SQLITE_OPEN_CREATE)
  );
}

class Statement {
  constructor(
    private readonly database: Pointer,
    private readonly handle: Pointer,
  ) {}

  all(...values: Value[]): Row[] {
    return [...this.iterate(...values)];
  }

  *iterate(...values: Value[]): Generator<Row, void> {
    for (const [i, value] of values.entries()) {
      if (this.#bind(i + 1, value) !== OK) throw new SQLiteError(this.database);
    }
    try {
      for (;;) {
        const code = c.sqlite3_step(this.handle);
        if (code === DONE) return;
        if (code !== ROW) throw new SQLiteError(this.database);
        yield this.#row();
      }
    } finally {
      c.sqlite3_reset(this.handle);
    }
  }

  get(...values: Value[]): Row | null {
    return this.all(...values)[0] ?? null;
  }

  run(...values: Value[]): { changes: number } {
    this.all(...values);
    return { changes: c.sqlite3_changes(this.database) };
  }

  #bind(index: number, value: Value): number {
    if (value === null) return c.sqlite3_bind_null(this.handle, index);
    if (typeof value === "string") {
      const bytes = cString(value);
      return c.sqlite3_bind_text(this.handle, index, bytes, bytes.length - 1, TRANSIENT);
    }
    return Number.isSafeInteger(value)
      ? c.sqlite3_bind_int64(this.handle, index, value)
      : c.sqlite3_bind_double(this.handle, index, value);
  }

  #row(): Row {
    const row: Row = {};
    for (let i = 0; i < c.sqlite3_column_count(this.handle); i++)
      row[String(new CString(c.sqlite3_column_name(this.handle, i) as Pointer))] = this.#value(i);
    return row;
  }

  #value(column: number): Value {
    const type = c.sqlite3_column_type(this.handle, column);
    if (type === NULL) return null;
    if (type !== TEXT) return c.sqlite3_column_double(this.handle, column);
    const text = c.sqlite3_column_text(this.handle, column) as Pointer;
    const length = c.sqlite3_column_bytes(this.handle, column);
    return length === 0 ? "" : Buffer.from(toArrayBuffer(text, 0, length)).toString();
  }
}
