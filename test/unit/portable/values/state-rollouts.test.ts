// Old and new code take turns on one state. A step keeps what its type lacks, or fails and stores nothing.
import { expect, test } from "bun:test";
import { z } from "zod";
import { actor, type KeyState, method } from "../../../../src/index.ts";
import { ReplacedObjects } from "../../../../src/portable/values/replaced-objects.ts";
import { failureOf } from "../../../kit/wait.ts";
import { callerOf, stepsOf } from "../actors/actor-kit.ts";

// biome-ignore lint/suspicious/noExplicitAny: the stored state has more fields than its type
type State = Record<string, any>;
type Options = Partial<KeyState<State>>;

async function afterStep(
  initial: State,
  stored: State,
  change: (state: State) => unknown,
  options: Options = {},
): Promise<State> {
  const handlers = { initial, onMessage: (state: State) => void change(state), ...options };
  const { state } = await stepsOf({ keyStates: { "a/": handlers } }).send(
    "",
    JSON.stringify(stored),
  );
  return state === undefined ? stored : JSON.parse(state);
}

async function expectFailure(step: Promise<unknown>, problem: RegExp): Promise<void> {
  const message = expect.stringMatching(problem);
  expect(await failureOf(step)).toMatchObject({ code: "handler_failed", message });
}

const lineOf = (sku: string, quantity = 1) => ({ sku, quantity, currency: "EUR" });
const ORDER = { lines: [{ ...lineOf("tea"), discount: 10 }, lineOf("jam")] };

test.each<[string, (lines: State[]) => State[], unknown[]]>([
  [
    "spreads each line",
    (lines) => lines.map((line) => ({ ...line, quantity: 2 })),
    [10, undefined],
  ],
  ["removes a line", (lines) => lines.slice(1), [undefined]],
  ["removes a line and copies another", ([, jam]) => [{ ...jam, currency: "USD" }], [undefined]],
  [
    "removes a line and adds another",
    (lines) => [...lines.slice(1), lineOf("oil")],
    [undefined, undefined],
  ],
  [
    "clones the lines in another order",
    (lines) => structuredClone(lines).reverse(),
    [undefined, 10],
  ],
])("a step that %s loses nothing by accident", async (_, change, discounts) => {
  const { lines } = await afterStep(
    { lines: [] },
    ORDER,
    (order) => (order.lines = change(order.lines)),
  );
  expect(lines.map(({ discount }: State) => discount)).toEqual(discounts);
});

test.each<[string, (lines: State[]) => unknown]>([
  ["rebuilds a line", (lines) => (lines[0] = lineOf("tea", 2))],
  [
    "rebuilds a line in another position",
    (lines) => lines.splice(0, 2, lines[1] as State, lineOf("tea", 2)),
  ],
  ["overwrites a line", (lines) => (lines[0] = lineOf("oil"))],
])("a step that %s fails until the lost field is listed", async (_, change) => {
  const step = (options?: Options) =>
    afterStep({ lines: [] }, ORDER, ({ lines }) => change(lines), options);
  await expectFailure(step(), /would lose the field "lines.0.discount".*droppedFields/);
  expect(JSON.stringify(await step({ droppedFields: ["discount"] }))).not.toContain("discount");
});

test.each<[string, State, State]>([
  ["id", { id: 1, discount: 10 }, { id: 2 }],
  ["kind", { kind: "card", last4: "1234" }, { kind: "cash" }],
])("an object with another %s replaces the old one on purpose", async (_, old, other) => {
  const replace = (state: State) => Object.assign(state, { one: other, all: [{ ...other }] });
  const stored = { one: old, all: [old] };
  expect(await afterStep({ one: null, all: [] }, stored, replace)).toEqual({
    one: other,
    all: [other],
  });
});

test("a rename without a version fails before the handler, and migrate repairs it", async () => {
  const charged: number[] = [];
  const charge = (options?: Options) =>
    afterStep({ amount: 0 }, { cents: 500 }, ({ amount }) => charged.push(amount), options);
  await expectFailure(
    charge(),
    /lacks the field "amount", and has the unknown field "cents": .* version/,
  );
  await charge({ version: 2, migrate: ({ cents }) => ({ amount: cents }) });
  expect(charged).toEqual([500]);
});

test.each<[State, RegExp]>([
  [{ price: { cents: 5, tax: 0 }, lines: [] }, /"price.amount".*"price.cents"/],
  [
    { price: { amount: 5, tax: 0 }, lines: [{ sku: "", count: 1 }] },
    /"lines.0.quantity".*"lines.0.count"/,
  ],
  [{ price: { tax: 0 }, lines: [], amount: 5 }, /"price.amount".*"amount"/],
])("a nested rename or a move fails the step: %j", async (stored, fields) => {
  const initial = { price: { amount: 0, tax: 0 }, lines: [{ sku: "", quantity: 0 }] };
  await expectFailure(
    afterStep(initial, stored, () => {}),
    fields,
  );
  const store = (state: State) => Object.assign(state, stored);
  await expectFailure(afterStep(initial, initial, store), /the new state/);
});

test("adding a field, rolling back and adding another needs no version", async () => {
  const count = (state: State) => state.steps++;
  const first = { steps: 0, coupon: undefined };
  const added = await afterStep({ ...first, note: "n" }, { steps: 0 }, count);
  const stored = await afterStep(first, added, count);
  const another = (options?: Options) => afterStep({ ...first, tags: "t" }, stored, count, options);
  await expectFailure(another(), /list the old name in droppedFields/);
  const last = await afterStep(first, await another({ droppedFields: ["note"] }), count);
  expect(last).toEqual({ steps: 4, note: "n", tags: "t" });
});

