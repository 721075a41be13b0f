import { expect, test } from "bun:test";
import { systemRuntime } from "../../../../../src/runtime/system.ts";
import { makeClient } from "../../../../../src/store/spanner/client.ts";
import { Connection } from "../../../../../src/store/spanner/connection.ts";
import { spannerLog } from "../../../../../src/store/spanner/log.ts";
import { freshDatabase } from "../../../../kit/spanner/database.ts";
import { describeWithEmulator } from "../../../../kit/spanner/rule.ts";

describeWithEmulator("pages of versions", () => {
  test("a version that is written during the read of a page does not hide another one", async () => {
    await using database = await freshDatabase();
    const { host, path } = database;
    await using stack = new AsyncDisposableStack();
    const runtime = systemRuntime();
    const client = await makeClient(host);
    const connection = new Connection({ client, database: path, runtime });
    stack.defer(() => connection.close());
    const open = (through: Connection) =>
      spannerLog(through, { lockTable: "locktable", logTable: "logtable" });
    const put = async (id: string) => {
      await open(connection).append([{ key: "k", id, value: "v", leader: "a:1" }], null);
    };
    await put("a");
    await put("b");

    let queries = 0;
    const interrupted = new Proxy(connection, {
      get(target, name) {
        if (name !== "query") return Reflect.get(target, name, target);
        return async (...call: Parameters<Connection["query"]>) => {
          const rows = await target.query(...call);
          if (++queries === 1) await put("c");
          return rows;
        };
      },
    });
    const size = { count: 10, bytes: 1e6 };
    const first = await open(interrupted).readPage("k", null, size);
    expect(first.entries.map(({ id }) => id)).toEqual(["c", "b"]);
    expect(first.more).toBe(true);
    const next = await open(connection).readPage("k", first.entries.at(-1) ?? null, size);
    expect(next.entries.map(({ id }) => id)).toEqual(["a"]);
    expect(next.more).toBe(false);
  });
});
