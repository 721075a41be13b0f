import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import type { LogStore } from "../../../../src/store/ports.ts";
import { copyDatabase } from "../../../../src/store/sqlite/backup.ts";
import { entry, LATER } from "../../../contract/world.ts";
import { append } from "../../../kit/append.ts";
import { until } from "../../../kit/wait.ts";
import { newPath, openFile } from "./kit.ts";

const SECRET = "s3cr3t";
const PAGE_BYTES = 4_096;

/** Searches in another process, since closing the file in this one would release SQLite's locks. */
function hasSecret(path: string): boolean {
  const files = [path, `${path}-wal`].filter((file) => existsSync(file));
  return Bun.spawnSync(["grep", "-qa", SECRET, ...files]).exitCode === 0;
}

/** Writes versions of many sizes between those of other keys, and moves them by deleting their neighbours. */
async function writeSecrets(log: LogStore): Promise<string[]> {
  const secrets = Array.from({ length: 20 }, (_, n) => `customer/${n}/${SECRET}`);
  const others = Array.from({ length: 60 }, (_, n) => `customer/${n}/other`);
  for (let version = 0; version < 20; version++) {
    const rows = others.flatMap((other, n) => {
      const id = version % 5 === 0 ? "-" : `${version}`;
      const repeats = 1 + ((n * 7 + version) % 13) ** (n % 10 === 0 ? 3 : 1);
      const key = secrets[n / 3];
      const own = key === undefined ? [] : [entry(key, id, SECRET.repeat(repeats))];
      return [entry(other, id, "public".repeat(repeats)), ...own];
    });
    await append(log, rows);
  }
  await log.trim(everyVersion(others), 3, 10_000, null);
  return secrets;
}

const everyVersion = (keys: readonly string[]) => keys.map((key) => ({ key, before: LATER }));

test("after keys are erased, neither the open file nor its WAL has their names or values", async () => {
  const path = newPath();
  const { log } = await openFile(path);
  await openFile(path); // another node
  const secrets = await writeSecrets(log);
  expect(hasSecret(path)).toBe(true);
  await log.trim(everyVersion(secrets), 0, 10_000, null);
  await until(() => !hasSecret(path));
  expect((await log.keys(null, 100)).length).toBe(60);
});

test("if a reader keeps the WAL from being emptied, that happens later", async () => {
  const path = newPath();
  const system = systemRuntime();
  let intervals = 0;
  const schedule = (ms: number, run: () => void) => {
    if (ms >= 30_000) intervals++;
    return system.clock.schedule(Math.min(ms, 100), run);
  };
  const { log } = await openFile(path, {
    runtime: { ...system, clock: { ...system.clock, schedule } },
  });
  await append(log, [entry("k", "1", SECRET)]);
  using backup = new Database(path, { readonly: true });
  backup.run("BEGIN; SELECT count(*) FROM logtable");
  await log.trim(everyVersion(["k"]), 0, 1, null);
  await until(() => intervals >= 3);
  expect(hasSecret(path)).toBe(true);
  await append(log, [entry("other", "1", "v")]);
  backup.run("COMMIT");
  await until(() => !hasSecret(path));
});

test("a node that stops soon after an erasure empties the WAL, although other nodes use it", async () => {
  const path = newPath();
  const store = await openFile(path);
  await openFile(path);
  for (const id of ["1", "2"]) {
    await append(store.log, [entry("k", id, SECRET)]);
    await store.log.trim(everyVersion(["k"]), 0, 1, null);
  }
  await store.close();
  expect(hasSecret(path)).toBe(false);
});

/** Erases 150 of 200 keys, whose versions lie between each other. */
async function eraseMostKeys(log: LogStore): Promise<void> {
  const keys = Array.from({ length: 200 }, (_, n) => `${n}/${n % 4 === 0 ? "public" : SECRET}`);
  for (let version = 0; version < 50; version++) {
    await append(
      log,
      keys.map((key, n) => entry(key, `${version}`, key.repeat(1 + ((n * version) % 29)))),
    );
  }
  await log.trim(everyVersion(keys.filter((key) => key.endsWith(SECRET))), 0, 10_000, null);
}

/** Overwrites the gap between the pointers and the rows of each b-tree page. */
function clearGaps(file: Buffer): void {
  const HEADER_BYTES: Record<number, number> = { 2: 12, 5: 12, 10: 8, 13: 8 }; // by the page's type
  for (let page = PAGE_BYTES; page < file.length; page += PAGE_BYTES) {
    const header = HEADER_BYTES[file.readUInt8(page)];
    if (header === undefined) continue;
    const [rows, content] = [file.readUInt16BE(page + 3), file.readUInt16BE(page + 5)];
    file.fill(0, page + header + 2 * rows, page + content);
  }
}

test("after most keys are erased, the file has copies of them only in the gaps of pages", async () => {
  const path = newPath();
  const store = await openFile(path);
  await eraseMostKeys(store.log);
  await store.close();
  const file = readFileSync(path);
  expect(file.includes(SECRET)).toBe(true); // the documented limit
  clearGaps(file);
  expect(file.includes(SECRET)).toBe(false);
  expect(file.includes("public")).toBe(true);
});

test("after most keys are erased, a backup has no bytes of them", async () => {
  const path = newPath();
  await eraseMostKeys((await openFile(path)).log);
  const copy = newPath();
  copyDatabase(path, copy);
  expect(hasSecret(copy)).toBe(false);
  expect((await (await openFile(copy)).log.keys(null, 100)).length).toBe(50);
});
