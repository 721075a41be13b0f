// A method gets what its caller passed, and a caller what the method returned, or there is an error or a warning.
import { expect, test } from "bun:test";
import { z } from "zod";
import { type ActorParameter, actor, method, Rejected } from "../../../../src/index.ts";
import { failureOf } from "../../../kit/wait.ts";
import { callerOf, stepsOf } from "../actors/actor-kit.ts";

/** An owner whose method takes this type. `got` has its arguments. */
function ownerOf(type: ActorParameter) {
  const got: unknown[] = [];
  const take = method([type as z.ZodAny], (_state, _step, value) => void got.push(value));
  const { send, warnings } = stepsOf({
    actors: [actor({ prefix: "a/", initial: {}, methods: { take } })],
  });
  const call = (json: string) => send(`{"method":"take","args":[${json}]}`);
  return { call, got, warnings };
}

class Wrapping {
  constructor(readonly options: unknown) {}
}

const Options = z.object({ giftWrap: z.boolean().optional() });
const Card = z.object({ kind: z.literal("card"), last4: z.string() });
const Cash = z.object({ kind: z.literal("cash") });
/** Like valibot's tuple, it reads only the elements that it has types for. */
const Pair: ActorParameter = {
  "~standard": { validate: (given) => ({ value: [0, 1].map((n) => (given as number[])[n]) }) },
};

test.each<[string, ActorParameter, string, string]>([
  ["an optional field", Options, '{"gift_wrap":true}', '"gift_wrap"'],
  [
    "a default",
    z.object({ giftWrap: z.boolean().default(false) }),
    '{"GIFT-WRAP":true}',
    '"GIFT-WRAP"',
  ],
  [
    "a list",
    z.object({ all: z.array(Options) }),
    '{"all":[{},{"GiftWrap":true}]}',
    '"all.1.GiftWrap"',
  ],
  ["a class", Options.transform((given) => new Wrapping(given)), '{"giftwrap":true}', '"giftwrap"'],
  [
    "a renamed object",
    z.object({ a: Options }).transform(({ a }) => ({ b: a })),
    '{"a":{"gift_wrap":true}}',
    '"a.gift_wrap"',
  ],
  ["an async schema", Options.refine(async () => true), '{"gift_wrap":true}', '"gift_wrap"'],
])(
  "a misspelled field of an argument is refused with both names: %s",
  async (_, type, json, field) => {
    const { call, got } = ownerOf(type);
    const text = `take: argument 1, field ${field}: the schema has no such field: name it "giftWrap"`;
    for (const _ of [1, 2])
      expect(await failureOf(call(json))).toMatchObject({ code: "hedgerow.invalid_call", text });
    expect(got).toEqual([]);
  },
);

test("an array that its schema would shorten is refused", async () => {
  const text = "take: argument 1: the array is too long: give at most 2 elements";
  expect(await failureOf(ownerOf(Pair).call("[1,2,3]"))).toMatchObject({ text });
});

test.each<[string, ActorParameter, string, string]>([
  ["an object", Options, '{"note":{"lines":["a"]},"giftWrap":true}', "note"],
  ["a second spelling", Options, '{"giftWrap":true,"gift_wrap":true}', "gift_wrap"],
  ["a list", z.array(Options), '[{"note":null},{"tag":3}]', "1.tag"],
  ["a union", z.union([Card, Cash]), '{"kind":"cash","last4":"1234"}', "last4"],
  ["a copy", z.preprocess((given) => ({ ...(given as object) }), Options), '{"note":1}', "note"],
  ["a map", z.record(z.string(), z.number()), '{"__proto__":1}', "__proto__"],
])("any other field that a schema drops refuses the call: %s", async (_, type, json, field) => {
  const { call, got } = ownerOf(type);
  const text = expect.stringContaining(`field "${field}": the schema has no such field: omit it`);
  for (const _ of [1, 2])
    expect(await failureOf(call(json))).toMatchObject({ code: "hedgerow.invalid_call", text });
  expect(got).toEqual([]);
});

