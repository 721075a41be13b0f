// Each cell of the table of endings in which a release's client differs from today's, with its result there. The cells
// stand under the words with which "Upgrading" in the changelog names the change. A client that is missing does not differ.
import type { Result } from "../ending-results.ts";
import type { Column, Row } from "../endings.ts";

export type Differences = Readonly<
  Record<string, Partial<Record<Column, Partial<Record<Row, Result>>>>>
>;

export const DIFFERENCES_OF_FAB46E51: Differences = {
  "A job, task or handler that awaits `close` or `stop` now goes on at once": {
    "a job that follows the flag": {
      "a close from inside": {
        Python: "ender interrupted 0, report interrupted 0",
        others: "report interrupted 0",
      },
    },
    "a job within its grace, beside a slow job": {
      "a close from inside": {
        Python: "ender interrupted 0, slow interrupted 4, graceful ok 6",
        others: "slow interrupted 4, graceful ok 6",
      },
    },
    "a stuck job": {
      "a close from inside": {
        Python: "ender interrupted 0",
        others: "",
      },
    },
    "a stuck job, beside a job within its grace": {
      "a close from inside": {
        Python: "ender interrupted 0, graceful ok 7",
        others: "graceful ok 7",
      },
    },
    "a job that ignores its signal": {
      "a close from inside": {
        Python: "ender interrupted 0",
        others: "",
      },
    },
    "a task, and a slow one": {
      "a close from inside": {
        Python: "ender interrupted 0, task released 2",
        others: "task released 2, slow released 7",
      },
    },
    "a task that closes a second client": {
      "a close from inside": {
        Python: "ender interrupted 0, second closed 2, second released 2, task released 2",
        others: "second closed 2, second released 2, task released 2",
      },
    },
    "a stuck handler, beside two jobs": {
      "a close from inside": {
        TypeScript: "report ok 0, graceful ok 7",
        Go: "report ok 0, graceful ok 7",
        "Python with threads": "ender ok 0, report ok 0, graceful ok 7",
        "Python with asyncio": "report ok 0, ender interrupted 6, graceful ok 7",
      },
    },
  },
  "Only a job that itself ends its schedule or closes its client can still end as `ok`": {
    "a job that follows the flag": {
      "the schedules' end from inside": "ender interrupted 0, report interrupted 0",
    },
    "a job within its grace, beside a slow job": {
      "the schedules' end from inside": "ender interrupted 0, slow interrupted 4, graceful ok 6",
    },
    "a stuck job": {
      "the schedules' end from inside": "ender interrupted 0",
    },
    "a stuck job, beside a job within its grace": {
      "the schedules' end from inside": "ender interrupted 0, graceful ok 7",
    },
    "a task, and a slow one": {
      "the schedules' end from inside": "ender interrupted 0",
    },
    "a task that closes a second client": {
      "the schedules' end from inside": "ender interrupted 0, second closed 2, second released 2",
    },
    "a stuck handler, beside two jobs": {
      "a signal": {
        Go: "report interrupted 0, graceful ok 7, closed 14",
        others: "report ok 0, graceful ok 7, closed 8",
      },
      "a close from outside": "report ok 0, graceful ok 7, closed 8",
      "the schedules' end from inside": "ender interrupted 0, report interrupted 0, graceful ok 7",
    },
  },
  "A closing client ends the waits of stuck work": {
    "a stuck job": {
      "a signal": "closed 6",
      "a close from outside": "closed 6",
    },
    "a stuck job, beside a job within its grace": {
      "a signal": "graceful ok 7, closed 8",
      "a close from outside": "graceful ok 7, closed 8",
    },
  },
  "The job of an ended schedule keeps its lock until it returns": {
    "a job that ignores its signal": {
      "a signal": {
        Go: "closed 5",
      },
      "the schedules' end from outside": "",
      "the schedules' end from inside": "ender interrupted 0",
    },
  },
};

export const DIFFERENCES_OF_30618175: Differences = {
  "Only a job that itself ends its schedule or closes its client can still end as `ok`": {
    "a job that follows the flag": {
      "a signal": {
        Go: "closed 0, report ok 0",
      },
      "a close from inside": "ender ok 0, report ok 0",
      "the schedules' end from outside": "report ok 0",
      "the schedules' end from inside": "ender ok 0, report ok 0",
    },
    "a stuck handler, beside two jobs": {
      "the schedules' end from outside": "report ok 0, graceful ok 7",
      "the schedules' end from inside": "ender ok 0, report ok 0, graceful ok 7",
    },
  },
  "A closing client ends stuck waits only after the last job's grace": {
    "a job within its grace, beside a slow job": {
      "a signal": {
        TypeScript: "graceful interrupted 3, closed 4, slow interrupted 4",
        Python: "graceful interrupted 3, closed 4, slow interrupted 4",
      },
      "a close from outside": "graceful interrupted 3, closed 4, slow interrupted 4",
      "a close from inside": "ender ok 0, graceful interrupted 4, slow interrupted 4",
    },
    "a stuck job, beside a job within its grace": {
      "a signal": {
        TypeScript: "stuck interrupted 3, closed 7, graceful ok 7",
        Python: "stuck interrupted 3, closed 7, graceful ok 7",
      },
      "a close from outside": "stuck interrupted 3, closed 7, graceful ok 7",
      "a close from inside": "ender ok 0, stuck interrupted 3, graceful ok 7",
    },
    "a stuck handler, beside two jobs": {
      "a signal": {
        Go: "report ok 0, graceful ok 7, handler ended 11, closed 12",
        others: "report ok 0, handler ended 4, closed 7, graceful ok 7",
      },
      "a close from outside": "report ok 0, handler ended 4, closed 7, graceful ok 7",
      "a close from inside": "ender ok 0, report ok 0, handler ended 4, graceful ok 7",
    },
  },
  "Work that closes another client waits for that close again": {
    "a task that closes a second client": {
      "a signal": {
        TypeScript: "closed 0, second closed 0, task released 0, second released 2",
        Go: "closed 0, second closed 0, task released 0, second released 2",
      },
      "a close from outside": {
        TypeScript: "closed 0, second closed 0, task released 0, second released 2",
        Go: "closed 0, second closed 0, task released 0, second released 2",
      },
      "a close from inside": {
        TypeScript: "ender ok 0, second closed 0, task released 0, second released 2",
        Go: "ender ok 0, second closed 0, task released 0, second released 2",
      },
      "the schedules' end from outside": {
        TypeScript: "second closed 0, second released 2",
        Go: "second closed 0, second released 2",
      },
      "the schedules' end from inside": {
        TypeScript: "ender ok 0, second closed 0, second released 2",
        Go: "ender ok 0, second closed 0, second released 2",
      },
    },
  },
};
