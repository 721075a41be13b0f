// Publishing in src/client/transport/DESIGN.md. retries.ts also has a lone message, among the calls that are never repeated.
import type { Call, Case, RequestStep, Response, Step } from "../case.ts";
import { DONE, MAYBE_DONE } from "./responses.ts";
import { outsideScope } from "./scopes.ts";

const MAX_MESSAGE_BYTES = 256 * 1_024;

/** Each call has its own topic, which is also its name. */
const publish = (topic: string, more: { bytes?: number; timeoutMs?: number } = {}): Call => ({
  call: "publish",
  key: topic,
  ...more,
});

/** The request of this number, with a message for each topic. */
function request(
  sequence: number,
  topics: readonly string[],
  respond: Response,
  more: Pick<RequestStep, "to" | "afterMs"> = { afterMs: 0 },
): Step {
  const messages = topics.map((topic) => ({ topic }));
  const fields = { messages, publisher: "$publisher", sequence: `${sequence}` };
  return { request: "Publish", with: fields, as: "request", respond, ...more };
}

const succeed = (...topics: string[]): Step[] =>
  topics.map((of) => ({ returns: null, of, afterMs: 0 }));

/** The first request is in flight, so further calls queue. */
const IN_FLIGHT: readonly Step[] = [publish("first"), request(1, ["first"], "nothing")];
const FIRST_ENDS: readonly Step[] = [{ respondTo: "request", respond: DONE }, ...succeed("first")];

/** The calls "x" and "y" are in the second request, which has no response yet. */
const shared = (x: Call = publish("x")): Step[] => [
  ...IN_FLIGHT,
  x,
  publish("y"),
  ...FIRST_ENDS,
  request(2, ["x", "y"], "nothing"),
];

/** As many of the largest messages as fit into the queue's 16 MiB, with 64 bytes more for each. */
const FULL_QUEUE = Array.from({ length: 63 }, (_, i) => `t${i}`);

const QUEUE: readonly Case[] = [
  {
    name: "a lone message leaves at once, and each request has the client's id and the next number",
    steps: [1, 2, 3].map((sequence): Step[] => [
      { call: "publish", key: "t", value: `m${sequence}` },
      {
        request: "Publish",
        with: {
          messages: [{ topic: "t", data: btoa(`m${sequence}`) }],
          publisher: "$publisher",
          sequence: `${sequence}`,
        },
        afterMs: 0,
        respond: DONE,
      },
      { returns: null, afterMs: 0 },
    ]),
  },
  ...[true, false].map((shareRequests): Case => ({
    name: `calls that come while a request is in flight share the next, in their order, ${shareRequests ? "with" : "without"} shareRequests`,
    client: { shareRequests },
    steps: [
      IN_FLIGHT,
      [publish("z"), publish("x"), publish("y"), { passMs: 5_000 }],
      FIRST_ENDS,
      [request(2, ["z", "x", "y"], DONE), ...succeed("z", "x", "y")],
    ],
  })),
  {
    name: "a request has at most 1 MiB, with 64 bytes more for each message, and the rest follows in order",
    steps: [
      IN_FLIGHT,
      [..."uvwx"].map((topic) => publish(topic, { bytes: MAX_MESSAGE_BYTES - 10 })),
      publish("y"),
      FIRST_ENDS,
      [request(2, [..."uvw"], DONE), ...succeed(..."uvw")],
      [request(3, [..."xy"], DONE), ...succeed(..."xy")],
    ],
  },
  {
    name: "a call with a bad topic or too much data fails at once, and fails no other",
    steps: [
      [...IN_FLIGHT, publish("x")],
      [publish(""), { fails: "invalid_argument", afterMs: 0 }],
      [publish("é".repeat(513)), { fails: "too_large", afterMs: 0 }],
      [publish("big", { bytes: MAX_MESSAGE_BYTES + 1 }), { fails: "too_large", afterMs: 0 }],
      [publish("y"), ...FIRST_ENDS],
      [request(2, ["x", "y"], DONE), ...succeed("x", "y")],
    ],
  },
  {
    name: "beyond 16 MiB in the queue a call fails with overloaded, and calls that end in the queue free their bytes",
    steps: [
      IN_FLIGHT,
      FULL_QUEUE.map((topic) => publish(topic, { bytes: MAX_MESSAGE_BYTES, timeoutMs: 1_000 })),
      [publish("x", { bytes: MAX_MESSAGE_BYTES }), { fails: "overloaded", afterMs: 0 }],
      FULL_QUEUE.map((of): Step => ({ fails: "overloaded", of })),
      [publish("y", { bytes: MAX_MESSAGE_BYTES }), ...FIRST_ENDS],
      [request(2, ["y"], DONE), ...succeed("y")],
    ],
  },
];

