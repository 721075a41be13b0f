// The extended suite: all tests that CI does not have, in the parts of test/plan/extended.ts. Needs root on Debian 12.
import { randomInt, randomUUID } from "node:crypto";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { EXTENDED_PARTS } from "../test/plan/extended.ts";
import { root } from "./bun.ts";
import { exitOnInterruption, failureOutput, inLanes, runJob } from "./runner/job.ts";
import { ExtendedSuite } from "./runner/extended-suite.ts";
import { allTestFiles, jobsOf, type Part, type TestJob } from "./runner/part.ts";
import { tryRunLock } from "./runner/run-lock.ts";
import { installTools } from "./runner/tools.ts";

const PART_NAMES = Object.keys(EXTENDED_PARTS);
const USAGE = `bun run accept [PART...] [--again] [--seed N] [--status] [--only TEXT]
Runs the parts, by default all, and continues where the last run of the same code ended.
  --again      first forget the results of these parts
  --seed N     use this seed instead of a new one
  --status     only print what has passed
  --only TEXT  run the files with TEXT in their paths, and remember nothing
Parts: ${PART_NAMES.join(", ")}`;
const COMMAND_LINE = {
  allowPositionals: true,
  options: {
    again: { type: "boolean" },
    help: { type: "boolean", short: "h" },
    only: { type: "string" },
    seed: { type: "string" },
    status: { type: "boolean" },
  },
} as const;
const FOLDER = join(root, ".tmp/accept");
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

/** The hash of the files that git would commit now, without new files in the root, such as a log of this run. */
async function hashOfCode(): Promise<string> {
  const index = join(FOLDER, `index-${randomUUID()}`);
  const git = new Bun.$.Shell().cwd(root).env({ ...process.env, GIT_INDEX_FILE: index });
  const hash =
    await git`mkdir -p ${FOLDER} && git read-tree HEAD && git add -u && git add -A "*/*" && git write-tree`.text();
  await Bun.file(index).delete();
  return hash.slice(0, 12);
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
const unknown = positionals.find((name) => !PART_NAMES.includes(name));
if (unknown !== undefined) refuse(`unknown part ${unknown}: use ${PART_NAMES.join(", ")}`);
const names = positionals.length > 0 ? positionals : PART_NAMES;
const seed = flags.seed === undefined ? randomInt(1_000, MAX_SEED) : Number(flags.seed);
if (!/^\d+$/.test(flags.seed ?? "0") || seed >= MAX_SEED)
  refuse(`--seed ${flags.seed}: give a whole number below ${MAX_SEED}`);
const modes = (["again", "status", "only"] as const).filter((flag) => flags[flag] !== undefined);
if (modes.length > 1) refuse(`--${modes.join(" and --")} exclude each other: give one of them`);

// Two runs would overwrite each other's results, and disturb the timed parts.
if (!flags.status && !(await tryRunLock("accept")))
  refuse("another run of the extended suite uses this clone: wait for it, or stop it");
if (flags.only !== undefined) process.exit((await replay(names, flags.only, seed)) ? 0 : 1);

const code = await hashOfCode();
const folder = join(FOLDER, code);
const checkCode = async () => {
  if ((await hashOfCode()) !== code)
    refuse("the code has changed during the run: start it again, and edit in another clone");
};
const run = new ExtendedSuite({
  parts: EXTENDED_PARTS,
  testFiles: allTestFiles(),
  folder,
  seed,
  checkCode,
});
const begun = names.find((name) => run.hasResults(name));
if (flags.seed !== undefined && !flags.again && begun !== undefined)
  refuse(`${begun} has results for this code already: add --again to run it with --seed`);
exitOnInterruption(() =>
  console.log(`\ninterrupted: the same command continues\n${run.summary()}`),
);
if (flags.again) for (const name of names) run.forgetPart(name);
if (!flags.status) for (const name of names) await run.continuePart(name);
console.log(`== results and output for this code: ${folder}\n${run.summary()}`);
process.exit(names.every((name) => run.hasPassed(name)) ? 0 : 1);
