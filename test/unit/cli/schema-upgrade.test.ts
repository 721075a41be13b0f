import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { join } from "node:path";
import { lockRowName } from "../../../src/lease/row-name.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { systemRuntime } from "../../../src/runtime/system.ts";
import { createTables } from "../../../src/store/sqlite/schema.ts";
import { checkStore } from "../../../src/cli/doctor/store.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { expectCode } from "../../kit/errors.ts";
import { start } from "../../kit/started.ts";

const TABLES = { lockTable: "locktable", logTable: "logtable" };

/** Creates a file with tables, runs statements on them, and creates what is missing then. Returns its URL. */
async function createFile(...statements: string[]): Promise<string> {
  const path = join(await temporaryFolder(), "hedgerow.db");
  using database = new Database(path);
  createTables(database, TABLES);
  for (const statement of statements) database.run(statement);
  createTables(database, TABLES);
  return `sqlite:${path}`;
}

const WITHOUT_SETTING = "DELETE FROM locktable";

async function formatByDoctor(spec: string): Promise<string | undefined> {
  const question = { ...TABLES, spec, lockName: "a", leaseMs: null };
  const { findings } = await checkStore(question, systemRuntime());
  const finding = findings.find(({ check }) => check === "log format");
  return finding?.ok === false ? `failed: ${finding.says}` : finding?.says;
}

test("new tables have format 2, but a new lock table beside an existing log does not", async () => {
  expect(await formatByDoctor(await createFile())).toBe("2, with deletes, expiry and transactions");
  expect(await formatByDoctor(await createFile("DROP TABLE locktable"))).toBe(
    "1; the first node that starts upgrades it",
  );
});

test("on tables of two clusters a node and doctor name schema upgrade, which raises the format and can be repeated", async () => {
  const locks = `INSERT INTO locktable (name, token) VALUES ('${lockRowName("a")}', 1), ('${lockRowName("b")}', 1)`;
  const store = await createFile(WITHOUT_SETTING, locks);
  expect(await formatByDoctor(store)).toMatch(/^failed: .* run `hedgerow schema upgrade`$/);
  const startNode = () =>
    start({ store, lockName: "a", address: "127.0.0.1:0", logger: silentLogger });
  const { message } = await expectCode(startNode(), "store_failed");
  expect(message).toMatch(/the cluster "b".* run `hedgerow schema upgrade`$/);
  const argv = ["schema", "upgrade", "--store", store];
  const stdout = `the log in ${store} has format 2\n`;
  expect(await cli(argv)).toEqual({ code: 0, stdout, stderr: "" });
  expect(await formatByDoctor(store)).toStartWith("2,");
  const again = await cli([...argv, "--json"]);
  expect(JSON.parse(again.stdout)).toEqual({ format: 2, noGoReaders: false });
  await startNode();
});

test.each([
  ["--no-go-readers", "no Go program reads SQLite: drop --no-go-readers"],
  ["--log-table=", "there is no log to upgrade: give a --log-table"],
])("schema upgrade %s on SQLite is refused, and changes nothing", async (flag, message) => {
  const store = await createFile(WITHOUT_SETTING);
  const stderr = `hedgerow schema upgrade: ${message}\n`;
  const result = await cli(["schema", "upgrade", "--store", store, flag]);
  expect(result).toEqual({ code: 2, stdout: "", stderr });
  expect(await formatByDoctor(store)).toStartWith("1;");
});
