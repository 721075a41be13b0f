// The Python client's tests on each interpreter in TEST_PYTHONS.
import { test } from "bun:test";
import { $ } from "bun";
import { expectPassOn, RUNTIME_TIMEOUT_MS, runtimesIn } from "./other-runtime.ts";

for (const TEST_PYTHON of runtimesIn("TEST_PYTHONS")) {
  const [version = ""] = (await $`${TEST_PYTHON} -VV`.text()).split(/ [|(]/);
  test(
    `the Python client's tests pass on ${version}`,
    () => expectPassOn(version, { TEST_PYTHON }, ["interop/python-client", "client-rules/python"]),
    RUNTIME_TIMEOUT_MS,
  );
}
