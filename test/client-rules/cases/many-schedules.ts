// The requests that many schedules share, in "Schedules" of src/client/DESIGN.md.
import type { Case, Fields, Method, Response, Step } from "../case.ts";
import { NO_NODE_BEHIND_PROXY, NO_ROUTE } from "./responses.ts";
import { declare, GRANTED } from "./schedules.ts";

/** As in constants.ts. */
const MAX = { alone: 16, shared: 250 };

const LEASE = { lease: "8s" };
const SHARED_CALLS: readonly Method[] = ["AwaitRuns", "RenewRuns"];
/** An `AcquireRun` that does not wait. */
const AT_ONCE = { wait: "0s" };

const respondAlways = (respond: Response, ...methods: readonly Method[]): Step[] =>
  methods.map((whenever) => ({ whenever, respond }));

/** No job is due. The first 16 schedules wait by themselves, and the others in `AwaitRuns`. */
const IDLE: readonly Step[] = [
  { whenever: "AcquireRun", respond: { message: { declared: true } }, delayMs: 8_000 },
  { whenever: "AcquireRun", with: AT_ONCE, respond: { message: { declared: true } } },
];

/** Each job has begun. Its attempt is renewed, since its outcome gets no response. */
const RUNNING: readonly Step[] = [
  { whenever: "AcquireRun", respond: GRANTED },
  { whenever: "RenewRun", respond: { message: LEASE } },
  { whenever: "FinishRun", respond: "nothing" },
];

/** The 17th schedule waits with a request of its own. */
const WAITS_ALONE = {
  request: "AcquireRun",
  with: { name: "job-16", wait: { anyOf: [null, { min: "1s", max: "60s" }] } },
  respond: { message: { declared: true } },
} as const satisfies Step;

/** The same request would start a job, whose `FinishRun` no step expects. */
const MUST_NOT_WAIT_ALONE: Step = {
  whenever: "AcquireRun",
  with: { name: "job-16" },
  respond: GRANTED,
};

const REFUSED: Response = { proxyStatus: 413 };

const REFUSALS: readonly Case[] = [
  {
    name: "after a refusal of AwaitRuns, the schedules wait by themselves, after one warning",
    steps: [
      [...IDLE, ...respondAlways(REFUSED, "AwaitRuns"), ...declare(MAX.alone + 1)],
      { ...WAITS_ALONE, afterMs: { min: 0, max: 1_000 } },
      { passMs: 75_000 },
      { call: "logLines", returns: 1 },
    ],
  },
  {
    name: "after a refusal of RenewRuns, an attempt is renewed by itself in time",
    steps: [
      [...RUNNING, ...respondAlways(REFUSED, ...SHARED_CALLS), ...declare(MAX.alone + 1)],
      {
        request: "RenewRun",
        with: { name: "job-16" },
        afterMs: { min: 0, max: 2_500 },
        respond: { message: LEASE },
      },
    ],
  },
  {
    name: "a minute after a proxy has refused RunService, the schedules try it again",
    steps: [
      [...IDLE, ...respondAlways(REFUSED, "AwaitRuns")],
      [...declare(MAX.alone + 1), WAITS_ALONE],
      { request: "AwaitRuns", afterMs: { min: 60_000, max: 69_000 }, respond: "nothing" },
    ],
  },
  ...Object.entries({ "503": NO_NODE_BEHIND_PROXY, "404": NO_ROUTE }).map(
    ([page, respond]): Case => ({
      name: `while a proxy responds with ${page}, the schedules keep their shared wait`,
      steps: [
        [...IDLE, ...respondAlways(respond, "AwaitRuns")],
        [...declare(MAX.alone + 1), { passMs: 50 }, MUST_NOT_WAIT_ALONE, { passMs: 40_000 }],
      ],
    }),
  ),
];

/** Matches a shared request's list with exactly this many entries. */
const entries = (count: number): Fields => ({
  [count - 1]: { name: { containing: ["job-"] } },
  [count]: null,
});
const renewed = (...renewals: Fields[]): Response => ({ message: { renewals } });
const FULL_PAGE = { runs: entries(MAX.shared) };
const ALL_RENEWED = renewed(...Array.from({ length: MAX.shared }, () => LEASE));
const leases = (count: number): Fields[] => Array<Fields>(count).fill(LEASE);
const LOST = { lost: true, error: "the run has ended" };
/** The attempts that have started before the 17th join its group after a renewal of their own. */
function sharing(count: number): Step[] {
  const results = { whenever: "RenewRuns", respond: ALL_RENEWED } as const;
  return [...RUNNING, results, ...declare(count), { passMs: 1_500 }];
}

/** Matches a request that has `count` attempts, and not the one of `$lost`. Two variables never match the same text. */
function withoutLost(count: number): Fields {
  const names = Array.from({ length: count }, (_, n) => ({ name: `$kept${n}` }));
  return { runs: names };
}

