import { LONG } from "../../kit/long.ts";
import type { ClientLink, SentRequest } from "./client-link.ts";
import { CutStory, type Setting } from "./cut-story.ts";
import { FAULTS, type Fault } from "./faults.ts";
import type { Workload } from "./workloads.ts";

/** Milliseconds within which the clients must be done. That allows for the longest pause and two expired leases. */
const DONE_WITHIN_MS = 40_000;
/** Milliseconds after the fault's end in which a late node can still do harm. */
const AFTERMATH_MS = 500;
/** The lines of the trace at which a node gets the result of a read or commit, or a message about a write or a claim. */
const STEP_LINE = /^store .* answer$|(ClaimService|Commit)/;

/** One fault at one step. */
interface Cut {
  readonly fault: Fault;
  readonly step: number;
}

export interface CutResult {
  /** Names the step and the fault. */
  readonly name: string;
  readonly violations: readonly string[];
  /** Runs the case again, and returns all its events. */
  trace(): string[];
}

/**
 * Runs a workload without a fault, to list the steps of its calls. Then runs it again for each step and each fault. Each run
 * has the same history up to its step.
 */
export function* runCuts(
  workload: Workload,
  circumstances: Omit<Setting, "hasOneAddress">,
  faults: readonly Fault[] = FAULTS,
): Generator<CutResult> {
  for (const hasOneAddress of workload.hasOneAddress ? [true] : [false, true]) {
    const setting = { ...circumstances, hasOneAddress };
    const resultOf = (name: string, cut: Cut | null) => ({
      name,
      ...run(workload, setting, cut),
      trace: () => run(workload, setting, cut, true).lines,
    });
    const uncut = resultOf("no fault", null);
    yield uncut;
    const fitting = faults.filter(({ retriesAt }) => isRetriedAt(retriesAt, workload, setting));
    for (const [step, what] of uncut.steps.entries()) {
      // A group has an equal step for each claim, and its work is long. The short form cuts only the first and the last.
      const isRepeated = uncut.steps[step - 1] === what && uncut.steps[step + 1] === what;
      if (isRepeated && workload.outlastsLease && !LONG) continue;
      for (const fault of fitting.filter((each) => fitsStep(each, workload, what))) {
        const node = hasOneAddress ? "the same node" : "another node";
        const name = `step ${step} (${what}): ${fault.name}; the retry goes to ${node}`;
        const result = resultOf(name, { fault, step });
        if (result.steps[step] !== what) throw new Error(`${name}: the run has left its history`);
        yield result;
      }
    }
  }
}

/** A caller with only one node meets each fault there. */
function isRetriedAt(node: Fault["retriesAt"], workload: Workload, setting: Setting): boolean {
  if (node === "either" || workload.hasOneAddress) return true;
  return (node === "same") === setting.hasOneAddress;
}

function fitsStep({ onlyAt }: Fault, workload: Workload, step: string): boolean {
  if (onlyAt === "commits") return /commit/i.test(step);
  if (onlyAt === "renewals" && !workload.outlastsLease) return false;
  return onlyAt === undefined || step.endsWith(": request");
}

function run(workload: Workload, setting: Setting, cut: Cut | null, keepLines = false) {
  using story = new CutStory(setting, { ...workload.cluster, keepLines });
  const { scheduler, trace } = story.cluster;
  const started = workload.start(story);
  const steps: string[] = [];
  let isCut = false;
  story.when(() => isCut || story.works.begun > 0, started.startRival);
  const unsent = followSteps(story, workload, started.caller.link, (what) => {
    if (isCut) return;
    steps.push(what);
    if (steps.length - 1 !== cut?.step) return;
    isCut = true;
    trace.add(story.now, `fault: ${cut.fault.name}`);
    cut.fault.inject(story, started.caller);
  });
  const isDone = scheduler.runUntilDone(story.now + DONE_WITHIN_MS, started.isDone);
  story.isEnding = true;
  story.pass(AFTERMATH_MS);
  const violations = [
    ...(isDone ? [] : [`the clients are not done after ${DONE_WITHIN_MS} ms`]),
    ...(cut === null ? [...unsent].map((call) => `the caller has not sent ${call}`) : []),
    ...started.check(cut?.fault ?? null),
    ...story.leaseViolations,
    ...story.wrong,
  ];
  return { steps, violations, lines: trace.lines };
}

/** Calls `onStep` just before each step of the workload's calls. Returns the set of those calls that are not sent yet. */
function followSteps(
  { cluster: { trace } }: CutStory,
  { calls, subject = "" }: Workload,
  link: ClientLink,
  onStep: (what: string) => void,
): ReadonlySet<string> {
  const unsent = new Set(calls);
  const counts = new Map<string, number>();
  const followed = new Map<SentRequest, string>();
  link.onRequest = (request) => {
    const { method, bytes } = request;
    if (!Buffer.from(bytes).includes(subject)) return;
    counts.set(method.name, (counts.get(method.name) ?? 0) + 1);
    const call = `${method.name} ${counts.get(method.name)}`;
    if (!unsent.delete(call)) return;
    followed.set(request, call);
    onStep(`${call}: request`);
  };
  link.onResponse = (request) => {
    const call = followed.get(request);
    if (followed.delete(request)) onStep(`${call}: response`);
  };
  const add = trace.add.bind(trace);
  trace.add = (now, line) => {
    add(now, line);
    const [call] = followed.values();
    if (call !== undefined && STEP_LINE.test(line)) onStep(`${call}: ${line}`);
  };
  return unsent;
}
