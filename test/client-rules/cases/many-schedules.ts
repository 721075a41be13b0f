// The requests that many schedules share, in "Schedules" of src/client/DESIGN.md.
import type { Case, Fields, Response, Step } from "../case.ts";
import { NO_NODE_BEHIND_PROXY, NO_ROUTE } from "./responses.ts";
import { declare, DECLARED, FIRST_IS_DUE, GRANTED } from "./schedules.ts";

/** As in constants.ts. */
const MAX_SHARED = 250;

const LEASE = { lease: "8s" };
/** An `AcquireRun` that does not wait. */
const AT_ONCE = { wait: "0s" };

/** No job is due. An `AcquireRun` with a wait fails the case, unless a step expects it. */
const IDLE: Step = { whenever: "AcquireRun", with: AT_ONCE, respond: DECLARED };

/** Each job has begun. Its attempt is renewed, since its outcome gets no response. */
const RUNNING: readonly Step[] = [
  { whenever: "AcquireRun", respond: GRANTED },
  { whenever: "FinishRun", respond: "nothing" },
];

/** The schedule waits with a request of its own. */
const WAITS_ALONE = {
  request: "AcquireRun",
  with: { name: "job-0", wait: { anyOf: [null, { min: "1s", max: "60s" }] } },
  respond: DECLARED,
} as const satisfies Step;

const REFUSALS: Readonly<Record<string, Response>> = {
  "a proxy's 404": NO_ROUTE,
  "a proxy's 413": { proxyStatus: 413 },
  "a proxy's 405": { proxyStatus: 405 },
  "a proxy's redirect": { proxyStatus: 302 },
  "another service's page": { proxyStatus: 200 },
  "a name outside the token's scope": { error: "forbidden", key: "job-0" },
  "an invalid token": { error: "unauthenticated" },
};

const FAILURES: readonly Case[] = [
  ...Object.entries(REFUSALS).flatMap(([cause, respond]): Case[] => [
    {
      name: `if AwaitRuns fails by ${cause}, a schedule waits by itself once, and the client warns once`,
      steps: [
        [IDLE, ...declare(1)],
        ...Array<Step[]>(3).fill([
          { request: "AwaitRuns", afterMs: 100, respond },
          { ...WAITS_ALONE, afterMs: 0 },
        ]),
        { call: "logLines", returns: 1 },
      ],
    },
    {
      name: `if RenewRuns fails by ${cause}, an attempt is renewed by itself at once`,
      steps: [
        [...RUNNING, ...declare(1), { request: "RenewRuns", respond }],
        { request: "RenewRun", with: { name: "job-0" }, afterMs: 0, respond: { message: LEASE } },
      ],
    },
  ]),
  {
    name: "while a proxy responds with 503, the schedules keep their shared wait",
    steps: [
      [IDLE, ...declare(2), { passMs: 50 }],
      { whenever: "AcquireRun", respond: GRANTED }, // starts a job, whose `FinishRun` no step expects
      [{ whenever: "AwaitRuns", respond: NO_NODE_BEHIND_PROXY }, { passMs: 40_000 }],
    ],
  },
  {
    name: "while a proxy responds to all calls with 404, no schedule waits by itself",
    steps: [
      [IDLE, ...declare(2), { passMs: 50 }],
      { whenever: "AcquireRun", with: AT_ONCE, respond: NO_ROUTE },
      [{ request: "AwaitRuns", respond: NO_ROUTE }, { passMs: 40_000 }],
      [IDLE, { request: "AwaitRuns", afterMs: { min: 0, max: 2_500 }, respond: "nothing" }],
    ],
  },
];

/** Matches a shared request's list with exactly this many entries. */
const entries = (count: number): Fields => ({
  [count - 1]: { name: { containing: ["job-"] } },
  [count]: null,
});
const renewed = (...renewals: Fields[]): Response => ({ message: { renewals } });
const FULL_PAGE = { runs: entries(MAX_SHARED) };
const ALL_RENEWED = renewed(...Array.from({ length: MAX_SHARED }, () => LEASE));
const leases = (count: number): Fields[] => Array<Fields>(count).fill(LEASE);
const LOST = { lost: true, error: "the run has ended" };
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
      sharing(MAX_SHARED + 3),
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
      [IDLE, ...declare(MAX_SHARED + 3)],
      { request: "AwaitRuns", with: { schedules: entries(MAX_SHARED) }, respond: "nothing" },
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

const ASKS = {
  request: "AcquireRun",
  with: { ...AT_ONCE, name: "job-0", declared: true },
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
      [IDLE, ...declare(1)],
      FIRST_IS_DUE,
      { ...ASKS, respond: { error: "store_failed" } },
      { ...ASKS, respond: DECLARED },
      { request: "AwaitRuns", respond: "nothing" },
    ],
  },
  {
    name: "while its expression is not accepted, a schedule waits by itself, and then shares a wait",
    steps: [
      [IDLE, ...declare(1)],
      FIRST_IS_DUE,
      { ...ASKS, respond: { message: {} } },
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
    [...RUNNING, ...declare(1)],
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
  ...FAILURES,
  ...BATCHES,
  ...STATES,
  ...PACED_STARTS,
];
