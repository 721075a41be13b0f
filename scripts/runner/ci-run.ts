// Runs the parts of CI, whole or in part, and prints their verdict and cost.
import { rmSync } from "node:fs";
import { CI_PARTS, quickFiles } from "../../test/plan/ci.ts";
import { QUICK_NEEDS } from "../../test/plan/needs.ts";
import {
  exitOnInterruption,
  failureLines,
  failureOutput,
  inconclusiveLines,
  inLanes,
  type Job,
  type Result,
  resultLine,
  runJob,
  sumOf,
} from "./job.ts";
import { allTestFiles, jobsOf, type Part, TEST_TIMEOUT_FLAGS, testVariablesOf } from "./part.ts";
import { runInstallations, toolEnvironment, type ToolName } from "./tools.ts";

export interface CiPart {
  readonly name: string;
  readonly needs: readonly ToolName[];
  readonly lanes: number;
  readonly jobs: readonly Job[];
}

/** Steps of `bun run check`, the longest first. */
export const CI_CHECKS = [
  "python",
  "lint",
  "generated:typescript",
  "go",
  "types",
  "generated:go",
  "generated:python",
  "format",
  "proto",
] as const;

export type Check = (typeof CI_CHECKS)[number];

const FIXED_SEED = 0;
const COSTLY_JOBS_SHOWN = 10;

/** The parts of CI, with only the chosen checks and test files. A part without a job is left out. */
export function ciParts(
  checks: readonly Check[] = CI_CHECKS,
  isChosen: (file: string) => boolean = () => true,
): CiPart[] {
  const all = allTestFiles();
  // The other tests use few of these programs, and build them by themselves.
  const needsAllPrograms = all.some((file) => file.startsWith("test/interop/") && isChosen(file));
  const planned = Object.entries<Part>(CI_PARTS).map(([name, part]) => ({
    name,
    lanes: part.lanes,
    needs: part.needs.map((tool) =>
      tool === "go-programs" && !needsAllPrograms ? "python-client" : tool,
    ),
    jobs: jobsOf(part, FIXED_SEED, all, isChosen),
  }));
  return [checksPart(checks), quickPart(isChosen), ...planned].filter(
    ({ jobs }) => jobs.length > 0,
  );
}

function checksPart(checks: readonly Check[]): CiPart {
  const jobs = checks.map((step) => ({
    name: `bun run check ${step}`,
    command: [process.execPath, "run", "check", step],
  }));
  const needsPython = checks.some((step) => step.endsWith("python"));
  return { name: "checks", needs: needsPython ? ["python-client"] : [], lanes: 2, jobs };
}

/** The README's test command, or else a job with the chosen quick tests. */
function quickPart(isChosen: (file: string) => boolean): CiPart {
  const quick = quickFiles();
  const paths = quick.filter(isChosen).map((file) => `./${file}`);
  const [name, words] =
    paths.length === quick.length
      ? ["bun run test", ["run", "test"]]
      : [`${paths.length} files of the quick tests`, ["test", ...TEST_TIMEOUT_FLAGS, ...paths]];
  const env = { ...toolEnvironment(QUICK_NEEDS), ...testVariablesOf({}, FIXED_SEED) };
  const job = { name, command: [process.execPath, ...words], env, hasTests: true };
  return { name: "quick", needs: QUICK_NEEDS, lanes: 1, jobs: paths.length > 0 ? [job] : [] };
}

/**
 * Installs what the parts need, and runs them one after another. With `stopsAtFailure`, no job starts after one has
 * failed. Returns whether all have passed.
 */
export async function runCiParts(
  parts: readonly CiPart[],
  logs: string,
  { stopsAtFailure = false } = {},
): Promise<boolean> {
  exitOnInterruption(() => console.log(`\ninterrupted: the output is in ${logs}`));
  rmSync(logs, { recursive: true, force: true });
  const durations: string[] = [];
  const timePart = async <T>(name: string, run: () => Promise<T>): Promise<T> => {
    console.log(`== ${name}`);
    const startedAt = performance.now();
    const outcome = await run();
    durations.push(`${name} ${minutesOf((performance.now() - startedAt) / 1_000)}`);
    return outcome;
  };

  const needs = parts.flatMap((part) => part.needs);
  const installations = await timePart("install", () => runInstallations(needs, logs));
  // An installation counts as a test only if it fails.
  const results = installations.filter(hasFailed);
  const jobResults: Result[] = [];
  const isStopped = () => stopsAtFailure && [...installations, ...jobResults].some(hasFailed);
  for (const { name, lanes, jobs } of parts) {
    if (isStopped()) break;
    await timePart(name, () =>
      inLanes(lanes, jobs, async (job) => {
        if (!isStopped()) jobResults.push(await runJob(job, logs));
      }),
    );
  }
  results.push(...jobResults);

  const unstarted = parts.flatMap(({ jobs }) => jobs).length - jobResults.length;
  const failures = results.filter(hasFailed);
  const inconclusive = inconclusiveLines(results);
  console.log(
    [
      ...failures.map(failureOutput),
      ...costLines([...installations, ...jobResults], durations),
      ...(failures.length > 0 ? ["== in short", ...failures.flatMap(failureLines)] : []),
      ...(unstarted > 0 ? [`jobs that did not start after the failure: ${unstarted}`] : []),
      ...inconclusive,
      `${inconclusive.length} runs were inconclusive`,
      `${sumOf(results, "passed")} passed, ${sumOf(results, "failed")} failed`,
    ].join("\n"),
  );
  return failures.length === 0;
}

function costLines(results: readonly Result[], durations: readonly string[]): string[] {
  const costly = results.toSorted((a, b) => b.cpuSeconds - a.cpuSeconds);
  return [
    "== the most costly jobs",
    ...costly.slice(0, COSTLY_JOBS_SHOWN).map(resultLine),
    `wall time: ${minutesOf(process.uptime())} minutes (${durations.join(", ")})`,
    `CPU time of the jobs: ${minutesOf(sumOf(results, "cpuSeconds"))} minutes`,
  ];
}

function hasFailed({ failed }: Result): boolean {
  return failed > 0;
}

function minutesOf(seconds: number): string {
  return (seconds / 60).toFixed(1);
}
