import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { messageOf } from "../../../src/errors.ts";
import { atEnd } from "../at-end.ts";
import { until } from "../wait.ts";

export const MAIN = join(import.meta.dir, "../../../src/main.ts");

/** The command that runs the program: the binary in TEST_BINARY, or else the source. */
export const PROGRAM = process.env.TEST_BINARY
  ? [process.env.TEST_BINARY]
  : [process.execPath, MAIN];

/** The program in a real process, with its output so far. */
export class Process {
  readonly child: Bun.Subprocess<"pipe", "pipe", "pipe">;
  stdout = "";
  stderr = "";
  readonly #read: Promise<unknown>;

  constructor(
    argv: readonly string[],
    folder: string,
    env: Readonly<Record<string, string>> = {},
    program: readonly string[] = PROGRAM,
  ) {
    this.child = Bun.spawn([...program, ...argv], {
      cwd: folder,
      env: { ...process.env, TMPDIR: folder, ...env },
      stdin: "pipe",
      stdout: "pipe",
      stderr: "pipe",
    });
    this.#read = Promise.all([
      collect(this.child.stdout, (text) => (this.stdout += text)),
      collect(this.child.stderr, (text) => (this.stderr += text)),
    ]);
  }

  /** Waits for a match in `stdout` or `stderr`. If there is none, the error shows what the process has logged. */
  async waitForOutput(pattern: RegExp): Promise<RegExpExecArray> {
    let hasEnded = false;
    void this.ended().then(() => (hasEnded = true));
    const match = () => pattern.exec(this.stdout) ?? pattern.exec(this.stderr);
    const cause = await until(`${pattern}`, () => hasEnded || match()).then(
      () => "the process has ended",
      messageOf,
    );
    const found = match();
    if (found === null) throw new Error(`no output like ${pattern}: ${cause}\n${this.stderr}`);
    return found;
  }

  /** Resolves with the exit code; null: a signal ended the process. */
  async ended(): Promise<number | null> {
    await Promise.all([this.child.exited, this.#read]);
    return this.child.exitCode;
  }
}

async function collect(
  stream: ReadableStream<Uint8Array>,
  take: (text: string) => void,
): Promise<void> {
  const decoder = new TextDecoder();
  for await (const chunk of stream) take(decoder.decode(chunk, { stream: true }));
}

/** A new folder, which is removed when the test ends. */
export async function testFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "hedgerow-cli-test-"));
  atEnd(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

/** Calls `use` with a new folder, and removes the folder. */
export async function inFolder<T>(use: (folder: string) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), "hedgerow-cli-test-"));
  try {
    return await use(folder);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}
