// The handler's side of a stream, in an attached process. The handler's `read` catches the stream's error, and goes on.
import type { Case, Fields, Response, Step } from "../case.ts";
import { ATTACHMENT, listing, NODE } from "./attached-node.ts";
import { WRITTEN } from "./responses.ts";
import { deliver, failure, finished } from "./scripts.ts";
import { ACCEPTED, CLOSED, END, failed, messages, read, write } from "./stream-node.ts";

const ATTACH = { call: "attach", streamHandlers: true } as const;
const SUCCEEDS = finished({ reply: "" });
const FAILS = finished(failure());

/** The process attaches as the leader under token 7. */
const ATTACHED: Step[] = [
  ...NODE,
  { whenever: "Attach", respond: { message: ATTACHMENT } },
  { whenever: "RenewAttachment", respond: listing({ leader: "7" }) },
  ATTACH,
  {
    request: "WatchAttachment",
    as: "stream",
    respond: { message: { members: [{ address: "10.0.0.1:8080" }] }, next: "nothing" },
  },
  { returns: null },
];

/** The process gets a stream to the leader, whose handler follows the script. */
function handling(script: string, fields: Fields = {}): Step[] {
  const stream = { id: "s", metadata: { id: "upload", script } };
  const delivery = { kind: "DELIVERY_KIND_SEND", token: "7", from: "m1", stream, ...fields };
  return [...ATTACHED, deliver(delivery)];
}

function tell(message: Fields): Step {
  return { respondTo: "stream", respond: { message, next: "nothing" } };
}

/** Events that end a stream while the handler waits. */
const INTERRUPTIONS: Readonly<Record<string, Step[]>> = {
  "the node cancels the delivery": [tell({ canceled: ["1"] })],
  "the leader changes": [
    { whenever: "RenewAttachment", respond: listing({}) },
    tell({ renewNow: true }),
  ],
  "the sender is killed": [{ respondTo: "read", respond: messages("", failed("canceled")) }],
  "the stream is gone at the node": [{ respondTo: "read", respond: { error: "not_found" } }],
};

export const STREAM_HANDLERS: readonly Case[] = [
  {
    name: "the handlers of streams are roles, and that of the leader's streams implies leads",
    steps: [
      [...NODE, { whenever: "Attach", respond: { message: ATTACHMENT } }, ATTACH],
      {
        request: "RenewAttachment",
        with: {
          roles: {
            leads: true,
            handlesStream: true,
            handlesStreamBroadcast: true,
            handlesSend: null,
          },
        },
        respond: listing({}),
      },
      { returns: null },
    ],
  },
  {
    name: "a handler reads until the sender's end, and replies without an end of its own",
    steps: [
      [...handling("read x"), read(1, messages("a b")), read(2, messages(""))],
      [read(3, messages("c", END)), { notices: "read: a b c END" }, write(1, "x"), SUCCEEDS],
    ],
  },
  {
    name: "a handler's context has the id and the sender, and is the fence of the leadership",
    steps: [
      [...handling("put show"), read(1)],
      { request: "Put", with: { fence: { name: "leader", token: "7" } }, respond: WRITTEN },
      [write(1, "upload,m1"), SUCCEEDS, { aborts: "read", afterMs: 0 }],
    ],
  },
  {
    name: "a stream to all members needs no token",
    steps: [
      handling("read x", { kind: "DELIVERY_KIND_BROADCAST", token: "" }),
      [read(1, messages("a", END)), { notices: "read: a END" }, write(1, "x"), SUCCEEDS],
    ],
  },
  {
    name: "a stream for another token is refused, and is not read",
    steps: [handling("mark", { token: "6" }), finished({ refused: true })],
  },
  ...(
    [
      ["returns", "", SUCCEEDS],
      ["fails", "fail", finished(failure("failing on purpose"))],
    ] as const
  ).map(([ends, word, result]): Case => ({
    name: `when a handler ${ends}, its remaining replies go before its result`,
    steps: [
      [...handling(`x sleep:10 y z ${word}`), read(1), write(1, "x", "nothing"), { passMs: 500 }],
      [{ respondTo: "write", respond: ACCEPTED }, write(2, "y z", "connection breaks")],
      [write(2, "y z", "nothing"), { passMs: 500 }],
      [{ respondTo: "write", respond: ACCEPTED }, result],
    ],
  })),
  ...Object.entries<Response>({ closed: CLOSED, not_found: { error: "not_found" } }).map(
    ([name, respond]): Case => ({
      name: `if a reply gets ${name} after the handler has returned, the result is a failure`,
      steps: [
        [...handling("x"), read(1), write(1, "x", "nothing"), { passMs: 500 }],
        [{ respondTo: "write", respond }, FAILS],
      ],
    }),
  ),
  {
    name: "a handler's side stops reading at 1 MiB of unread messages, and needs no keep-alive",
    steps: [
      [
        ...handling("sleep:15000 read"),
        read(1, messages("a:600000")),
        read(2, messages("b:600000")),
      ],
      { ...read(3, messages("", END)), afterMs: 15_000 },
      [{ notices: "read: a:600000 b:600000 END" }, SUCCEEDS],
    ],
  },
  ...Object.entries(INTERRUPTIONS).flatMap(([event, steps]): Case[] => [
    {
      name: `if ${event}, a handler's read fails, and so does its result`,
      steps: [
        [...handling("read"), read(1, messages("a")), read(2), ...steps],
        [{ notices: "read: a ERROR", afterMs: { min: 0, max: 250 } }, FAILS],
      ],
    },
    {
      name: `if ${event}, a handler's signal aborts, and its later replies are not sent`,
      steps: [
        [...handling("wait x"), read(1), ...steps],
        [{ notices: "canceled", afterMs: { min: 0, max: 250 } }, FAILS],
      ],
    },
  ]),
  {
    name: "if the node is killed, a handler's read fails",
    steps: [
      [...handling("read"), read(1, messages("a")), read(2)],
      ...(["ReadStream", "RenewAttachment", "WatchAttachment", "FinishDeliveries"] as const).map(
        (whenever): Step => ({ whenever, respond: "connection refused" }),
      ),
      { respondTo: "stream", respond: "connection breaks" },
      { respondTo: "read", respond: "connection breaks" },
      { notices: "read: a ERROR", afterMs: { min: 0, max: 10_000 } },
    ],
  },
];
