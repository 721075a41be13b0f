import { expect, test } from "bun:test";
import { readdir } from "node:fs/promises";
import { withDev } from "./dev-kit.ts";
import { isAlive, testFolder } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";
import { freePortRange } from "../../kit/ports.ts";
import { startProcess } from "../../kit/cli/serve-kit.ts";

test.each(["SIGINT", "SIGTERM", "SIGHUP", "SIGINT SIGINT"])(
  "%s ends dev with 0, and leaves no process and no file",
  async (signals) => {
    await withDev(
      2,
      async ({ process, rows, folder }) => {
        const pids = rows().map(({ pid }) => pid);
        expect(rows().filter(({ role }) => role === "leader")).toHaveLength(1);
        expect(await readdir(folder)).toHaveLength(1);
        for (const signal of signals.split(" ")) {
          process.child.kill(signal as NodeJS.Signals);
          await Bun.sleep(1); // as far apart as a terminal and `bun run` deliver one Ctrl-C
        }
        expect(await process.ended()).toBe(0);
        expect(rows().map(({ state }) => state)).toEqual(["stopped", "stopped"]);
        expect(pids.filter(isAlive)).toEqual([]);
        expect(await readdir(folder)).toEqual([]);
        expect(process.stderr).toBe("");
      },
      ["--lease", "60s"],
    );
  },
);

test("a dead node is shown as dead, and the other takes over", async () => {
  await withDev(2, async ({ rows }) => {
    const leader = rows().find(({ role }) => role === "leader");
    if (leader === undefined) throw new Error("no node leads");
    process.kill(leader.pid, "SIGKILL");
    const row = (node: number) => rows().find((each) => each.node === node);
    await until("the dead node is shown", () => row(leader.node)?.state === "dead");
    expect(row(leader.node)?.note).toBe("SIGKILL");
    await until("the other node leads", () => row(3 - leader.node)?.role === "leader");
  });
});

test("after kill -9 of dev its nodes end by themselves", async () => {
  await withDev(2, async ({ process, rows }) => {
    const pids = rows().map(({ pid }) => pid);
    process.child.kill("SIGKILL");
    await until("the nodes end", () => !pids.some(isAlive));
  });
});

test("a second Ctrl-C does not wait for a hanging node", async () => {
  await withDev(2, async ({ process, rows, folder }) => {
    const [hanging = 0, other = 0] = rows().map(({ pid }) => pid);
    globalThis.process.kill(hanging, "SIGSTOP");
    process.child.kill("SIGINT");
    const second = performance.now() + 1_000;
    await until("the other node ends", () => !isAlive(other));
    await until("a signal counts as the second", () => performance.now() >= second);
    expect(process.child.exitCode).toBeNull();
    process.child.kill("SIGINT");
    expect(await process.ended()).toBe(1);
    await until("the hanging node ends", () => !isAlive(hanging));
    expect(await readdir(folder)).toEqual([]);
  });
});

test("a hanging node is killed after the time limit", async () => {
  await withDev(1, async ({ process, rows }) => {
    const [{ pid } = { pid: 0 }] = rows();
    globalThis.process.kill(pid, "SIGSTOP");
    process.child.kill("SIGINT");
    expect(await process.ended()).toBe(0);
    expect(isAlive(pid)).toBe(false);
    expect(rows()[0]?.note).toStartWith("SIGKILL");
  });
});

/** Runs `dev` with two nodes until its start fails, and checks that no file is left. */
async function failedStart(port: number, ...flags: string[]) {
  const folder = await testFolder();
  const ports = ["--http-port", `${port}`, "--peer-port", `${port + 2}`];
  const process = startProcess(["dev", "--nodes", "2", ...ports, ...flags], folder);
  expect(await process.ended()).toBe(1);
  expect(await readdir(folder)).toEqual([]);
  return process;
}

test.each([
  ["--http-port", 1],
  ["--peer-port", 3],
])("with a busy port dev names %s, and leaves no process", async (flag, offset) => {
  const port = freePortRange(4);
  const busy = port + offset;
  using _ = Bun.listen({ hostname: "127.0.0.1", port: busy, socket: { data() {} } });
  const { stdout, stderr } = await failedStart(port);
  const fix = `stop what listens there, or choose others with ${flag} (unavailable)`;
  expect([stdout, stderr]).toEqual(["", `hedgerow dev: port ${busy} is in use: ${fix}\n`]);
});

test("with an unusable store dev tells the cause once, and leaves no file", async () => {
  const { stdout, stderr } = await failedStart(freePortRange(4), "--store", "sqlite:/nowhere/x.db");
  expect(stderr).toMatch(/^hedgerow dev: SQLite file .*nowhere.*\n$/);
  expect(stdout).not.toContain("nowhere");
});
