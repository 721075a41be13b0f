// The extended suite: all tests that CI does not have, in the parts of test/plan/extended.ts. Needs root on Debian 12.
import { randomInt } from "node:crypto";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { LAST_RELEASE } from "../test/kit/released.ts";
import { EXTENDED_PARTS } from "../test/plan/extended.ts";
import { root } from "./bun.ts";
import {
  changedPaths,
  type CodeVersion,
  presentVersion,
  versionAt,
} from "./runner/code-version.ts";
import { ExtendedSuite } from "./runner/extended-suite.ts";
import { FileUsers } from "./runner/file-users.ts";
import { exitOnInterruption, failureOutput, inLanes, runJob } from "./runner/job.ts";
import { PartInputs } from "./runner/part-inputs.ts";
import { allTestFiles, jobsOf, type Part, type TestJob } from "./runner/part.ts";
import { tryRunLock } from "./runner/run-lock.ts";
import { installTools } from "./runner/tools.ts";

const PART_NAMES = Object.keys(EXTENDED_PARTS);
/** The gate has the parts that depend on all code. */
const GATE = PART_NAMES.filter((name) => EXTENDED_PARTS[name]?.dependsOn === undefined);
const OTHER_PARTS = PART_NAMES.filter((name) => !GATE.includes(name));
const USAGE = `bun run accept [gate | due | PART]... [--again] [--base COMMIT] [--seed N] [--status] [--only TEXT]
Runs the parts that are due and then the gate, or the given ones. Continues where the last run of the same code ended.
  --again        first forget the results of these parts
  --base COMMIT  the changes since this commit make parts due; default: the last release
  --seed N       use this seed instead of a new one
  --status       only print which parts are due, and what has passed; exits with 1 unless all have passed
  --only TEXT    run the files with TEXT in their paths, and remember nothing
The gate: ${GATE.join(", ")}
Other parts: ${OTHER_PARTS.join(", ")}`;
const COMMAND_LINE = {
  allowPositionals: true,
  options: {
    again: { type: "boolean" },
    base: { type: "string" },
    help: { type: "boolean", short: "h" },
    only: { type: "string" },
    seed: { type: "string" },
    status: { type: "boolean" },
  },
} as const;
const FOLDER = join(root, ".tmp/accept");
const TOOLS = "scripts/runner/tools.ts";
/** Seeds stay below 2^32, since the simulation's generator has 32 bits. */
const MAX_SEED = 2 ** 31;

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

function parseFlags(): ReturnType<typeof parseArgs<typeof COMMAND_LINE>> {
  try {
    return parseArgs(COMMAND_LINE);
  } catch (error) {
    return refuse(`${(error as Error).message.split(/\.\s/)[0]}: see bun run accept --help`);
  }
}

/** Prints for each part outside the gate whether it is due, and why. Returns the parts that are due. */
async function findDueParts(
  base: string,
  version: CodeVersion,
  inputsOf: (name: string) => PartInputs,
): Promise<string[]> {
  const before = await versionAt(base);
  if (before === null)
    refuse(`${base} is no commit of this clone: fetch it, or give another with --base`);
  const changed = changedPaths(before, version);
  const toolsBefore = before.has(TOOLS)
    ? await Bun.$`git cat-file blob ${before.get(TOOLS)}`.cwd(root).text()
    : "";
  console.log(`== changes since ${base}`);
  return OTHER_PARTS.filter((name) => {
    const [first, ...others] = inputsOf(name).changesAmong(changed, toolsBefore);
    const more = others.length > 0 ? ` and ${others.length} more` : "";
    console.log(first === undefined ? `${name} is not due` : `${name} is due: ${first}${more}`);
    return first !== undefined;
  });
}

