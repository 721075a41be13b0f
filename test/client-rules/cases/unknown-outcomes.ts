// Ids, refusals after an unknown outcome, and "The last valid time" of src/client/transport/DESIGN.md.
import { ERROR_CODES, type ErrorCode } from "../../../src/errors.ts";
import type { Call, Case, Method, Step } from "../case.ts";
import { MAYBE_DONE, NOTHING_DONE, STATUS, WRITES_WITH_ID, WRITTEN } from "./responses.ts";

/** The codes that end a call, but whose cause may go away. */
const PASSING_REFUSALS = (Object.keys(ERROR_CODES) as ErrorCode[]).filter(
  (code) => ![...NOTHING_DONE, ...MAYBE_DONE, "fenced", "canceled"].includes(code),
);

/** Each write that has a condition on the version of the key "k". */
const conditionalWrites = (ifVersion: string): readonly (readonly [Call, Method])[] => [
  [{ call: "put", key: "k", ifVersion }, "Put"],
  [{ call: "delete", key: "k", ifVersion }, "Delete"],
  [{ call: "purge", key: "k", ifVersion }, "Purge"],
  [
    { call: "transaction", key: "other", ifVersions: { absent: "", replaced: "v0", k: ifVersion } },
    "Transact",
  ],
];

const CONDITIONS: readonly (readonly [what: string, version: string, code: ErrorCode])[] = [
  ["a version that never returns", "v0", "conflict"],
  ["an absent key, which can hold again", "", "outcome_unknown"],
  ["any noAppend put, which can hold again", "-", "outcome_unknown"],
];

const IDS: readonly Case[] = [
  ...WRITES_WITH_ID.map(({ what, call, request }): Case => ({
    name: `all attempts of ${what} have one id and one last valid time, and the next call has a new id`,
    client: { addresses: 2 },
    steps: [
      call,
      { request, with: { id: "$id", validUntil: "$time" }, respond: "connection breaks" },
      {
        request,
        with: { id: "$id", validUntil: "$time" },
        respond: { error: "overloaded", retryDelayMs: 3_000 },
      },
      { request, with: { id: "$id", validUntil: "$time" }, respond: WRITTEN },
      { returns: "v1" },
      call,
      { request, with: { id: "$next" }, respond: WRITTEN },
      { returns: "v1" },
    ],
  })),
  {
    name: "all attempts have the caller's own id",
    steps: [
      { call: "put", key: "k", id: "mine" },
      { request: "Put", with: { id: "mine" }, respond: "connection breaks" },
      { request: "Put", with: { id: "mine" }, respond: WRITTEN },
      { returns: "v1" },
    ],
  },
  {
    name: "an empty response is no commit",
    steps: [
      { call: "put", key: "k", noAppend: true },
      { request: "Put", respond: { message: {} } },
      { fails: "outcome_unknown" },
    ],
  },
];

const REFUSALS: readonly Case[] = [
  {
    name: "after an unknown outcome, each refusal whose cause may go away is outcome_unknown",
    client: { addresses: 2 },
    steps: PASSING_REFUSALS.map((error) => [
      { call: "put", key: "k" },
      { request: "Put", respond: "connection breaks" },
      { request: "Put", respond: { error } },
      { fails: "outcome_unknown", saying: `the node says ${error}` },
    ]),
  },
  ...WRITES_WITH_ID.map(({ what, call, request }): Case => ({
    name: `${what} remembers each kind of unknown outcome across attempts that did nothing`,
    steps: MAYBE_DONE.map((error) => [
      call,
      { request, respond: { error } },
      { request, respond: { error: "no_leader" } },
      { request, respond: { error: "forbidden" } },
      { fails: "outcome_unknown" },
    ]),
  })),
  {
    name: "after an unknown outcome, a write that finds no leader until its deadline is outcome_unknown",
    steps: [
      { whenever: "Put", respond: { error: "no_leader" } },
      { call: "put", key: "k" },
      { request: "Put", respond: "connection breaks" },
      { fails: "outcome_unknown", saying: "the node says no_leader" },
    ],
  },
  {
    name: "after an unknown outcome, the pause of a schedule reports no refusal",
    steps: [
      { call: "pauseSchedule", name: "report" },
      { request: "PauseSchedule", respond: "connection breaks" },
      { request: "PauseSchedule", respond: { error: "forbidden" } },
      { fails: "outcome_unknown" },
    ],
  },
  {
    name: "after attempts that did nothing, a write reports its refusal",
    steps: [
      { call: "put", key: "k", ifVersion: "" },
      { request: "Put", respond: "connection refused" },
      { request: "Put", respond: { error: "no_leader" } },
      { request: "Put", respond: { error: "conflict", key: "k", current: "v9" } },
      { fails: "conflict" },
    ],
  },
  {
    name: "a read has no outcome, and reports its last error",
    steps: [
      { call: "get", key: "k" },
      { request: "Get", respond: "connection breaks" },
      { request: "Get", respond: { error: "forbidden" } },
      { fails: "forbidden" },
    ],
  },
  {
    name: "after an unknown outcome, fenced is reported, since a token never returns",
    steps: [
      { call: "put", key: "k", fence: { name: "orders", token: "7" } },
      {
        request: "Put",
        with: { fence: { name: "orders", token: "7" } },
        respond: "connection breaks",
      },
      {
        request: "Put",
        with: { fence: { name: "orders", token: "7" } },
        respond: { error: "fenced" },
      },
      { fails: "fenced" },
    ],
  },
  ...CONDITIONS.map(([what, version, code]): Case => ({
    name: `after an unknown outcome, a failed condition on ${what} is ${code}`,
    steps: conditionalWrites(version).map(([call, request]) => [
      call,
      { request, respond: "connection breaks" },
      { request, respond: { error: "conflict", key: "k", current: "v9" } },
      { fails: code },
    ]),
  })),
  {
    name: "after an unknown outcome, a used id is outcome_unknown, since it may be erased",
    steps: [
      { call: "put", key: "k", id: "mine", ifVersion: "v0" },
      { request: "Put", respond: "connection breaks" },
      { request: "Put", respond: { error: "conflict", key: "k" } },
      { fails: "outcome_unknown" },
    ],
  },
];

