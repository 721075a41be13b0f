// "Scopes" of src/client/DESIGN.md. publishing.ts has the topics outside a scope.
import type { Case, NodeError, Step } from "../case.ts";
import { changes, getsChanges, prefixRequest, watching } from "./items.ts";

/** A node's refusal of a name that the token's scope lacks. */
export function outsideScope(key: string): NodeError {
  return { error: "forbidden", key, saying: `the scope shop may not write "${key}": add it` };
}

/** The refusal of a prefix, which has no `key`. */
const OUTSIDE_PREFIX: NodeError = { error: "forbidden", saying: "the scope shop may not read it" };
const name = "orders";
const AFTER_PAUSE = { afterMs: { min: 1, max: 10_000 } } as const;
const WARNS_ONCE: Step = { call: "logLines", returns: 1 };

export const SCOPES: readonly Case[] = [
  {
    name: "a schedule outside the token's scope warns, and is declared once the scope has its name",
    steps: [
      { call: "schedule", name },
      { request: "AcquireRun", with: { name }, respond: outsideScope(name) },
      { returns: null, of: name },
      // In TypeScript the first wait follows the declaration at once.
      [{ request: "AcquireRun", with: { name }, respond: outsideScope(name) }, WARNS_ONCE],
      { request: "AcquireRun", ...AFTER_PAUSE, respond: { message: { declared: true } } },
      { request: "AwaitRuns", with: { schedules: [{ name }] }, respond: "nothing" },
    ],
  },
  {
    name: "a task outside the token's scope warns, and runs once the scope has its lock",
    steps: [
      { call: "whileLocked", name, returns: null },
      { request: "AcquireLock", with: { name, token: null }, respond: outsideScope(name) },
      WARNS_ONCE,
      {
        request: "AcquireLock",
        with: { name, token: null },
        ...AFTER_PAUSE,
        respond: { message: { token: "7", lease: "64s" } },
      },
      { notices: "holding under 7" },
    ],
  },
  {
    name: "a mirror outside the token's scope fails at once",
    steps: [
      [{ call: "mirror", key: "k/" }, prefixRequest("k/", null, OUTSIDE_PREFIX)],
      [{ fails: "forbidden", saying: "the scope shop", afterMs: 0 }, { passMs: 20_000 }],
    ],
  },
  {
    name: "a mirror in the background outside the token's scope reports that, and loads once the scope has its prefix",
    steps: [
      { call: "mirror", key: "k/", background: true, callbacks: true, returns: null },
      [prefixRequest("k/", null, OUTSIDE_PREFIX), { notices: "mirror failed: forbidden" }],
      [prefixRequest("k/", null, changes(1), AFTER_PAUSE), { notices: "changed: k/a" }],
    ],
  },
  {
    name: "a watch whose prefix the scope loses fails at once, and the others go on in their feed",
    steps: [
      [...watching("x/"), ...watching("y/"), { respondTo: "x/", respond: OUTSIDE_PREFIX }],
      [{ fails: "forbidden", of: "x/", afterMs: 0 }, ...getsChanges("y/", 2), ...watching("z/")],
    ],
  },
];
