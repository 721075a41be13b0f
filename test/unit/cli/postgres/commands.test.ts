import { SQL } from "bun";
import { expect, test } from "bun:test";
import { atEnd } from "../../../kit/at-end.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../../kit/postgres/server.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";

const SECRET = "postgres://somebody:hunter2@127.0.0.1:1/shop";

test("no error shows user, password or parameters", async () => {
  const errors = await Promise.all([
    cli(["schema", "apply", "--store", SECRET, "--timeout", "1s"]),
    cli(["schema", "apply", "--store", `${SECRET}?no_such=3`]),
    cli(["schema", "apply", "--store", "postgres://somebody:hunter2/x@127.0.0.1/shop"]),
    cli(["schema", "apply"], { HEDGEROW_STORE: `${SECRET}?sslmode=no` }),
    cli(["backup", "/nowhere/x.db", "--store", SECRET]),
    cli(["doctor", "--store", SECRET]),
    cli(["doctor", "--store", SECRET.replace("postgres", "POSTGRES")]),
    cli(["doctor", "--store", SECRET.replace("postgres", "jdbc:postgresql")]),
    cli(["serve", "--otlp-endpoint", SECRET]),
    cli(["serve", "--on-send", "http://somebody:hunter2@127.0.0.1:1/x"]),
    cli(["status", "--server", "http://somebody:hunter2@127.0.0.1:1"]),
  ]);
  for (const { code, stdout, stderr } of errors) {
    expect(code).toBeGreaterThan(0);
    expect(stdout + stderr).not.toMatch(/somebody|hunter2/);
  }
  expect(errors[1]?.stderr).toStartWith(
    "hedgerow schema apply: --store postgres://...: parameter no_such is not supported: remove it",
  );
  expect(errors[3]?.stderr).toContain("HEDGEROW_STORE=postgres://...: sslmode must be one of");
});

describeWithPostgres("with a server", () => {
  test.each(["schema apply", "schema upgrade", "ca rotate", "shards set 3"])(
    "%s refuses a variable that guards only psql",
    async (words) => {
      const { url } = await sharedPostgres();
      process.env.PGGSSENCMODE = "require";
      atEnd(() => delete process.env.PGGSSENCMODE);
      const { stderr } = await cli(words.split(" "), {
        HEDGEROW_STORE: url,
        HEDGEROW_LOCK_TABLE: "guarded_lock",
        HEDGEROW_LOG_TABLE: "guarded_log",
      });
      expect(stderr).toContain(": PGGSSENCMODE guards psql's connections, but a node cannot");
    },
  );

  test("schema apply creates missing tables once, and doctor checks them", async () => {
    const { url } = await sharedPostgres();
    const flags = ["--store", url, "--lock-table", "applied_lock", "--log-table", "applied_log"];
    const before = await cli(["doctor", ...flags]);
    expect(before.stdout).toContain(
      "has no applied_lock, applied_lock_last, applied_log_keys, applied_log yet",
    );
    expect(await cli(["schema", "apply", ...flags])).toMatchObject({
      code: 0,
      stdout: `added table applied_lock\nadded table applied_lock_last\nadded table applied_log_keys\nadded table applied_log\nchanged postgres://127.0.0.1:${new URL(url).port}/postgres\n`,
    });
    const again = await cli(["schema", "apply", ...flags]);
    expect(again.stdout).toStartWith("nothing is missing in postgres://127.0.0.1:");
    const after = await cli(["doctor", ...flags]);
    expect(after.stdout).toMatch(
      /ok +store +postgres:\/\/127\.0\.0\.1:\d+\/postgres answers in \d+ ms/,
    );
    expect(after.stdout).toContain("cannot confirm synchronous ones");
  });

  test("doctor names the rights on the tables that the user lacks", async () => {
    const { url } = await sharedPostgres();
    const flags = ["--lock-table", "rights_lock", "--log-table", "rights_log"];
    await cli(["schema", "apply", "--store", url, ...flags]);
    await using sql = new SQL(url);
    await sql.unsafe(`CREATE ROLE clerk LOGIN; GRANT SELECT ON rights_lock, rights_lock_last TO clerk;
      GRANT SELECT, INSERT, UPDATE, DELETE ON rights_log, rights_log_keys TO clerk`);
    const asClerk = url.replace(/\/\/[^@/]*@?/, "//clerk@");
    const { stdout, code } = await cli(["doctor", "--store", asClerk, ...flags]);
    expect(code).toBe(1);
    expect(stdout).toMatch(
      /FAIL +rights +this user lacks INSERT, UPDATE, DELETE on rights_lock, rights_lock_last: as the owner, run GRANT SELECT, INSERT, UPDATE, DELETE ON public.rights_lock, public.rights_lock_last TO clerk/,
    );
  });
});