const PUT: Call = { call: "put", key: "k" };

/** A put that is valid until about this time of 2030-01-01. A client may round down to a second. */
function putValidUntil(time: string, respond = WRITTEN): Step[] {
  const max = `2030-01-01T${time}Z`;
  const min = new Date(Date.parse(max) - 1_000).toISOString();
  return [{ request: "Put", with: { validUntil: { min, max } }, respond }, { returns: "v1" }];
}

const VALID_TIMES: readonly Case[] = [
  {
    name: "only the first write reads the log's time, and is valid for 45 s from it",
    steps: [
      PUT,
      { request: "Status", with: { askLogTime: true }, respond: STATUS },
      putValidUntil("00:00:45"),
      { whenever: "Status", respond: "nothing" },
      PUT,
      putValidUntil("00:00:45"),
    ],
  },
  {
    name: "the estimate of the log's time advances by 95 % of the time since its response",
    steps: [
      PUT,
      { request: "Status", as: "slow", respond: "nothing" },
      { passMs: 1_500 },
      { respondTo: "slow", respond: STATUS },
      putValidUntil("00:00:45"),
      { passMs: 200_000 },
      PUT,
      putValidUntil("00:03:55"),
    ],
  },
  {
    name: "the timestamp of a write is a reading of the log's time",
    steps: [
      PUT,
      putValidUntil("00:00:45", {
        message: { ...WRITTEN.message, timestamp: "2030-01-01T00:00:30Z" },
      }),
      PUT,
      putValidUntil("00:01:15"),
    ],
  },
  {
    name: "a reading counts for 5 minutes",
    steps: [
      PUT,
      putValidUntil("00:00:45"),
      { passMs: 300_100 },
      PUT,
      {
        request: "Status",
        respond: { message: { node: "node", logTime: "2030-01-01T01:00:00Z" } },
      },
      putValidUntil("01:00:45"),
    ],
  },
  ...[
    { what: "a node reports no time", respond: { message: { node: "node" } } },
    { what: "a proxy refuses Status", respond: { proxyStatus: 403 } },
  ].map(({ what, respond }): Case => ({
    name: `if ${what}, the first write has no last valid time, and the next has one`,
    steps: [
      PUT,
      { request: "Status", respond },
      { request: "Put", with: { validUntil: null }, respond: WRITTEN },
      { returns: "v1" },
      { whenever: "Status", respond: "nothing" },
      PUT,
      putValidUntil("00:00:45"),
    ],
  })),
  {
    name: "while no node responds to Status, no write is sent",
    steps: [{ whenever: "Status", respond: { error: "no_leader" } }, PUT, { fails: "no_leader" }],
  },
  {
    name: "after expired, a write reads the log's time and begins again",
    steps: [
      PUT,
      { request: "Put", respond: { error: "expired" } },
      {
        request: "Status",
        respond: { message: { node: "node", logTime: "2030-01-01T01:00:00Z" } },
      },
      putValidUntil("01:00:45"),
    ],
  },
  {
    name: "the third expired ends a write",
    steps: [
      PUT,
      { request: "Put", respond: { error: "expired" } },
      { request: "Put", respond: { error: "expired" } },
      { request: "Put", respond: { error: "expired" } },
      { fails: "expired" },
    ],
  },
  {
    name: "after an unknown outcome, an expired write gets no later time",
    steps: [
      PUT,
      { request: "Put", respond: "connection breaks" },
      { request: "Put", respond: { error: "expired" } },
      { fails: "outcome_unknown" },
    ],
  },
];

export const UNKNOWN_OUTCOMES: readonly Case[] = [...IDS, ...REFUSALS, ...VALID_TIMES];
