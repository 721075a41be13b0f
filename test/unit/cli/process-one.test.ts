import { expect, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { missingTools } from "../../kit/root.ts";
import { FakeLock } from "../../kit/http/fake-lock.ts";
import { PROGRAM, testFolder } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";
import { conclusively, expectWithin, markTimed, Stopwatch } from "../../kit/real-time.ts";

const missing = missingTools("unshare");
if (missing !== null) process.stderr.write(`SKIPPED: hedgerow lock as process 1: ${missing}\n`);

/** Runs `hedgerow lock jobs -- sh -c SCRIPT` as process 1, as in a container. `lines` has the script's output. */
async function lockAsProcessOne(url: string, script: string) {
  const lock = [...PROGRAM, "lock", "jobs", "--server", url, "--", "sh", "-c", script];
  const container = Bun.spawn(["unshare", "--pid", "--fork", "--mount-proc", ...lock], {
    cwd: await testFolder(),
    stdin: "ignore",
    stdout: "pipe",
    stderr: "ignore",
  });
  return { container, lines: linesOf(container.stdout) };
}

async function* linesOf(stream: ReadableStream<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  for await (const chunk of stream) yield decoder.decode(chunk).trim();
}

markTimed(() => {
  test.skipIf(missing !== null)(
    "process 1 loses the lock while its command has a child: both end at once",
    () =>
      conclusively(async () => {
        const fake = new FakeLock(() => 20_000);
        await fake.serve(async (url) => {
          const { container, lines } = await lockAsProcessOne(url, "sleep 60 & echo runs; wait");
          await lines.next();
          fake.lost.abort(new HedgerowError("claim_lost", "gone"));
          await until("a renewal finds the loss", () => fake.counts.refusedRenewals > 0);
          const stopwatch = new Stopwatch();
          expect(await container.exited).toBe(125);
          expectWithin("the end", stopwatch.read(), 2_000);
        });
      }),
  );
});

test.skipIf(missing !== null)(
  "process 1 runs a command that leaves children: none stays a zombie",
  async () => {
    const fake = new FakeLock(() => 60_000);
    await fake.serve(async (url) => {
      const zombies = "grep -l '^State:.Z' /proc/[0-9]*/status 2>/dev/null | wc -l";
      const script = `(sleep 0.1 &) ; (setsid sleep 0.1 &) ; while sleep 0.1; do ${zombies}; done`;
      const { container, lines } = await lockAsProcessOne(url, script);
      let rounds = 0;
      await until("no zombies for a second", async () => {
        rounds = (await lines.next()).value === "0" ? rounds + 1 : 0;
        return rounds === 10;
      });
      container.kill("SIGKILL");
      await container.exited;
    });
  },
);
