// What `bun run verify` chooses for a changed path.
import { expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { root } from "../../../scripts/bun.ts";
import { chooseFor, testPatternsOf } from "../../../scripts/runner/choice.ts";
import { CI_CHECKS, ciParts } from "../../../scripts/runner/ci-run.ts";
import { FileUsers } from "../../../scripts/runner/file-users.ts";
import { allTestFiles, matchesAny } from "../../../scripts/runner/part.ts";
import { CHANGE_RULES, FILE_KIND_RULES, PAGE_RULE } from "../../change-rules.ts";
import { quickFiles } from "../../plan/ci.ts";
import { EXTENDED_ONLY } from "../../plan/extended.ts";

const all = allTestFiles();
const fileOf = (name: string) => `test/${name}.test.ts`;

test.each([
  // A changed path, a check and a test that it chooses, and a test that it leaves out.
  ["src/claims/locks/lock-queue.ts", "types", "process/locks", "process/schedules"],
  ["src/store/postgres/log.ts", "lint", "unit/node/postgres/round-trips", "process/sidecar"],
  ["src/actors/workers/worker-server.ts", "types", "process/worker-scopes", "process/locks"],
  [
    "src/actors/workers/slow-start.ts",
    "types",
    "simulation/scenarios/slow/worker-neighbors",
    "process/locks",
  ],
  ["clients/go/claim.go", "go", "interop/go-client", "interop/python-client"],
  ["clients/python/src/hedgerow/x.py", "python", "client-rules/python", "client-rules/go"],
  ["src/client/schedules/shared-waits.ts", "types", "interop/many-schedules", "process/ipv6"],
  ["clients/go/runrenewals.go", "go", "interop/many-schedules", "process/ipv6"],
  [
    "clients/python/src/hedgerow/_shared_runs/x.py",
    "python",
    "interop/many-schedules",
    "process/ipv6",
  ],
  ["clients/go/README.md", "format", "interop/go-client", "client-rules/go"],
  ["docs/guide/locks.md", "format", "repo/docs/locks", "repo/docs/spill"],
  ["docs/guide/sidecar.md", "format", "interop/go-client", "client-rules/go"],
  ["docs/reference/errors.md", "format", "interop/python-client", "interop/go-client"],
  ["docs/guide/spill.md", "format", "process/clients/clients", "process/ipv6"],
  ["examples/clients/tour.mjs", "lint", "unit/client/claim-ends", "process/ipv6"],
  ["src/store/postgres/schema/ddl.ts", "types", "process/releases/data", "process/sidecar"],
  ["README.md", "format", "repo/docs/readme", "interop/spill-trial"],
  ["proto/hedgerow/v1/peer.proto", "generated:go", "fuzz/peer-wire", "interop/client-trial"],
  ["test/process/ipv6.test.ts", "types", "process/ipv6", "process/locks"],
  ["test/kit/postgres/pooler.ts", "lint", "process/faults/postgres", "process/ipv6"],
  ["test/client-rules/runners/modes.py", "python", "client-rules/python", "process/ipv6"],
])("%s chooses the check %s and the test %s, but not %s", (path, check, chosen, leftOut) => {
  const { checks, tests } = chooseFor([path]);
  expect<readonly string[]>(checks).toContain(check);
  expect(all).toContain(fileOf(leftOut));
  expect([tests.has(fileOf(chosen)), tests.has(fileOf(leftOut))]).toEqual([true, false]);
});

test.each([
  "Dockerfile",
  "bun.lock",
  "src/new-folder/a.ts",
  "clients/rust/a.rs",
  "test/plan/ci.ts",
])("%s beside a known path chooses all of CI", (path) => {
  expect(chooseFor(["README.md", path])).toEqual({
    checks: CI_CHECKS,
    tests: new Set(all),
    unknownPaths: [path],
  });
});

test("a file of test/ that no test uses chooses all tests of the next folder that has some", () => {
  const { tests } = chooseFor(["test/fuzz/new-folder/input"]);
  expect(all.filter((file) => file.startsWith("test/fuzz/") && !tests.has(file))).toEqual([]);
});

test("each folder and file at the top of src has a rule with the quick tests", () => {
  const paths = readdirSync(`${root}/src`).map((name) =>
    name.endsWith(".ts") ? `src/${name}` : `src/${name}/a.ts`,
  );
  const hasRule = (path: string) =>
    CHANGE_RULES.some((rule) => rule.isQuick && matchesAny(rule.paths, path));
  expect(
    paths.filter((path) => !path.includes(".md") && !hasRule(path)),
    "add it to test/change-rules.ts",
  ).toEqual([]);
  expect(new Set(quickFiles()).isSubsetOf(chooseFor(["src/tls/a.ts"]).tests)).toBe(true);
});

test("each pattern of a rule selects a test of CI", () => {
  const inCi = all.filter((file) => !matchesAny(EXTENDED_ONLY, file));
  const patterns = new Set(
    [...CHANGE_RULES, ...FILE_KIND_RULES, PAGE_RULE].flatMap(testPatternsOf),
  );
  const unused = [...patterns]
    // A folder of src may have no unit tests of its own.
    .filter((pattern) => !/^test\/unit\/[\w-]+\/\*\*\/\*\.test/.test(pattern))
    .filter((pattern) => !inCi.some((file) => matchesAny([pattern], file)));
  expect(unused, "correct test/change-rules.ts").toEqual([]);
});

test("each pattern of a rule's paths matches a file", async () => {
  const files = await Array.fromAsync(
    new Bun.Glob("{bench,clients,deploy,docs,examples,lib,proto,src,test}/**").scan(root),
  );
  const patterns = [...CHANGE_RULES, ...FILE_KIND_RULES, PAGE_RULE].flatMap(({ paths }) => paths);
  expect(patterns.filter((pattern) => !files.some((file) => matchesAny([pattern], file)))).toEqual(
    [],
  );
});

test("the jobs of a choice have its files of CI, and no others", () => {
  const chosen = ["kit/ports", "fuzz/steps", "process/ipv6", "process/spill"].map(fileOf);
  const parts = ciParts(["lint"], (file) => chosen.includes(file));
  const lastWords = parts.flatMap(({ jobs }) => jobs.map(({ command }) => command.at(-1)));
  expect(lastWords).toEqual(["lint", ...chosen.slice(0, 3).map((file) => `./${file}`)]);
});

test("a test uses a file that its helper names, but not the files of a test that it names", () => {
  const users = new FileUsers(
    new Map([
      ["test/a/one.test.ts", 'import "./kit.ts";'],
      ["test/a/kit.ts", 'import "../../src/x.ts"; here("driver.py");'],
      ["test/b/two.test.ts", 'import "../../src/x.ts"; run("test/a/one.test.ts");'],
    ]),
  );
  expect(users.testsOf("test/a/driver.py")).toEqual(["test/a/one.test.ts"]);
  expect(users.directTestsOf("src/x.ts")).toEqual(["test/b/two.test.ts"]);
});
