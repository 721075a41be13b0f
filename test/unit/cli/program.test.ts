import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { version } from "../../../package.json";
import { COMMANDS } from "../../../src/cli/commands.ts";
import { runProgram } from "../../../src/cli/program.ts";
import { MAX_KEY_BYTES, MAX_NAME_BYTES } from "../../../src/limits.ts";
import { cli, cliKit } from "../../kit/cli/cli-kit.ts";
import { PROGRAM } from "../../kit/cli/process-kit.ts";

const NAMES = Object.entries(COMMANDS).flatMap(([name, entry]) =>
  "commands" in entry
    ? [name, ...Object.keys(entry.commands).map((word) => `${name} ${word}`)]
    : [name],
);

test("--version and --help end with 0 and use stdout", async () => {
  for (const flag of ["--version", "-V"]) {
    expect(await cli([flag])).toEqual({ code: 0, stdout: `${version}\n`, stderr: "" });
  }
  for (const typed of ["--help", "-h", "help", "help serve", "help schema print"]) {
    const { code, stdout, stderr } = await cli(typed.split(" "));
    expect({ typed, code, stderr }).toEqual({ typed, code: 0, stderr: "" });
    expect(stdout).toStartWith("Usage: hedgerow ");
  }
});

test("the help of the program names every command", async () => {
  expect((await cli(["--help"])).stdout).toMatchSnapshot();
});

test.each(NAMES)("the help of %s", async (name) => {
  const { code, stdout } = await cli([...name.split(" "), "--help"]);
  expect(code).toBe(0);
  expect(stdout).toMatchSnapshot();
});

test.each([
  ["put", MAX_KEY_BYTES],
  ["owner", MAX_KEY_BYTES],
  ["lock", MAX_NAME_BYTES],
  ["semaphore acquire", MAX_NAME_BYTES],
])("the help of %s has the limit of the store: %i bytes", async (name, bytes) => {
  const { stdout } = await cli([...name.split(" "), "--help"]);
  expect(stdout).toContain(` 1 to ${bytes} bytes`);
});

test("a variable with an invalid value is named in the error", async () => {
  const { code, stderr } = await cli(["serve"], { HEDGEROW_TLS: "maybe" });
  const line = "hedgerow serve: HEDGEROW_TLS=maybe: give auto, files or none\n";
  expect([code, stderr]).toEqual([2, line]);
});

test.skipIf(!existsSync("/dev/full"))("output lost to a full disk gives exit code 1", async () => {
  const stdout = Bun.file("/dev/full");
  const child = Bun.spawn([...PROGRAM, "--help"], { stdout, stderr: "pipe" });
  expect(await new Response(child.stderr).text()).toStartWith("hedgerow: stdout: ENOSPC");
  expect(await child.exited).toBe(1);
});

test.each([
  ["the reader of the output ends first, as head does: exit code 0", null, 0],
  ["a signal interrupts the output: exit code 1", "SIGINT", 1],
] as const)("%s", async (_, signal, code) => {
  const { context, written, stop } = cliKit(["spill", "read", "records"]);
  stop.abort();
  expect(await runProgram({ ...context, stoppedBy: () => signal })).toBe(code);
  expect(written.stderr === "").toBe(code === 0);
});
