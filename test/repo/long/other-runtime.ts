import { expect } from "bun:test";
import { join } from "node:path";
import { $ } from "bun";
import type { Environment } from "../../../scripts/runner/job.ts";
import { TEST_TIMEOUT_FLAGS } from "../../../scripts/runner/part.ts";

export const RUNTIME_TIMEOUT_MS = 1_200_000;

const ROOT = join(import.meta.dir, "../../..");

/** The entries of a variable that `bun run accept runtimes` sets. */
export function runtimesIn(variable: string): string[] {
  const value = process.env[variable];
  if (!value) throw new Error(`${variable} is not set: use bun run accept runtimes`);
  return value.split(":");
}

/** Runs the test files in a process whose variables choose the runtime. None of their tests may fail or be skipped. */
export async function expectPassOn(
  runtime: string,
  env: Environment,
  files: readonly string[],
): Promise<void> {
  const paths = files.map((file) => `./test/${file}.test.ts`);
  for (const path of paths) expect(await Bun.file(join(ROOT, path)).exists(), path).toBe(true);
  const tested =
    await $`${process.execPath} test ${TEST_TIMEOUT_FLAGS} --only-failures ${paths} 2>&1`
      .cwd(ROOT)
      .env({ ...process.env, NO_COLOR: "1", ...env })
      .nothrow()
      .quiet();
  const output = tested.text();
  expect(tested.exitCode, output).toBe(0);
  expect(output).not.toMatch(/^ *\d+ (skip|todo)$/m);
  console.log(`${runtime}: ${/^Ran .*/m.exec(output)}`);
}
