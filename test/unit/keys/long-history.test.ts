import { Database } from "bun:sqlite";
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { createClient } from "../../../src/client/index.ts";
import { systemRuntime } from "../../../src/runtime/system.ts";
import { openSqlite } from "../../../src/store/sqlite/open.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { RealNode } from "../../fuzz/kit/real-node.ts";

const VERSIONS = 20_000;
const newestFirst = Array.from({ length: VERSIONS }, (_, n) => `id-${VERSIONS - n}`);

async function fill(path: string): Promise<void> {
  const tables = { lockTable: "locktable", logTable: "logtable" };
  await (await openSqlite({ path, ...tables, runtime: systemRuntime() })).close();
  using database = new Database(path);
  database.run(
    `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${VERSIONS})
     INSERT INTO logtable (timestamp, key, id, value, leader)
     SELECT i, 'long', 'id-' || i, printf('%01024d', i), 'l:1' FROM n`,
  );
}

describe("a key with 20,000 versions of 1 KB", () => {
  let real: RealNode;
  beforeAll(async () => {
    real = await RealNode.start(fill);
  });
  afterAll(() => real[Symbol.asyncDispose]());
  const url = () => `http://${real.http.address}`;

  test("is read completely by the library", async () => {
    const entries = await real.node.get("long", { limit: -1 });
    expect(entries.map(({ id }) => id)).toEqual(newestFirst);
    const ids: string[] = [];
    for (let pageToken: string | null = ""; pageToken !== null;) {
      const page = await real.node.getPage("long", { limit: 5_001, pageToken });
      expect(page.entries.length).toBeLessThanOrEqual(1_000);
      ids.push(...page.entries.map(({ id }) => id));
      pageToken = page.nextPageToken;
    }
    expect(ids).toEqual(newestFirst.slice(0, 5_001));
  });

  test("is read completely by the command line", async () => {
    const argv = ["get", "long", "--limit", "-1", "--server", url(), "--timeout", "60s"];
    const { stdout, ...ended } = await cli(argv);
    expect(ended).toEqual({ code: 0, stderr: "" });
    const lines = stdout.trimEnd().split("\n").slice(1);
    expect(lines.map((line) => line.split(/ +/)[1])).toEqual(newestFirst);
    const { stdout: json } = await cli([...argv, "--json"]);
    expect(JSON.parse(json).map(({ id }: { id: string }) => id)).toEqual(newestFirst);
  });

  test("is read completely by the exported client", async () => {
    const client = createClient({ addresses: url(), timeoutMs: 60_000 });
    const { entries, nextPageToken } = await client.get({ key: "long", limit: -1n });
    expect(entries.map(({ id }) => id)).toEqual(newestFirst);
    expect(nextPageToken).toBeUndefined();
    const some = await client.get({ key: "long", limit: 1_500n });
    expect(some.entries.map(({ id }) => id)).toEqual(newestFirst.slice(0, 1_500));
  });

  const ask = async (body: object): Promise<Record<string, unknown>> => {
    const response = await fetch(`${url()}/hedgerow.v1.HedgerowService/Get`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ key: "long", limit: -1, ...body }),
    });
    return { ...((await response.json()) as object), status: response.status };
  };

  test("is too large for a client without support for pages, which gets the fix", async () => {
    const refused = await ask({});
    expect(refused.status).toBe(413);
    expect(refused.message).toContain("page_token");
    expect(await ask({ limit: 3 })).toEqual({ status: 200, entries: expect.any(Array) });
    expect(await ask({ pageToken: "" })).toMatchObject({ nextPageToken: expect.any(String) });
    expect(await ask({ pageToken: "x" })).toMatchObject({ status: 400, code: "invalid_argument" });
  });
});
