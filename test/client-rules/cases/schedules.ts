// "Schedules" of src/client/DESIGN.md. many-schedules.ts has the rules for many schedules.
import type { Case, Response, Step } from "../case.ts";

const name = "report";
const RUN = { time: "2025-01-01T00:00:00Z", attempt: 1 };
export const GRANTED: Response = {
  message: { declared: true, run: RUN, lock: `schedule/${name}`, token: "7", lease: "8s" },
};

export const DECLARED: Response = { message: { declared: true } };
const RENEWED: Response = { message: { renewals: [{ lease: "8s" }] } };
/** The shared wait reports its first schedule. */
export const FIRST_IS_DUE: Step = { request: "AwaitRuns", respond: { message: { due: [0] } } };

export function declare(count: number): Step[] {
  return Array.from({ length: count }, (_, n) => ({
    call: "schedule",
    name: `job-${n}`,
    returns: null,
  }));
}

export const SCHEDULES: readonly Case[] = [
  {
    name: "the requests of a schedule have one acquisitionId until a job starts",
    client: { addresses: 2 },
    steps: [
      { whenever: "RenewRuns", respond: RENEWED },
      { call: "schedule", name },
      [
        {
          request: "AcquireRun",
          with: { acquisitionId: "$first" },
          respond: { message: { declared: true } },
        },
        { returns: null, of: name },
        FIRST_IS_DUE,
      ],
      { request: "AcquireRun", with: { acquisitionId: "$first" }, respond: "connection breaks" },
      { request: "AcquireRun", with: { acquisitionId: "$first" }, respond: GRANTED },
      { request: "FinishRun", with: { token: "7", outcome: "ok" }, respond: { message: {} } },
      FIRST_IS_DUE,
      { request: "AcquireRun", with: { acquisitionId: "$second" }, respond: "nothing" },
    ],
  },
  {
    name: "the renewal and the report of an attempt set ownTimer",
    steps: [
      { call: "schedule", name },
      [
        { request: "AcquireRun", respond: { message: { declared: true } } },
        { returns: null, of: name },
        FIRST_IS_DUE,
      ],
      { request: "AcquireRun", respond: GRANTED },
      { request: "FinishRun", with: { ownTimer: true }, respond: "nothing" },
      {
        request: "RenewRuns",
        with: { runs: [{ ownTimer: true }] },
        afterMs: { min: 500, max: 2_500 },
        respond: "nothing",
      },
    ],
  },
  {
    name: "a late grant is confirmed by RenewRun, and then renewed by RenewRuns",
    steps: [
      { call: "schedule", name },
      [{ request: "AcquireRun", respond: DECLARED }, { returns: null, of: name }, FIRST_IS_DUE],
      [{ request: "AcquireRun", as: "slow", respond: "nothing" }, { passMs: 1_100 }],
      { respondTo: "slow", respond: GRANTED },
      {
        request: "RenewRun",
        with: { name, token: "7", ownTimer: true },
        afterMs: 0,
        respond: { message: { lease: "8s" } },
      },
      { request: "FinishRun", respond: "nothing" },
      { request: "RenewRuns", afterMs: { min: 900, max: 1_000 }, respond: RENEWED },
    ],
  },
  {
    name: "an outcome is reported again after FinishRun has timed out",
    steps: [
      { whenever: "FinishRun", respond: { error: "no_leader" } },
      { whenever: "RenewRuns", respond: RENEWED },
      { call: "schedule", name },
      [
        { request: "AcquireRun", respond: { message: { declared: true } } },
        { returns: null, of: name },
        FIRST_IS_DUE,
      ],
      { request: "AcquireRun", respond: GRANTED },
      { passMs: 25_000 },
      { whenever: "FinishRun", respond: { message: {} } },
      { request: "AwaitRuns", afterMs: { min: 0, max: 5_000 }, respond: "nothing" },
    ],
  },
  {
    name: "at a silent node, close waits for one timeout of FinishRun, however many outcomes wait for their turn",
    steps: [
      { whenever: "AcquireRun", respond: GRANTED },
      { whenever: "RenewRuns", respond: "nothing" },
      { whenever: "FinishRun", respond: "nothing" },
      declare(65),
      { passMs: 500 },
      { call: "close" },
      { returns: null, afterMs: { min: 9_000, max: 15_000 } },
    ],
  },
  {
    name: "if the token's scope lacks a name in RenewRuns, the renewals are shared again after 10 s",
    steps: [
      { whenever: "AcquireRun", respond: GRANTED },
      { whenever: "RenewRun", respond: { message: { lease: "8s" } } },
      { whenever: "FinishRun", respond: "nothing" },
      declare(2),
      {
        request: "RenewRuns",
        with: { runs: { 0: { ownTimer: true } } },
        respond: { error: "forbidden", key: "job-1" },
      },
      { request: "RenewRuns", afterMs: { min: 10_000, max: 12_500 }, respond: "nothing" },
    ],
  },
];
