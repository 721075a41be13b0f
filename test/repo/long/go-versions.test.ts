// The Go client's tests on each release of Go in TEST_GO_TOOLCHAINS.
import { expect, test } from "bun:test";
import { $ } from "bun";
import { expectPassOn, RUNTIME_TIMEOUT_MS, runtimesIn } from "./other-runtime.ts";

test.each(runtimesIn("TEST_GO_TOOLCHAINS"))(
  "the Go client's tests pass on %s",
  async (GOTOOLCHAIN) => {
    expect(await $`env GOTOOLCHAIN=${GOTOOLCHAIN} go version`.text()).toContain(` ${GOTOOLCHAIN} `);
    // The runner of the rules needs testing/synctest of Go 1.25.
    const rules = GOTOOLCHAIN.startsWith("go1.24.") ? [] : ["client-rules/go"];
    await expectPassOn(GOTOOLCHAIN, { GOTOOLCHAIN }, ["interop/go-client", ...rules]);
  },
  RUNTIME_TIMEOUT_MS,
);
