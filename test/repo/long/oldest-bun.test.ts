import { expect, test } from "bun:test";
import { join } from "node:path";
import { $ } from "bun";

const ROOT = join(import.meta.dir, "../../..");

test("all quick tests pass on the oldest Bun that the library supports", async () => {
  // `bun run` would start the Bun of node_modules.
  const tested = await $`npx -y bun@1.4.5 scripts/test.ts quick --only-failures 2>&1`
    .cwd(ROOT)
    .env({ ...process.env, HEDGEROW_LONG: "0", NO_COLOR: "1" })
    .nothrow()
    .quiet();
  expect(tested.text()).toContain("bun test v1.4.5");
  expect(tested.exitCode, tested.text()).toBe(0);
}, 1_200_000);