/** Runs the matching jobs once. Returns whether they passed. */
async function replay(names: readonly string[], text: string, seed: number): Promise<boolean> {
  const logs = join(FOLDER, "replay");
  const matches = ({ name, files }: TestJob) =>
    [name, ...files].some((each) => each.includes(text));
  const selected = names
    .map((name) => EXTENDED_PARTS[name] as Part)
    .map((part) => ({ part, jobs: jobsOf(part, seed).filter(matches) }))
    .filter(({ jobs }) => jobs.length > 0);
  if (selected.length === 0)
    refuse(`no file of these parts has ${text} in its path: see test/plan`);
  console.log(`== with the seed ${seed}; the output is in ${logs}`);
  exitOnInterruption(() => {});
  const results = await installTools(
    selected.flatMap(({ part }) => part.needs),
    logs,
  );
  for (const { part, jobs } of results.length === 0 ? selected : [])
    results.push(...(await inLanes(part.lanes, jobs, (job) => runJob(job, logs))));
  const failures = results.filter(({ failed }) => failed > 0);
  for (const failure of failures) console.log(failureOutput(failure));
  return failures.length === 0;
}

const { values: flags, positionals } = parseFlags();
if (flags.help) {
  console.log(USAGE);
  process.exit(0);
}
const words = ["gate", "due", ...PART_NAMES];
const unknown = positionals.find((name) => !words.includes(name));
if (unknown !== undefined) refuse(`unknown part ${unknown}: use ${words.join(", ")}`);
const byDefault = flags.only === undefined ? ["due", "gate"] : PART_NAMES;
const wanted = positionals.length > 0 ? positionals : byDefault;
if (flags.base !== undefined && !wanted.includes("due"))
  refuse("--base only chooses the parts that are due: give it with the word due");
const seed = flags.seed === undefined ? randomInt(1_000, MAX_SEED) : Number(flags.seed);
if (!/^\d+$/.test(flags.seed ?? "0") || seed >= MAX_SEED)
  refuse(`--seed ${flags.seed}: give a whole number below ${MAX_SEED}`);
const modes = (["again", "status", "only"] as const).filter((flag) => flags[flag] !== undefined);
if (modes.length > 1) refuse(`--${modes.join(" and --")} exclude each other: give one of them`);

// Two runs would overwrite each other's results, and disturb the timed parts.
if (!flags.status && !(await tryRunLock("accept")))
  refuse("another run of the extended suite uses this clone: wait for it, or stop it");

const [version, users, testFiles] = [
  await presentVersion(),
  FileUsers.ofRepository(),
  allTestFiles(),
];
const inputsOf = (name: string) => new PartInputs(EXTENDED_PARTS[name] as Part, users, testFiles);
const due = wanted.includes("due")
  ? await findDueParts(flags.base ?? LAST_RELEASE.name, version, inputsOf)
  : [];
const groups: Record<string, string[]> = { gate: GATE, due };
const names = [...new Set(wanted.flatMap((word) => groups[word] ?? word))];
if (flags.only !== undefined) process.exit((await replay(names, flags.only, seed)) ? 0 : 1);

const hashes = new Map(names.map((name) => [name, inputsOf(name).hashIn(version)]));
const run = new ExtendedSuite({
  parts: Object.fromEntries(names.map((name) => [name, EXTENDED_PARTS[name] as Part])),
  testFiles,
  folderOf: (name) => join(FOLDER, `${name}-${hashes.get(name)}`),
  seed,
  async checkInputs(name) {
    if (inputsOf(name).hashIn(await presentVersion()) !== hashes.get(name))
      refuse("the code has changed during the run: start it again, and edit in another clone");
  },
});
const begun = names.find((name) => run.hasResults(name));
if (flags.seed !== undefined && !flags.again && begun !== undefined)
  refuse(`${begun} has results for this code already: add --again to run it with --seed`);
exitOnInterruption(() =>
  console.log(`\ninterrupted: the same command continues\n${run.summary()}`),
);
if (flags.again) for (const name of names) run.forgetPart(name);
if (!flags.status) for (const name of names) await run.continuePart(name);
console.log(`== results\n${run.summary()}`);
if (wanted.includes("gate") && GATE.every((name) => run.hasPassed(name)))
  console.log(`the gate has passed in ${run.minutesOf(...GATE)}`);
process.exit(names.every((name) => run.hasPassed(name)) ? 0 : 1);