const UNKNOWN_OUTCOMES: readonly (readonly [Response, (typeof MAYBE_DONE)[number]])[] = [
  ...MAYBE_DONE.map((error) => [{ error }, error] as const),
  ["connection breaks", "outcome_unknown"],
];

const SEQUENCES: readonly Case[] = [
  {
    name: "if nothing was done, a request is repeated with its number at the next address, before later calls",
    client: { addresses: 3 },
    steps: [
      [...shared(), { respondTo: "request", respond: "connection refused" }],
      request(2, ["x", "y"], { error: "unavailable" }, { to: "b" }),
      [request(2, ["x", "y"], "nothing", { to: "c" }), publish("z")],
      [{ respondTo: "request", respond: DONE }, ...succeed("x", "y")],
      [request(3, ["z"], DONE, { to: "c" }), ...succeed("z")],
    ],
  },
  {
    name: "a refused request fails each of its calls, and keeps its number for the next",
    steps: [
      [...shared(), publish("z"), { respondTo: "request", respond: { error: "forbidden" } }],
      [
        { fails: "forbidden", of: "x" },
        { fails: "forbidden", of: "y" },
      ],
      [request(2, ["z"], DONE), ...succeed("z")],
    ],
  },
  {
    name: "a topic outside the token's scope fails only its own calls, and the others are sent again at once",
    steps: [
      [...IN_FLIGHT, ...[..."wxyz"].map((topic) => publish(topic))],
      [{ ...publish("x"), as: "second x" }, ...FIRST_ENDS],
      request(2, [..."wxyzx"], outsideScope("x")),
      ["x", "second x"].map((of): Step => ({ fails: "forbidden", of, saying: '"x"' })),
      [request(2, [..."wyz"], outsideScope("z")), { fails: "forbidden", of: "z", saying: '"z"' }],
      [request(2, [..."wy"], DONE), ...succeed("w", "y")],
      [publish("x"), request(3, ["x"], outsideScope("x")), { fails: "forbidden", afterMs: 0 }],
      [publish("y"), request(3, ["y"], DONE), ...succeed("y")],
    ],
  },
  {
    name: "a topic outside the token's scope fails no other call, also after its own call was canceled",
    steps: [
      [...shared(), { cancel: "x" }, { fails: "canceled", of: "x" }],
      { respondTo: "request", respond: outsideScope("x") },
      [request(2, ["y"], DONE), ...succeed("y")],
    ],
  },
  {
    name: "a refusal that names no topic of its request fails each call",
    steps: [
      [...shared(), { respondTo: "request", respond: outsideScope("other") }],
      ["x", "y"].map((of): Step => ({ fails: "forbidden", of })),
    ],
  },
  {
    name: "a request that has reached no node keeps its number for the next",
    steps: [
      { whenever: "Publish", respond: "connection refused" },
      [publish("x", { timeoutMs: 1_000 }), { fails: "unavailable" }, { passMs: 20_000 }],
      [publish("y"), request(1, ["y"], DONE), ...succeed("y")],
    ],
  },
  ...UNKNOWN_OUTCOMES.map(([respond, code]): Case => ({
    name: `after ${JSON.stringify(respond)} each call of the request fails, and the next request has the next number and address`,
    client: { addresses: 2 },
    steps: [
      [...shared(), publish("z"), { respondTo: "request", respond }],
      [
        { fails: code, of: "x" },
        { fails: code, of: "y" },
      ],
      [request(3, ["z"], DONE, { to: "b", afterMs: 0 }), ...succeed("z"), { passMs: 20_000 }],
    ],
  })),
  {
    name: "after a request without a response, the next has the next number and address",
    client: { addresses: 2 },
    steps: [
      [...IN_FLIGHT, publish("x", { timeoutMs: 60_000 })],
      { fails: "timeout", of: "first", afterMs: { min: 10_000, max: 10_500 } },
      [request(2, ["x"], DONE, { to: "b", afterMs: { min: 0, max: 500 } }), ...succeed("x")],
    ],
  },
];

