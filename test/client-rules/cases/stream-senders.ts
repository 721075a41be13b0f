// The sender's side of a stream. A `sleep` in a script fixes which messages share a batch.
import type { Case, Response, Step } from "../case.ts";
import { DONE } from "./responses.ts";
import {
  ACCEPTED,
  CLOSE,
  CLOSED,
  END,
  failed,
  messages,
  OPENED,
  read,
  sending,
  write,
} from "./stream-node.ts";

const RETURNS = { returns: null } as const;
const ENDS: Step[] = [{ respondTo: "read", respond: messages("", END) }, RETURNS, CLOSE];
/** A script that sends nothing, and stays open for the whole case. */
const IDLE = "sleep:3600000";

/** The program has got one reply, and the second read gets this response. */
function cutBy(respond: Response): Step[] {
  return [...sending(IDLE), read(1, messages("x")), { yields: "x" }, read(2, respond)];
}

const SENDING: readonly Case[] = [
  {
    name: "a message leaves at once, and a reply arrives while the sender's side is open",
    steps: [
      [...sending("a sleep:500"), read(1), { ...write(1, "a"), afterMs: 0 }],
      [{ respondTo: "read", respond: messages("x y") }, { yields: "x" }, { yields: "y" }, read(2)],
      { ...write(2, "", ACCEPTED, true), afterMs: 500 },
      [{ respondTo: "read", respond: messages("z", END) }, { yields: "z" }, RETURNS, CLOSE],
      { passMs: 30_000 },
    ],
  },
  {
    name: "messages that gather during a write share the next, with at most 1,000,000 bytes",
    steps: [
      sending("a sleep:10 b:499994 c:499994 d:499994 mark e:499995 f:1500000"),
      [read(1), write(1, "a", "nothing"), { passMs: 500 }],
      [{ respondTo: "write", respond: ACCEPTED }, write(2, "b:499994 c:499994", "nothing")],
      { notices: "mark" },
      [{ respondTo: "write", respond: ACCEPTED }, write(3, "d:499994", "nothing")],
      [{ respondTo: "write", respond: ACCEPTED }, write(4, "e:499995", "nothing")],
      [{ respondTo: "write", respond: ACCEPTED }, write(5, "f:1500000", ACCEPTED, true)],
      ENDS,
    ],
  },
  {
    name: "a write that is uncertain or not accepted is repeated with the same number and bytes",
    steps: [
      [...sending("a sleep:10 b"), read(1), write(1, "a", "nothing"), { passMs: 20 }],
      { respondTo: "write", respond: "connection breaks" },
      [write(1, "a", { error: "outcome_unknown" }), write(1, "a", DONE), write(1, "a")],
      [write(2, "b", { proxyStatus: 502 }, true), write(2, "b", ACCEPTED, true)],
      ENDS,
    ],
  },
  {
    name: "after a lost response, OpenStream and a read are repeated at the next address",
    client: { addresses: 3 },
    steps: [
      { call: "streamToLeader", script: IDLE },
      { request: "OpenStream", to: "a", respond: "connection breaks" },
      { request: "OpenStream", to: "b", respond: OPENED },
      { ...read(1, "connection breaks"), to: "b" },
      [{ ...read(1, messages("x", END)), to: "c" }, { yields: "x" }, RETURNS, CLOSE],
    ],
  },
  {
    name: "an idle stream has no timeout, and one call every 2 s",
    steps: [
      sending(IDLE),
      ...Array.from({ length: 20 }, (_, i): Step[] => [
        { ...read(i + 1), afterMs: 0 },
        { passMs: 2_000 },
        { respondTo: "read", respond: messages("") },
      ]),
      [read(21), ...ENDS],
    ],
  },
  {
    name: "after closed, the sender stops its input, and the read has the result",
    steps: [
      [...sending("a sleep:10 b mark"), read(1), write(1, "a", CLOSED), { passMs: 500 }],
      [{ respondTo: "read", respond: messages("x", END) }, { yields: "x" }, RETURNS, CLOSE],
      { passMs: 500 },
    ],
  },
  {
    name: "a stream to all members has its options, and a member's failure is its last reply",
    steps: [
      {
        call: "streamBroadcast",
        script: IDLE,
        metadata: { k: "v" },
        skipSelf: true,
        onlySendTo: ["m1", "m2"],
      },
      {
        request: "OpenStream",
        with: { metadata: { k: "v" }, members: { skipSelf: true, onlySendTo: ["m1", "m2"] } },
        respond: OPENED,
      },
      read(1, {
        message: { parts: [{ node: "m1", messages: "x", failure: { code: "handler_failed" } }] },
      }),
      [{ yields: "m1: x" }, { yields: "m1 fails: handler_failed" }],
      read(2, { message: { parts: [{ node: "m2", messages: "y" }], ...END } }),
      [{ yields: "m2: y" }, RETURNS, CLOSE],
    ],
  },
  {
    name: "a stream to an empty list of members makes no call",
    steps: [{ call: "streamBroadcast", script: "a", onlySendTo: [], returns: null }],
  },
];

