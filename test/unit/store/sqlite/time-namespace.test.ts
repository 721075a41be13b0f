import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { takeFence } from "../../../contract/world.ts";
import { scriptPath, startCommand } from "../children.ts";
import { newPath, openFile } from "./kit.ts";

/** Runs a command in a time namespace, like some containers: its CLOCK_BOOTTIME is 1,000 s ahead. */
const SHIFTED = ["unshare", "--time", "--boottime", "1000", "--fork"];
const isPossible =
  Bun.which("unshare") !== null && Bun.spawnSync([...SHIFTED, "true"]).exitCode === 0;
if (!isPossible) process.stderr.write("SKIPPED: time namespaces: need root on Linux\n");

describe.skipIf(!isPossible)("a SQLite file shared by processes of two time namespaces", () => {
  /** Takes a lock, and reads its row in a process that `within` starts. */
  const look = async (...within: string[]) => {
    const path = newPath();
    const store = await openFile(path);
    const { token } = await takeFence(store, "demo");
    await using child = startCommand([...within, process.execPath, scriptPath("look"), path]);
    return { store, token, seen: JSON.parse(await child.line()) };
  };

  test("in the machine's own namespace a row names the boot like released versions", async () => {
    const bootId = readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
    const { store, seen } = await look();
    expect((await store.lock.read("demo"))?.heartbeatId).toStartWith(`${bootId}/`);
    expect(seen.row.ageMs).toBeGreaterThanOrEqual(0);
    expect(seen.row.ageMs).toBeLessThan(60_000);
  });

  test("a process with a shifted clock does not know a heartbeat's age, and has the same database identity", async () => {
    const { store, token, seen } = await look(...SHIFTED);
    expect(seen.row).toMatchObject({ token, ageMs: null });
    expect(seen.identity).toBe(await store.identity());
  });
});
