// Deliveries whose message is a script for the runner's handlers. README.md lists the words under "Scripts".
import type { Call, Fields, Step } from "../case.ts";
import { ATTACHMENT, listing, NODE } from "./attached-node.ts";
import { DONE } from "./responses.ts";

type AttachOptions = Omit<Extract<Call, { call: "attach" }>, "call">;

export type Round = readonly [delivery: Fields, result: Fields];

/** The node of `NODE`, which also runs steps. */
export const NODE_WITH_STEPS: Step[] = [
  ...NODE,
  { whenever: "Attach", respond: { message: ATTACHMENT } },
];

/** The process attaches with handlers for `games/`, and gets the leadership and the only shard under token 7. */
export function attachedWith(options: AttachOptions = {}): Step[] {
  return [
    ...NODE_WITH_STEPS,
    { whenever: "RenewAttachment", respond: listing({ leader: "7", shard: "7" }) },
    { call: "attach", keyStates: ["games/"], onAlarm: "add", ...options },
    {
      request: "WatchAttachment",
      as: "stream",
      respond: { message: { members: [{ address: "10.0.0.1:8080" }] }, next: "nothing" },
    },
    { returns: null },
  ];
}

/** A message for the plain handler of this kind. */
export function plain(kind: "KEY" | "SEND" | "BROADCAST", script: string): Fields {
  return {
    kind: `DELIVERY_KIND_${kind}`,
    data: Buffer.from(script).toString("base64"),
    timeoutMs: 5_000,
    attempt: 1,
    ...(kind !== "BROADCAST" && { token: "7" }),
    ...(kind === "KEY" && { key: "plain" }),
  };
}

/** A message for `games/7`. `stored` is its state, or the text of its value. Default: the key has no state. */
export function message(script: string, stored?: Fields | string, input: Fields = {}): Fields {
  const state = typeof stored === "object" ? JSON.stringify(stored) : stored;
  const step = { prefix: "games/", ...(state !== undefined && { state }), ...input };
  return { ...plain("KEY", script), key: "games/7", step };
}

export function alarm(stored: Fields): Fields {
  return message("", stored, { isAlarm: true });
}

export function deliver(delivery: Fields, number = 1): Step {
  const deliveries = [{ ...delivery, number: String(number) }];
  return { respondTo: "stream", respond: { message: { deliveries }, next: "nothing" } };
}

export function finished(result: Fields, number = 1) {
  const results = [{ ...result, number: String(number) }];
  return { request: "FinishDeliveries", with: { results }, respond: DONE } as const;
}

/** The node sends each delivery after the result of the previous one. */
export function dialogue(...rounds: Round[]): Step[] {
  return rounds.flatMap(([delivery, result], index) => [
    deliver(delivery, index + 1),
    finished(result, index + 1),
  ]);
}

/** An ordinary failure, whose error has each of these texts. */
export function failure(...texts: string[]): Fields {
  return { failure: { containing: texts }, rejection: null, change: null };
}
