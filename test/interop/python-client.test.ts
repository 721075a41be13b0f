// clients/python: its own tests, against real nodes. Each result of pytest becomes a test here.
import { expect, test } from "bun:test";
import { $ } from "bun";
import { isFreeThreaded } from "../../scripts/python-environment.ts";
import { PYTHON_TOOL } from "../kit/python.ts";

/** Free-threaded Python has no wheels of these packages. */
const selection = isFreeThreaded() ? ["-k", "not gevent and not grpcio"] : [];
const pytest = await $`${PYTHON_TOOL} pytest ${selection} -rpfEsxX --tb=short 2>&1`
  .nothrow()
  .quiet();
const report = pytest.text();
const results = [...report.matchAll(/^(PASSED|FAILED|ERROR|SKIPPED|XFAIL|XPASS) (.*)/gm)];

test("pytest finds no failure", () => {
  expect(pytest.exitCode, report.replace(/^PASSED .*\n/gm, "")).toBe(0);
  expect(results).not.toBeEmpty();
});

for (const [, outcome, name = ""] of results) test(name, () => expect(outcome).toBe("PASSED"));
