import { expect, test } from "bun:test";
import type { Finding } from "../../../../../src/observe/finding.ts";
import { ddlStatements } from "../../../../../src/store/spanner/ddl.ts";
import { freshDatabase, GO_SYSTEM_TABLES } from "../../../../kit/spanner/database.ts";
import { describeWithEmulator } from "../../../../kit/spanner/rule.ts";
import { cliOn } from "../../../../kit/spanner/with-host.ts";

const LISTENERS = ["--http-addr", "127.0.0.1:0", "--peer-addr", "127.0.0.1:0"];

async function doctor(host: string, path: string) {
  const argv = ["doctor", "--json", "--store", `spanner:${path}`, ...LISTENERS];
  const { code, stdout } = await cliOn(host, ...argv);
  const findings = JSON.parse(stdout) as Finding[];
  return {
    code,
    failed: findings.filter(({ ok }) => !ok).map(({ check }) => check),
    says: new Map(findings.map(({ check, says }) => [check, says])),
  };
}

describeWithEmulator("doctor", () => {
  test("a complete database passes", async () => {
    await using database = await freshDatabase(
      ddlStatements({ lockTable: "locktable", logTable: "logtable" }),
    );
    const { host, path } = database;
    const { code, failed, says } = await doctor(host, path);
    expect({ code, failed }).toEqual({ code: 0, failed: [] });
    expect([...says.keys()].slice(0, 5)).toEqual([
      ...["emulator", "store", "database clock", "schema", "permissions"],
    ]);
    expect(says.get("emulator")).toBe(`${host}, by SPANNER_EMULATOR_HOST`);
    expect(says.get("store")).toMatch(new RegExp(`^spanner:${path} answers in \\d+ ms$`));
    expect(says.get("database clock")).toMatch(/^\d+ ms from this machine's$/);
    expect(says.get("schema")).toBe("nothing is missing");
    expect(says.get("permissions")).toBe("the emulator has none");
    expect(says.get("peers")).toBe("no other node is known");
  });

  const APPLY = "run hedgerow schema apply --store spanner:";
  const OTHER = "CREATE TABLE locktable (name STRING(MAX), token INT64) PRIMARY KEY (name)";
  test.each([
    [
      `complete; index logtable_by_time would make get faster: when no Go node runs, ${APPLY}`,
      GO_SYSTEM_TABLES,
    ],
    [`the database has no table locktable and no table logtable: ${APPLY}`, []],
    ["column token of locktable is INT64 instead of TIMESTAMP: ", [OTHER]],
  ])(
    "an incomplete schema is reported, and the other checks continue: %s",
    async (says, tables) => {
      await using database = await freshDatabase(tables);
      const found = await doctor(database.host, database.path);
      expect(found.says.get("schema")).toStartWith(says);
      const failed = tables === GO_SYSTEM_TABLES ? [] : ["schema"];
      expect(found).toMatchObject({ code: failed.length, failed });
    },
  );
});
