import {
  call,
  hasCode,
  NOT_SUPPORTED,
  reasonOf,
  type RunningStepJson,
  type StepProblemJson,
} from "./api.ts";
import { type Concern, showConcerns } from "./attention.ts";
import { byId, type Child, element, keyText, row, show, showText, withAddresses } from "./dom.ts";
import { Poller } from "./poller.ts";
import { currentView, link } from "./route.ts";
import { duration } from "./time.ts";

/** Pauses in milliseconds. Each read makes the node ask all members. */
const EVERY_MS = 2_000;
const IN_OTHER_VIEWS_MS = 10_000;
const UNSUPPORTED_MS = 60_000;
/** Seconds after which the table shows a step. Younger ones have ended before the next read. */
const NOTABLE_SECONDS = 1;

const STAGES: Readonly<Record<string, string>> = {
  handler: "running",
  worker: "waits for a worker",
  slot: "waits for a slot",
  memory: "waits for memory",
  database: "waits for the database",
};

const STATES: Readonly<Record<string, string>> = {
  silent_node: "silent",
  hung: "hangs",
  full_worker: "full worker",
  long_queue: "long queue",
};

let silentNodes: readonly string[] = [];

/** Lists the steps that have run for a while, and reports their problems and the silent nodes. */
export const stepsPoller = new Poller(async () => {
  try {
    const { steps = [], count = 0, problems = [] } = await call("ListRunningSteps");
    const notable = steps.filter(
      ({ age, longestWait }) => Math.max(secondsOf(age), secondsOf(longestWait)) >= NOTABLE_SECONDS,
    );
    silentNodes = problems.flatMap(({ node }) => node || []);
    byId("running").hidden = notable.length === 0;
    showText("running-note", `${notable.length} of ${count}`);
    show("running-steps", ...notable.map(stepRow));
    showConcerns("cluster", problems.filter(({ node }) => node).map(concernOf), "steps");
    showConcerns("actors", problems.filter(({ node }) => !node).map(concernOf), "steps");
  } catch (error) {
    if (hasCode(error, NOT_SUPPORTED)) return UNSUPPORTED_MS; // a node of 0.11.0
    showText("running-note", reasonOf(error));
  }
  return ["cluster", "actors"].includes(currentView()) ? EVERY_MS : IN_OTHER_VIEWS_MS;
});

/** Whether a node was silent at the last read. It may have left the member list, and still have workers. */
export function hasSilentNode(): boolean {
  return silentNodes.length > 0;
}

/** One actor's running steps with their problems; empty if it has none. */
export function runningSection(
  steps: readonly RunningStepJson[],
  problems: readonly StepProblemJson[],
): Child[] {
  const items = steps.map((step) => {
    const { age, worker, waitingCalls = 0 } = step;
    const notes = [
      stepLabel(step),
      duration(secondsOf(age)),
      worker,
      waitingCalls > 0 && `${waitingCalls} waiting`,
    ];
    const text = notes.filter(Boolean).map((note) => ` · ${note}`);
    return element("li", {}, stageLabel(step), text.join(""));
  });
  return [
    ...(items.length === 0
      ? []
      : [element("h3", {}, "Running"), element("ul", { class: "alarms" }, ...items)]),
    ...problems.map((each) =>
      element("p", { class: `reason ${toneOf(each)}` }, withAddresses(textOf(each))),
    ),
  ];
}

function stepRow(step: RunningStepJson): HTMLTableRowElement {
  const { key, age, worker, waitingCalls = 0 } = step;
  return row(
    link("keys", { key }, keyText(key)),
    stepLabel(step),
    stageLabel(step),
    duration(secondsOf(age)),
    worker || "–",
    `${waitingCalls}`,
  );
}

function stepLabel({ kind, name = "" }: RunningStepJson): string {
  return `${kind.replace("_", " ")} ${name}`.trimEnd();
}

function stageLabel({ stage, isAbandoned }: RunningStepJson): HTMLElement {
  if (isAbandoned) return element("span", { class: "state bad" }, "canceled, still running");
  const tone = stage === "handler" ? "good" : "warn";
  return element("span", { class: `state ${tone}` }, STAGES[stage] ?? stage);
}

function concernOf(problem: StepProblemJson): Concern {
  const { kind, key = "", node = "" } = problem;
  return {
    id: `${kind} ${key}${node}`,
    name: node || keyText(key),
    state: element("span", { class: `state ${toneOf(problem)}` }, STATES[kind] ?? kind),
    text: textOf(problem),
  };
}

function toneOf({ isWarning }: StepProblemJson): string {
  return isWarning ? "warn" : "bad";
}

function textOf({ problem, fix }: StepProblemJson): string {
  return `${problem.charAt(0).toUpperCase()}${problem.slice(1)}: ${fix}.`;
}

function secondsOf(text = "0s"): number {
  return Number.parseFloat(text);
}
