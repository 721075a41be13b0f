// A handler's refusal of a message, on both sides.
import type { Case, Fields, Step } from "../case.ts";
import {
  attachedWith,
  deliver,
  dialogue,
  failure,
  finished,
  message,
  plain,
  alarm,
} from "./scripts.ts";

const ATTACHED = attachedWith({ plainHandlers: true });
const REJECTION = { code: "not_your_turn", text: "wait" };
const REJECTED = {
  error: "rejected",
  saying: "not_your_turn: wait",
  rejection: REJECTION,
} as const;

const logLines = (lines: number): Step => ({ call: "logLines", returns: lines });

const queued = (script: string): Fields => message(script, undefined, { isQueued: true });

function rejection(code: string, text = ""): Fields {
  return {
    failure: text === "" ? code : `${code}: ${text}`,
    rejection: { code, text: text || null },
    change: null,
  };
}

const HANDLERS: Readonly<Record<string, (script: string) => Fields>> = {
  "a step": (script) => message(`add alarm:5 ${script}`),
  "a handler of keys": (script) => plain("KEY", script),
  "a handler of send": (script) => plain("SEND", script),
};

const SENDERS = [
  { call: { call: "send" }, request: "Send" },
  { call: { call: "sendToOwner", key: "k" }, request: "SendToOwner" },
] as const;

export const REJECTIONS: readonly Case[] = [
  ...Object.entries(HANDLERS).flatMap(([handler, deliveryOf]): Case[] => [
    {
      name: `a rejection of ${handler} has its code and text, and is not logged`,
      steps: [
        ATTACHED,
        dialogue(
          [deliveryOf("reject:not_your_turn:wait"), rejection("not_your_turn", "wait")],
          [deliveryOf("reject:Full.v-2"), rejection("Full.v-2")],
        ),
        logLines(0),
      ],
    },
    {
      name: `a rejection that ${handler} has received and lets escape is a failure`,
      steps: [
        ATTACHED,
        deliver(deliveryOf("forward")),
        { request: "SendToOwner", with: { key: "other" }, respond: REJECTED },
        finished(failure("not_your_turn: wait")),
        logLines(1),
      ],
    },
  ]),
  {
    name: "a rejection of a queued call is a warning, unless the call only waits for another release",
    steps: [
      ATTACHED,
      deliver(queued("reject:hedgerow.unknown_method")),
      finished(rejection("hedgerow.unknown_method")),
      logLines(0),
      deliver(queued("reject:sold_out:no"), 2),
      finished(rejection("sold_out", "no"), 2),
      { call: "warnings", returns: 1 },
    ],
  },
  {
    name: "a rejection of a broadcast is a failure",
    steps: [ATTACHED, dialogue([plain("BROADCAST", "reject:no"), failure("no")]), logLines(1)],
  },
  {
    name: "a rejection of an alarm is a failure",
    steps: [
      attachedWith({ onAlarm: "add reject:no:never" }),
      dialogue([alarm({ count: 1 }), failure("no: never")]),
      logLines(1),
    ],
  },
  {
    name: "an invalid code fails the handler, and the error names the rule",
    steps: [
      ATTACHED,
      dialogue(
        ...["", "a/b", "é", "c".repeat(65)].map(
          (code) => [message(`reject:${code}`), failure("64")] as const,
        ),
        [message(`reject:${"c".repeat(64)}`), rejection("c".repeat(64))],
      ),
    ],
  },
  {
    name: "a rejection's text is cut to 500 characters",
    steps: [
      ATTACHED,
      dialogue([
        message(`reject:long:${"é🙂".repeat(300)}`),
        { rejection: { code: "long", text: "é🙂".repeat(250) } },
      ]),
    ],
  },
  ...SENDERS.map(({ call, request }): Case => ({
    name: `a rejected ${call.call} has the code and text, is not repeated, and moves no address`,
    client: { addresses: 2 },
    steps: [
      call,
      { request, to: "a", respond: REJECTED },
      { notices: "rejected with not_your_turn and wait" },
      { fails: "rejected", saying: "not_your_turn: wait" },
      call,
      { request, to: "a", respond: { message: { data: btoa("hi") } } },
      { returns: "hi" },
      logLines(0),
    ],
  })),
];
