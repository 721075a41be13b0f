import { describe, expect, test } from "bun:test";
import type { Finding } from "../../../../../src/observe/finding.ts";
import { NODE_PERMISSIONS } from "../../../../../src/store/spanner/doctor.ts";
import { freePort } from "../../../../kit/ports.ts";
import {
  type Answers,
  EMPTY_DATABASE,
  fakeGoogle,
  METHODS,
  operation,
  row,
  text,
} from "../../../../kit/spanner/fake-google.ts";
import { cliOn } from "../../../../kit/spanner/with-host.ts";

const PATH = "projects/p/instances/ii/databases/dd";
const STORE = ["--store", `spanner:${PATH}`];
const NOT_FOUND = { code: 5, missing: "Database" };
const PERMISSION_DENIED = { code: 7 };
const UNAVAILABLE = { code: 14 };
const UNAUTHENTICATED = { code: 16 };

const granting = (...permissions: string[]) =>
  Buffer.concat(permissions.map((name) => text(1, name)));

/** Runs `doctor`. Returns its findings by the names of the checks. */
async function doctor(answers: Answers) {
  await using google = await fakeGoogle({ ...EMPTY_DATABASE, ...answers });
  const argv = ["doctor", ...STORE, "--json", "--http-addr", "127.0.0.1:0"];
  const { stdout } = await cliOn(google.host, ...argv, "--peer-addr", "127.0.0.1:0");
  const findings = JSON.parse(stdout) as Finding[];
  return new Map(findings.map(({ check, ok, says }) => [check, `${ok ? "ok" : "FAIL"} ${says}`]));
}

async function apply(answers: Answers, ...flags: string[]) {
  await using google = await fakeGoogle({ ...EMPTY_DATABASE, ...answers });
  const ran = await cliOn(google.host, "schema", "apply", ...STORE, ...flags);
  expect(ran.stderr.match(/\n/g)?.length ?? 0).toBe(ran.code === 0 ? 0 : 1);
  return { ...ran, calls: google.calls };
}