const ENDS: readonly Case[] = [
  {
    name: "a call that is canceled or times out in the queue is never sent",
    steps: [
      [...IN_FLIGHT, publish("canceled"), publish("late", { timeoutMs: 1_000 }), publish("x")],
      [{ cancel: "canceled" }, { fails: "canceled", of: "canceled", afterMs: 0 }],
      { fails: "overloaded", of: "late", afterMs: { min: 1_000, max: 1_500 } },
      [...FIRST_ENDS, request(2, ["x"], DONE), ...succeed("x")],
    ],
  },
  {
    name: "a call that is canceled in flight ends alone",
    steps: [
      [...shared(), { cancel: "x" }, { fails: "canceled", of: "x", afterMs: 0 }],
      [{ respondTo: "request", respond: DONE }, ...succeed("y")],
    ],
  },
  {
    name: "a call that times out in flight ends alone",
    steps: [
      shared(publish("x", { timeoutMs: 1_000 })),
      { fails: "timeout", of: "x", afterMs: { min: 1_000, max: 1_500 } },
      [{ passMs: 1_000 }, { respondTo: "request", respond: DONE }, ...succeed("y")],
    ],
  },
  {
    name: "a request goes on after its only call is canceled, since an abort would give the subscribers a gap",
    steps: [
      [...IN_FLIGHT, { cancel: "first" }, { fails: "canceled" }, publish("x"), { passMs: 1_000 }],
      [{ respondTo: "request", respond: DONE }, request(2, ["x"], DONE), ...succeed("x")],
    ],
  },
  {
    name: "a request goes on after its only call has timed out, and the address stays",
    client: { addresses: 2 },
    steps: [
      [publish("late", { timeoutMs: 100 }), request(1, ["late"], "nothing")],
      { fails: "timeout", afterMs: { min: 100, max: 150 } },
      [publish("x"), { passMs: 5_000 }, { respondTo: "request", respond: DONE }],
      [request(2, ["x"], DONE, { to: "a", afterMs: 0 }), ...succeed("x")],
    ],
  },
  {
    name: "a request that did nothing keeps its number, also after its only call has timed out",
    steps: [
      [publish("late", { timeoutMs: 100 }), request(1, ["late"], "nothing"), { fails: "timeout" }],
      [{ passMs: 1_000 }, { respondTo: "request", respond: { error: "unavailable" } }],
      [{ passMs: 2_000 }, publish("x"), request(1, ["x"], DONE), ...succeed("x")],
    ],
  },
  {
    name: "a call whose time ends between two attempts fails with the last attempt's error",
    steps: [
      shared(publish("x", { timeoutMs: 500 })),
      { respondTo: "request", respond: { error: "unavailable", retryDelayMs: 1_000 } },
      { fails: "unavailable", of: "x", afterMs: { min: 0, max: 500 } },
      [request(2, ["y"], DONE, {}), ...succeed("y")],
    ],
  },
  {
    name: "a repeated request lacks the calls that have ended",
    steps: [
      [...shared(), { cancel: "x" }, { fails: "canceled", of: "x" }],
      { respondTo: "request", respond: { error: "unavailable" } },
      [request(2, ["y"], DONE, {}), ...succeed("y")],
    ],
  },
  {
    name: "close lets queued calls finish, and later calls fail with stopped",
    steps: [
      [...IN_FLIGHT, publish("x"), { call: "close" }, { passMs: 500 }],
      [...FIRST_ENDS, request(2, ["x"], DONE), ...succeed("x", "close")],
      [publish("y"), { fails: "stopped", afterMs: 0 }],
    ],
  },
];

export const PUBLISHING: readonly Case[] = [...QUEUE, ...SEQUENCES, ...ENDS];
