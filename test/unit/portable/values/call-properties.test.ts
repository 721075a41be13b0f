// A method gets what its caller passed, and a caller what the method returned, or there is an error or a warning.
import { expect, test } from "bun:test";
import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { z } from "zod";
import { actor, HedgerowError, method, Rejected } from "../../../../src/index.ts";
import { BASE_SEED } from "../../../kit/seeds.ts";
import { callerOf, stepsOf } from "../actors/actor-kit.ts";
import { anyValue, normalized } from "./values-kit.ts";

type Wire = (json: string) => string;
interface Typed {
  readonly schema: z.ZodType;
  readonly value: unknown;
}

const name = fc.constantFrom("giftWrap", "gift_wrap", "sku", "SKU", "note", "__proto__", "0");

/** A schema, and a value that fits it, but whose objects may have further fields. */
const { typed } = fc.letrec<{ typed: Typed }>((tie) => ({
  typed: fc.oneof(
    { maxDepth: 3, depthSize: "medium" },
    fc.integer().map((value) => ({ schema: z.number(), value })),
    anyValue.map((value) => ({ schema: z.any(), value })),
    tie("typed").map(({ schema, value }) => ({ schema: z.array(schema), value: [value, value] })),
    fc.tuple(name, tie("typed")).map(([key, { schema, value }]) => ({
      schema: z.record(z.string(), schema),
      value: Object.fromEntries([[key, value]]),
    })),
    {
      weight: 4,
      arbitrary: fc
        .uniqueArray(
          fc.tuple(name, tie("typed"), fc.constantFrom("both", "both", "schema", "value")),
          {
            selector: ([key]) => key,
            maxLength: 4,
          },
        )
        .map((fields) => {
          const declared = fields.filter(
            ([key, , side]) => side !== "value" && key !== "__proto__",
          );
          const given = fields.filter(([, , side]) => side !== "schema");
          return {
            schema: z.object(
              Object.fromEntries(declared.map(([key, { schema }]) => [key, schema.optional()])),
            ),
            value: Object.fromEntries(given.map(([key, { value }]) => [key, value])),
          };
        }),
    },
  ),
}));

/** Runs the property for arguments or results. `wire` stands between both sides. Returns the number of each kind of end. */
async function checkCalls(way: "argument" | "result", wire: Wire) {
  const ends = { same: 0, refused: 0, warned: 0 };
  const property = fc.property(typed, async ({ schema, value }) => {
    let arrived: unknown;
    const pass =
      way === "argument"
        ? method([schema as z.ZodAny], (_state, _step, given) => {
            arrived = given;
          })
        : method([], schema as z.ZodAny, () => value);
    const Actor = actor({ prefix: "a/", initial: {}, methods: { pass } });
    const owner = stepsOf({ actors: [Actor] });
    const caller = callerOf(Actor, async (call) => wire((await owner.send(wire(call))).reply));
    const call = caller.handle().pass as (value?: unknown) => Promise<unknown>;
    try {
      if (way === "argument") await call(value);
      else arrived = await call();
    } catch (error) {
      if (!(error instanceof Rejected || HedgerowError.is(error))) throw error;
      ends.refused++;
      return arrived === undefined && error.code !== "outcome_unknown";
    }
    const sent = way === "result" ? (value ?? null) : value;
    const isSame = isDeepStrictEqual(normalized(arrived), normalized(sent));
    const hasWarned = owner.warnings.length + caller.warnings.length > 0;
    ends[hasWarned ? "warned" : "same"]++;
    return isSame !== hasWarned;
  });
  await fc.assert(property, { seed: BASE_SEED, numRuns: 1_000, endOnFailure: true });
  return ends;
}

const WAYS = ["argument", "result"] as const;

test.each(WAYS)(
  "any %s is refused, or arrives, with a warning exactly if it has changed",
  async (way) => {
    const { same, refused, warned } = await checkCalls(way, (json) => json);
    expect([same > 300, refused > 20]).toEqual([true, true]);
    // An argument that would change is refused, unless it only loses a null.
    expect(way === "result" ? warned : refused).toBeGreaterThan(50);
  },
);

test.each(WAYS)("control: a wire that loses a field of an %s is found", async (way) => {
  const wire: Wire = (json) => json.replace(/\{"note":-?\d+\}/, "{}");
  await expect(checkCalls(way, wire)).rejects.toThrow("Property failed");
});
