import { Command, CommanderError } from "commander";
import { description, version } from "../../package.json";
import { type HedgerowError, usageError } from "../errors.ts";
import { mayContainPassword } from "../runtime/passwords.ts";
import { type AnyCommandSpec, declare, type CommandLine } from "./command.ts";
import {
  COMMANDS,
  commandWords,
  type Group,
  type CommandEntry,
  type CommandHelp,
  findCommand,
} from "./commands.ts";
import type { CliContext, Output } from "./context.ts";
import { errorLine, exitCodeOf } from "./exit.ts";
import { flagWarnings, namedAsSet, resolveFlags } from "./flag.ts";
import { goFlagsProblem } from "./go-flags.ts";
import { FIRST_STEPS, PROGRAM_TERMS } from "./help-texts.ts";
import { maskedOutput } from "./masked-output.ts";

/** Runs the typed command and returns its exit code. Never throws. */
export async function runProgram(given: CliContext): Promise<number> {
  const context = { ...given, stderr: maskedOutput(given.stderr, given) };
  const argv = helpLast(context.argv);
  const words = commandWords(argv);
  const called = ["hedgerow", ...words].join(" ");
  try {
    return await run(context, argv, words);
  } catch (error) {
    if (error instanceof CommanderError) return commanderEnd(context, called, error);
    // Stopped without a signal: the reader of the output, such as "head", has closed the pipe.
    if (context.stop.aborted && context.stoppedBy() === null) return 0;
    context.stderr.write(errorLine(called, error));
    return exitCodeOf(error);
  }
}

async function run(
  context: CliContext,
  argv: readonly string[],
  words: readonly string[],
): Promise<number> {
  const listed = findCommand(words);
  const spec = listed === undefined ? undefined : (await listed.load()).default;
  const typed = parse(context, argv, words, spec);
  if (spec === undefined || typed === undefined) throw noCommandError("hedgerow");
  const config = resolveFlags(spec.flags, typed.given, context.environment);
  for (const warning of flagWarnings(spec.flags, typed.given, context.environment)) {
    if (spec.warn === undefined) context.stderr.write(`warning: ${warning}\n`);
    else spec.warn(context, config, warning);
  }
  try {
    return (await spec.run(context, config, typed.operands)) ?? 0;
  } catch (error) {
    throw namedAsSet(error, spec.flags, typed.given, context.environment);
  }
}

/** Converts `help serve` to `serve --help`. */
function helpLast(argv: readonly string[]): readonly string[] {
  return argv[0] === "help" ? [...argv.slice(1), "--help"] : argv;
}

function parse(
  context: CliContext,
  argv: readonly string[],
  words: readonly string[],
  spec: AnyCommandSpec | undefined,
): CommandLine | undefined {
  let typed: CommandLine | undefined;
  const onTyped = (found: CommandLine) => {
    typed = found;
  };
  const program = new Command("hedgerow")
    .description(`${description}.\n\n${PROGRAM_TERMS}`)
    .addHelpText("after", `\n${FIRST_STEPS}`)
    .helpCommand(false) // `helpLast` handles it
    .version(version, "-V, --version", "print the version")
    .helpOption("-h, --help", "print this help")
    .enablePositionalOptions() // passes `--` to the command before it
    .exitOverride()
    .configureOutput(outputs(context));
  addCommands(context, program, COMMANDS, words, (target) => {
    if (spec !== undefined) declare(target, spec, onTyped);
  });
  if (argv.length > 0) program.parse([...argv], { from: "user" });
  return typed;
}

/** Adds the named command with its subcommands. Without such a command, adds all of them with name and summary. */
function addCommands(
  context: CliContext,
  parent: Command,
  commands: Readonly<Record<string, CommandEntry | Group>>,
  [word, ...rest]: readonly string[],
  onNamed: (target: Command) => void,
): void {
  for (const [name, entry] of Object.entries(commands)) {
    if (word !== undefined && word !== name) continue; // the full list would cost 1 ms, and is not shown
    const target = parent.command(name);
    addHelp(target, entry);
    target.helpOption("-h, --help", "print this help").configureOutput(outputs(context));
    if ("commands" in entry) {
      target.helpCommand(false).enablePositionalOptions();
      addCommands(context, target, entry.commands, rest, onNamed);
    }
    if ("load" in entry && word === name && rest.length === 0) onNamed(target);
  }
}

function addHelp(target: Command, { summary, details, examples, heading }: CommandHelp): void {
  const lines = examples?.map((example) => `\n  hedgerow ${example}`).join("");
  const opening = details ?? `${summary.charAt(0).toUpperCase()}${summary.slice(1)}.`;
  target.summary(summary).description(lines ? `${opening}\n\nFor example:${lines}` : opening);
  if (heading !== undefined) target.helpGroup(`${heading}:`);
}

function noCommandError(called: string): HedgerowError {
  return usageError(`no command given: see "${called} --help"`);
}

function outputs(context: CliContext) {
  return {
    writeOut: (text: string) => context.stdout.write(text),
    writeErr: () => {}, // commanderEnd writes the error
    getOutHelpWidth: () => width(context.stdout),
    getErrHelpWidth: () => width(context.stderr),
    getOutHasColors: () => false,
    getErrHasColors: () => false,
  };
}

function width(output: Output): number {
  return output.isTerminal ? output.columns() : 100;
}

/** Handles commander's exceptions. Commander also throws after it has printed the help or the version. */
function commanderEnd(context: CliContext, called: string, error: CommanderError): number {
  if (error.exitCode === 0) return 0;
  if (error.code === "commander.help") {
    context.stderr.write(errorLine(called, noCommandError(called)));
    return 2;
  }
  const goFlags =
    error.code === "commander.unknownOption" ? goFlagsProblem(called, context.argv) : null;
  if (goFlags !== null) {
    context.stderr.write(errorLine(called, goFlags));
    return 2;
  }
  const [problem, ...suggestion] = withoutValues(error, context.argv)
    .replace(/^error: |\.$/g, "")
    .split("\n");
  const fix =
    suggestion.length > 0
      ? ` ${suggestion.join(" ")}`
      : `: ${fixOf(context.argv, called, error)}see "${called} --help"`;
  context.stderr.write(errorLine(called, `${problem}${fix}`));
  return 2;
}

/** Commander's message without the value of an unknown flag, and without operands that may be parts of a password. */
function withoutValues({ code, message }: CommanderError, argv: readonly string[]): string {
  if (code === "commander.unknownOption")
    return message.replace(/'(--[^=']*|-\w)[=:]\S.*'/s, "'$1'");
  const hasSecret = code === "commander.excessArguments" && mayContainPassword(argv.join(" "));
  return hasSecret ? message.replace(/(but got \d+):.*/s, "$1") : message;
}

/** The fix for a value that the shell or commander split; empty for other errors. */
function fixOf(argv: readonly string[], called: string, { code }: CommanderError): string {
  const takesText = /^hedgerow (put|send|broadcast|publish)$/.test(called);
  if (code === "commander.unknownOption" && takesText)
    return "put -- before a value that begins with -, or ";
  if (code !== "commander.excessArguments") return "";
  const unit = argv.findIndex(
    (word, i) => /^([kmgt]i?b|ms|s|m|h)$/i.test(word) && /^\d+(\.\d+)?$/.test(argv[i - 1] ?? ""),
  );
  return unit === -1 ? "" : `write ${argv[unit - 1]}${argv[unit]} without a space, or `;
}