test("an unknown field that is null gets one warning", async () => {
  const { call, got, warnings } = ownerOf(Options);
  for (const _ of [1, 2]) await call('{"note":null}');
  const message = expect.stringContaining("argument 1 of take has a field that its schema drops");
  expect(warnings).toEqual([{ message, prefix: "a/", key: "a/7", field: "note" }]);
  expect(got).toHaveLength(2);
});

const snake = z.object({ gift_wrap: z.boolean().default(false) });

test.each<[string, ActorParameter, string]>([
  [
    "renames a field",
    snake.transform(({ gift_wrap }) => ({ giftWrap: gift_wrap })),
    '{"gift_wrap":false}',
  ],
  [
    "renames it first",
    z.preprocess((given) => ({ giftWrap: snake.parse(given).gift_wrap }), Options),
    '{"gift_wrap":true}',
  ],
  [
    "moves any value",
    z.object({ a: z.any() }).transform(({ a }) => new Wrapping(a)),
    '{"a":{"b":[{"c":1}]}}',
  ],
  [
    "makes a Map",
    z.record(z.string(), z.any()).transform((all) => new Map(Object.entries(all))),
    '{"a":{"b":1}}',
  ],
  ["makes a Set", z.array(z.string()).transform((all) => new Set(all)), '["a","b"]'],
  [
    "filters a list",
    z.array(Options).transform((all) => all.filter((each) => !each.giftWrap)),
    '[{"giftWrap":true},{}]',
  ],
  ["makes a text", Card.transform(({ last4 }) => last4), '{"kind":"card","last4":"1234"}'],
  ["keeps unknown fields", Options.loose(), '{"gift_wrap":true}'],
])("a schema that %s on purpose gets no error and no warning", async (_, type, json) => {
  const { call, got, warnings } = ownerOf(type);
  await call(json);
  expect([got, warnings]).toEqual([[(type as z.ZodAny).parse(JSON.parse(json))], []]);
});

test("a schema that converts a field runs again only in the first such call", async () => {
  let runs = 0;
  const counted = z.preprocess((given) => (runs++ < 0 ? null : given), snake);
  const { call } = ownerOf(counted.transform(({ gift_wrap }) => gift_wrap));
  await call('{"gift_wrap":true}');
  runs = 0;
  await call('{"gift_wrap":false}');
  expect(runs).toBe(1);
});

const Receipt = z.object({
  cents: z.number(),
  paidAt: z.iso
    .datetime()
    .transform((text) => new Date(text))
    .optional(),
});
const Till = actor({
  prefix: "a/",
  initial: { sales: 0 },
  methods: {
    pay: method([z.any()], Receipt, (till, _step, receipt) => {
      till.sales++;
      return receipt;
    }),
  },
});

test("a caller gets a result as its declared type returns it, with one warning for each dropped field", async () => {
  const { handle, warnings } = callerOf(Till, async () => '{"cents":5,"paid_at":"","tip":1}');
  for (const _ of [1, 2]) expect(await handle().pay(null)).toEqual({ cents: 5 });
  const message = expect.stringContaining("the result of pay has a field that its schema drops");
  expect(warnings).toMatchObject(["paid_at", "tip"].map((field) => ({ message, field })));
  const dated = callerOf(Till, async () => '{"cents":5,"paidAt":"1970-01-01T00:00:00Z"}');
  expect((await dated.handle().pay(null)).paidAt).toEqual(new Date(0));
});

