import { expect } from "bun:test";
import { join } from "node:path";
import { STEPPED_TEST_TIMEOUT_MS } from "../simulation/timeout.ts";
import { test } from "./kit/rounds.ts";

// These tests measure the memory of their process, so each file has a process of its own. Run one with
// `bun test ./test/fuzz/alone/sockets.ts`.

for (const name of ["sockets", "stream-sockets", "grpc"]) {
  test(name, async () => {
    const { exited, stdout, stderr } = Bun.spawn(
      [
        process.execPath,
        "test",
        `--timeout=${STEPPED_TEST_TIMEOUT_MS}`,
        join(import.meta.dir, `alone/${name}.ts`),
      ],
      { stdout: "pipe", stderr: "pipe" },
    );
    const output = await Promise.all([new Response(stdout).text(), new Response(stderr).text()]);
    expect(await exited, output.join("\n")).toBe(0);
    expect(output[1]).toMatch(/^ [1-9]\d* pass$/m);
  });
}
