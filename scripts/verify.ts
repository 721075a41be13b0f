// Checks a change with the part of CI that its paths need.
import { existsSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { quickFiles } from "../test/plan/ci.ts";
import { EXTENDED_ONLY } from "../test/plan/extended.ts";
import { root } from "./bun.ts";
import { type Choice, chooseFor } from "./runner/choice.ts";
import { CI_CHECKS, ciParts, runCiParts } from "./runner/ci-run.ts";
import { allTestFiles, matchesAny } from "./runner/part.ts";
import { tryRunLock } from "./runner/run-lock.ts";

const USAGE = `bun run verify [--base COMMIT] [--list] [PATH...]
Runs the checks and tests of CI that a change needs, and stops at the first job that fails.
The change is all that differs from the base, also uncommitted and new files.
  --base COMMIT  default: the last commit that HEAD shares with origin/main, or else with main
  --list         only print the choice
  PATH...        take these files or folders, from the repository's root, as the change`;
const COMMAND_LINE = {
  allowPositionals: true,
  options: {
    base: { type: "string" },
    help: { type: "boolean", short: "h" },
    list: { type: "boolean" },
  },
} as const;
const MAX_SHOWN_PATHS = 8;

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

function parseFlags(): ReturnType<typeof parseArgs<typeof COMMAND_LINE>> {
  try {
    return parseArgs(COMMAND_LINE);
  } catch (error) {
    return refuse(`${(error as Error).message.split(/\.\s/)[0]}: see bun run verify --help`);
  }
}

/** Returns the command's output; null if it fails. */
function tryGit(...words: string[]): string | null {
  const { success, stdout } = Bun.spawnSync(["git", ...words], { cwd: root });
  return success ? stdout.toString() : null;
}

/** Returns the paths that a command of git lists. */
function pathsOfGit(command: string, ...words: string[]): string[] {
  const output = tryGit(command, "-z", ...words);
  if (output === null) refuse(`git ${command} ${words.join(" ")} has failed: run it to see why`);
  return output.split("\0").filter((path) => path !== "");
}

function baseCommit(given: string | undefined): string {
  const commit =
    given === undefined
      ? (tryGit("merge-base", "HEAD", "origin/main") ?? tryGit("merge-base", "HEAD", "main"))
      : tryGit("rev-parse", "--verify", "--end-of-options", `${given}^{commit}`);
  if (commit !== null) return commit.trim();
  return refuse(
    `${given ?? "main"} is no commit of this clone: fetch it, or give another with --base`,
  );
}

/** A renamed file counts with both of its paths. */
function pathsChangedSince(base: string): string[] {
  const paths = [
    ...pathsOfGit("diff", "--name-only", "--no-renames", base),
    ...pathsOfGit("ls-files", "--others", "--exclude-standard"),
  ];
  const short = base.slice(0, 8);
  if (paths.length === 0) refuse(`nothing differs from ${short}: give an older commit with --base`);
  console.log(`changed since ${short}: ${shortList(paths)}`);
  return paths;
}

/** The files at or below a path from the repository's root. */
function filesAt(given: string): string[] {
  const path = relative(root, resolve(root, given)) || ".";
  if (path.startsWith("..") || !existsSync(join(root, path)))
    refuse(`${given} is not in the repository: give a path from its root`);
  const files = pathsOfGit("ls-files", "--cached", "--others", "--exclude-standard", "--", path);
  return files.length > 0 ? files : [path];
}

function shortList(paths: readonly string[]): string {
  const more = paths.length - MAX_SHOWN_PATHS;
  return paths.slice(0, MAX_SHOWN_PATHS).join(", ") + (more > 0 ? ` and ${more} more` : "");
}

/** One line for each folder, with the names of its files. */
function fileLines(files: readonly string[]): string[] {
  const folders = Map.groupBy(files, (file) => file.slice(0, file.lastIndexOf("/") + 1));
  return [...folders].map(([folder, own]) => {
    const names = own.map((file) => file.slice(folder.length, -".test.ts".length));
    return `  ${folder} ${names.join(", ")}`;
  });
}

/** The number of files in each folder of test/. */
function countsByFolder(files: readonly string[]): string {
  const folders = Map.groupBy(files, (file) => file.split("/", 2).join("/"));
  return [...folders].map(([folder, own]) => `${own.length} of ${folder}`).join(", ");
}

function choiceLines({ checks, tests, unknownPaths }: Choice): string[] {
  const extendedSuite = "  the extended suite";
  if (unknownPaths.length > 0) {
    const reason = `test/change-rules.ts has no narrower rule for ${shortList(unknownPaths)}`;
    return ["== chosen", `  all of CI, since ${reason}`, "== left out", extendedSuite];
  }
  const isExtended = (file: string) => matchesAny(EXTENDED_ONLY, file);
  const inCi = allTestFiles().filter((file) => !isExtended(file));
  const quick = new Set(quickFiles());
  const hasAllQuick = quick.isSubsetOf(tests);
  const otherChecks = CI_CHECKS.filter((check) => !checks.includes(check));
  const otherFiles = inCi.filter((file) => !tests.has(file));
  const related = [...tests].filter(isExtended);
  return [
    "== chosen",
    `  checks: ${checks.join(", ")}`,
    ...(hasAllQuick ? ["  all quick tests"] : []),
    ...fileLines(inCi.filter((file) => tests.has(file) && !(hasAllQuick && quick.has(file)))),
    "== left out",
    ...(otherChecks.length > 0 ? [`  checks: ${otherChecks.join(", ")}`] : []),
    ...(otherFiles.length > 0 ? [`  test files of CI: ${countsByFolder(otherFiles)}`] : []),
    extendedSuite,
    ...(related.length > 0
      ? [
          "== left to `bun run accept --only PATH`, although the change concerns them",
          ...fileLines(related),
        ]
      : []),
  ];
}

const { values: flags, positionals } = parseFlags();
if (flags.help) {
  console.log(USAGE);
  process.exit(0);
}
if (positionals.length > 0 && flags.base !== undefined)
  refuse("--base and paths exclude each other: give one of them");

const paths =
  positionals.length > 0 ? positionals.flatMap(filesAt) : pathsChangedSince(baseCommit(flags.base));
const choice = chooseFor(paths);
console.log(choiceLines(choice).join("\n"));
if (!flags.list) {
  // Two runs would overwrite each other's output and binaries.
  if (!(await tryRunLock("verify")))
    refuse("another run of verify uses this clone: wait for it, or stop it");
  const parts = ciParts(choice.checks, (file) => choice.tests.has(file));
  const hasPassed = await runCiParts(parts, join(root, ".tmp/verify"), { stopsAtFailure: true });
  process.exit(hasPassed ? 0 : 1);
}
