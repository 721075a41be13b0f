// Counts the work of one simulated cluster in its own process, so several can run at once. Prints the counts by name.
import { ScaleStory } from "../../test/simulation/scale/scale-story.ts";
import { type Counts, WorkCosts } from "../../test/simulation/scale/work-costs.ts";

/** The kinds of work that share a cluster. */
const TASKS = {
  events: (work) => ({
    follower: work.idleFollower(),
    leader: work.idleLeader(),
    put: work.put(),
    publish: work.firstPublish(),
    crash: work.crash(),
  }),
  instantJob: (work) => ({ instant: work.job(0) }),
  minuteJob: (work) => ({ minute: work.job(60_000) }),
  rollingRestart: (work) => ({ restart: work.rollingRestart() }),
} satisfies Record<string, (work: WorkCosts) => Record<string, Counts>>;

export interface CountedWorld {
  readonly task: keyof typeof TASKS;
  readonly nodes: number;
}

// The simulation creates many errors, and does not read their stack traces.
Error.stackTraceLimit = 0;

const { task, nodes } = JSON.parse(process.argv[2] ?? "") as CountedWorld;
const byWork: Record<string, Counts> = TASKS[task](new WorkCosts(new ScaleStory({ nodes })));
const figures = Object.entries(byWork).flatMap(([work, counts]) =>
  Object.entries(counts).map(([name, count]) => [`${work}.${name}`, [count]]),
);
console.log(JSON.stringify(Object.fromEntries(figures)));
