// What a step leaves is what the next one sees, or there is an error.
import { expect, test } from "bun:test";
import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { actor, HedgerowError, method } from "../../../../src/index.ts";
import { BASE_SEED } from "../../../kit/seeds.ts";
import { stepsOf } from "../actors/actor-kit.ts";
import { anyValue, nested, normalized, objectOf, plain } from "./values-kit.ts";

type State = Record<string, unknown>;

/** Runs the property. `store` stands between the two steps. Returns the number of each kind of end. */
async function checkSteps(store: (state: string) => string) {
  const ends = { kept: 0, failed: 0 };
  const property = fc.property(
    objectOf(nested(plain)),
    objectOf(anyValue),
    fc.boolean(),
    async (initial, fields, hasVersion) => {
      const states: unknown[] = [];
      const change = method((state: State) => {
        Object.defineProperties(state, Object.getOwnPropertyDescriptors(fields));
        states.push(normalized(state));
      });
      const read = method((state: State) => void states.push(normalized(state)));
      const version = hasVersion && { version: 2, migrate: () => ({}) };
      const { send } = stepsOf({
        actors: [actor({ prefix: "a/", initial, methods: { change, read }, ...version })],
      });
      const first = await send('{"method":"change"}').catch((error: unknown) => {
        if (!HedgerowError.is(error, "handler_failed")) throw error;
      });
      if (first === undefined) return void ends.failed++;
      await send('{"method":"read"}', first.state === undefined ? null : store(first.state));
      ends.kept++;
      return isDeepStrictEqual(states[0], states[1]);
    },
  );
  await fc.assert(property, { seed: BASE_SEED, numRuns: 2_000, endOnFailure: true });
  return ends;
}

test("for any initial state and change, the next step sees the change, or the first step fails", async () => {
  const { kept, failed } = await checkSteps((state) => state);
  expect([kept > 500, failed > 100]).toEqual([true, true]);
});

test.each<[string, (state: string) => string]>([
  ["the version", (state) => state.replace(/^\{"__hedgerow_version":2,?/, "{")],
  ["a sign", (state) => state.replace(/:-(?=\d)/, ":")],
])("control: a store that loses %s is found", async (_, store) => {
  await expect(checkSteps(store)).rejects.toThrow("Property failed");
});
