// The errors of proxies in "What is retried" of src/client/transport/DESIGN.md.
import type { ErrorCode } from "../../../src/errors.ts";
import { MAYBE_FORWARDED, NEVER_FORWARDED } from "../../kit/proxy-pages.ts";
import type { Case, Step } from "../case.ts";
import { AT_MOST_ONCE, NO_NODE_BEHIND_PROXY, REPEATABLE, SEND } from "./responses.ts";

const PROXY_ERRORS: readonly (readonly [number, ErrorCode])[] = [
  [200, "outcome_unknown"],
  [400, "invalid_argument"],
  [401, "unauthenticated"],
  [403, "forbidden"],
  [404, "not_found"],
  [413, "too_large"],
  [429, "overloaded"],
  [500, "outcome_unknown"],
  [502, "outcome_unknown"],
  [503, "outcome_unknown"],
  [504, "outcome_unknown"],
];

export const PROXIES: readonly Case[] = [
  ...PROXY_ERRORS.map(([proxyStatus, code]): Case => ({
    name: `a proxy's status ${proxyStatus} is ${code}, and a message is not repeated`,
    steps: [{ call: "send" }, { request: "Send", respond: { proxyStatus } }, { fails: code }],
  })),
  ...Object.entries(NEVER_FORWARDED).map(([what, page]): Case => ({
    name: `after the 503 of ${what}, a message is repeated`,
    steps: [
      SEND.call,
      { request: "Send", respond: { proxyStatus: 503, ...page } },
      { request: "Send", respond: SEND.success },
      { returns: "hi" },
    ],
  })),
  ...Object.entries(MAYBE_FORWARDED).map(([what, page]): Case => ({
    name: `after the 503 of ${what}, a message has an unknown outcome`,
    steps: [
      SEND.call,
      { request: "Send", respond: { proxyStatus: 503, ...page } },
      { fails: "outcome_unknown", afterMs: 0 },
    ],
  })),
  {
    name: "after an unknown proxy's 503, no call is repeated that could take effect twice",
    steps: AT_MOST_ONCE.map(({ call, request }): Step[] => [
      call,
      { request, respond: { proxyStatus: 503 } },
      { fails: "outcome_unknown", afterMs: 0 },
    ]),
  },
  {
    name: "after an unknown proxy's 503, reads and writes with an id are repeated after Retry-After",
    steps: REPEATABLE.map(({ call, request, success, returns }): Step[] => [
      call,
      { request, respond: { proxyStatus: 503, retryAfter: "2" } },
      { request, afterMs: 2_000, respond: success },
      { returns },
    ]),
  },
  {
    name: "a put that has met an unknown proxy's 503 never reports that nothing was done",
    steps: [
      { call: "put", key: "k" },
      { request: "Put", respond: { proxyStatus: 503 } },
      { whenever: "Put", respond: NO_NODE_BEHIND_PROXY },
      { fails: "outcome_unknown", afterMs: { min: 8_000, max: 10_000 } },
    ],
  },
  {
    name: "a put that no proxy has forwarded is unavailable",
    steps: [
      { whenever: "Put", respond: NO_NODE_BEHIND_PROXY },
      { call: "put", key: "k" },
      { fails: "unavailable", afterMs: { min: 8_000, max: 10_000 } },
    ],
  },
  {
    name: "after a proxy's rate limit, the next attempt waits for Retry-After",
    steps: [
      { call: "send" },
      { request: "Send", respond: { proxyStatus: 429, retryAfter: "3" } },
      { request: "Send", afterMs: 3_000, respond: SEND.success },
      { returns: "hi" },
    ],
  },
];
