// "Running handlers", "Sending results" and "Reading the stream" of src/client/attach/DESIGN.md.
import type { Case, Fields, Step } from "../case.ts";
import { listing, NODE } from "./attached-node.ts";
import { DONE, pauseAfter, WRITTEN } from "./responses.ts";

/** The process attaches as the leader under token 7. Its first stream brings a message for this token. */
function delivered(token: string, options: { handlerPuts?: string } = {}): Step[] {
  const deliveries = [{ number: "1", kind: "DELIVERY_KIND_SEND", token, timeoutMs: 10_000 }];
  return [
    ...NODE,
    { whenever: "RenewAttachment", respond: listing({ leader: "7" }) },
    { call: "attach", onSend: true, ...options },
    { request: "WatchAttachment", respond: { message: { deliveries }, next: "nothing" } },
    { returns: null },
  ];
}

function result(fields: Fields) {
  return { request: "FinishDeliveries", with: { results: [{ number: "1", ...fields }] } } as const;
}

const EMPTY_REPLY = result({ reply: "" });
const FAILURES = [1, 2, 3, 4, 5, 6, 7];

export const HANDLERS: readonly Case[] = [
  {
    name: "a handler that returns nothing has an empty reply",
    steps: [delivered("7"), { ...EMPTY_REPLY, respond: DONE }],
  },
  {
    name: "the context of a handler of send has the client, and is the fence of the leadership",
    steps: [
      delivered("7", { handlerPuts: "k" }),
      {
        request: "Put",
        with: { key: "k", fence: { name: "leader", token: "7" } },
        respond: WRITTEN,
      },
      { ...EMPTY_REPLY, respond: DONE },
    ],
  },
  {
    name: "a message for another token is refused, and its handler is not called",
    steps: [delivered("6", { handlerPuts: "k" }), { ...result({ refused: true }), respond: DONE }],
  },
  {
    name: "a result is repeated with the pauses of a call",
    steps: [
      delivered("7"),
      { ...EMPTY_REPLY, respond: "connection breaks" },
      FAILURES.map((failure): Step => ({
        ...EMPTY_REPLY,
        afterMs: pauseAfter(failure, 50, 1_000),
        respond: "connection breaks",
      })),
      { ...EMPTY_REPLY, respond: DONE },
      { passMs: 5_000 },
    ],
  },
  {
    name: "a broken stream opens again with the pauses of a call",
    steps: [
      NODE,
      { call: "attach" },
      {
        request: "WatchAttachment",
        respond: { message: { gap: true }, next: "connection breaks" },
      },
      { returns: null },
      // With threads, Python reads on only 50 ms after attach has returned.
      { request: "WatchAttachment", afterMs: { min: 25, max: 100 }, respond: "connection refused" },
      FAILURES.slice(1).map((failure): Step => ({
        request: "WatchAttachment",
        afterMs: pauseAfter(failure, 50, 1_000),
        respond: "connection refused",
      })),
    ],
  },
  {
    name: "a request for an attachment is aborted after 5 s without a response, and repeated",
    steps: [
      { call: "attach" },
      { request: "Attach", as: "silent", respond: "nothing" },
      NODE,
      { aborts: "silent", afterMs: { min: 5_000, max: 5_250 } },
      { returns: null },
    ],
  },
];
