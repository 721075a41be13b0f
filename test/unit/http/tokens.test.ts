import { afterEach, beforeEach, describe, expect, test } from "bun:test";
import { chmod, mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  openTokenFile,
  parseTokens,
  RELOAD_TOKENS_MS,
  tokensOf,
} from "../../../src/http/access/tokens.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { RecordingLogger } from "../../kit/rpc/nodes.ts";
import { until } from "../../kit/wait.ts";

const A = "a".repeat(16);
const B = "B-._~+/0123456789==";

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

  /** Lets the node read the file again. */
  async function reload(): Promise<void> {
    clock.pass(RELOAD_TOKENS_MS);
    await until("the file is read", () => clock.timers.size === 1);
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

  test("that becomes invalid or is missing changes nothing, and is logged once", async () => {
    await write(`rw ${A}\n`);
    const tokens = await openTokenFile(path, { clock, logger });
    const warnings = () =>
      logger.lines.filter((line) => line.includes("invalid client tokens")).length;
    await write("rw\n");
    await reload();
    await reload();
    expect(warnings()).toBe(1);
    await rm(path);
    await reload();
    await reload();
    expect(warnings()).toBe(2);
    expect(tokens.permissionOf(A)).toBe("write");
    await write(`rw ${B}\n`);
    await reload();
    expect([A, B].map(tokens.permissionOf)).toEqual([null, "write"]);
    tokens.close();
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
