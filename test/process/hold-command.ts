// The built binary's commands `lock` and `semaphore acquire`. Imports nothing of src.
import { tmpdir } from "node:os";
import { atEnd } from "../kit/at-end.ts";
import { Process } from "../kit/cli/process-kit.ts";
import { expectWithin, Stopwatch } from "../kit/real-time.ts";
import { BINARY, type Node } from "./processes.ts";
import { until } from "../kit/wait.ts";

type ClaimKind = "lock" | "permit";

/** Prints what `held` returns, and runs until it is killed. */
export const HOLD = [
  'echo "claim $HEDGEROW_LOCK_TOKEN$HEDGEROW_SEMAPHORE_OWNER"',
  'echo "pid $$"',
  "exec sleep 1000",
].join("; ");

/** Start of a script that prints "overlap" if the process of the former holder still runs. */
export const after = (pid: number): string => `kill -0 ${pid} 2>/dev/null && echo overlap`;

/** A running `hedgerow lock NAME -- COMMAND` or `hedgerow semaphore acquire NAME -- COMMAND`. */
export class HoldCommand extends Process {
  /** `words` are the command, the claim's name and flags. A shell runs `script`. */
  constructor({ url }: Pick<Node, "url">, words: readonly string[], script: string) {
    super([...words, "--server", url, "--", "sh", "-c", script], tmpdir(), {}, [BINARY]);
    atEnd(() => this.signal("SIGKILL"));
  }

  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }

  /** Waits until the script has printed a line with this beginning. Returns the rest of the line. */
  async printed(beginning: string, withinMs = 60_000): Promise<string> {
    const line = () => this.stdout.split("\n").find((each) => each.startsWith(beginning));
    await until(
      `the command prints ${beginning}`,
      () => {
        if (line() === undefined && this.child.exitCode !== null) {
          throw new Error(`it ended with ${this.child.exitCode}: ${this.stdout}${this.stderr}`);
        }
        return line() !== undefined;
      },
      withinMs,
    );
    return line()?.slice(beginning.length) ?? "";
  }

  /** Like `printed`, for a line that must come within the bound in a timed run. */
  async printedWithin(beginning: string, boundMs: number): Promise<void> {
    const stopwatch = new Stopwatch();
    await this.printed(beginning);
    expectWithin(`the command prints ${beginning}`, stopwatch.read(), boundMs);
  }

  /** Waits until HOLD runs. `claim` is the lock's token or the permit's owner, `pid` the script's process. */
  async held(withinMs?: number): Promise<{ readonly claim: string; readonly pid: number }> {
    const claim = await this.printed("claim ", withinMs);
    return { claim, pid: Number(await this.printed("pid ")) };
  }

  /** Like `held`, but returns null if the command still waits after this time. */
  heldOrNull(withinMs: number): Promise<{ readonly claim: string; readonly pid: number } | null> {
    return this.held(withinMs).catch((error: unknown) => {
      if (this.child.exitCode !== null) throw error;
      return null;
    });
  }
}

/** Number of callers that wait at these nodes. */
export async function countWaiters(nodes: readonly Node[], kind: ClaimKind): Promise<number> {
  const sample = `hedgerow_claims_awaited{kind="${kind}"}`;
  const counts = await Promise.all(nodes.map((node) => node.metric(sample)));
  return counts.reduce((sum, each) => sum + each, 0);
}

/** Waits until `count` callers wait, and the leader knows them. */
export async function inLine(
  nodes: readonly Node[],
  kind: ClaimKind,
  count: number,
): Promise<void> {
  await until(`${count} wait`, async () => (await countWaiters(nodes, kind)) >= count);
  await Bun.sleep(200);
}
