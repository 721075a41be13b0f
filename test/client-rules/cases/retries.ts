// "What is retried" and "The next address" of src/client/transport/DESIGN.md.
import { ERROR_CODES, type ErrorCode } from "../../../src/errors.ts";
import type { Case, Step } from "../case.ts";
import { ONE_ADDRESS } from "./one-address.ts";
import { PROXIES } from "./proxies.ts";
import {
  AT_MOST_ONCE,
  found,
  GET,
  MAYBE_DONE,
  NO_NODE_BEHIND_PROXY,
  NOTHING_DONE,
  REPEATABLE,
  SEND,
  WRITTEN,
} from "./responses.ts";

/** All other codes. `expired` makes a write begin again: see unknown-outcomes.ts. */
// `rejected` always has a rejection, and ends only messages. rejections.ts has its cases.
const DECISIONS = (Object.keys(ERROR_CODES) as ErrorCode[]).filter(
  (code) => ![...NOTHING_DONE, ...MAYBE_DONE, "expired", "rejected"].includes(code),
);

const BY_CODE: readonly Case[] = [
  ...[...REPEATABLE, ...AT_MOST_ONCE].flatMap(
    ({ what, call, request, success, returns }): Case[] => [
      {
        name: `if nothing was done, ${what} is repeated`,
        steps: [
          call,
          NOTHING_DONE.map((error): Step => ({ request, respond: { error } })),
          { request, respond: "connection refused" },
          { request, respond: NO_NODE_BEHIND_PROXY },
          { request, respond: success },
          { returns },
        ],
      },
      {
        name: `after a node's decision, ${what} fails with that code`,
        steps: DECISIONS.map((error) => [
          call,
          { request, respond: { error } },
          { fails: error, afterMs: 0 },
        ]),
      },
    ],
  ),
  ...REPEATABLE.map(({ what, call, request, success, returns }): Case => ({
    name: `after an unknown outcome, ${what} is repeated`,
    steps: [
      call,
      MAYBE_DONE.map((error): Step => ({ request, respond: { error } })),
      { request, respond: "connection breaks" },
      { request, respond: { ...success, next: "connection breaks" } },
      { request, respond: { proxyStatus: 502 } },
      { request, respond: success },
      { returns },
    ],
  })),
  ...AT_MOST_ONCE.map(({ what, call, request, success }): Case => ({
    name: `after an unknown outcome, ${what} is not repeated, not even at another address`,
    client: { addresses: 2 },
    steps: [
      ...MAYBE_DONE.map((error): Step[] => [
        call,
        { request, respond: { error } },
        { fails: error },
      ]),
      [call, { request, respond: "connection breaks" }, { fails: "outcome_unknown" }],
      [
        call,
        { request, respond: { ...success, next: "connection breaks" } },
        { fails: "outcome_unknown" },
      ],
      [call, { request, respond: { proxyStatus: 502 } }, { fails: "outcome_unknown" }],
      [
        call,
        { request, respond: "nothing" },
        { fails: "timeout", afterMs: { min: 10_000, max: 10_500 } },
      ],
      { passMs: 60_000 },
    ],
  })),
];

const PAUSES: readonly Case[] = [
  {
    name: "pauses double from 50 ms to 1 s, less up to a half",
    steps: [
      { call: "get", key: "k" },
      { request: "Get", respond: { error: "no_leader" } },
      [50, 100, 200, 400, 800, 1_000, 1_000].map((max): Step => ({
        request: "Get",
        afterMs: { min: max / 2, max },
        respond: { error: "no_leader" },
      })),
    ],
  },
  {
    name: "a pause lasts for the error's retry delay, even for more than half of the timeout",
    steps: [
      { call: "get", key: "k" },
      { request: "Get", respond: { error: "overloaded", retryDelayMs: 6_000 } },
      { request: "Get", afterMs: 6_000, respond: found("v") },
      { returns: "v" },
    ],
  },
  {
    name: "if the retry delay ends after the deadline, the call fails at once with its reason",
    steps: [
      { call: "get", key: "k" },
      { request: "Get", respond: { error: "overloaded", retryDelayMs: 11_000 } },
      { fails: "overloaded", afterMs: 0 },
    ],
  },
  {
    name: "all attempts have the client's timeout together, and the call fails with the last reason",
    steps: [
      { whenever: "Get", respond: { error: "no_leader" } },
      { call: "get", key: "k" },
      { fails: "no_leader", afterMs: { min: 8_000, max: 10_000 } },
    ],
  },
  {
    name: "a call's own timeout replaces the client's, and the number of attempts has no limit",
    steps: [
      { whenever: "Get", respond: { error: "no_leader" } },
      { call: "get", key: "k", timeoutMs: 40_000 },
      { fails: "no_leader", afterMs: { min: 38_000, max: 40_000 } },
    ],
  },
  {
    name: "the timeout of a call names its fix",
    steps: [
      [SEND.call, { request: "Send", respond: "nothing" }],
      { fails: "timeout", saying: "doctor`, or raise" },
    ],
  },
  {
    name: "a canceled call is not repeated",
    steps: [
      { call: "put", key: "k" },
      { request: "Put", respond: { error: "no_leader" } },
      { cancel: "k" },
      { fails: "canceled", afterMs: 0 },
      { passMs: 20_000 },
    ],
  },
];