const BATCHES: readonly Case[] = [
  {
    name: "an attempt that RenewRuns reports as lost ends, and the others are still renewed",
    steps: [
      sharing(18),
      {
        request: "RenewRuns",
        with: { runs: { ...entries(18), 1: { name: "$lost" } } },
        respond: renewed(LEASE, LOST, ...leases(16)),
      },
      { request: "RenewRuns", with: withoutLost(17), afterMs: 1_000, respond: ALL_RENEWED },
    ],
  },
  {
    name: "if each renewal fails in RenewRuns, the group tries the next address after 1/32 of the lease",
    client: { addresses: 2 },
    steps: [
      sharing(18),
      {
        request: "RenewRuns",
        to: "a",
        with: { runs: entries(18) },
        respond: renewed(...Array<Fields>(18).fill({ error: "not renewed in time" })),
      },
      {
        request: "RenewRuns",
        to: "b",
        with: { runs: entries(18) },
        afterMs: 250,
        respond: "nothing",
      },
      {
        request: "RenewRuns",
        to: "a",
        with: { runs: entries(18) },
        afterMs: 250,
        respond: "nothing",
      },
    ],
  },
  {
    name: "the 251st renewal begins a second RenewRuns, whose results are those of its own attempts",
    steps: [
      sharing(MAX.shared + 3),
      {
        request: "RenewRuns",
        with: { runs: [{}, { name: "$lost" }, {}] },
        respond: renewed(LEASE, LOST, LEASE),
      },
      { request: "RenewRuns", with: withoutLost(2), afterMs: 1_000, respond: ALL_RENEWED },
      { request: "RenewRuns", with: FULL_PAGE, respond: ALL_RENEWED },
    ],
  },
  {
    name: "the 251st schedule begins a second AwaitRuns, whose positions are those of its own schedules",
    steps: [
      [...IDLE, ...declare(MAX.alone + MAX.shared + 3)],
      { request: "AwaitRuns", with: { schedules: entries(MAX.shared) }, respond: "nothing" },
      {
        request: "AwaitRuns",
        with: { schedules: [{ name: "$first" }, { name: "$due" }, { name: "$third" }] },
        respond: { message: { due: [1] } },
      },
      { request: "AcquireRun", with: { ...AT_ONCE, name: "$due" }, afterMs: 0, respond: "nothing" },
      {
        request: "AwaitRuns",
        with: {
          schedules: {
            anyOf: [
              [{ name: "$first" }, { name: "$third" }],
              [{ name: "$third" }, { name: "$first" }],
            ],
          },
        },
        respond: "nothing",
      },
    ],
  },
];

const DECLARED: Response = { message: { declared: true } };
const LAST_ASKS = {
  request: "AcquireRun",
  with: { ...AT_ONCE, name: "job-16", declared: true },
} as const;

const STATES: readonly Case[] = [
  {
    name: "until a node has responded, a schedule asks without a wait",
    steps: [
      {
        whenever: "AcquireRun",
        with: { ...AT_ONCE, declared: null },
        respond: "connection refused",
      },
      [...declare(1), { passMs: 30_000 }],
    ],
  },
  {
    name: "after a failed AcquireRun, a schedule asks again before it returns to the shared wait",
    steps: [
      [...IDLE, ...declare(MAX.alone + 1)],
      { request: "AwaitRuns", respond: { message: { due: [0] } } },
      { ...LAST_ASKS, respond: { error: "store_failed" } },
      { ...LAST_ASKS, respond: DECLARED },
      { request: "AwaitRuns", respond: "nothing" },
    ],
  },
  {
    name: "while its expression is not accepted, a schedule waits by itself, and then shares a wait",
    steps: [
      [...IDLE, ...declare(MAX.alone + 1)],
      { request: "AwaitRuns", respond: { message: { due: [0] } } },
      { ...LAST_ASKS, respond: { message: {} } },
      { ...WAITS_ALONE, respond: { error: "not_supported" } },
      { ...WAITS_ALONE, with: { ...WAITS_ALONE.with, declared: null } },
      { request: "AwaitRuns", respond: "nothing" },
    ],
  },
];

const PACED_STARTS: readonly Case[] = (
  [
    ["right after a RenewRuns of 600 ms, a start waits for 250 ms", 600, 0, 250],
    ["right after a RenewRuns of 400 ms, a start does not wait", 400, 0, 0],
    ["a fast RenewRuns within 2 s of a slow one does not end the delay of starts", 600, 1_900, 250],
    ["2 s after a slow RenewRuns, a start does not wait", 600, 2_100, 0],
  ] as const
).map(([name, renewalMs, laterMs, afterMs]) => ({
  name,
  steps: [
    [...RUNNING, ...declare(MAX.alone + 1)],
    { whenever: "AcquireRun", with: { name: "late" }, respond: DECLARED },
    { whenever: "RenewRuns", respond: renewed(LEASE) },
    { call: "schedule", name: "late", returns: null },
    { request: "AwaitRuns", as: "wait", respond: "nothing" },
    { request: "RenewRuns", as: "renewal", respond: "nothing" },
    [{ passMs: renewalMs }, { respondTo: "renewal", respond: renewed(LEASE) }, { passMs: laterMs }],
    { respondTo: "wait", respond: { message: { due: [0] } } },
    { request: "AcquireRun", with: { name: "late" }, afterMs, respond: "nothing" },
  ],
}));

export const MANY_SCHEDULES: readonly Case[] = [
  ...REFUSALS,
  ...BATCHES,
  ...STATES,
  ...PACED_STARTS,
];
