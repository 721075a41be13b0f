import { expect, test } from "bun:test";
import { join } from "node:path";
import { testFolder } from "../../../kit/cli/process-kit.ts";
import { startProcess } from "../../../kit/cli/serve-kit.ts";
import { CASES } from "./node-http/cases.ts";

const RUNTIMES = [...(process.env.TEST_NODES ?? "node").split(":"), process.execPath];

test.each(RUNTIMES)("on %s all cases of the transport pass, and the process ends", async (path) => {
  const folder = await testFolder();
  const entrypoints = [join(import.meta.dir, "node-http/program.ts")];
  await Bun.build({ entrypoints, target: "node", outdir: folder, naming: "a.mjs" });
  const program = startProcess(["a.mjs"], folder, {}, [path]);
  expect(await program.ended(), program.stdout + program.stderr).toBe(0);
  expect(program.stdout.trim().split("\n")).toEqual(Object.keys(CASES));
});
