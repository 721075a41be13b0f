// The table of endings: what becomes of running work, by who ends it. ending-results.ts has the results.
import type { Case, Step } from "./case.ts";
import { running, WAITING_NODE } from "./cases/closing.ts";
import { DONE, WRITTEN } from "./cases/responses.ts";
import { attachedWith, deliver, message } from "./cases/scripts.ts";
import type { TimedEvent } from "./referee.ts";
import type { RunnerPool } from "./runner-pool.ts";

/** The time of the ending. The scripts' times count from 0, and those of the results from this time. */
const ENDING_MS = 550;
const LOCKED = { message: { token: "8", lease: "64s" } };

/** Who ends the work: a script of the main program, or of the job `ender`. Each also sets the program's shutdown flag. */
const ROWS = {
  "a signal": { main: "signal" },
  "a close from outside": { main: "flag close" },
  "a close from inside": { job: "flag close" },
  "the schedules' end from outside": { main: "flag endAll" },
  "the schedules' end from inside": { job: "flag endAll" },
} satisfies Record<string, { main: string } | { job: string }>;

export type Row = keyof typeof ROWS;

function job(name: string, script: string, graceMs = 0): Step[] {
  return running(name, { script, graceMs }, "64s");
}

function task(name: string, script: string): Step {
  return { call: "whileLocked", name, script, returns: null };
}

/** What runs meanwhile. */
const COLUMNS = {
  "a job that follows the flag": job("report", "awaitFlag sleep:50"),
  "a job within its grace, beside a slow job": [
    ...job("graceful", `sleep:550 ${"sleep:500 lock ".repeat(12)}`, 20_000),
    ...job("slow", "sleep:4550"),
  ],
  "a stuck job": job("stuck", "permit"),
  "a stuck job, beside a job within its grace": [
    ...job("graceful", "sleep:7550", 20_000),
    ...job("stuck", "permit"),
  ],
  "a job that ignores its signal": job("deaf", "sleep:14550"),
  "a task, and a slow one": [task("task", "sleep:2550"), task("slow", "sleep:7550")],
  "a task that closes a second client": [
    task("task", "second:2550 awaitFlag sleep:50 closeSecond put"),
  ],
  "a stuck handler, beside two jobs": [
    ...attachedWith(),
    deliver({ ...message("add permit"), timeoutMs: 60_000 }),
    ...job("graceful", "sleep:4550 lock sleep:3000", 20_000),
    ...job("report", "awaitFlag sleep:50"),
  ],
} satisfies Record<string, Step[]>;

export type Column = keyof typeof COLUMNS;

export const CELLS = (Object.keys(COLUMNS) as Column[]).flatMap((column) =>
  (Object.keys(ROWS) as Row[]).map((row) => [row, column] as const),
);

/** Plays one cell, and returns its result. */
export async function playEnding(runners: RunnerPool, row: Row, column: Column): Promise<string> {
  return resultOf(row, column, await runners.play(caseOf(row, column)));
}

function caseOf(row: Row, column: Column): Case {
  const ender = ROWS[row];
  const main: Step[] =
    "main" in ender ? [{ call: "run", script: ender.main }, { returns: null }] : [];
  return {
    name: `${row}: ${column}`,
    client: { shareRequests: false },
    steps: [
      WAITING_NODE,
      { whenever: "AcquireLock", respond: LOCKED },
      { whenever: "Put", respond: WRITTEN },
      (["ReleaseLock", "FinishRun", "FinishDeliveries", "Detach"] as const).map((whenever) => ({
        whenever,
        respond: DONE,
      })),
      row === "a signal" ? { call: "closeOnSignal", returns: null } : [],
      COLUMNS[column],
      "job" in ender ? job("ender", `sleep:${ENDING_MS} ${ender.job} sleep:50`) : [],
      [{ passMs: ENDING_MS }, ...main, { passMs: 16_000 }],
    ],
  };
}

function resultOf(row: Row, column: Column, events: readonly TimedEvent[]): string {
  const textOf = ({ event }: TimedEvent): string | null => {
    if (event.event !== "request") return null;
    const { name, outcome } = event.fields;
    if (event.method.name === "FinishRun") return `${name} ${outcome}`;
    if (event.method.name === "ReleaseLock" && name !== "orders") return `${name} released`;
    if (event.method.name === "FinishDeliveries") return "handler ended";
    // The task's put follows the close.
    return event.method.name === "Put" && column.includes("second client") ? "second closed" : null;
  };
  const closesInMain = row === "a signal" || row === "a close from outside";
  const closed = closesInMain ? events.findLast(({ event }) => event.event === "return") : null;
  return events
    .map((each) => ({
      text: each === closed ? "closed" : textOf(each),
      seconds: Math.round((each.atMs - ENDING_MS) / 1_000),
    }))
    .filter(({ text }) => text !== null)
    .sort((a, b) => a.seconds - b.seconds || ((a.text ?? "") < (b.text ?? "") ? -1 : 1))
    .map(({ text, seconds }) => `${text} ${seconds}`)
    .join(", ");
}