describe("doctor", () => {
  const clockAhead = (seconds: number): Answers => ({
    [METHODS.executeSql]: () => row(new Date(Date.now() + seconds * 1_000).toISOString()),
  });
  test.each([
    [0, /^ok \d+ ms from this machine's$/],
    [
      3_600,
      /^FAIL this machine's clock is 3(600|599)\.\d s behind the database's: set the clock, /,
    ],
    [-60, /^FAIL this machine's clock is 60\.\d s ahead of the database's: /],
  ])("reports that the database's clock is %d s ahead", async (seconds, expected) => {
    expect((await doctor(clockAhead(seconds))).get("database clock")).toMatch(expected);
  });

  test("names missing permissions, and the role that includes them", async () => {
    const found = async (permissions: readonly string[]) => {
      const answers = { [METHODS.testIamPermissions]: () => granting(...permissions) };
      return (await doctor({ ...clockAhead(0), ...answers })).get("permissions");
    };
    expect(await found(NODE_PERMISSIONS)).toBe("ok all that a node needs");
    expect(await found(NODE_PERMISSIONS.filter((name) => !name.endsWith("write")))).toBe(
      "FAIL this account lacks spanner.databases.write: grant it roles/spanner.databaseUser on the database",
    );
  });

  test.each([
    [PERMISSION_DENIED, "grant it roles/spanner.databaseUser"],
    [UNAUTHENTICATED, "gcloud auth application-default login"],
    [NOT_FOUND, "hedgerow schema apply"],
    [UNAVAILABLE, "cannot be reached"],
  ])(
    "ends its checks of the database after the error %p, and names the fix",
    async (refusal, fix) => {
      const found = await doctor({ [METHODS.createSession]: () => refusal });
      expect(found.get("store")).toStartWith(`FAIL spanner:${PATH}`);
      expect(found.get("store")).toContain(fix);
      expect(found.has("schema")).toBe(false);
      expect(found.has("wall clock")).toBe(true);
    },
  );
});

test("a refused connection is reported in one line", async () => {
  const host = `127.0.0.1:${freePort()}`;
  const listeners = ["--http-addr", "127.0.0.1:0", "--peer-addr", `127.0.0.1:${freePort()}`];
  for (const argv of [
    ["schema", "apply"],
    ["serve", ...listeners],
  ]) {
    const { code, stderr } = await cliOn(host, ...argv, ...STORE);
    expect(code).toBe(1);
    expect(stderr).toEndWith(
      `spanner:${PATH} cannot be reached at ${host}: start the emulator there, or fix or unset SPANNER_EMULATOR_HOST (unavailable)\n`,
    );
    expect(stderr.match(/\n/g)).toHaveLength(1);
    expect(stderr).not.toContain("schema apply: schema apply:");
  }
});

test.each(["localhost", "http://localhost:9010", "localhost:0", "localhost:99999", "a b:1"])(
  "an emulator address of %p is a usage error",
  async (host) => {
    for (const argv of [["schema", "apply"], ["doctor"]]) {
      const { code, stderr } = await cliOn(host, ...argv, ...STORE);
      expect({ code, stderr }).toEqual({
        code: 2,
        stderr: `hedgerow ${argv.join(" ")}: SPANNER_EMULATOR_HOST ${JSON.stringify(host)}: give host:port, as in 127.0.0.1:9010\n`,
      });
    }
  },
);

describe("schema apply", () => {
  test("waits for operations that Spanner continues, also while their state is unknown", async () => {
    const states = [operation("running"), UNAVAILABLE];
    const ran = await apply({
      [METHODS.updateDatabaseDdl]: () => operation("running"),
      [METHODS.getOperation]: (call) => states[call] ?? operation("done"),
      // New tables get the setting of their format.
      [METHODS.read]: () => new Uint8Array(),
      [METHODS.commit]: () => new Uint8Array(),
    });
    expect(ran).toMatchObject({ code: 0, stderr: "" });
    expect(ran.stdout).toStartWith("added table locktable\n");
  });

  test("reports an operation that failed after its start", async () => {
    const ran = await apply({
      [METHODS.updateDatabaseDdl]: () => operation("running"),
      [METHODS.getOperation]: () => operation(9),
    });
    expect(ran).toMatchObject({ code: 1, stdout: "" });
    expect(ran.stderr).toStartWith(`hedgerow schema apply: spanner:${PATH}: the work failed: `);
  });

  test("ends by its deadline, and says that Spanner continues", async () => {
    const ran = await apply(
      {
        [METHODS.updateDatabaseDdl]: () => operation("running"),
        [METHODS.getOperation]: () => operation("running"),
      },
      ...["--timeout", "5s"],
    );
    expect(ran.code).toBe(1);
    expect(ran.stderr).toContain(
      "not done within 5000 ms, but Spanner continues the work: run schema apply again later",
    );
  });

  test("ends by its deadline without a response", async () => {
    for (const method of [METHODS.createSession, METHODS.executeSql, METHODS.updateDatabaseDdl]) {
      const ran = await apply({ [method]: () => "never" }, "--timeout", "1s");
      expect(ran.code).toBe(1);
      expect(ran.stderr).toContain("not done within 1000 ms");
    }
  });

  test("without permission to create a database it names the role", async () => {
    const ran = await apply({
      [METHODS.createSession]: () => NOT_FOUND,
      [METHODS.createDatabase]: () => PERMISSION_DENIED,
    });
    expect(ran).toMatchObject({
      code: 1,
      stderr: `hedgerow schema apply: this account may not create spanner:${PATH}: grant it roles/spanner.databaseAdmin on the instance ii, or create the database by other means (store_failed)\n`,
    });
  });

  test("without permission to create tables it names the role", async () => {
    const ran = await apply({ [METHODS.updateDatabaseDdl]: () => PERMISSION_DENIED });
    expect(ran.code).toBe(1);
    expect(ran.stderr).toContain("grant it roles/spanner.databaseUser");
  });
});
