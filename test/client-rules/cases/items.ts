// The steps that the cases of watches, subscriptions and feeds share.
import type { Case, Ending, Fields, RequestPattern, RequestStep, Response, Step } from "../case.ts";
import { isItemMethod } from "../feeds.ts";
import { ABSENT } from "./responses.ts";

interface ConsumerOptions {
  readonly sleeps?: true;
}

/** The client for Go reads a key before it watches the key. */
export const KEYS_ARE_READ: Step = { whenever: "Get", respond: ABSENT };

/** Version `n` of a key has the id "vN". Its value has `bytes` bytes. */
export function entry(key: string, n: number, bytes: number): Fields {
  const timestamp = new Date(Date.UTC(2030, 0, 1, 0, 0, n)).toISOString();
  return { key, value: "v".repeat(bytes), id: `v${n}`, version: `v${n}`, timestamp };
}

/** A response of `WatchLog` for the key "k". */
export function version(n: number, bytes = 1, next: Ending = "nothing"): Response {
  return { message: { entry: entry("k", n, bytes) }, next };
}

/** A response of `WatchPrefix` with the cursor "cN". */
export function changes(n: number, bytes = 1, fields: Fields = {}): Response {
  const message = { entries: [entry("k/a", n, bytes)], cursor: `c${n}`, synced: true, ...fields };
  return { message, next: "nothing" };
}

/** The fields of a batch from a node that cannot read its database. */
export const OUTAGE: Fields = { synced: false, entries: [], outage: { code: "store_failed" } };

/** A response of `Subscribe`. Without arguments it is a confirmation or a heartbeat. */
export function messages(texts: readonly string[] = [], fields: Fields = {}): Response {
  return { message: { data: texts.map((text) => btoa(text)), ...fields }, next: "nothing" };
}

/** The request for a prefix after this cursor. It is named after the prefix. */
export function prefixRequest(
  prefix: string,
  cursor: string | null,
  respond: Response,
  more: Pick<RequestStep, "to" | "singly" | "afterMs"> = {},
): RequestStep {
  return { request: "WatchPrefix", with: { prefix, cursor }, as: prefix, respond, ...more };
}

/** A watch of a prefix that has yielded "c1". The call and its request are named after the prefix. */
export function watching(prefix: string, options: ConsumerOptions = {}): Step[] {
  return [
    { call: "watchPrefix", key: prefix, ...options },
    prefixRequest(prefix, null, changes(1), { afterMs: 0 }),
    { yields: "c1", afterMs: 0 },
  ];
}

/** The watch of a prefix gets and yields the cursor "cN". */
export function getsChanges(prefix: string, n: number): Step[] {
  return [
    { respondTo: prefix, respond: changes(n) },
    { yields: `c${n}`, of: prefix, afterMs: 0 },
  ];
}

/** A watch of the key "k" that has yielded "v1". The call and its request are named "k". */
export function watchingKey(options: ConsumerOptions = {}): Step[] {
  return [
    KEYS_ARE_READ,
    { call: "watch", key: "k", ...options },
    {
      request: "WatchLog",
      with: { key: "k", fromId: "" },
      as: "k",
      afterMs: 0,
      respond: version(1),
    },
    { yields: "v1", afterMs: 0 },
  ];
}

/** A confirmed subscription of the topic "t". The call and its request are named "t". */
export function subscribed(options: ConsumerOptions = {}): Step[] {
  return [
    { call: "subscribe", key: "t", ...options },
    { request: "Subscribe", with: { topic: "t" }, as: "t", afterMs: 0, respond: messages() },
    { yields: "subscribed", afterMs: 0 },
  ];
}

export function wake(key: string): Step {
  return { call: "wake", key, as: "wake", returns: null };
}

/** The next elements of a call. */
export function yields(of: string, ...texts: string[]): Step[] {
  return texts.map((text) => ({ yields: text, of, afterMs: 0 }));
}

/**
 * The same cases at nodes that refuse feeds. Each stream must ask for heartbeats. Leaves out long outages, whose many
 * attempts are slow, and follow the same rules as in a feed.
 */
export function singly(cases: readonly Case[]): Case[] {
  const isLongOutage = ({ steps }: Case) =>
    steps.flat().some((step) => "whenever" in step && isItemMethod(step.whenever)) &&
    steps.flat().some((step) => "passMs" in step && step.passMs >= 20_000);
  const alone = (step: Step): Step => {
    const method = "request" in step ? step.request : "whenever" in step ? step.whenever : null;
    if (method === null || !isItemMethod(method)) return step;
    const fields = { ...(step as RequestPattern).with, heartbeats: true };
    return { ...step, singly: true, with: fields } as Step;
  };
  const refusal: Step = { whenever: "WatchFeed", respond: { error: "not_supported" } };
  return cases
    .filter((each) => !isLongOutage(each))
    .map((each) => ({ ...each, steps: [refusal, each.steps.flat().map(alone)] }));
}