const FAILURES: readonly Case[] = [
  ...Object.entries({
    "a handler fails": "handler_failed",
    "a handler is killed, or the leader changes": "outcome_unknown",
    "no node leads": "no_leader",
  } as const).map(([event, code]): Case => ({
    name: `if ${event}, the stream fails with the node's code after its replies, and is not opened again`,
    steps: [
      [...sending(IDLE, { pausesMs: [500] }), read(1, messages("x", failed(code))), CLOSE],
      [{ yields: "x" }, { fails: code, saying: "the stream has failed" }, { passMs: 30_000 }],
    ],
  })),
  {
    name: "if its node is killed, a stream fails with outcome_unknown at another node's not_found",
    client: { addresses: 2 },
    steps: [
      [...cutBy("connection breaks"), { ...read(2, { error: "not_found" }), to: "b" }],
      [{ fails: "outcome_unknown", afterMs: 0 }, CLOSE],
    ],
  },
  ...Object.entries<Response>({
    "refuses connections": "connection refused",
    "is unavailable": { error: "unavailable" },
    "is silent": "nothing",
  }).map(([state, respond]): Case => ({
    name: `if the node ${state}, a stream fails with outcome_unknown after the timeout, and at most 2 s more`,
    steps: [
      [{ whenever: "ReadStream", respond }, ...cutBy(respond)],
      [{ fails: "outcome_unknown", afterMs: { min: 10_000, max: 12_250 } }, CLOSE],
    ],
  })),
  {
    name: "a write that fails for good fails the stream with outcome_unknown",
    steps: [
      [...sending(`a ${IDLE}`), read(1), write(1, "a", { error: "not_found" })],
      [{ fails: "outcome_unknown", afterMs: 0 }, { aborts: "read", afterMs: 0 }, CLOSE],
    ],
  },
  {
    name: "if a write stays unavailable, the stream fails with outcome_unknown after the timeout",
    steps: [
      { whenever: "WriteStream", respond: { error: "unavailable" } },
      { whenever: "ReadStream", delayMs: 2_000, respond: DONE },
      sending(`a ${IDLE}`),
      [{ fails: "outcome_unknown", afterMs: { min: 10_000, max: 12_250 } }, CLOSE],
    ],
  },
  {
    name: "a forbidden write fails the stream with forbidden",
    steps: [
      [...sending(`a ${IDLE}`), read(1), write(1, "a", { error: "forbidden" })],
      [{ fails: "forbidden", afterMs: 0 }, { aborts: "read", afterMs: 0 }, CLOSE],
    ],
  },
  {
    name: "a refusal that the program must correct keeps its code",
    steps: (["unauthenticated", "forbidden", "too_large", "invalid_argument"] as const).map(
      (error) => [...cutBy({ error }), { fails: error, afterMs: 0 }, CLOSE],
    ),
  },
  {
    name: "a response with invalid offsets fails the stream with outcome_unknown",
    steps: [
      cutBy({ message: { parts: [{ messages: { values: btoa("y") } }], ...END } }),
      [{ fails: "outcome_unknown", afterMs: 0 }, CLOSE],
    ],
  },
];

/** Only a write with `end` tells the handler that it has all messages. None of these cases has one. */
const CANCELLATIONS: readonly Case[] = [
  {
    name: "an error of the input cancels the stream, and never ends its messages",
    steps: [
      [...sending("a sleep:10 fail"), read(1), write(1, "a")],
      [{ fails: "canceled", saying: "failing on purpose" }, CLOSE, { passMs: 500 }],
    ],
  },
  {
    name: "a message above the node's maximum is too_large at once",
    steps: [
      [...sending("sleep:10 a:2000001"), read(1)],
      [{ fails: "too_large", afterMs: 10 }, CLOSE, { passMs: 500 }],
    ],
  },
  {
    name: "a canceled stream aborts its read, and is closed",
    steps: [
      [...sending("sleep:100"), read(1), { cancel: "streamToLeader" }],
      [{ fails: "canceled" }, { aborts: "read", afterMs: 0 }, CLOSE],
      { passMs: 500 },
    ],
  },
  {
    name: "at its timeout, a stream fails and is closed",
    steps: [
      [...sending("sleep:1100", { timeoutMs: 1_000 }), read(1)],
      [{ fails: "timeout", afterMs: 1_000 }, CLOSE, { passMs: 500 }],
    ],
  },
  {
    name: "leaving the loop over the replies closes the stream",
    steps: [
      { whenever: "ReadStream", with: { sequence: "2" }, respond: "nothing" },
      [...sending("sleep:100", { takes: 1 }), read(1, messages("x y"))],
      [{ yields: "x" }, RETURNS, CLOSE, { passMs: 500 }],
    ],
  },
  {
    name: "the client's close cancels a stream, and waits at most 2 s for CloseStream",
    steps: [
      [...sending(IDLE), read(1), { whenever: "CloseStream", respond: "nothing" }],
      [{ call: "close" }, { ...CLOSE, afterMs: 0, respond: "nothing" }],
      { fails: "stopped", of: "streamToLeader", afterMs: 0 },
      { returns: null, afterMs: { min: 1_000, max: 2_250 } },
    ],
  },
];

export const STREAM_SENDERS: readonly Case[] = [...SENDING, ...FAILURES, ...CANCELLATIONS];
