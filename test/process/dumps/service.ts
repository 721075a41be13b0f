// The service whose data the dumps have. It runs on the library of each release, and on today's.
import type * as library from "../../../src/index.ts";
import { hasFeature } from "./dump.ts";

export type Library = typeof library;

/** Both differ from each release's default. A reader waits so long for the leases of the crashed writer. */
export const SHARDS = 13;
export const LEASE_MS = 4_000;
/** Outlasts a stall, and the wait for those leases. */
export const CALL = { timeoutMs: 60_000 };
export const HOUR_MS = 3_600_000;
/** Longer than the part of a key that PostgreSQL's index has. */
export const ODD_KEY = `grüße/🦔 "'\\ ${"k".repeat(600)}`;
export const YEARLY = "0 0 1 1 *";

export interface Cart {
  items: string[];
}

export interface Reminder {
  calls: number;
  firedInAttempts: number[];
}

/** The writer's service is broken, so its alarms and queued calls are left for the reader's, which is repaired. */
type Condition = "broken" | "repaired";

/** The handlers that a release of this version can run. */
export function handlersOf(
  hedgerow: Library,
  version: string,
  condition: Condition,
): library.HedgerowOptions {
  const keyStates = {
    "carts/": cart(condition),
    ...(hasFeature(version, "stateVersions") && { "versioned/": versionedCart(condition) }),
    ...(hasFeature(version, "namedAlarms") && { "reminders/": reminder(hedgerow, condition) }),
  };
  const actors = [
    ...(hasFeature(version, "queuedCalls") ? [account(hedgerow, condition)] : []),
    ...(hasFeature(version, "activities") ? [chat(hedgerow, condition)] : []),
  ];
  return {
    ...(hasFeature(version, "shards") && {
      onKey: (_data, { name, token }) => JSON.stringify({ name, token }),
    }),
    ...(hasFeature(version, "states") && { keyStates }),
    ...(hasFeature(version, "queuedCalls") && { actors }),
  };
}

/** Sends a text to a key's owner, and returns the text of the reply. */
export async function send(
  node: library.HedgerowNode,
  key: string,
  text: string,
  id?: string,
): Promise<string> {
  const options = id === undefined ? CALL : { ...CALL, id };
  return new TextDecoder().decode(await node.sendToOwner(key, text, options));
}

/** A message adds an item. An item that is a number sets the alarm to as many milliseconds. */
function cart(condition: Condition): library.KeyState<Cart, unknown> {
  return {
    initial: { items: [] },
    onMessage({ items }, data, step) {
      const item = new TextDecoder().decode(data);
      items.push(item);
      if (Number(item) > 0) step.setAlarm(Number(item));
      return JSON.stringify({ items, alarmTime: step.alarmTime });
    },
    onAlarm({ items }) {
      if (condition === "broken") throw new Error("the shop is down");
      items.push("alarm");
    },
  };
}

/** The writer has version 2, and the reader version 3. */
function versionedCart(condition: Condition): library.KeyState<Cart, unknown> {
  return {
    ...cart(condition),
    version: condition === "broken" ? 2 : 3,
    migrate: ({ items }, from) => ({ items: [...items, `migrated from ${from}`] }),
  };
}

/** A message sets a named alarm to as many milliseconds. Each run has another reply or rejection, so a second run shows. */
function reminder(
  { Rejected }: Library,
  condition: Condition,
): library.KeyState<Reminder, unknown> {
  return {
    initial: { calls: 0, firedInAttempts: [] },
    onMessage(state, data, step) {
      const text = new TextDecoder().decode(data);
      if (text === "when") return String(step.alarmTimeOf("remind")?.toISOString());
      if (Number(text) < 0) throw new Rejected("in_the_past", crypto.randomUUID());
      state.calls++;
      step.setAlarm(Number(text), "remind");
      return crypto.randomUUID();
    },
    alarms: {
      remind({ firedInAttempts }, { attempt }) {
        if (condition === "broken") throw new Error("the mail server is down");
        firedInAttempts.push(attempt);
      },
    },
  };
}

/** Until it is repaired, it rejects a payment of 1, fails one of 2, and lacks `refund`. */
function account(
  { actor, method, Integer, Rejected }: Library,
  condition: Condition,
): library.Actors[number] {
  type Account = { paid: number[] };
  const pay = method([Integer], ({ paid }: Account, _step, cents) => {
    if (condition === "broken" && cents === 1) throw new Rejected("too_low", "pay more");
    if (condition === "broken" && cents === 2) throw new Error("the bank is down");
    paid.push(cents);
  });
  const refund = method([Integer], ({ paid }: Account, _step, cents) => void paid.push(-cents));
  const initial: Account = { paid: [] };
  return actor({
    prefix: "accounts/",
    initial,
    methods: condition === "broken" ? { pay } : { pay, refund },
  });
}

/** Until it is repaired, an activity stays in the phase with which its input begins. `done` stores that word, and who has run it. */
function chat({ actor, method }: Library, condition: Condition): library.Actors[number] {
  const isBroken = condition === "broken";
  return actor({
    prefix: "chats/",
    initial: { done: [] as string[] },
    methods: { ask: method([String], (_, step, text) => void step.start("reply", text)) },
    activities: {
      reply: {
        input: String,
        result: String,
        async run(_, text) {
          const phase = text.trim();
          if (isBroken && phase === "retrying") throw new Error("the model is down");
          if (isBroken && phase === "running") await new Promise(() => {});
          return `${phase} ${condition}`;
        },
        done({ done }, _step, result) {
          if (isBroken) throw new Error("the step is broken");
          done.push(result);
        },
      },
    },
  });
}

/** Queues a call of an account in PostgreSQL's inbox. Values: the key, and the result of `callText`. */
export const QUEUE_CALL = "SELECT hedgerow.queue($1, $2) AS id";

export function callText(method: "pay" | "refund", cents: number): string {
  return JSON.stringify({ method, args: [cents] });
}

/** From 0.9.0 on the service has its own schema in PostgreSQL, as the manual advises. */
export function storeUrl(databaseUrl: string, version: string): string {
  const hasSchema = databaseUrl.startsWith("postgres:") && hasFeature(version, "keptHistory");
  return hasSchema ? `${databaseUrl}?schema=hedgerow` : databaseUrl;
}