const ADDRESSES: readonly Case[] = [
  {
    name: "the first round over the addresses has no pauses",
    client: { addresses: 3 },
    steps: [
      { call: "get", key: "k" },
      { request: "Get", to: "a", respond: "connection refused" },
      { request: "Get", to: "b", afterMs: 0, respond: { error: "no_leader" } },
      { request: "Get", to: "c", afterMs: 0, respond: "connection breaks" },
      { request: "Get", to: "a", afterMs: { min: 25, max: 50 }, respond: found("v") },
      { returns: "v" },
    ],
  },
  {
    name: "after a failover, later calls stay at the new address",
    client: { addresses: 2 },
    steps: [
      { call: "send" },
      { request: "Send", to: "a", respond: "connection refused" },
      { request: "Send", to: "b", respond: SEND.success },
      { returns: "hi" },
      { call: "get", key: "k" },
      { request: "Get", to: "b", respond: found("v") },
      { returns: "v" },
    ],
  },
  {
    name: "two calls that fail at one address move the client only once",
    client: { addresses: 3 },
    steps: [
      { call: "get", key: "first" },
      { request: "Get", to: "a", as: "first", respond: "nothing" },
      { call: "get", key: "second" },
      { request: "Get", to: "a", respond: { error: "unavailable" } },
      { request: "Get", to: "b", respond: "nothing" },
      { respondTo: "first", respond: { error: "unavailable" } },
      { request: "Get", to: "b", with: { key: "first" }, respond: "nothing" },
    ],
  },
  {
    name: "a node's decision does not move the client",
    client: { addresses: 2 },
    steps: [
      [
        GET.call,
        { request: "Get", to: "a", respond: { error: "forbidden" } },
        { fails: "forbidden" },
      ],
      [GET.call, { request: "Get", to: "a", respond: found("v") }, { returns: "v" }],
    ],
  },
  ...(["timeout", "stopped"] as const).map((error): Case => ({
    name: `after a message's last error ${error}, the next call goes to the next address`,
    client: { addresses: 2 },
    steps: [
      [SEND.call, { request: "Send", to: "a", respond: { error } }, { fails: error }],
      [SEND.call, { request: "Send", to: "b", respond: SEND.success }, { returns: "hi" }],
    ],
  })),
  {
    name: "a node that hangs costs a read half of its time",
    client: { addresses: 2 },
    steps: [
      { call: "get", key: "k" },
      { request: "Get", to: "a", as: "hanging", respond: "nothing" },
      { request: "Get", to: "b", afterMs: { min: 4_750, max: 5_250 }, respond: found("v") },
      { returns: "v" },
      { aborts: "hanging", afterMs: 0 },
    ],
  },
  {
    name: "a node that hangs costs a write at most 15 s, so the next attempt is still valid",
    client: { addresses: 2, timeoutMs: 100_000 },
    steps: [
      { call: "put", key: "k" },
      { request: "Put", to: "a", with: { id: "$id" }, respond: "nothing" },
      {
        request: "Put",
        to: "b",
        with: { id: "$id" },
        afterMs: { min: 1_000, max: 15_250 },
        respond: WRITTEN,
      },
      { returns: "v1" },
    ],
  },
  {
    name: "after a timeout just before the deadline no attempt follows, and the next call goes to the next address",
    client: { addresses: 2 },
    steps: [
      { call: "get", key: "k", timeoutMs: 1_000 },
      { request: "Get", to: "a", as: "slow", respond: "nothing" },
      { passMs: 960 },
      { respondTo: "slow", respond: { error: "timeout" } },
      { fails: "timeout", afterMs: 0 },
      [SEND.call, { request: "Send", to: "b", respond: SEND.success }, { returns: "hi" }],
    ],
  },
  ...[...REPEATABLE, ...AT_MOST_ONCE].map(({ what, call, request, success, returns }): Case => ({
    name: `if the response to ${what} closes its connection, later calls go to the next address`,
    client: { addresses: 2 },
    steps: [
      [call, { request, to: "a", respond: { closing: success } }, { returns }],
      [SEND.call, { request: "Send", to: "b", respond: SEND.success }, { returns: "hi" }],
    ],
  })),
];

export const RETRIES: readonly Case[] = [
  ...BY_CODE,
  ...PROXIES,
  ...PAUSES,
  ...ADDRESSES,
  ...ONE_ADDRESS,
];
