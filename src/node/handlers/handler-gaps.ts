import { missingPrefixFix, NO_SHARDS_FIX } from "../../keys/state-prefixes/missing-prefixes.ts";
import { SECOND_SERVICE_FIX } from "../../messaging/second-service.ts";
import {
  compareHandlers,
  type HandlerComparison,
  type ProcessHandlers,
} from "./handler-comparisons.ts";

/** Milliseconds for which processes may differ as part of a rollout. */
export const ROLLOUT_MS = 15 * 60_000;
/** Limits of a report, which stays short in a cluster of any size. */
const MAX = { gaps: 5, handlers: 3, lacking: 2, having: 1 } as const;

/** The fix for each cause, the worst cause first. */
const FIXES = {
  services: "two services seem to share this cluster, so give each its own with --lock-name",
  lasting: `finish the rollout, start nodes for tools with --passive, or ${SECOND_SERVICE_FIX}`,
  rollout: `in a rollout, start the senders after all handlers; otherwise ${SECOND_SERVICE_FIX}`,
} as const;

/** As `HandlerGap` of the protocol. */
export interface HandlerGap {
  readonly role: HandlerComparison["role"];
  readonly cause: keyof typeof FIXES | "prefix";
  readonly problem: string;
  readonly fix: string;
}

/**
 * Says which handlers have no state prefix, and which processes lack the handlers of others, the worst first. Handlers
 * that the same processes lack are one gap.
 */
export function findHandlerGaps(processes: readonly ProcessHandlers[]): HandlerGap[] {
  const numbers = new Map(processes.map((process, i) => [process, i]));
  const idOf = (some: readonly ProcessHandlers[]) => some.map((each) => numbers.get(each)).join();
  const groups = Map.groupBy(
    compareHandlers(processes),
    ({ role, having, lacking }) => `${role} ${idOf(having)} ${idOf(lacking)}`,
  );
  const causes = Object.keys(FIXES);
  const differences = [...groups.values()]
    .map(gapOf)
    .sort((a, b) => causes.indexOf(a.cause) - causes.indexOf(b.cause));
  return [...missingPrefixGaps(processes), ...differences].slice(0, MAX.gaps);
}

function missingPrefixGaps(processes: readonly ProcessHandlers[]): HandlerGap[] {
  const prefixes = new Set(processes.flatMap(({ missingPrefixes }) => missingPrefixes));
  return [...prefixes].sort().map((prefix) => {
    const having = processes.filter(({ missingPrefixes }) => missingPrefixes.includes(prefix));
    const lacksShards = having.some((process) => process.lacksShards);
    const cause = lacksShards ? "keys have no owners" : "that is no state prefix";
    const problem = `${haveText(having)} a handler for ${JSON.stringify(prefix)}, but ${cause}`;
    const fix = lacksShards ? NO_SHARDS_FIX : missingPrefixFix(prefix);
    return { role: "keys", cause: "prefix", problem, fix };
  });
}

function haveText(having: readonly ProcessHandlers[]): string {
  return `${shortList(having.map(nameOf), MAX.having)} ${having.length === 1 ? "has" : "have"}`;
}

/** All comparisons have the same role and the same processes. */
function gapOf(comparisons: readonly HandlerComparison[]): HandlerGap {
  const first = comparisons[0] as HandlerComparison;
  const { role, having, lacking } = first;
  const handlers = shortList(
    comparisons.map(({ handler }) => handler),
    MAX.handlers,
  );
  const lack = `${shortList(lacking.map(nameOf), MAX.lacking)} ${lacking.length === 1 ? "lacks" : "lack"}`;
  const have = haveText(having);
  const cause = causeOf(first);
  return { role, cause, problem: `${lack} ${handlers}, which ${have}`, fix: FIXES[cause] };
}

function causeOf({ role, having, lacking }: HandlerComparison): keyof typeof FIXES {
  if (role === "keys") {
    const theirs = new Set(having.flatMap(keyHandlersOf));
    const isOtherService = (process: ProcessHandlers) =>
      keyHandlersOf(process).some((handler) => !theirs.has(handler)) &&
      !process.states.some(({ prefix }) => theirs.has(prefix));
    if (lacking.some(isOtherService)) return "services";
  }
  // Both kinds have run side by side since the oldest process of the younger kind started.
  const oldestOf = (all: readonly ProcessHandlers[]) =>
    all.reduce((ms, { ageMs }) => Math.max(ms, ageMs), 0);
  return Math.min(oldestOf(having), oldestOf(lacking)) < ROLLOUT_MS ? "rollout" : "lasting";
}

/** The process's state prefixes, and the empty text for `onKey`. */
function keyHandlersOf({ states, handlers }: ProcessHandlers): string[] {
  return [...states.map(({ prefix }) => prefix), ...(handlers.includes("onKey") ? [""] : [])];
}

export function nameOf({ name, address }: ProcessHandlers): string {
  return name === "" ? address : `${JSON.stringify(name)} on ${address}`;
}

/** `a`, `a and b`, or `a, b and 7 more`. */
export function shortList(items: readonly string[], max: number): string {
  const shown =
    items.length > max ? [...items.slice(0, max), `${items.length - max} more`] : [...items];
  const last = shown.pop() ?? "";
  return shown.length === 0 ? last : `${shown.join(", ")} and ${last}`;
}
