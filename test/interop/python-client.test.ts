// clients/python: its own tests, against real nodes. Each result of pytest becomes a test here.
import { expect, test } from "bun:test";
import { $ } from "bun";
import { PYTHON_TOOL } from "../kit/python.ts";

const pytest = await $`${PYTHON_TOOL} pytest -rpfEsxX --tb=short 2>&1`.nothrow().quiet();
const report = pytest.text();
const results = [...report.matchAll(/^(PASSED|FAILED|ERROR|SKIPPED|XFAIL|XPASS) (.*)/gm)];

test("pytest finds no failure", () => {
  expect(pytest.exitCode, report.replace(/^PASSED .*\n/gm, "")).toBe(0);
  expect(results).not.toBeEmpty();
});

for (const [, outcome, name = ""] of results) test(name, () => expect(outcome).toBe("PASSED"));
