import type { Output } from "./cli/context.ts";
import { errorLine } from "./cli/exit.ts";
import { runProgram } from "./cli/program.ts";
import { HedgerowError } from "./errors.ts";
import { terminalText } from "./observe/format.ts";
import { isInForeground } from "./runtime/processes.ts";
import type { Runtime } from "./runtime/runtime.ts";
import { isIgnored, SAME_SIGNAL_MS } from "./runtime/signals.ts";
import { systemRuntime } from "./runtime/system.ts";

// The only file that reads argv, the environment of commands and their signals.

/** Maximum time in milliseconds that leaked handles keep the process alive after its work is done. */
const EXIT_GRACE_MS = 3_000;

/**
 * Duration of the start in milliseconds. The JIT stays off until then, since most start code runs once
 * (scripts/compile.ts).
 */
const START_MS = 500;

// From source, Bun is the program and main.ts its argument. A compiled binary is both.
const compiled = Bun.main.startsWith("/$bunfs/");

const stop = new AbortController();
const force = new AbortController();
let firstStop: { readonly name: NodeJS.Signals; readonly at: number } | null = null;
let signalHandler: ((name: NodeJS.Signals) => void) | null = null;

function onStopSignal(name: NodeJS.Signals): void {
  if (signalHandler !== null) {
    if (!isFromTerminal(name)) signalHandler(name);
  } else if (firstStop === null) {
    firstStop = { name, at: performance.now() };
    stop.abort();
  } else if (performance.now() - firstStop.at >= SAME_SIGNAL_MS) {
    exitNow();
  }
}

/** The terminal sends Ctrl-C and Ctrl-\\ to all its foreground processes. */
function isFromTerminal(name: NodeJS.Signals): boolean {
  return (name === "SIGINT" || name === "SIGQUIT") && hasTerminal();
}

/** Loads the module at first use, since it loads all of Node's streams, in 5 ms. */
function isTerminal(descriptor: number): boolean {
  return process.getBuiltinModule("node:tty").isatty(descriptor);
}

function hasTerminal(): boolean {
  return [0, 1, 2].some(isTerminal);
}

/** Character that a terminal in raw mode sends for Ctrl-C. */
const CTRL_C = "\u0003";

/** The process handles these signals only while a command has called `takeSignals`. Otherwise they end the process. */
const TAKEN_ONLY = ["SIGQUIT", "SIGUSR1", "SIGUSR2"] as const;

function takeSignals(take: (name: NodeJS.Signals) => void): () => void {
  signalHandler = take;
  for (const name of TAKEN_ONLY) process.on(name, onStopSignal);
  return () => {
    signalHandler = null;
    for (const name of TAKEN_ONLY) process.off(name, onStopSignal);
  };
}

function takeKeys(take: (typed: string) => void): (() => void) | null {
  if (!isTerminal(0) || !isInForeground()) return null;
  const { stdin } = process;
  const onData = (bytes: Buffer) => {
    const typed = bytes.toString();
    if (typed.includes(CTRL_C)) onStopSignal("SIGINT");
    else take(typed);
  };
  stdin.setRawMode(true).on("data", onData);
  return () => void stdin.off("data", onData).setRawMode(false).pause();
}

function exitNow(): never {
  force.abort();
  process.exit(1);
}

/**
 * Creates an output. It counts the unwritten bytes itself, since Bun's own count stays at zero. Opens the stream at
 * first use: Bun loads 2 MB of modules with the first stream, in 1 ms.
 */
function output(name: "stdout" | "stderr", onBroken: (error: Error) => void): Output {
  let pending = 0;
  let opened: NodeJS.WriteStream | null = null;
  const stream = () => (opened ??= process[name].on("error", onBroken));
  const isTty = () => stream().isTTY === true;
  const draw = (text: string) => {
    const bytes = Buffer.byteLength(text);
    pending += bytes;
    stream().write(text, () => {
      pending -= bytes;
    });
  };
  return {
    get isTerminal() {
      return isTty();
    },
    columns: () => stream().columns || 80,
    pendingBytes: () => pending,
    writeBytes(bytes) {
      const data = isTty() ? terminalText(Buffer.from(bytes).toString()) : bytes;
      // onBroken handles a closed pipe.
      return new Promise((resolve) => stream().write(data, () => resolve()));
    },
    write: (text) => draw(isTty() ? terminalText(text) : text),
    draw,
  };
}

/**
 * A closed pipe means that nobody reads the output: the command stops. Any other error, such as a full disk, is a
 * failure.
 */
function onStdoutBroken(error: Error): void {
  if (!("code" in error) || error.code !== "EPIPE") {
    process.stderr.write(errorLine("hedgerow", `stdout: ${error.message}`));
    process.exitCode = 1;
  }
  stop.abort();
}

/** Ends the process with one line if its system or sandbox cannot run Hedgerow. */
function runtimeOrExit(): Runtime {
  try {
    return systemRuntime();
  } catch (error) {
    process.stderr.write(
      errorLine(HedgerowError.is(error) ? "hedgerow" : "hedgerow: defect", error),
    );
    process.exit(1);
  }
}

const runtime = runtimeOrExit();
process.on("SIGINT", onStopSignal);
process.on("SIGTERM", onStopSignal);
// Under nohup a closed terminal must not end the process.
if (!isIgnored("SIGHUP")) process.on("SIGHUP", onStopSignal);
for (const event of ["uncaughtException", "unhandledRejection"]) {
  process.on(event, (error: unknown) => {
    process.stderr.write(errorLine("hedgerow: defect", error));
    exitNow();
  });
}

// Google's library warns when it finds no credentials. Hedgerow's own error already says so.
process.emitWarning = new Proxy(process.emitWarning, {
  apply(emit, self, warning) {
    if (warning[1] !== "MetadataLookupWarning") Reflect.apply(emit, self, warning);
  },
});

setTimeout(() => Bun.unsafe.setJITPolicy(1), START_MS).unref();

const stdout = output("stdout", onStdoutBroken);
const stderr = output("stderr", () => {}); // without a reader of stderr the command continues
const argv = process.argv.slice(2);
if (argv.some((word) => word.includes("\ufffd"))) {
  const { argumentEncodingProblem } = await import("./cli/argument-encoding.ts");
  const problem = argumentEncodingProblem(argv);
  if (problem !== null) {
    await stderr.writeBytes(Buffer.from(errorLine("hedgerow", problem)));
    process.exit(2);
  }
}
const exitCode = await runProgram({
  argv,
  environment: process.env,
  runtime,
  stdin: () => Bun.stdin.stream(),
  stdout,
  stderr,
  stop: stop.signal,
  stoppedBy: () => firstStop?.name ?? null,
  force: force.signal,
  takeSignals,
  takeKeys,
  hasTerminal,
  program: compiled ? [process.execPath] : [process.execPath, Bun.main],
});
process.exitCode ||= exitCode;
setTimeout(() => process.exit(), EXIT_GRACE_MS).unref();
if (stop.signal.aborted) {
  // The aborted work may still wait, for example for a store that does not respond.
  await Promise.all([stdout, stderr].map((output) => output.writeBytes(new Uint8Array())));
  process.exit();
}
