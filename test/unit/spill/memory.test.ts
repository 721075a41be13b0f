import { expect, test } from "bun:test";
import { join } from "node:path";
import { LONG } from "../../kit/long.ts";
import { Folder } from "../../kit/spill.ts";

const MEMORY_MB = 32;

test.skipIf(process.platform !== "linux")(
  "reading from disk takes less than 100 MB of anonymous memory in addition to the store's own",
  () => {
    using folder = new Folder();
    const child = join(import.meta.dir, "children", "read-much.ts");
    const totalMb = LONG ? 2_000 : 400;
    const { stdout, stderr, exitCode } = Bun.spawnSync([
      process.execPath,
      child,
      String(totalMb),
      String(MEMORY_MB),
      folder.path,
    ]);
    expect([exitCode, stderr.toString()]).toEqual([0, ""]);
    const { grownMb } = JSON.parse(stdout.toString()) as { grownMb: number };
    expect(grownMb).toBeLessThan(MEMORY_MB + 100);
  },
  300_000,
);

for (const compression of ["none", "zstd"]) {
  test.skipIf(process.platform !== "linux")(
    `fetching from other nodes leaves no growing garbage beside a store's memory, compression ${compression}`,
    () => {
      const child = join(import.meta.dir, "children", "fetch-much.ts");
      const { stdout, stderr, exitCode } = Bun.spawnSync([process.execPath, child, compression]);
      expect([exitCode, stderr.toString()]).toEqual([0, ""]);
      // Without explicitly freed buffers it would grow by hundreds.
      const { grownMb, withSingleMb } = JSON.parse(stdout.toString()) as Record<string, number>;
      expect(grownMb).toBeLessThan(80);
      expect(withSingleMb).toBeLessThan(80);
    },
  );
}
