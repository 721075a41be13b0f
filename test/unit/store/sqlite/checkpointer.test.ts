import { expect, test } from "bun:test";
import { existsSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { append } from "../../../kit/append.ts";
import { RecordingLogger } from "../../../kit/rpc/nodes.ts";
import { scriptPath, startCommand } from "../children.ts";
import { newPath, openFile } from "./kit.ts";

/** Less than the WAL may hold before SQLite's automatic checkpoint. */
const WRITTEN_MB = 12;
/** Maximum size of the WAL if only SQLite's automatic checkpoints write it back. */
const MAX_WAL_MB = 72;

/** Runs a program that writes, waits until the database file has grown, and closes the store. */
async function expectWrittenBack(path: string, ...command: string[]): Promise<void> {
  const expected = (WRITTEN_MB - 5) * 1e6;
  await using child = startCommand([...command, path, `${WRITTEN_MB}`, `${expected}`]);
  expect(Number(await child.line())).toBeGreaterThan(expected);
  await child.done();
  expect(existsSync(`${path}-wal`)).toBe(false);
}

test("the WAL is written back while the store is in use, and removed when it is closed", () =>
  expectWrittenBack(newPath(), process.execPath, scriptPath("checkpoint")));

test("a compiled program does the same", async () => {
  const path = newPath();
  const outfile = join(dirname(path), "program");
  const built = await Bun.build({
    entrypoints: [scriptPath("checkpoint")],
    // The options of Hedgerow's own binary.
    format: "esm",
    bytecode: true,
    minify: true,
    compile: { outfile },
  });
  expect(built.success).toBe(true);
  await expectWrittenBack(path, outfile);
});

test("without its thread the WAL is written back on the event loop, and the log has the reason", async () => {
  const path = newPath();
  const logger = new RecordingLogger();
  const { Worker } = globalThis;
  globalThis.Worker = class {
    constructor() {
      throw new Error("no thread left");
    }
  } as unknown as typeof Worker;
  try {
    const { log } = await openFile(path, { logger });
    const value = "v".repeat(2_000_000);
    for (let n = 0; n < 60; n++) {
      await append(log, [{ key: "k", id: `${n}`, value, leader: "l:1" }]);
    }
    expect(statSync(`${path}-wal`).size).toBeLessThan(MAX_WAL_MB * 1e6);
    expect(await log.read("k", 1)).toHaveLength(1);
  } finally {
    globalThis.Worker = Worker;
  }
  expect(logger.lines[0]).toContain("no thread left");
});
