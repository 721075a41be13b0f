// `dev` at a real terminal. Signals and flags: test/unit/cli/dev.test.ts.
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { temporaryFolder } from "../kit/at-end.ts";
import { PROGRAM } from "../kit/cli/process-kit.ts";
import { until } from "../kit/wait.ts";
import { freePortRange } from "../kit/ports.ts";
import { describeTimed, expectWithin, realTimeTests, Stopwatch } from "../kit/real-time.ts";
import { BINARY } from "./processes.ts";

const ROOT = join(import.meta.dir, "../..");
const testInRealTime = realTimeTests(120_000);
const TOOK_OVER =
  /node (\d) took over after \d+\.\d s; all \d+ acknowledged puts? (was|were) read back/;

/** A program at a terminal of 80 columns. */
class TerminalProgram implements AsyncDisposable {
  /** The program's output. */
  output = "";
  #readTo = 0;
  readonly #terminal: Bun.Terminal;
  readonly #child: Bun.Subprocess;

  constructor(argv: readonly string[], cwd: string) {
    const decoder = new TextDecoder();
    const data = (_: Bun.Terminal, bytes: Uint8Array) => {
      this.output += decoder.decode(bytes, { stream: true });
    };
    this.#terminal = new Bun.Terminal({ cols: 80, rows: 24, data });
    const env = { ...process.env, TERM: "xterm", NO_COLOR: "1", TMPDIR: cwd };
    this.#child = Bun.spawn([...argv], { cwd, env, terminal: this.#terminal });
  }

  press(keys: string): void {
    this.#terminal.write(keys);
  }

  /** Waits until the terminal shows this, after the text of the previous wait. */
  async shows(pattern: RegExp, withinMs = 60_000): Promise<RegExpExecArray> {
    let found: RegExpExecArray | null = null;
    await until(
      `the terminal shows ${pattern}`,
      () => {
        found = pattern.exec(this.output.slice(this.#readTo));
        return found !== null || this.#child.exitCode !== null;
      },
      withinMs,
    ).catch((error: Error) => {
      throw new Error(`${error.message}:\n${this.output.slice(this.#readTo)}`);
    });
    if (found === null) throw new Error(`it ended without ${pattern}:\n${this.output}`);
    const match = found as RegExpExecArray;
    this.#readTo += match.index + match[0].length;
    return match;
  }

  exited(): Promise<number> {
    return this.#child.exited;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#child.exited;
    this.#terminal.close();
  }
}

function portFlags(): string[] {
  const first = freePortRange(6);
  return ["--http-port", `${first}`, "--peer-port", `${first + 3}`];
}

describeTimed("the first run", () => {
  testInRealTime(
    "from a clean clone, dev replaces a killed leader and reports this within a minute",
    async () => {
      const folder = await temporaryFolder();
      const stopwatch = new Stopwatch();
      const clone = join(folder, "clone");
      const git = ["git", "-c", "advice.detachedHead=false"];
      const cloned = Bun.spawnSync([...git, "clone", "--quiet", ROOT, clone]);
      expect([cloned.exitCode, cloned.stderr.toString()]).toEqual([0, ""]);
      const argv = [process.execPath, "run", "dev", ...portFlags()];
      await using dev = new TerminalProgram(argv, clone);
      await dev.shows(/q quit/);
      dev.press("k");
      const [, killed] = await dev.shows(/node (\d) was killed/);
      const [, successor] = await dev.shows(TOOK_OVER);
      const took = stopwatch.read();
      process.stderr.write(`clean clone to healed cluster: ${(took.ms / 1e3).toFixed(1)} s\n`);
      expect(successor).not.toBe(killed);
      expectWithin("the cluster heals", took, 60_000);
      dev.press("q");
      expect(await dev.exited()).toBe(0);
    },
  );
});

test("on the built binary, keys pause, cut off, restart and write; nothing is left, and NO_COLOR is honoured", async () => {
  const folder = await temporaryFolder();
  const argv = [BINARY, "dev", "--lease", "2s", ...portFlags()];
  await using dev = new TerminalProgram(argv, folder);
  await dev.shows(/q quit/);
  for (const [key, event] of [
    ["c", "was cut off"],
    ["p", "was paused"],
  ] as const) {
    dev.press(key);
    const [, troubled] = await dev.shows(new RegExp(`node (\\d) ${event}`));
    const [, successor] = await dev.shows(TOOK_OVER);
    expect(successor).not.toBe(troubled);
    dev.press(key);
    await dev.shows(new RegExp(`node ${troubled} is ready again`));
  }
  dev.press("2k");
  await dev.shows(/node 2 was killed/);
  dev.press("2p");
  await dev.shows(/node 2 is dead: start it with r/);
  dev.press("r");
  await dev.shows(/node 2 is ready again/);
  dev.press("w");
  await dev.shows(/hello = 1 was written through node \d; node \d reads 1/);
  dev.press("\u0003");
  expect(await dev.exited()).toBe(0);
  expect(await readdir(folder)).toEqual([]);
  expect(dev.output).not.toContain("\u001b[2m"); // the table's head is dim
});

test("dev writes no key of its own to a database that the user gives", async () => {
  const folder = await temporaryFolder();
  const path = join(folder, "mine.db");
  const argv = [...PROGRAM, "dev", "--store", `sqlite:${path}`, ...portFlags()];
  await using dev = new TerminalProgram(argv, folder);
  await dev.shows(/q quit/);
  dev.press("w");
  await dev.shows(/hello = 1 was written/);
  await Bun.sleep(1_000);
  dev.press("q");
  expect(await dev.exited()).toBe(0);
  using database = new Database(path, { readonly: true });
  const keys = database.query(
    "SELECT DISTINCT key FROM logtable WHERE key NOT LIKE '\\_\\_%' ESCAPE '\\'",
  );
  expect(keys.values()).toEqual([["hello"]]);
});
