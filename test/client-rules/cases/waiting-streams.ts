// Streams that wait: for a handler, for messages in a shared call, and for the memory of their node.
import type { Case, Response, Step } from "../case.ts";
import { DONE } from "./responses.ts";
import { ACCEPTED, CLOSE, END, messages, OPENED, read, sending, write } from "./stream-node.ts";

const IDLE = "sleep:3600000";
const NO_MESSAGE: Response = { message: { idle: true } };
const FULL: Response = { message: { full: true } };
const ENDS: Step[] = [{ respondTo: "read", respond: messages("", END) }, { returns: null }, CLOSE];

function awaits(respond: Response = "nothing") {
  return { request: "AwaitStreams", with: { streams: ["s"] }, as: "await", respond } as const;
}

/** The program opens a stream with this id, whose first read finds no message. */
function idleStream(stream: string): Step[] {
  return [
    { call: "streamToLeader", script: IDLE, as: stream },
    { request: "OpenStream", respond: { message: { ...OPENED.message, stream } } },
    { request: "ReadStream", with: { stream }, respond: NO_MESSAGE },
  ];
}

function offer(offeredBytes: number, respond: Response) {
  return { request: "ReadStream", with: { sequence: null, offeredBytes }, respond } as const;
}

export const WAITING_STREAMS: readonly Case[] = [
  {
    name: "a stream to the leader gives the client's timeout as the limit of the wait for a handler",
    client: { timeoutMs: 3_000 },
    steps: [
      { call: "streamToLeader", script: IDLE },
      { request: "OpenStream", with: { acceptTimeout: "3s" }, respond: { error: "forbidden" } },
      { fails: "forbidden" },
    ],
  },
  {
    name: "an idle stream waits in AwaitStreams, and reads again when it is ready",
    steps: [
      [...sending(IDLE), read(1, NO_MESSAGE), awaits(), { passMs: 2_000 }],
      [{ respondTo: "await", respond: DONE }, awaits({ message: { ready: ["s"] } })],
      [{ ...read(2, messages("x")), afterMs: 0 }, { yields: "x" }, read(3), ...ENDS],
    ],
  },
  {
    name: "of two idle streams in one AwaitStreams, only the ready one reads",
    steps: [
      idleStream("s@node"),
      { request: "AwaitStreams", as: "first", respond: "nothing" },
      idleStream("t@node"),
      // A stream reads by itself until a shared call names it.
      { request: "ReadStream", with: { stream: "t@node" }, as: "read", respond: "nothing" },
      { respondTo: "first", respond: DONE },
      { request: "AwaitStreams", with: { streams: [{}, {}] }, as: "both", respond: "nothing" },
      { respondTo: "read", respond: NO_MESSAGE },
      { respondTo: "both", respond: { message: { ready: ["t@node"] } } },
      { request: "ReadStream", with: { stream: "t@node" }, afterMs: 0, respond: "nothing" },
      { request: "AwaitStreams", with: { streams: ["s@node"] }, respond: "nothing" },
      { passMs: 1_000 },
    ],
  },
  {
    name: "a canceled idle stream aborts its AwaitStreams",
    steps: [
      [...sending("sleep:100"), read(1, NO_MESSAGE), awaits(), { cancel: "streamToLeader" }],
      [{ fails: "canceled" }, { aborts: "await", afterMs: 0 }, CLOSE, { passMs: 500 }],
    ],
  },
  {
    name: "after a refusal of AwaitStreams, a stream reads by itself for 10 s",
    steps: [
      [...sending(IDLE), read(1, NO_MESSAGE)],
      awaits({ error: "forbidden" }),
      ...[2, 3, 4, 5].map((sequence): Step[] => [
        { ...read(sequence), afterMs: 0 },
        { passMs: 2_600 },
        { respondTo: "read", respond: NO_MESSAGE },
      ]),
      [awaits({ message: { ready: ["s"] } }), read(6), ...ENDS],
    ],
  },
  {
    name: "a slow AwaitStreams is duplicated like a read, and no stream reads by itself meanwhile",
    steps: [
      [...sending(IDLE), read(1, NO_MESSAGE), awaits()],
      {
        ...awaits({ message: { ready: ["s"] } }),
        as: "duplicate",
        afterMs: { min: 5_500, max: 6_500 },
      },
      [{ aborts: "await" }, read(2), ...ENDS],
    ],
  },
  {
    name: "if the node of an idle stream is silent, the stream fails as soon as with a read of its own",
    steps: [
      [...sending(IDLE), read(1, NO_MESSAGE), awaits()],
      { whenever: "AwaitStreams", respond: "nothing" },
      [{ fails: "outcome_unknown", afterMs: { min: 10_000, max: 12_500 } }, CLOSE],
    ],
  },
  ...Object.entries<Response>({
    response: { message: { ready: ["s"] } },
    refusal: { error: "not_found" },
  }).map(([outcome, respond]): Case => ({
    name: `after a slow ${outcome}, AwaitStreams and the next read share one timeout`,
    steps: [
      [...sending(IDLE), read(1, NO_MESSAGE), awaits(), { passMs: 5_000 }],
      { whenever: "ReadStream", respond: "nothing" },
      { respondTo: "await", respond },
      [{ fails: "outcome_unknown", afterMs: { min: 5_000, max: 7_500 } }, CLOSE],
    ],
  })),
  {
    name: "after full, a batch is offered without its messages, and sent again when the node can take it",
    steps: [
      [...sending(`a:5000 ${IDLE}`), read(1), write(1, "a:5000", FULL)],
      [offer(5_000, FULL), offer(5_000, DONE), write(1, "a:5000"), ...ENDS],
    ],
  },
  {
    name: "a first message of 1 MiB is offered before it is sent, and a later one is sent at once",
    steps: [
      [...sending(`a:1048576 sleep:10 b:1048576 ${IDLE}`), read(1)],
      [offer(1_048_576, FULL), offer(1_048_576, DONE), write(1, "a:1048576")],
      [write(2, "b:1048576"), ...ENDS],
    ],
  },
  {
    name: "a first message below 1 MiB is sent at once",
    steps: [[...sending(`a:1048575 ${IDLE}`), read(1), write(1, "a:1048575"), ...ENDS]],
  },
  {
    name: "batches follow the size that the node advises",
    steps: [
      [...sending(`a sleep:10 b:4000 sleep:10 c:4000 d:4000 e:4000 ${IDLE}`), read(1)],
      write(1, "a", { message: { accepted: true, batchBytes: 10_000 } }),
      [write(2, "b:4000", "nothing"), { passMs: 500 }],
      [{ respondTo: "write", respond: ACCEPTED }, write(3, "c:4000 d:4000", "nothing")],
      [{ passMs: 500 }, { respondTo: "write", respond: ACCEPTED }, write(4, "e:4000"), ...ENDS],
    ],
  },
  {
    name: "a side that stops reading confirms its last response if the node wants that",
    steps: [
      sending(IDLE, { pausesMs: [1_000] }),
      read(1, messages(`x:${2 ** 24}`, { wantsReceipt: true })),
      { request: "ReadStream", with: { sequence: null, received: "1" }, afterMs: 0, respond: DONE },
      [{ yields: `x:${2 ** 24}` }, read(2), ...ENDS],
    ],
  },
];
