// The program under the settings with which systemd and shells confine a service.
import { expect, test } from "bun:test";
import { PROGRAM, testFolder } from "../kit/cli/process-kit.ts";
import { startProcess } from "../kit/cli/serve-kit.ts";
import { describeUnless, missingTools } from "../kit/root.ts";

/** Runs `serve` after a shell's line, and expects that it fails with one line that has this text. */
async function expectRefusal(shell: readonly string[], line: string, text: string): Promise<void> {
  const words = [
    "-c",
    `${line} && exec "$@"`,
    "sh",
    ...PROGRAM,
    "serve",
    "--http-addr",
    "127.0.0.1:0",
  ];
  const node = startProcess(words, await testFolder(), {}, shell);
  expect(await node.ended(), node.stderr).toBe(1);
  expect(node.stderr).toMatch(/^hedgerow: .* \(not_supported\)\n$/);
  expect(node.stderr).toContain(text);
}

test.each([
  ["ulimit -d 1000000", "ulimit -d, or systemd's LimitDATA"],
  ["ulimit -v 2000000", "ulimit -v, or systemd's LimitAS"],
  // The runtime does the same if it gets no executable memory. Only Linux 6.3 could deny that without a filter.
  ["export BUN_JSC_useJIT=0", "MemoryDenyWriteExecute=no"],
])("after `%s` one line names the setting", (line, text) => expectRefusal(["sh"], line, text));

describeUnless(missingTools("unshare"), "with a part of /proc", () => {
  test.each([
    ["mount -t proc -o subset=pid proc /proc", "ProcSubset=all"],
    ["mount -t tmpfs none /proc", "mount /proc"],
  ])("after `%s` one line names the setting", (line, text) =>
    expectRefusal(["unshare", "--mount", "sh"], line, text),
  );
});
