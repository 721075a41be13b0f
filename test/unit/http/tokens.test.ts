import { afterEach, beforeEach, describe, expect, test } from "bun:test";
import { chmod, mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openTokenFile, RELOAD_TOKENS_MS } from "../../../src/http/access/token-file.ts";
import { parseTokens, tokensOf } from "../../../src/http/access/tokens.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { RecordingLogger } from "../../kit/rpc/nodes.ts";
import { until } from "../../kit/wait.ts";

const A = "a".repeat(16);
const B = "B-._~+/0123456789==";
const LONG = "c".repeat(20);

test("tokens have the permissions of their lines; other tokens have none", () => {
  const tokens = tokensOf(parseTokens(`# for the web\r\nrw ${A}\r\n\n  ro\t${B}  \n`, "--f x"));
  const permissions = [A, B, A.slice(1), `${A}a`, ""].map(tokens.permissionOf);
  expect(permissions).toEqual(["write", "read", null, null, null]);
});

test("words may have any case, tokens may have quotes, and files may come from any system", () => {
  for (const text of [`RO "${A}"`, `Ro\t'${A}'\r`, `# a\rro ${A}\r`])
    expect(parseTokens(text, "--f x")).toEqual([{ token: A, permission: "read" }]);
});

test.each([
  ["", "--f x lists no token: give rw TOKEN"],
  ["# nothing\n", "--f x lists no token: give rw TOKEN"],
  [`${A}\n`, "--f x line 1: give rw TOKEN or ro TOKEN, "],
  [`rw ${A}\nwr ${B}`, "--f x line 2: give rw TOKEN or ro TOKEN, "],
  [`rw ${A} ${B}`, "--f x line 1: give rw TOKEN or ro TOKEN, "],
  [`rw ${A}ä`, "--f x line 1: give rw TOKEN or ro TOKEN, "],
  [`constructor ${A}`, "--f x line 1: give rw TOKEN or ro TOKEN, "],
  [`\nrw ${A.slice(1)}`, "--f x line 2: the token has fewer than 16 characters: "],
  [`rw ${A}\nro ${A}`, "--f x line 2: the token is a duplicate: "],
  [Array.from({ length: 257 }, (_, i) => `rw ${A}${i}`).join("\n"), "--f x lists 257 tokens: "],
])("for the invalid file %p the error names line and fix, but no token", (text, message) => {
  let thrown = "";
  try {
    parseTokens(text, "--f x");
  } catch (error) {
    thrown = (error as Error).message;
  }
  expect(thrown).toStartWith(message);
  expect(thrown).not.toContain(A.slice(1));
});

