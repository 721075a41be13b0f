import { expect, test } from "bun:test";
import { PROGRAM, testFolder } from "../../kit/cli/process-kit.ts";
import { serve, startProcess } from "../../kit/cli/serve-kit.ts";

/** Sets the window's title, rings, clears the screen by a C1 control, deletes, and reverses the text. */
const ESCAPES = "a\u001b]0;title\u0007\u009b2J\u007f\u202eb";
const SHOWN = "a\\u001b]0;title\\u0007\\u009b2J\\u007f\\u202eb";

/** Runs a command on a terminal. Returns what the terminal has received. */
async function onTerminal(argv: readonly string[], cwd: string): Promise<string> {
  const chunks: Uint8Array[] = [];
  const closed = Promise.withResolvers<void>();
  const child = Bun.spawn([...PROGRAM, ...argv], {
    cwd,
    terminal: { data: (_, bytes) => void chunks.push(bytes), exit: () => closed.resolve() },
  });
  await Promise.all([child.exited, closed.promise]);
  child.terminal?.close();
  return Buffer.concat(chunks).toString();
}

test("a terminal gets control characters of keys, values and names as text; a pipe gets the exact data", async () => {
  const folder = await testFolder();
  const { url } = await serve(folder);
  const piped = async (argv: readonly string[], stdin = "") => {
    const command = startProcess([...argv, "--server", url], folder);
    command.child.stdin.write(stdin);
    await command.child.stdin.end();
    expect(await command.ended(), command.stderr).toBe(0);
    return command.stdout;
  };
  await piped(["put", "key", ESCAPES]);
  await piped(["spill", "write", "records", "--expiry", "10m"], `${ESCAPES}\n`);

  const commands = [
    ["get", ESCAPES],
    ["get", "key", "--json"],
    ["keys", ESCAPES],
    ["send", ESCAPES, "--json"],
    ["spill", "read", "records"],
  ];
  for (const argv of commands) {
    const received = await onTerminal([...argv, "--server", url], folder);
    expect(received, argv[0]).toContain(SHOWN);
    expect(received, argv[0]).toMatch(/^[ -~\r\n]+$/);
  }

  expect(await piped(["spill", "read", "records"])).toBe(`${ESCAPES}\n`);
  expect(JSON.parse(await piped(["get", "key", "--json"]))).toMatchObject([{ value: ESCAPES }]);
});
