import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { connect } from "../../../src/client/index.ts";
import type { Hedgerow } from "../../../src/hedgerow.ts";
import { type Process, testFolder } from "../../kit/cli/process-kit.ts";
import { startProcess } from "../../kit/cli/serve-kit.ts";
import { SuiteCluster } from "../../kit/cluster-suite/suite-cluster.ts";
import { describeUnless, missingTools } from "../../kit/root.ts";

// The option `closeOnSignal` in real processes. Bun runs the source, Node and Deno the package's generated files.

const PROGRAM = join(import.meta.dir, "signaled-program.mjs");
const BUN = [process.execPath];
const NODES = (process.env.TEST_NODES ?? "node").split(":").map((node) => [node]);
const DENO_FLAGS = ["run", "--allow-all", "--node-modules-dir=manual"];
const DENOS = process.env.TEST_DENO?.split(":").map((deno) => [deno, ...DENO_FLAGS]) ?? [];

let cluster: SuiteCluster;
let node: Hedgerow;
beforeAll(async () => {
  cluster = await SuiteCluster.start();
  node = cluster.nodes[0] as Hedgerow;
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** Starts one of the programs, with a lock of its own, and waits until it is ready for its signal. */
async function run(runtime: readonly string[], name: string) {
  const lock = crypto.randomUUID();
  const argv = [PROGRAM, name, node.httpUrl ?? "", lock];
  const program = startProcess(argv, await testFolder(), { DENO_NO_UPDATE_CHECK: "1" }, runtime);
  await program.waitForOutput(/ready/);
  return { program, lock };
}

/** The name of the signal that has ended the program or its exit code, and all that it has printed. */
async function endOf(program: Process) {
  const code = await program.ended();
  return [program.child.signalCode ?? code, program.stdout + program.stderr];
}

async function expectReleased(lock: string, lastValue: string | undefined): Promise<void> {
  await node.withLock(lock, () => {}, { timeoutMs: 0, leaseMs: 120_000 });
  expect((await node.getEntry(lock))?.value).toBe(lastValue);
}

for (const runtime of [BUN, ...NODES, ...DENOS]) {
  const [byTerm, byInt] = DENOS.includes(runtime) ? [143, 130] : ["SIGTERM", "SIGINT"];

  describe(`on ${runtime[0]}`, () => {
    test("SIGTERM ends the work, releases its lock, and ends the process without a stack trace", async () => {
      const { program, lock } = await run(runtime, "works");
      program.child.kill("SIGTERM");
      expect(await endOf(program)).toEqual([byTerm, "ready\n"]);
      await expectReleased(lock, "last words");
    });

    test("SIGINT ends a wait in the same way", async () => {
      const { program, lock } = await run(runtime, "waits");
      program.child.kill("SIGINT");
      expect(await endOf(program)).toEqual([byInt, "ready\n"]);
      await expectReleased(lock, undefined);
    });

    test("SIGTERM also ends a program that repeats its failed calls without a pause", async () => {
      const { program, lock } = await run(runtime, "repeats failed calls");
      program.child.kill("SIGTERM");
      expect(await endOf(program)).toEqual([byTerm, "ready\n"]);
      await expectReleased(lock, "last words");
    });

    test("beside the program's own listener the client closes, and the listener ends the process", async () => {
      const { program, lock } = await run(runtime, "has a listener");
      program.child.kill("SIGTERM");
      expect(await endOf(program)).toEqual([7, "ready\nlisteners: 0 0\n"]);
      await expectReleased(lock, "last words");
    });
  });
}

test("a process with a node and a client ends after both have stopped", async () => {
  const { program, lock } = await run(BUN, "has a node");
  program.child.kill("SIGTERM");
  expect(await endOf(program)).toEqual(["SIGTERM", "ready\nresigned\n"]);
  await expectReleased(lock, "last words");
});

test("SIGTERM ends a process whose attach still waits for its node", async () => {
  const { program } = await run(BUN, "finds no node");
  program.child.kill("SIGTERM");
  expect(await endOf(program)).toEqual(["SIGTERM", "ready\n"]);
});

test("a second signal ends the process during the close", async () => {
  const { program } = await run(BUN, "hangs");
  program.child.kill("SIGTERM");
  expect(await endOf(program)).toEqual(["SIGINT", "ready\n"]);
});

test("where the process has no signals, as in a browser, the option is refused", () => {
  const { kill } = process;
  try {
    Object.assign(process, { kill: undefined });
    expect(() => connect("http://127.0.0.1:1", { closeOnSignal: true })).toThrow(
      "connect: closeOnSignal works only on Node, Bun and Deno: drop it, and call close",
    );
  } finally {
    Object.assign(process, { kill });
  }
});

describeUnless(missingTools("unshare"), "as process 1", () => {
  test("a program closes its client after SIGTERM, and exits with 143", async () => {
    const under = ["unshare", "--pid", "--fork", "--mount-proc", "--kill-child"];
    const { program, lock } = await run([...under, ...(NODES[0] ?? [])], "works");
    const { pid } = program.child;
    const [child] = (await Bun.file(`/proc/${pid}/task/${pid}/children`).text()).split(" ");
    process.kill(Number(child), "SIGTERM");
    expect(await endOf(program)).toEqual([143, "ready\n"]);
    await expectReleased(lock, "last words");
  });
});