describe("a token file", () => {
  let folder = "";
  let path = "";
  let clock: ManualClock;
  let logger: RecordingLogger;
  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), "hedgerow-tokens-"));
    path = join(folder, "tokens");
    clock = new ManualClock();
    logger = new RecordingLogger();
  });
  afterEach(() => rm(folder, { recursive: true }));

  /** Replaces the file by another one, as Kubernetes does. */
  async function write(text: string, mode = 0o640): Promise<void> {
    await writeFile(`${path}.new`, text);
    await chmod(`${path}.new`, mode);
    await rename(`${path}.new`, path);
  }

  /** Lets the node read the file for so many milliseconds. */
  async function reload(ms = RELOAD_TOKENS_MS): Promise<void> {
    for (let passed = 0; passed < ms; passed += 500) {
      clock.pass(500);
      await until("the file is read", () => clock.timers.size === 1);
    }
  }

  test("is read again: added and removed tokens take effect", async () => {
    await write(`rw ${A}\n`);
    const tokens = await openTokenFile(path, { clock, logger });
    await write(`ro ${A}\nrw ${B}\n`);
    expect([A, B].map(tokens.permissionOf)).toEqual(["write", null]);
    await reload();
    expect([A, B].map(tokens.permissionOf)).toEqual(["read", "write"]);
    await write(`rw ${B}\n`);
    await reload();
    expect([A, B].map(tokens.permissionOf)).toEqual([null, "write"]);
    tokens.close();
    expect(clock.timers.size).toBe(0);
    expect(logger.lines.join()).not.toMatch(/a{16}|0123456789/);
  });

  const ALL = `rw ${A}\nrw ${LONG}\n`;

  test.each([
    ["a typo in another line", `ro ${LONG}\nwr ${B}\n`, [null, null, "read"]],
    ["a new token beside a typo", `rw ${B}\nscope shop\n`, [null, "write", null]],
    ["a typo in a token's own line", `# rw ${A}\nwr ${LONG} # was ${A}\n`, [null, null, "write"]],
    ["a duplicate", `ro ${B}\nrw ${B}\nro ${LONG}\nrw ${LONG}\n`, [null, null, "write"]],
    ["no token", "", [null, null, null]],
    ["no file", null, [null, null, null]],
  ])(
    "with %s, only the tokens that it still has stay, and the node warns once",
    async (_, text, left) => {
      await write(ALL);
      const tokens = await openTokenFile(path, { clock, logger });
      let changes = 0;
      tokens.onChange(() => changes++);
      await (text === null ? rm(path) : write(text));
      await reload(7_000);
      expect<unknown[]>([A, B, LONG].map(tokens.permissionOf)).toEqual(left);
      expect([changes, tokens.report.problem]).toEqual([1, expect.stringContaining(path)]);
      expect(logger.lines.filter((line) => line.includes("invalid client tokens"))).toHaveLength(1);

      await write(ALL);
      await reload();
      expect([tokens.permissionOf(A), tokens.report.problem]).toEqual(["write", null]);
      tokens.close();
    },
  );

  test("that is half written for a moment locks nobody out, wherever it ends", async () => {
    await write(ALL);
    const tokens = await openTokenFile(path, { clock, logger });
    let changes = 0;
    tokens.onChange(() => changes++);
    for (let length = 0; length < ALL.length; length++) {
      const part = ALL.slice(0, length);
      await write(part);
      // After a whole line, nothing shows that more will follow.
      await reload(part.trim() === `rw ${A}` ? 500 : 4_000);
      await write(ALL);
      await reload();
    }
    expect(changes).toBe(0);
    tokens.close();
  });

  test("that is half written while its typo is corrected locks nobody out", async () => {
    await write(ALL);
    const tokens = await openTokenFile(path, { clock, logger });
    await write(`rw ${A}\nwr ${B}\n`);
    await reload(8_000);
    await write("");
    await reload(4_000);
    expect([A, LONG].map(tokens.permissionOf)).toEqual(["write", null]);
    await reload(2_000);
    expect(tokens.permissionOf(A)).toBeNull();
    tokens.close();
  });

  test("that is a pipe is read only once", async () => {
    await Bun.$`mkfifo -m 600 ${path}`;
    const writer = Bun.spawn(["sh", "-c", 'echo "$0" > "$1"', `rw ${A}`, path]);
    const tokens = await openTokenFile(path, { clock, logger });
    await writer.exited;
    expect([tokens.permissionOf(A), clock.timers.size]).toEqual(["write", 0]);
  });

  test("that every user can read causes a warning, one for its group does not", async () => {
    await write(`rw ${A}\n`);
    (await openTokenFile(path, { clock, logger })).close();
    expect(logger.lines).toEqual([]);
    await write(`rw ${A}\n`, 0o644);
    (await openTokenFile(path, { clock, logger })).close();
    expect(logger.lines).toEqual([
      `every user of this machine may read --client-token-file ${path}: chmod o= it {}`,
    ]);
  });

  test("that is invalid from the start is an error", async () => {
    const missing = `--client-token-file ${path} cannot be read: ENOENT`;
    await expect(openTokenFile(path, { clock, logger })).rejects.toThrow(missing);
    await write("# none\n");
    const empty = `--client-token-file ${path} lists no token: give rw TOKEN`;
    await expect(openTokenFile(path, { clock, logger })).rejects.toThrow(empty);
    expect(clock.timers.size).toBe(0);
  });
});
