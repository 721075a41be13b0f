import { describe, expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { warnOfMemory } from "../../../../src/node/spill/spill-capacity.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";

/** A file system in memory on nearly every Linux machine. */
const SHARED_MEMORY = "/dev/shm";
const hasIt = process.platform === "linux" && existsSync(SHARED_MEMORY);

async function warnings(folder: string, diskBytes: number): Promise<number> {
  let said = 0;
  await warnOfMemory({ folder, diskBytes }, { ...silentLogger, warn: () => said++ });
  return said;
}

test.skipIf(!hasIt)(
  `a spill directory in memory causes one warning, unless the disk limit is 0${hasIt ? "" : " (skipped: no /dev/shm)"}`,
  async () => {
    expect(await warnings(SHARED_MEMORY, 1)).toBe(1);
    expect(await warnings(SHARED_MEMORY, 0)).toBe(0);
  },
);

test("other directories, and none, cause no warning", async () => {
  expect(await warnings("/proc", 1)).toBe(0);
  expect(await warnings(`${tmpdir()}/hedgerow-nowhere`, 1)).toBe(0);
});

/** Runs in a mount namespace of its own, where these files stand for the container's cgroup. */
const CGROUPS = {
  v1: `mkdir memory && echo 4:memory:/ > self && echo 536870912 > memory/memory.limit_in_bytes &&
    echo 9223372036854771712 > memory/memory.soft_limit_in_bytes`,
  v2: "echo 0::/ > self && echo memory > cgroup.controllers && echo 536870912 > memory.max",
};
const canMount =
  Bun.which("unshare") !== null &&
  Bun.spawnSync(["unshare", "-m", "true"], { stderr: "ignore" }).success;

describe("in a container with 512 MiB on a larger machine", () => {
  test.skipIf(!canMount).each(Object.entries(CGROUPS))(
    `the default is half of the container's free memory, by cgroups %s${canMount ? "" : " (skipped: not root)"}`,
    (_, files) => {
      const program = `const { defaultMemoryBytes } = await import(process.argv[1]);
        console.log(defaultMemoryBytes());`;
      const module = join(import.meta.dir, "../../../../src/node/spill/spill-capacity.ts");
      const script = `mount -t tmpfs none /sys/fs/cgroup && cd /sys/fs/cgroup && ${files} &&
        mount --bind self /proc/$$/cgroup && exec "$0" "$@"`;
      const command = [
        "unshare",
        "-m",
        "sh",
        "-ec",
        script,
        process.execPath,
        "-e",
        program,
        module,
      ];
      const { stdout, stderr } = Bun.spawnSync(command);
      const bytes = Number(stdout.toString());
      expect(stderr.toString()).toBe("");
      expect(bytes).toBeGreaterThan(100 * 2 ** 20);
      expect(bytes).toBeLessThan(256 * 2 ** 20);
    },
  );
});
