import { beforeEach, expect, test } from "bun:test";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { CliContext } from "../../../src/cli/context.ts";
import { runProgram } from "../../../src/cli/program.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { FakeLock, TOKEN } from "../../kit/http/fake-lock.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { cliKit } from "../../kit/cli/cli-kit.ts";
import { isAlive, testFolder } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";

let folder = "";
beforeEach(async () => {
  folder = await testFolder();
});

const ALWAYS = () => 60_000;

/** `hedgerow lock jobs -- COMMAND` against a node whose lock is a fake. */
function hold(
  command: readonly string[],
  lock: FakeLock = new FakeLock(ALWAYS),
  replaced: Partial<CliContext> = {},
) {
  const kit = cliKit([], { PATH: process.env.PATH });
  const code = lock.serve((url) => {
    const argv = ["lock", "jobs", "--server", url, "--", ...command];
    return runProgram({ ...kit.context, ...replaced, argv });
  });
  return { code, kit };
}

const sh = (script: string) => ["sh", "-c", script];

test.each([
  ["true", 0],
  ["exit 7", 7],
  ["kill -9 $$", 137],
])(
  "the command %j: its exit code %i is returned, and the claim is released",
  async (script, expected) => {
    const fake = new FakeLock(ALWAYS);
    const { code, kit } = hold(sh(script), fake);
    expect([await code, kit.written.stderr, fake.counts.releases]).toEqual([expected, "", 1]);
  },
);

test("the command's environment has the fencing token", async () => {
  const path = join(folder, "variable");
  expect(await hold(sh(`echo "$HEDGEROW_LOCK_TOKEN" > ${path}`)).code).toBe(0);
  expect(await readFile(path, "utf8")).toBe(`${TOKEN}\n`);
});

test.each([
  ["a missing command", null, 127, "no such command"],
  [
    "a file that is not executable",
    0o644,
    126,
    "cannot be run: name a file that may be executed (chmod +x)",
  ],
  [
    "a script without an interpreter",
    0o755,
    126,
    "cannot be run: begin the script with a line such as #!/bin/sh",
  ],
])("%s: one line names the fix, and the claim is released", async (_, mode, expected, fix) => {
  const path = join(folder, "command");
  if (mode !== null) await writeFile(path, "echo hi\n", { mode });
  const fake = new FakeLock(ALWAYS);
  const { code, kit } = hold([path], fake);
  expect([await code, fake.counts.releases]).toEqual([expected, 1]);
  expect(kit.written.stderr).toBe(`hedgerow lock: ${path}: ${fix}\n`);
});

test("a lost claim: the command gets SIGTERM, one line names the reason, exit code 125", async () => {
  const path = join(folder, "terminated");
  const fake = new FakeLock(() => 20_000); // the next renewal finds the loss
  const script = `trap 'echo got > ${path}; exit 0' TERM; touch ${path}.started; while :; do sleep 0.01; done`;
  const { code, kit } = hold(sh(script), fake);
  await until("the command runs", () => Bun.file(`${path}.started`).exists());
  fake.lost.abort(new HedgerowError("claim_lost", "the lock was not renewed in time"));
  expect(await code).toBe(125);
  expect(await readFile(path, "utf8")).toBe("got\n");
  expect(kit.written.stderr).toBe(
    "hedgerow lock: the lock was not renewed in time: lost, SIGTERM to the command (claim_lost)\n",
  );
});

test("a claim that is not renewed in time is lost; a renewed one continues", async () => {
  const path = join(folder, "started");
  let over = Infinity;
  const expiring = new FakeLock(() => Math.max(0, Math.min(3_000, over - performance.now())));
  const lost = hold(sh(`touch ${path}; exec sleep 600`), expiring);
  await until("the command runs", () => Bun.file(path).exists());
  over = performance.now() + 3_000;
  expect(await lost.code).toBe(125);
  expect(performance.now()).toBeGreaterThan(over - 50);
  expect(lost.kit.written.stderr).toContain("lost, SIGTERM to the command");
  const renewed = new FakeLock(() => 3_000);
  expect(await hold(["sleep", "4"], renewed).code).toBe(0);
});

test("after SIGTERM the claim lasts until the command's child processes have ended", async () => {
  let take: ((name: NodeJS.Signals) => void) | undefined;
  const path = join(folder, "worker");
  // The outer shell dies at once. Its child finishes its work first.
  const worker = `trap 'sleep 0.5; echo done > ${path}; exit' TERM; echo ready > ${path}; while :; do sleep 0.01; done`;
  const { code } = hold(sh(`sh -c "${worker}" 2>/dev/null & wait`), new FakeLock(ALWAYS), {
    takeSignals: (taker) => {
      take = taker;
      return () => {};
    },
  });
  await until("the worker runs", () => readFile(path, "utf8").catch(() => null));
  take?.("SIGTERM");
  expect([await code, await readFile(path, "utf8")]).toEqual([143, "done\n"]);
});

test("child processes of the command end with it when the claim is lost", async () => {
  const path = join(folder, "child");
  const fake = new FakeLock(ALWAYS);
  // The shell waits for its child, and dies before it: the child ignores SIGTERM.
  const child = `trap '' TERM; echo $$ > ${path}; exec sleep 60`;
  const { code } = hold(sh(`sh -c "${child.replaceAll("$", "\\$")}" & wait`), fake, {
    runtime: hundredfoldRuntime(),
  });
  const pid = Number(await until("the child runs", () => readFile(path, "utf8").catch(() => null)));
  fake.lost.abort(new HedgerowError("claim_lost", "gone"));
  expect(await code).toBe(125);
  await until("the child is gone", () => !isAlive(pid));
});

