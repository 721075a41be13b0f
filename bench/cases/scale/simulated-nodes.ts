import { scaled } from "../../../test/kit/scaled.ts";
import type { CountedWorld } from "../../contenders/simulated-nodes.ts";
import type { Case, Contender, Metric, Sample, Target } from "../../harness/harness.ts";
import { atMost, atMostTimes } from "../../harness/targets.ts";
import { show } from "../../harness/worlds.ts";
import { nameOf } from "./sizes.ts";

const SIZES = [scaled(10), scaled(30), scaled(100)] as const;
const OPTIONAL_SIZE = scaled(300);
const [SMALL, LARGE] = [nameOf(SIZES[0]), nameOf(SIZES[2])];

/** The results by task and size. Several cases show parts of one. */
const started = new Map<string, Promise<Sample>>();

function count(world: CountedWorld): Promise<Sample> {
  return started.getOrInsertComputed(JSON.stringify(world), async () => {
    const shown = await show("simulated-nodes.ts", world);
    return Object.fromEntries(Object.entries(shown).map(([key, [value = 0]]) => [key, value]));
  });
}

interface Table {
  readonly title: string;
  readonly tasks: readonly CountedWorld["task"][];
  /** Titles by the keys of the figures. */
  readonly columns: Readonly<Record<string, string>>;
  readonly digits: number;
  readonly targets?: readonly Target[];
  /** Computes further figures. */
  readonly derive?: (sample: Sample) => Sample;
}

/** The clusters of all sizes start with their contenders, and share the cores. */
function caseOf({ title, tasks, columns, digits, targets = [], derive }: Table): Case {
  const contender = (nodes: number): Contender => ({
    name: nameOf(nodes),
    role: "ours",
    isOptional: nodes === OPTIONAL_SIZE,
    async start() {
      const parts = await Promise.all(tasks.map((task) => count({ task, nodes })));
      const counts: Sample = Object.assign({}, ...parts);
      const sample = { ...counts, ...derive?.(counts) };
      return { measure: async () => sample, [Symbol.asyncDispose]: async () => {} };
    },
  });
  const metrics = Object.entries(columns).map(([key, text]): Metric => ({
    key,
    title: text,
    digits,
  }));
  return {
    ...{ title: `simulated, ${title}`, metrics, targets, baseline: SMALL },
    contenders: [...SIZES, OPTIONAL_SIZE].map(contender),
    warmUpSeconds: 0,
    startsTogether: true,
  };
}

const totalsOf = (work: string) => ({ [`${work}.calls`]: "calls", [`${work}.queries`]: "queries" });
const atEachSize = (bound: number, key: string) =>
  SIZES.map((nodes) => atMost(nameOf(nodes), bound, key));

const TABLES: readonly Table[] = [
  {
    title: "an idle follower in a second",
    tasks: ["events"],
    columns: {
      "follower.messages": "messages",
      "follower.linkWrites": "link writes",
      ...totalsOf("follower"),
      "follower.rows": "rows",
      "leader.messages": "leader's messages",
      "leader.queries": "leader's queries",
    },
    digits: 1,
    targets: ["messages", "queries"].map((key) =>
      atMostTimes(LARGE, 1.5, SMALL, `follower.${key}`),
    ),
  },
  {
    title: "a put with one watcher",
    tasks: ["events"],
    columns: { "put.watchCalls": "watch calls", ...totalsOf("put") },
    digits: 1,
    targets: atEachSize(2, "put.watchCalls"),
  },
  {
    title: "a first publish",
    tasks: ["events"],
    columns: {
      "publish.messages": "messages",
      "publish.connections": "new connections",
      ...totalsOf("publish"),
    },
    digits: 0,
  },
  {
    title: "a crash",
    tasks: ["events"],
    columns: { "crash.notices": "notices", ...totalsOf("crash") },
    digits: 0,
  },
  {
    title: "a cron job of a minute",
    tasks: ["minuteJob", "instantJob"],
    columns: {
      "minute.reads": "reads",
      "instant.reads": "an instant job's",
      readRatio: "ratio",
      ...totalsOf("minute"),
    },
    digits: 1,
    derive: (sample) => ({
      readRatio: (sample["minute.reads"] as number) / (sample["instant.reads"] as number),
    }),
    targets: atEachSize(2, "readRatio"),
  },
  {
    title: "a rolling restart",
    tasks: ["rollingRestart"],
    columns: { "restart.sessionRows": "rows of sessions", ...totalsOf("restart") },
    digits: 0,
  },
];

export const SIMULATED_CASES: readonly Case[] = TABLES.map(caseOf);
