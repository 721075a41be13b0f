import type { StepHistory, StepRun } from "../../kit/histories/step-history.ts";

/** Counts the events of a history. A trial without enough of them shows nothing. */
export function stepCounts({ runs, messages, commits, ends }: StepHistory) {
  const count = <T>(all: Iterable<T>, matches: (each: T) => unknown) =>
    [...all].filter(matches).length;
  const writers = new Set(commits.map(({ writer }) => writer));
  const isStored = ({ id }: StepRun) => writers.has(id);
  const stored = runs.filter(isStored);
  const alarms = runs.filter(({ message }) => message === undefined);
  const outcomes = (wanted: string) => count(messages, ({ outcome }) => outcome === wanted);
  const podsOf = (steps: StepRun[]) => new Set(steps.map(({ id }) => id.split("/")[0])).size;
  const runsByMessage = Map.groupBy(runs, ({ message, id }) => message ?? id);
  return {
    "stored steps": stored.length,
    "stored alarms": count(alarms, isStored),
    "interrupted alarms": count(alarms, (run) => run.verb === "write" && !isStored(run)),
    "repeated alarms": count(commits, ({ alarm }) => (alarm?.attempts ?? 0) > 1),
    "failed alarms": count(ends, ({ alarm }) => alarm === "failed"),
    "repeated messages": count(runsByMessage.values(), ({ length }) => length > 1),
    rejections: outcomes("rejected"),
    "not done": outcomes("not done"),
    "unknown outcomes": outcomes("unknown"),
    deletions: count(commits, ({ writer, isDirect }) => writer === "" && !isDirect),
    "direct puts": count(commits, ({ writer, isDirect }) => writer !== "" && isDirect),
    "direct deletions": count(commits, ({ writer, isDirect }) => writer === "" && isDirect),
    "moved keys": count(
      Map.groupBy(stored, ({ key }) => key).values(),
      (steps) => podsOf(steps) > 1,
    ),
  };
}