/** The system's runtime with a clock that is a hundred times as fast. */
function hundredfoldRuntime(): CliContext["runtime"] {
  const { clock, random } = cliKit([]).context.runtime;
  const fast: typeof clock = {
    bootId: clock.bootId,
    now: () => clock.now() * 100,
    wallMicros: () => clock.wallMicros(),
    schedule: (ms, run) => clock.schedule(ms / 100, run),
  };
  return { clock: fast, random };
}

test("a running command and its child processes get the signals", async () => {
  let take: ((name: NodeJS.Signals) => void) | null = null;
  const path = join(folder, "signalled");
  const inner = `trap 'echo inner > ${path}.inner; exit' HUP; touch ${path}.ready; while :; do sleep 0.01; done`;
  const script = `trap 'echo hup > ${path}' HUP; trap 'exit 5' USR1; sh -c "${inner}" & while :; do sleep 0.01; done`;
  const { code } = hold(sh(script), new FakeLock(ALWAYS), {
    takeSignals: (taker) => {
      take = taker;
      return () => {
        take = null;
      };
    },
  });
  await until("the command runs", () => Bun.file(`${path}.ready`).exists());
  const send = (name: NodeJS.Signals) => (take as ((name: NodeJS.Signals) => void) | null)?.(name);
  send("SIGHUP");
  for (const written of [path, `${path}.inner`])
    await until("each process has got SIGHUP", () => Bun.file(written).exists());
  send("SIGUSR1");
  expect(await code).toBe(5);
  expect(take).toBeNull();
});

test.each([
  ["SIGINT", 130],
  ["SIGTERM", 143],
] as const)(
  "%s before the grant: exit code %i, and the command is not run",
  async (name, expected) => {
    const waiting = new FakeLock(ALWAYS, ({ signal }) => sleep(systemClock(), 600_000, signal));
    const path = join(folder, "must-not-run");
    const stop = new AbortController();
    const stopped = { stop: stop.signal, stoppedBy: () => name };
    const { code, kit } = hold(["touch", path], waiting, stopped);
    await until("the call waits", () => waiting.counts.acquisitions > 0);
    stop.abort();
    expect(await code).toBe(expected);
    expect(kit.written.stderr).toBe(`hedgerow lock: ${name}: the command was not run\n`);
    expect([waiting.counts.releases, await Bun.file(path).exists()]).toEqual([0, false]);
  },
);

test.each(["taken", "not_acquired"] as const)(
  "another caller holds the claim (%s): exit code 124, and the command is not run",
  async (error) => {
    const refuse = () => Promise.reject(new HedgerowError(error, "the lock is held"));
    const path = join(folder, "must-not-run");
    const { context, written } = cliKit([], { PATH: process.env.PATH });
    const code = await new FakeLock(ALWAYS, refuse).serve((url) => {
      const argv = ["lock", "jobs", "--server", url, "--wait", "0s", "--", "touch", path];
      return runProgram({ ...context, argv });
    });
    expect([code, await Bun.file(path).exists()]).toEqual([124, false]);
    expect(written.stderr).toBe(`hedgerow lock: the lock is held (${error})\n`);
  },
);

test("with several servers the first usable one grants the claim, and without one nothing is run", async () => {
  const refuse = () => Promise.reject(new HedgerowError("stopped", "the node is stopping"));
  const stopping = new FakeLock(ALWAYS, refuse);
  const good = new FakeLock(ALWAYS);
  const kit = cliKit([], { PATH: process.env.PATH });
  const run = (...flags: string[]) => {
    const argv = ["lock", "jobs", ...flags, "--", "sh", "-c", "exit 3"];
    return runProgram({ ...kit.context, argv });
  };
  await stopping.serve((first) =>
    good.serve(async (second) => {
      expect(await run("--server", `http://127.0.0.1:1,${first},${second}`)).toBe(3);
    }),
  );
  expect(kit.written.stderr).toBe("");
  expect([stopping.counts.acquisitions, good.counts.acquisitions]).toEqual([1, 1]);

  expect(await run("--server", "http://127.0.0.1:1", "--wait", "0s")).toBe(1);
  expect(kit.written.stderr).toStartWith("hedgerow lock: no server answers at http://127.0.0.1:1:");
});

test("when the holder is killed, the guard sends SIGTERM to the command and its child processes", async () => {
  const script = `
    import { killCommandOnExit } from ${JSON.stringify(join(import.meta.dir, "../../../src/cli/hold/child.ts"))};
    const child = Bun.spawn(["sh", "-c", "sleep 60 & echo $!; wait"], { stdout: "pipe", detached: true });
    killCommandOnExit(-child.pid, []);
    const { value } = await child.stdout.getReader().read();
    console.log(child.pid, Number(new TextDecoder().decode(value)));
    setInterval(() => {}, 1000);`;
  const path = join(folder, "holder.ts");
  await Bun.write(path, script);
  const holder = Bun.spawn([process.execPath, path], { stdout: "pipe" });
  const { value } = await holder.stdout.getReader().read();
  const pids = new TextDecoder().decode(value).trim().split(" ").map(Number);
  expect(pids.map(isAlive)).toEqual([true, true]);
  holder.kill("SIGKILL");
  await until("both are gone", () => !pids.some(isAlive));
});