test("a result that does not fit its declared type fails at the owner, and at a caller with another type", async () => {
  const problem = 'does not fit its type, field "cents": ';
  const { send } = stepsOf({ actors: [Till] });
  expect(await failureOf(send('{"method":"pay","args":[{"cents":"5"}]}'))).toMatchObject({
    code: "handler_failed",
    message: expect.stringContaining(`the result of pay ${problem}`),
  });
  expect(
    await failureOf(
      callerOf(Till, async () => '{"Cents":5}')
        .handle()
        .pay(1),
    ),
  ).toMatchObject({
    code: "outcome_unknown",
    message: expect.stringContaining(`was stored, but the reply of pay ${problem}`),
  });
  expect(() => method([], Date as never, (() => {}) as never)).toThrow("the result has no type");
});

test("a read warns once of a state's unknown field, and only beside a missing one", async () => {
  for (const [stored, fields] of [
    ['{"Sales":1}', ["Sales"]],
    ['{"sales":1,"tips":1}', []],
  ] as const) {
    const { handle, warnings } = callerOf(Till, async () => stored);
    for (const _ of [1, 2]) await handle().state();
    expect(warnings.map(({ field }) => field)).toEqual([...fields]);
  }
});

test("a lone Rejected in an AggregateError stays a rejection, and two errors are a failure", async () => {
  const refuse = () => Promise.reject(new Rejected("sold_out"));
  const methods = {
    lone: method(() => Promise.any([Promise.any([refuse()])])),
    two: method(() => Promise.any([refuse(), Promise.reject(new Error("down"))])),
  };
  const { send } = stepsOf({ actors: [actor({ prefix: "a/", initial: {}, methods })] });
  expect(await failureOf(send('{"method":"lone"}'))).toEqual(new Rejected("sold_out"));
  expect(await failureOf(send('{"method":"two"}'))).toBeInstanceOf(AggregateError);
});

test("an owner warns once of a result's field that its declared type lacks, and sends it", async () => {
  const { send, warnings } = stepsOf({ actors: [Till] });
  const receipt = '{"cents":5,"Tip":1}';
  for (const _ of [1, 2])
    expect((await send(`{"method":"pay","args":[${receipt}]}`)).reply).toBe(receipt);
  const message = expect.stringContaining("the result of pay has a field that its schema drops");
  expect(warnings).toMatchObject([{ message, field: "Tip" }]);
});

test("the refusal of null names Go's nil as a cause, but not for a number", async () => {
  const { call } = ownerOf(z.object({ items: z.array(z.number()) }));
  const namesNil = { text: expect.stringContaining("nil slice") };
  expect(await failureOf(call('{"items":null}'))).toMatchObject(namesNil);
  for (const json of ['{"items":[null]}', '{"items":5}'])
    expect(await failureOf(call(json))).not.toMatchObject(namesNil);
});

test("a caller reads a result's null as an empty array or record, unless the schema takes null or expects an object", async () => {
  const Line = z.object({ tags: z.array(z.string()), notes: z.array(z.string()).nullable() });
  const Page = z.object({ lines: z.array(Line), byId: z.record(z.string(), Line), last: Line });
  const read = method([z.any()], Page, (_state, _step, page) => page);
  const Book = actor({ prefix: "a/", initial: {}, methods: { read } });
  const [nil, empty] = [null, []].map((tags) => ({ tags, notes: null }));
  const sent = { lines: [nil, nil], byId: null, last: nil };
  const { handle, warnings } = callerOf(Book, async (call) =>
    JSON.stringify(JSON.parse(call).args[0]),
  );
  for (const _ of [1, 2])
    expect<unknown>(await handle().read(sent)).toEqual({
      lines: [empty, empty],
      byId: {},
      last: empty,
    });
  const message = expect.stringContaining("the result of read has a null that is read as empty");
  expect(warnings).toMatchObject([{ message, field: "lines.0.tags" }]);
  expect(await failureOf(handle().read({ ...sent, last: null }))).toMatchObject({
    code: "outcome_unknown",
  });
  const call = JSON.stringify({ method: "read", args: [sent] });
  expect(await failureOf(stepsOf({ actors: [Book] }).send(call))).toMatchObject({
    code: "handler_failed",
  });
});
