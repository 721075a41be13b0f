// Turns a part of test/plan into jobs.
import { join } from "node:path";
import { root } from "../bun.ts";
import type { Environment, Job } from "./job.ts";
import { toolEnvironment, type ToolName } from "./tools.ts";

/** Test files that share a process, and with it their modules and their PostgreSQL server. */
export interface FileGroup {
  readonly name: string;
  readonly patterns: readonly string[];
}

export interface Part {
  /**
   * Groups and patterns of test files, in the order of their starts: put the longest first. Each file of a pattern gets
   * a process of its own, but a pattern that ends in `/` is a group.
   */
  readonly files: readonly (string | FileGroup)[];
  /** Patterns of files that the part leaves to another. */
  readonly except?: readonly string[];
  /**
   * Patterns of the paths that make a part of the extended suite due, beside its own tests, helpers and pages. A page
   * counts only by its exact path. Default: all code.
   */
  readonly dependsOn?: readonly string[];
  /** Number of processes that run at the same time. */
  readonly lanes: number;
  readonly needs: readonly ToolName[];
  /** Whether the tests run in their full length: `LONG` of test/kit/long.ts. */
  readonly isLong?: boolean;
  /** Whether the tests judge time: `TIMED` of test/kit/real-time.ts. Such a part has one lane, and runs only timed tests. */
  readonly isTimed?: boolean;
  /** Patterns of files that a timed part runs whole, since each of their tests needs a quiet machine. */
  readonly wholeFiles?: readonly string[];
  /** Patterns of files whose timed tests the part leaves to a timed part. */
  readonly withoutTimedTests?: readonly string[];
  /** Whether tests start the built binary in place of the source. That needs a quarter of the processor time. */
  readonly usesBinary?: boolean;
  /** Whether each job gets a network of its own, with nothing but loopback. Needs `ip` and `unshare`. */
  readonly isOffline?: boolean;
  /** Further variables of the jobs. */
  readonly env?: Environment;
}

/** The tests of a file that a part runs. */
export type Selection = "all" | "timed" | "untimed";

export interface TestJob extends Job {
  readonly files: readonly string[];
}

/** Timeout of a test that sets none. It only ends a test that hangs. */
export const TEST_TIMEOUT_FLAGS = ["--timeout", "120000"];

/** `markTimed` of test/kit/real-time.ts puts the mark into the names. A job without a selected test fails. */
const SELECTION_FLAGS: Readonly<Record<Selection, readonly string[]>> = {
  all: [],
  timed: ["-t", String.raw`\[timed\]`],
  untimed: ["-t", String.raw`^(?!.*\[timed\])`],
};

const OFFLINE = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"];

/** Whether a pattern of `Part.files` selects the file. */
export function matchesAny(patterns: readonly string[], file: string): boolean {
  return patterns.some((pattern) => new Bun.Glob(pattern.replace(/\/$/, "/**")).match(file));
}

/** The paths of all test files, from the repository's root. */
export function allTestFiles(): string[] {
  return [...new Bun.Glob("test/**/*.test.ts").scanSync(root)].sort();
}

/** The part's files, by the name of the job that runs them. A file belongs to the first pattern that selects it. */
function filesByJob({ files, except = [] }: Part, all: readonly string[]): Map<string, string[]> {
  const left = new Set(all.filter((file) => !matchesAny(except, file)));
  const jobs = new Map<string, string[]>();
  const take = (pattern: string): string[] => {
    const selected = [...left].filter((file) => matchesAny([pattern], file));
    if (selected.length === 0)
      throw new Error(`${pattern} selects no test file: correct test/plan`);
    for (const file of selected) left.delete(file);
    return selected;
  };
  for (const entry of files) {
    if (typeof entry !== "string") jobs.set(entry.name, entry.patterns.flatMap(take));
    else if (entry.endsWith("/")) jobs.set(entry, take(entry));
    else for (const file of take(entry)) jobs.set(file, [file]);
  }
  return jobs;
}

export function filesOf(part: Part, all: readonly string[] = allTestFiles()): string[] {
  return [...filesByJob(part, all).values()].flat();
}

export function selectionOf(
  { isTimed, wholeFiles = [], withoutTimedTests = [] }: Part,
  file: string,
): Selection {
  if (isTimed) return matchesAny(wholeFiles, file) ? "all" : "timed";
  return matchesAny(withoutTimedTests, file) ? "untimed" : "all";
}

/** The flags that select the tests of files which share a process. */
function selectionFlags(part: Part, files: readonly string[]): readonly string[] {
  const [selection = "all", ...others] = new Set(files.map((file) => selectionOf(part, file)));
  if (others.length > 0)
    throw new Error(`the job of ${files[0]} has two selections of tests: correct test/plan`);
  return SELECTION_FLAGS[selection];
}

/** The variables that choose the form of the tests. All are set, since those of the caller's shell must not count. */
export function testVariablesOf(
  { isLong, isTimed, usesBinary }: Pick<Part, "isLong" | "isTimed" | "usesBinary">,
  seed: number,
): Environment {
  return {
    HEDGEROW_LONG: isLong ? "1" : "0",
    TEST_TIMED: isTimed ? "1" : "0",
    TEST_SEED: `${seed}`,
    TEST_SCALE: "1",
    TEST_BINARY: usesBinary ? join(root, "dist/hedgerow") : "",
    FUZZ_RUNS: "",
    FUZZ_SEED: "",
  };
}

/** The part's jobs, with only the files that `isChosen` accepts. */
export function jobsOf(
  part: Part,
  seed: number,
  all: readonly string[] = allTestFiles(),
  isChosen: (file: string) => boolean = () => true,
): TestJob[] {
  const env = { ...toolEnvironment(part.needs), ...testVariablesOf(part, seed), ...part.env };
  const bunTest = [
    ...(part.isOffline ? OFFLINE : []),
    process.execPath,
    "test",
    ...TEST_TIMEOUT_FLAGS,
  ];
  const chosen = [...filesByJob(part, all)]
    .map(([name, files]) => ({ name, files: files.filter(isChosen) }))
    .filter(({ files }) => files.length > 0);
  return chosen.map(({ name, files }) => ({
    name,
    files,
    command: [...bunTest, ...selectionFlags(part, files), ...files.map((file) => `./${file}`)],
    env,
    hasTests: true,
  }));
}
