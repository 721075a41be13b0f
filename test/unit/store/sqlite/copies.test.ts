import { Database } from "bun:sqlite";
import { beforeEach, describe, expect, test } from "bun:test";
import { copyFileSync, existsSync, readdirSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { append } from "../../../kit/append.ts";
import { expectCode } from "../../../kit/errors.ts";
import { entry, type FullStore } from "../../../contract/world.ts";
import { startChild } from "../children.ts";
import { newPath, openFile } from "./kit.ts";

describe("a copy of a SQLite file", () => {
  let folder: string;
  let path: string;
  beforeEach(() => {
    path = newPath("a b%20.db"); // also used in a URL
    folder = dirname(path);
  });

  const ids = async ({ log }: FullStore) => (await log.read("k", -1)).map(({ id }) => id);
  /** Lets a process write until it is killed, so its -wal stays. */
  const writeAndDie = async (written: number) => {
    await using child = startChild("write", path, "k");
    while (Number(await child.line()) < written) {}
    await child.kill();
  };
  const copyTo = (target: string) => copyFileSync(path, join(folder, target));
  const putBack = (copy: string) => copyFileSync(join(folder, copy), path);

  test("without the -wal of a running node is rejected, and the node's own file is not", async () => {
    const running = await openFile(path);
    await append(running.log, [entry("k", "1", "v")]);
    copyTo("copy.db");
    const refused = await expectCode(openFile(join(folder, "copy.db")), "store_failed");
    expect(refused.message).toContain("hedgerow backup");
    await running.close();
    expect(await ids(await openFile(path))).toEqual(["1"]);
  });

  test("restored beside a later -wal is rejected, until that is moved away", async () => {
    await (await openFile(path)).close();
    copyTo("old.db");
    const later = await openFile(path);
    for (const id of ["1", "2", "3", "4"]) await append(later.log, [entry("k", id, "v")]);
    await later.close();
    await writeAndDie(20);
    expect(statSync(`${path}-wal`).size).toBeGreaterThan(0);

    const whole = readdirSync(folder).filter((name) => name.startsWith("a b"));
    for (const name of whole) copyFileSync(join(folder, name), join(folder, `kept-${name}`));
    putBack("old.db");
    const refused = await expectCode(openFile(path), "store_failed");
    expect(refused.message).toContain(`move ${path}-wal`);

    for (const suffix of ["-wal", "-shm"]) rmSync(path + suffix, { force: true });
    const restored = await openFile(path);
    expect(await ids(restored)).toEqual([]);
    await restored.close();

    // The same -wal is accepted beside its own file.
    for (const name of whole) copyFileSync(join(folder, `kept-${name}`), join(folder, name));
    expect((await ids(await openFile(path))).length).toBeGreaterThan(20);
  });

  test("created by VACUUM INTO and restored beside the old -wal is rejected", async () => {
    await writeAndDie(20);
    using source = new Database(path, { readonly: true });
    source.run(`VACUUM INTO '${join(folder, "backup.db")}'`);
    source.close();
    expect(existsSync(`${path}-wal`)).toBe(true);
    putBack("backup.db");
    await expectCode(openFile(path), "store_failed");
  });
});
