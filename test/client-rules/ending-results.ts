// The results of the table in endings.ts. They hold "Closing" of docs/reference/clients.md.
//
// A result lists what has happened, with the seconds since the ending: the outcomes of jobs, the releases of tasks' locks,
// the end of a handler, and "closed" for the return of the main program's close. Work that is missing still runs, or has
// left its lock to expire.
import type { Column, Row } from "./endings.ts";
import type { ClientName } from "./runner-commands.ts";

/** The result of all clients, or that of some clients or languages. */
export type Result = string | Readonly<Partial<Record<ClientName | "Python" | "others", string>>>;

export function resultIn(result: Result | undefined, client: ClientName): string | undefined {
  if (typeof result !== "object") return result;
  return (
    result[client] ?? (client.startsWith("Python") ? result.Python : undefined) ?? result.others
  );
}

/** At a signal, Go's `main` first waits for `Schedule` and `WhileLocked` to return, and only then calls `Close`. */
export const ENDINGS: Readonly<Record<Column, Readonly<Record<Row, Result>>>> = {
  "a job that follows the flag": {
    "a signal": "closed 0, report interrupted 0",
    "a close from outside": "closed 0, report interrupted 0",
    "a close from inside": "ender ok 0, report interrupted 0",
    "the schedules' end from outside": "report interrupted 0",
    "the schedules' end from inside": "ender ok 0, report interrupted 0",
  },
  "a job within its grace, beside a slow job": {
    "a signal": "slow interrupted 4, closed 6, graceful ok 6",
    "a close from outside": "slow interrupted 4, closed 6, graceful ok 6",
    "a close from inside": "ender ok 0, slow interrupted 4, graceful ok 6",
    "the schedules' end from outside": "slow interrupted 4, graceful ok 6",
    "the schedules' end from inside": "ender ok 0, slow interrupted 4, graceful ok 6",
  },
  "a stuck job": {
    "a signal": {
      Go: "stuck interrupted 8, closed 9",
      others: "stuck interrupted 3, closed 4",
    },
    "a close from outside": "stuck interrupted 3, closed 4",
    "a close from inside": "ender ok 0, stuck interrupted 3",
    "the schedules' end from outside": "",
    "the schedules' end from inside": "ender ok 0",
  },
  "a stuck job, beside a job within its grace": {
    "a signal": "graceful ok 7, stuck interrupted 10, closed 11",
    "a close from outside": "graceful ok 7, stuck interrupted 10, closed 11",
    "a close from inside": "ender ok 0, graceful ok 7, stuck interrupted 10",
    "the schedules' end from outside": "graceful ok 7",
    "the schedules' end from inside": "ender ok 0, graceful ok 7",
  },
  "a job that ignores its signal": {
    "a signal": {
      Go: "closed 10",
      others: "closed 5",
    },
    "a close from outside": "closed 5",
    "a close from inside": "ender ok 0",
    "the schedules' end from outside": "deaf interrupted 14",
    "the schedules' end from inside": "ender ok 0, deaf interrupted 14",
  },
  "a task, and a slow one": {
    "a signal": {
      TypeScript: "task released 2, closed 5",
      Go: "task released 2, closed 7, slow released 7",
      Python: "task released 2, closed 6",
    },
    "a close from outside": {
      Python: "task released 2, closed 6",
      others: "task released 2, closed 5",
    },
    "a close from inside": "ender ok 0, task released 2",
    "the schedules' end from outside": "",
    "the schedules' end from inside": "ender ok 0",
  },
  "a task that closes a second client": {
    "a signal": "closed 2, second closed 2, second released 2, task released 2",
    "a close from outside": "closed 2, second closed 2, second released 2, task released 2",
    "a close from inside": "ender ok 0, second closed 2, second released 2, task released 2",
    "the schedules' end from outside": "second closed 2, second released 2",
    "the schedules' end from inside": "ender ok 0, second closed 2, second released 2",
  },
  "a stuck handler, beside two jobs": {
    "a signal": {
      Go: "report interrupted 0, graceful ok 7, handler ended 11, closed 12",
      others: "report interrupted 0, graceful ok 7, closed 8",
    },
    "a close from outside": "report interrupted 0, graceful ok 7, closed 8",
    "a close from inside": "ender ok 0, report interrupted 0, graceful ok 7",
    "the schedules' end from outside": "report interrupted 0, graceful ok 7",
    "the schedules' end from inside": "ender ok 0, report interrupted 0, graceful ok 7",
  },
};
