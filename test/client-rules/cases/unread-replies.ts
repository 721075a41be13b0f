// A sender whose program leaves 16 MiB of replies unread, as it does with an echo handler if it sends everything first.
import type { Case, Step } from "../case.ts";
import { DONE } from "./responses.ts";
import { ACCEPTED, CLOSE, END, messages, read, sending, write } from "./stream-node.ts";

/** With its two offsets and the 64 bytes of its part, this reply has exactly 16 MiB. */
const LARGE = `x:${2 ** 24 - 72}`;
/** The first message is in flight, the second fills the buffer, and the third waits. */
const BLOCKED = "a:600000 b:600000 c:600000";

/** The handler takes no messages, since nobody takes its replies. */
const STALLED_NODE: Step[] = [
  { whenever: "WriteStream", with: { sequence: "1" }, delayMs: 2_000, respond: DONE },
  { whenever: "ReadStream", with: { sequence: null }, respond: DONE },
];

const UNREAD: Step = {
  fails: "too_large",
  saying: "over 16 MiB of replies are unread: read them while you send",
};

export const UNREAD_REPLIES: readonly Case[] = [
  {
    name: "with 16 MiB unread, a sender whose messages pass only keeps its stream alive, every 2 s",
    steps: [
      [...sending("sleep:3000 a sleep:10", { pausesMs: [5_000] }), read(1, messages(LARGE))],
      { ...read(0, DONE), afterMs: 2_000 },
      [write(1, "a"), write(2, "", ACCEPTED, true)],
      { ...read(0, DONE), afterMs: 990 },
      { yields: LARGE, afterMs: 1_000 },
      [read(2, messages("y", END)), { yields: "y" }, { returns: null }, CLOSE],
    ],
  },
  {
    name: "a send that waits behind 16 MiB fails after 2 s if the program has never read",
    steps: [
      [...STALLED_NODE, ...sending(BLOCKED, { pausesMs: [5_000] }), read(1, messages(LARGE))],
      [{ ...CLOSE, afterMs: { min: 2_000, max: 2_250 } }, { yields: LARGE }, UNREAD],
    ],
  },
  {
    name: "a send that waits behind 16 MiB fails 30 s after the program's last read",
    steps: [
      [...STALLED_NODE, ...sending(BLOCKED, { pausesMs: [1_000, 20_000, 40_000] })],
      read(1, { message: { parts: [{ messages: "v w" }, { messages: LARGE }] } }),
      [
        { yields: "v", afterMs: 1_000 },
        { yields: "w", afterMs: 20_000 },
      ],
      [{ ...CLOSE, afterMs: { min: 30_000, max: 30_500 } }, { yields: LARGE }, UNREAD],
    ],
  },
  {
    name: "with less unread, a send waits for a slow handler without a limit",
    steps: [
      [...STALLED_NODE, { whenever: "ReadStream", delayMs: 2_000, respond: DONE }],
      [...sending(BLOCKED, { pausesMs: [45_000] }), read(1, messages("x")), { passMs: 39_000 }],
      [read(22, messages("", END)), CLOSE, { yields: "x" }, { returns: null }],
    ],
  },
];
