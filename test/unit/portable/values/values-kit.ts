// Random values for the properties of states and calls.
import * as fc from "fast-check";

const name = fc.constantFrom(
  "a",
  "b",
  "c",
  "",
  "0",
  "__proto__",
  "toJSON",
  "constructor",
  "length",
);
export const objectOf = (field: fc.Arbitrary<unknown>) =>
  fc
    .array(fc.tuple(name, field), { maxLength: 4 })
    .map((fields): Record<string, unknown> => Object.fromEntries(fields));
export const plain = fc.oneof(
  fc.constant(null),
  fc.boolean(),
  fc.string({ unit: "binary" }),
  fc.constantFrom(
    "\ud800",
    '"12345678901234567891"',
    "__hedgerow_version",
    2 ** 53,
    1e20,
    2 ** 70,
    -0,
  ),
  fc.double({ noNaN: true, noDefaultInfinity: true }),
);
const odd = fc.constantFrom<unknown>(
  ...[
    undefined,
    Number.NaN,
    Infinity,
    1n,
    () => 1,
    Symbol("s"),
    new Date(0),
    new Map([[1, 2]]),
    new Set([1]),
  ],
  ...[
    new Uint8Array(1),
    new Array(2),
    Object(1),
    /a/,
    new (class Board {})(),
    { __hedgerow_version: 5 },
  ],
  ...[Object.assign([1], { name: 1 }), Object.assign([], { [-1]: 1 })],
);
export const nested = (leaf: fc.Arbitrary<unknown>) =>
  fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      leaf,
      fc.array(tie("value"), { maxLength: 3 }),
      objectOf(tie("value")),
    ),
  })).value;
export const anyValue = nested(
  fc.oneof({ arbitrary: plain, weight: 6 }, { arbitrary: odd, weight: 1 }),
);

/** A field that is undefined counts as absent, and -0 as 0. */
export function normalized(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value === 0 ? 0 : value;
  const isArray = Array.isArray(value);
  if (!isArray && Object.getPrototypeOf(value) !== Object.prototype) return value;
  const fields = Object.entries(value).filter(([, field]) => field !== undefined || isArray);
  return [isArray && value.length, new Map(fields.map(([key, field]) => [key, normalized(field)]))];
}
