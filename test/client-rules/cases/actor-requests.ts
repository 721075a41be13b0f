// "Actors' calls" under "Shared requests" of src/client/transport/DESIGN.md.
import { deepEquals } from "bun";
import type { Call, Case, Response, Step, Success } from "../case.ts";
import { NO_ROUTE, OTHER_PATH_PAGES, REFUSALS, WRITTEN } from "./responses.ts";

const call = (key: string): Call => ({ call: "sendToOwner", key });
const callWithId = (key: string): Call => ({ call: "sendToOwner", key, id: `id of ${key}` });
const reply = (text: string): Success => ({ message: { data: btoa(text) } });

/** Three concurrent calls go singly and return. The client also sends the empty batch "probe". */
function probe(respond: Response): Step[] {
  return [
    call("o"),
    { request: "SendToOwner", afterMs: 0, as: "o", respond: "nothing" },
    call("p"),
    call("q"),
    {
      inAnyOrder: [
        { request: "BatchWrites", with: { calls: [] }, as: "probe", respond },
        { request: "SendToOwner", with: { key: "p" }, as: "p", respond: "nothing" },
        { request: "SendToOwner", with: { key: "q" }, as: "q", respond: "nothing" },
      ],
    },
    ...[..."opq"].flatMap((of): Step[] => [
      { respondTo: of, respond: reply("hi") },
      { returns: "hi", of },
    ]),
    { passMs: 100 },
  ];
}

/** A request that has just left to an address that serves batches, so further calls queue. It never gets a response. */
const JUST_SENT: Step[] = [
  ...probe({ results: [] }),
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

function canceled(of: string): Step[] {
  return [{ cancel: of }, { fails: ["canceled", "outcome_unknown"], of }];
}

/** The refusals that nginx also sends after it has forwarded a request. */
const ERROR_PAGES: readonly Response[] = [{ proxyStatus: 302 }, { proxyStatus: 404 }];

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
      [..."xyuvw"].flatMap(canceled),
      { passMs: 59_900 },
      [..."ab"].flatMap((key) => [call(key), ...sentSingly(key)]),
      { passMs: 200 },
      batchOf(call("d"), call("e"), "nothing"),
    ],
  },
  {
    name: "calls go singly while the empty batch has no response",
    steps: [probe("nothing"), NO_QUEUE],
  },
  ...[...Object.values(OTHER_PATH_PAGES), NO_ROUTE, { error: "forbidden" } as const].map(
    (respond): Case => ({
      name: `if the empty batch gets ${JSON.stringify(respond).slice(0, 30)}, calls go singly for a minute`,
      steps: [
        probe(respond),
        { passMs: 59_000 },
        NO_QUEUE,
        [..."uvw"].flatMap(canceled),
        { passMs: 1_000 },
        batchOf(call("x"), call("y"), "nothing"),
      ],
    }),
  ),
  ...REFUSALS.filter((each) => !ERROR_PAGES.some((page) => deepEquals(page, each))).map(
    (respond): Case => ({
      name: `after the refusal ${JSON.stringify(respond)}, a batch's calls and later calls go singly`,
      steps: [batchOf(call("x"), call("y"), respond), sentSingly("xy"), NO_QUEUE],
    }),
  ),
  ...ERROR_PAGES.map((respond): Case => ({
    name: `if the first batch with calls gets ${JSON.stringify(respond)}, no call is sent again, and later calls go singly`,
    steps: [
      batchOf(call("x"), call("y"), respond),
      [..."xy"].map((of): Step => ({ fails: ["not_found", "outcome_unknown"], of })),
      NO_QUEUE,
    ],
  })),
];
