// CI, which .ci/run starts: `bun scripts/ci.ts [PART...]`. It always runs the same tests, with fixed seeds, and
// judges no speed. First come the parts that need the processor, then the tests that mostly wait.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { CI_PARTS, QUICK_NEEDS } from "../test/plan.ts";
import { root } from "./bun.ts";
import {
  exitOnInterruption,
  failureLines,
  failureOutput,
  inconclusiveLines,
  inLanes,
  type Job,
  type Result,
  runJob,
  sumOf,
} from "./runner/job.ts";
import { testVariablesOf, jobsOf, type Part } from "./runner/part.ts";
import { installTools, toolEnvironment, type ToolName } from "./runner/tools.ts";

interface CiPart {
  readonly needs: readonly ToolName[];
  readonly lanes: number;
  readonly jobs: readonly Job[];
}

const LOGS = join(root, ".tmp/ci");
const FIXED_SEED = 0;
/** Steps of `bun run check`, the longest first. */
const CHECKS = ["go", "generated", "python", "types", "lint", "format", "proto"];

function checkJob(step: string): Job {
  return { name: `bun run check ${step}`, command: [process.execPath, "run", "check", step] };
}

/** The README's test command. */
const QUICK_JOB: Job = {
  name: "bun run test",
  command: [process.execPath, "run", "test"],
  env: { ...toolEnvironment(QUICK_NEEDS), ...testVariablesOf({}, FIXED_SEED) },
  hasTests: true,
};

const fromPlan = (part: Part): CiPart => ({ ...part, jobs: jobsOf(part, FIXED_SEED) });

const PARTS: Readonly<Record<string, CiPart>> = {
  checks: { needs: ["python-client"], lanes: 2, jobs: CHECKS.map(checkJob) },
  quick: { needs: QUICK_NEEDS, lanes: 1, jobs: [QUICK_JOB] },
  ...Object.fromEntries(Object.entries(CI_PARTS).map(([name, part]) => [name, fromPlan(part)])),
};

const wanted = process.argv.slice(2);
const unknown = wanted.find((name) => !Object.hasOwn(PARTS, name));
if (unknown !== undefined) {
  console.error(`unknown part ${unknown}: use ${Object.keys(PARTS).join(", ")}`);
  process.exit(2);
}
const parts = Object.entries(PARTS).filter(
  ([name]) => wanted.length === 0 || wanted.includes(name),
);

const results: Result[] = [];
const durations: string[] = [];

async function runPart(name: string, run: () => Promise<Result[]>): Promise<void> {
  console.log(`== ${name}`);
  const startedAt = performance.now();
  results.push(...(await run()));
  durations.push(`${name} ${((performance.now() - startedAt) / 60_000).toFixed(1)}`);
}

exitOnInterruption(() => console.log(`\ninterrupted: the output is in ${LOGS}`));
rmSync(LOGS, { recursive: true, force: true });
await runPart("install", () =>
  installTools(
    parts.flatMap(([, { needs }]) => needs),
    LOGS,
  ),
);
for (const [name, { lanes, jobs }] of parts)
  await runPart(name, () => inLanes(lanes, jobs, (job) => runJob(job, LOGS)));

const failures = results.filter(({ failed }) => failed > 0);
for (const failure of failures) console.log(failureOutput(failure));
if (failures.length > 0) console.log(["== in short", ...failures.flatMap(failureLines)].join("\n"));
console.log(`minutes: ${durations.join(", ")}`);
const inconclusive = inconclusiveLines(results);
console.log([...inconclusive, `${inconclusive.length} runs were inconclusive`].join("\n"));
console.log(`${sumOf(results, "passed")} passed, ${sumOf(results, "failed")} failed`);
process.exit(failures.length === 0 ? 0 : 1);
