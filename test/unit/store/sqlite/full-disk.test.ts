import { expect, test } from "bun:test";
import { mkdtempSync, rmdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { HedgerowError } from "../../../../src/errors.ts";
import { append } from "../../../kit/append.ts";
import { entry } from "../../../contract/world.ts";
import { openFile } from "./kit.ts";

const canMount = mountSmallDisk();
canMount?.[Symbol.dispose]();
if (canMount === null) process.stderr.write("SKIPPED: a full disk: needs root on Linux\n");

test.skipIf(canMount === null)(
  "a write to a full disk fails with a typed error, acknowledged data stays, and later writes succeed",
  async () => {
    using disk = mountSmallDisk();
    const { folder } = disk as NonNullable<typeof disk>;
    const ballast = join(folder, "ballast");
    writeFileSync(ballast, Buffer.alloc(1024 * 1024));
    const store = await openFile(join(folder, "test.db"));
    const batch = (n: number) =>
      Array.from({ length: 10 }, (_, i) => entry(`k${n * 10 + i}`, "1", "v".repeat(9000)));
    let acknowledged = 0;
    let failure: unknown = null;
    while (failure === null && acknowledged < 1000) {
      await append(store.log, batch(acknowledged)).then(
        () => acknowledged++,
        (error: unknown) => {
          failure = error;
        },
      );
    }
    expect(acknowledged).toBeGreaterThan(2);
    expect(HedgerowError.is(failure, "store_failed")).toBe(true);
    expect(String(failure)).toContain("disk is full: free some space");
    for (let n = 0; n < acknowledged * 10; n++) {
      expect((await store.log.read(`k${n}`, -1)).length).toBe(1);
    }
    for (const { key } of batch(acknowledged)) expect(await store.log.read(key, -1)).toEqual([]);

    rmSync(ballast);
    await append(store.log, batch(acknowledged));
    expect((await store.log.read(`k${acknowledged * 10}`, -1)).length).toBe(1);
    await store.close();
  },
);

/** Mounts an empty disk of 4 MB. Returns null if this user may not. */
function mountSmallDisk(): ({ readonly folder: string } & Disposable) | null {
  if (Bun.which("mount") === null) return null;
  const folder = mkdtempSync(join(tmpdir(), "hedgerow-disk-"));
  const mount = ["mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", folder];
  if (!Bun.spawnSync(mount).success) {
    rmdirSync(folder);
    return null;
  }
  return {
    folder,
    [Symbol.dispose]: () => {
      Bun.spawnSync(["umount", folder]);
      rmdirSync(folder);
    },
  };
}
