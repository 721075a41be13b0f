// Progress: each kind of call of DRIVER.md succeeds.
import { DEFECTS } from "../../process/faults/failure.ts";
import type { Endpoint } from "../../process/faults/recorder.ts";

/** The clients' default timeout. It outlasts the crash of a leader. */
export const DEFAULT_TIMEOUT_MS = 10_000;
const PAUSE_MS = 100;

/** The method and request of each kind of call. `key` is new, and also serves as the id of a write. */
const KINDS: Readonly<Record<string, (key: string) => readonly [string, object]>> = {
  get: (key) => ["Get", { key, limit: "0" }],
  history: (key) => ["Get", { key, limit: "-1" }],
  put: (key) => ["Put", { key, value: "1", id: key }],
  "direct put": (key) => ["Put", { key, value: "1", id: key, directWrite: true }],
  "noAppend put": (key) => ["Put", { key, value: "1", noAppend: true }],
  delete: (key) => ["Delete", { key, id: key }],
  purge: (key) => ["Purge", { key, id: key }],
  transaction: (key) => [
    "Transact",
    { id: key, conditions: [{ key, version: "" }], puts: [{ key, value: "1" }], deletes: [] },
  ],
  lock: (name) => ["Lock", { name }],
  permit: (name) => ["Permit", { name }],
};

let lastKey = 0;

/** Repeats each kind of call until it succeeds. Returns a violation for each that still fails after `withinMs`. */
export async function failingCalls(client: Endpoint, withinMs: number): Promise<string[]> {
  const deadline = performance.now() + withinMs;
  const violations = Object.entries(KINDS).map(async ([kind, callOf]) => {
    for (;;) {
      const answer = await client.call(...callOf(`progress-${++lastKey}`), DEFAULT_TIMEOUT_MS);
      if (answer.ok) return [];
      if (DEFECTS.has(answer.code) || performance.now() >= deadline)
        return [`a ${kind} still fails with ${answer.code}: ${answer.message}`];
      await Bun.sleep(PAUSE_MS);
    }
  });
  return (await Promise.all(violations)).flat();
}
