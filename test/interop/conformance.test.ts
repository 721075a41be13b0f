// Connect's conformance suite (github.com/connectrpc/conformance) tests the listeners and the client's transport. In
// conformance/, NAME.yaml lists the features of each, NAME.exceptions the cases that fail, and NAME.flaky those that sometimes
// fail, with the reasons.
import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";

const folder = join(import.meta.dir, "conformance");
const TIMEOUT_MS = 600_000;

test.each([
  ["server", "client-listeners", "server.ts", "client"],
  ["server", "peer-listener", "server.ts", "peer"],
  ["client", "exported-transport", "client.ts", "exported"],
])(
  "the suite finds no problem as a %s: %s",
  async (mode, name, program, argument) => {
    const flaky = join(folder, `${name}.flaky`);
    const child = Bun.spawn(
      [
        "connectconformance",
        ...["--mode", mode, "--conf", join(folder, `${name}.yaml`)],
        ...["--known-failing", `@${join(folder, `${name}.exceptions`)}`],
        ...(existsSync(flaky) ? ["--known-flaky", `@${flaky}`] : []),
        ...["--", process.execPath, join(folder, program), argument],
      ],
      { stdout: "pipe", stderr: "inherit", timeout: TIMEOUT_MS },
    );
    const output = await new Response(child.stdout).text();
    expect(output.split("\n").filter((line) => line.startsWith("FAILED"))).toEqual([]);
    expect(output).toMatch(/^\d{3,} passed, 0 failed$/m);
    expect(await child.exited).toBe(0);
  },
  TIMEOUT_MS,
);
