// "Actors' calls" under "Shared requests" of src/client/transport/DESIGN.md.
import type { Call, Case, Response, Step, Success } from "../case.ts";
import { REFUSALS, WRITTEN } from "./responses.ts";

const call = (key: string): Call => ({ call: "sendToOwner", key });
const callWithId = (key: string): Call => ({ call: "sendToOwner", key, id: `id of ${key}` });
const reply = (text: string): Success => ({ message: { data: btoa(text) } });

/** A request that has just left, so further calls queue. It never gets a response. */
const JUST_SENT: Step[] = [
  { ...call("slow"), timeoutMs: 600_000 },
  { request: "SendToOwner", afterMs: 0, as: "slow", respond: "nothing" },
];

/** The calls `x` and `y` share the request "batch". */
function batchOf(x: Call, y: Call, respond: Response): Step[] {
  return [...JUST_SENT, x, y, { request: "BatchWrites", afterMs: 1, as: "batch", respond }];
}

function sentSingly(keys: string): Step[] {
  return [...keys].map((key) => ({
    request: "SendToOwner",
    with: { key },
    afterMs: 0,
    respond: "nothing",
  }));
}

const NO_QUEUE: Step[] = [..."uvw"].flatMap((key) => [call(key), ...sentSingly(key)]);

export const ACTOR_REQUESTS: readonly Case[] = [
  {
    name: "the calls of one caller go at once, as their own methods",
    steps: [..."xyz"].map((key) => [
      call(key),
      { request: "SendToOwner", afterMs: 0, respond: reply("hi") },
      { returns: "hi" },
    ]),
  },
  {
    name: "calls that come 2 ms apart do not queue, although none has its result",
    steps: [..."uvwxyz"].map((key) => [call(key), ...sentSingly(key), { passMs: 2 }]),
  },
  {
    name: "calls with and without ids share a request 1 ms after the previous one, and return as they end",
    steps: [
      JUST_SENT,
      [call("x"), callWithId("y")],
      {
        request: "BatchWrites",
        with: {
          calls: [
            { method: "SendToOwner", key: "x" },
            { method: "SendToOwnerOnce", key: "y", id: "id of y" },
          ],
        },
        afterMs: 1,
        respond: { results: ["nothing", reply("of y")], next: "nothing" },
      },
      { returns: "of y", of: "y", afterMs: 0 },
    ],
  },
  {
    name: "queued calls leave as soon as the previous request ends",
    steps: [
      JUST_SENT,
      [call("x"), call("y")],
      { respondTo: "slow", respond: reply("hi") },
      { returns: "hi", of: "slow" },
      { request: "BatchWrites", afterMs: 0, respond: "nothing" },
    ],
  },
  {
    name: "100 calls without a result delay neither a later call nor a put",
    steps: [
      JUST_SENT,
      Array.from({ length: 100 }, (_, i) => call(`key ${i}`)),
      { request: "BatchWrites", afterMs: 1, respond: "nothing" },
      { call: "put", key: "k" },
      { request: "Put", afterMs: 0, respond: WRITTEN },
      { returns: "v1" },
      { passMs: 2 },
      [call("x"), ...sentSingly("x")],
    ],
  },
  {
    name: "a rejection in a batch keeps its code and text, and fails no other call",
    steps: [
      batchOf(call("x"), call("y"), {
        results: [
          { error: "rejected", rejection: { code: "too_low", text: "bid more" } },
          reply("hi"),
        ],
      }),
      { notices: "rejected with too_low and bid more" },
      { fails: "rejected", of: "x" },
      { returns: "hi", of: "y" },
    ],
  },
  {
    name: "a call that is refused in a batch is retried after the node's delay",
    steps: [
      batchOf(call("x"), call("y"), {
        results: [reply("hi"), { error: "overloaded", retryDelayMs: 700 }],
      }),
      { returns: "hi", of: "x" },
      { request: "SendToOwner", with: { key: "y" }, afterMs: 700, respond: reply("hi") },
      { returns: "hi", of: "y" },
    ],
  },
  {
    name: "if a batch breaks, only its call with an id is sent again",
    steps: [
      batchOf(call("x"), callWithId("y"), "connection breaks"),
      { fails: "outcome_unknown", of: "x" },
      { request: "SendToOwnerOnce", with: { id: "id of y" }, respond: reply("hi") },
      { returns: "hi", of: "y" },
      { passMs: 10_000 },
    ],
  },
  {
    name: "a call with an id is not sent again if its result in a batch is an unknown outcome",
    steps: [
      batchOf(call("x"), callWithId("y"), { results: [reply("hi"), { error: "outcome_unknown" }] }),
      { returns: "hi", of: "x" },
      { fails: "outcome_unknown", of: "y", afterMs: 0 },
      { passMs: 10_000 },
    ],
  },
  {
    name: "the duplicates of calls with ids go singly",
    steps: [
      JUST_SENT,
      [..."xyz"].map(callWithId),
      { request: "BatchWrites", respond: "nothing" },
      { whenever: "SendToOwnerOnce", respond: "nothing" },
      { passMs: 6_000 },
      { counts: "SendToOwnerOnce", lastMs: 2_000, calls: 3, maxRequests: 3 },
    ],
  },
  {
    name: "a canceled call is canceled at the node by its id, while the other call goes on",
    steps: [
      JUST_SENT,
      [call("x"), call("y")],
      {
        request: "BatchWrites",
        with: { calls: [{ waitId: "$x" }, { waitId: "$y" }] },
        as: "batch",
        respond: "nothing",
      },
      { cancel: "y" },
      { request: "CancelWait", with: { waitId: "$y" }, afterMs: 0, respond: { message: {} } },
      { fails: ["canceled", "outcome_unknown"], of: "y" },
      { respondTo: "batch", respond: { results: [reply("hi"), { error: "canceled" }] } },
      { returns: "hi", of: "x" },
    ],
  },
  {
    name: "if the last call of a batch is canceled, the request is aborted",
    steps: [
      batchOf(call("x"), call("y"), { results: [reply("hi"), "nothing"], next: "nothing" }),
      { returns: "hi", of: "x" },
      { cancel: "y" },
      { fails: ["canceled", "outcome_unknown"], of: "y" },
      { aborts: "batch", afterMs: 0 },
    ],
  },
  {
    name: "after send_alone, as from a node of 0.11.0, calls go singly for a minute",
    steps: [
      batchOf(call("x"), call("y"), { eachResult: "send alone" }),
      sentSingly("xy"),
      NO_QUEUE,
      [..."xyuvw"].flatMap((of): Step[] => [
        { cancel: of },
        { fails: ["canceled", "outcome_unknown"], of },
      ]),
      { passMs: 59_900 },
      [..."ab"].flatMap((key) => [call(key), ...sentSingly(key)]),
      { passMs: 200 },
      [call("c"), ...sentSingly("c")],
      [call("d"), call("e")],
      { request: "BatchWrites", afterMs: 1, respond: "nothing" },
    ],
  },
  ...REFUSALS.map((respond): Case => ({
    name: `after the refusal ${JSON.stringify(respond)}, a batch's calls and later calls go singly`,
    steps: [batchOf(call("x"), call("y"), respond), sentSingly("xy"), NO_QUEUE],
  })),
  ...[302, 404].map((proxyStatus): Case => ({
    name: `if a proxy that has passed a batch responds with ${proxyStatus}, no call is sent again, and later calls go singly`,
    steps: [
      batchOf(call("a"), call("b"), { eachResult: reply("hi") }),
      [..."ab"].map((of): Step => ({ returns: "hi", of })),
      { passMs: 100 },
      [call("c"), ...sentSingly("c")],
      [call("x"), call("y")],
      { request: "BatchWrites", respond: { proxyStatus } },
      [..."xy"].map((of): Step => ({ fails: ["not_found", "outcome_unknown"], of })),
      NO_QUEUE,
    ],
  })),
];
