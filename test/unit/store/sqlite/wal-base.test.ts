import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { copyFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { checkWal } from "../../../../src/store/sqlite/wal-base.ts";
import { append } from "../../../kit/append.ts";
import { entry } from "../../../contract/world.ts";
import { newPath, openFile } from "./kit.ts";

const PAGE = 4096;

test.each([1, 2])(
  "the check of a -wal file accepts every state in which a crash can leave the files (seed %d)",
  async (seed) => {
    const path = newPath();
    let state = seed;
    const random = (below: number) => {
      state = (state * 48271) % 2147483647;
      return state % below;
    };
    let images = 0;
    /** Checks a file with any part of the pages that a checkpoint was writing. */
    const checkCrash = (before: Buffer, after: Buffer) => {
      const image = `${path}.crash-${images++}`;
      const torn = Buffer.from(after.length > before.length && random(2) === 0 ? after : before);
      for (let at = 0; at < torn.length && at < after.length; at += PAGE) {
        if (random(2) === 0) after.copy(torn, at, at, at + PAGE);
      }
      writeFileSync(image, torn);
      if (existsSync(`${path}-wal`)) copyFileSync(`${path}-wal`, `${image}-wal`);
      checkWal(image);
    };

    const stores = [await openFile(path), await openFile(path)];
    // A writer that does not record its WAL, such as a released node.
    const other = new Database(path);
    other.run("CREATE TABLE theirs (x)");
    for (let step = 0; step < 150; step++) {
      const which = random(2);
      const before = readFileSync(path);
      const action = random(8);
      if (action < 4) {
        const version = entry(`${random(5)}`, `${step}`, "v".repeat(2000));
        const log = stores[which]?.log;
        if (log) await append(log, [version]);
      } else if (action === 4) {
        other.run("INSERT INTO theirs VALUES (1)");
      } else if (action === 5) {
        await stores[which]?.close();
        stores[which] = await openFile(path);
      } else {
        other.run("PRAGMA wal_checkpoint(PASSIVE)");
      }
      checkCrash(before, readFileSync(path));
    }
    other.close();
    expect(images).toBe(150);
  },
);