test.each<[unknown]>([["cents"], [[1]], [null]])(
  "droppedFields of %j is refused at the start",
  (names) => {
    const methods = { read: method(() => {}) };
    const declare = () =>
      actor({ prefix: "a/", initial: {}, methods, droppedFields: names as string[] });
    expect(declare).toThrow("droppedFields is no array of names");
  },
);

const LIMIT = "nested too deeply, the limit is 100 levels";
const nested = (levels: number) => `${"[".repeat(levels)}"\\\\","[\\"{"${"]".repeat(levels)}`;
const Deep = actor({
  prefix: "a/",
  initial: { a: null as unknown },
  methods: {
    echo: method([z.any()], (_state, _step, value) => value),
    deepen: method((state) => {
      state.a = [state.a];
    }),
  },
});

test("an argument, a result and a state have at most 100 levels", async () => {
  const { send } = stepsOf({ actors: [Deep] });
  const echo = (levels: number) => send(`{"method":"echo","args":[${nested(levels)}]}`);
  expect((await echo(100)).reply).toBe(nested(100));
  for (const levels of [101, 2_000_000]) {
    await expect(echo(levels)).rejects.toThrow(LIMIT);
    await expect(
      callerOf(Deep, async () => nested(levels))
        .handle()
        .echo(1),
    ).rejects.toThrow(LIMIT);
  }
  const caller = callerOf(Deep, async () => "null").handle();
  await expect(caller.echo(JSON.parse(nested(101)))).rejects.toThrow(LIMIT);
  const deepen = (levels: number) => send('{"method":"deepen"}', `{"a":${nested(levels)}}`);
  expect((await deepen(98)).state).toBe(`{"a":${nested(99)}}`);
  for (const levels of [99, 30_000]) await expect(deepen(levels)).rejects.toThrow(LIMIT);
});

test("a state that an older release has stored with more levels opens, changes and migrates", async () => {
  const stored = `{"a":${nested(500)}}`;
  const { state } = await stepsOf({ actors: [Deep] }).send('{"method":"deepen"}', stored);
  expect(state).toBe(`{"a":${nested(501)}}`);
  const read = await callerOf(Deep, async () => stored)
    .handle()
    .state();
  expect(read).toEqual(JSON.parse(stored));
  const options = { version: 2, migrate: ({ a }: State) => ({ b: a }) };
  const migrated = await afterStep({ b: null, n: 0 }, JSON.parse(stored), (s) => s.n++, options);
  expect(migrated.b).toEqual(JSON.parse(nested(500)));
});

const Address = z.object({ city: z.string(), floor: z.int().optional() });
const Customer = actor({
  prefix: "a/",
  initial: { address: null as unknown, earlier: [] as unknown[] },
  methods: {
    move: method([Address], (state, _step, address) => {
      state.address = address;
    }),
    stamp: method([Address.strict()], (state, _step, to) => {
      state.address = { ...to, at: 1 };
    }),
    setAll: method([z.array(Address)], (state, _step, all) => {
      state.earlier = all;
    }),
    setAny: method([z.any()], (state, _step, address) => {
      state.address = address;
    }),
    rebuild: method([z.any()], (state, _step, { city }) => {
      state.address = { city, at: 1 };
    }),
  },
});

function callCustomer(method: string, argument: unknown, address: State) {
  const stored = JSON.stringify({ address, earlier: [{ ...address }] });
  return stepsOf({ actors: [Customer] }).send(JSON.stringify({ method, args: [argument] }), stored);
}

test.each<[string, unknown, string]>([
  ["move", { city: "Ulm" }, '"address":{"city":"Ulm"}'],
  ["stamp", { city: "Ulm" }, '"address":{"city":"Ulm","at":1}'],
  ["setAll", [{ city: "Ulm" }], '"earlier":[{"city":"Ulm"}]'],
  ["setAny", { city: "Ulm" }, '"address":{"city":"Ulm"}'],
])("an optional field that the argument of %s omits is no loss", async (method, argument, part) => {
  expect((await callCustomer(method, argument, { city: "Bonn", floor: 2 })).state).toContain(part);
});

test.each<[string, unknown]>([
  ["move", { city: "Ulm" }],
  ["stamp", { city: "Ulm" }],
  ["setAll", [{ city: "Ulm" }]],
  ["rebuild", { city: "Ulm" }],
])("a field that the schema of %s does not declare is a loss", async (method, argument) => {
  const step = callCustomer(method, argument, { city: "Bonn", doorCode: "12" });
  await expectFailure(step, /would lose the field ".*doorCode"/);
});

test.each<[string, (index: number) => State, (point: State) => State]>([
  ["differ", (x) => ({ x }), ({ x }) => ({ x: x + 0.5 })],
  ["are alike", (x) => ({ x, s: "a" }), ({ x }) => ({ x: -x - 1, s: "a" })],
])("the check of many copies that %s takes time in proportion to their number", (_, make, copy) => {
  const state = { points: Array.from({ length: 30_000 }, (_, index) => make(index)) };
  const objects = new ReplacedObjects(state, undefined);
  state.points = [...state.points.map(copy), { other: 1 }];
  const start = process.cpuUsage();
  expect(objects.findLosses(new Set())).toEqual([]);
  // A comparison of all pairs takes about a minute.
  expect(process.cpuUsage(start).user).toBeLessThan(10e6);
});

test("a clone finds its original among many lines with the same texts", async () => {
  const lines = Array.from({ length: 200 }, (_, n) => ({
    sku: "tea",
    n,
    ...(n < 99 && { off: 1 }),
  }));
  const reverse = (order: State) => (order.lines = structuredClone(order.lines).reverse());
  expect((await afterStep({ lines: [] }, { lines }, reverse)).lines).toEqual(lines.reverse());
});
