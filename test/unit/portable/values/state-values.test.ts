// A step stores the fields that it did not change as they were stored, or it fails.
import { expect, test } from "bun:test";
import { actor, type KeyState, method, Rejected } from "../../../../src/index.ts";
import { failureOf } from "../../../kit/wait.ts";
import { stepsOf } from "../actors/actor-kit.ts";

// biome-ignore lint/suspicious/noExplicitAny: the stored state has more fields than its type
type State = Record<string, any>;

const INITIAL = { address: { city: "", floor: undefined }, last: null, items: [], byId: {} };
/** Newer code has added the fields `zip`, `note`, `tax` and `level`. */
const STORED = JSON.stringify({
  address: { city: "Oslo", floor: 2, zip: "0150" },
  last: { by: "ann", note: "hi" },
  items: [
    { sku: "a", tax: 1 },
    { sku: "b", tax: 2 },
  ],
  byId: { ann: { score: 1, level: 3 }, bob: { score: 2 } },
});

function ownerOf(onMessage: (state: State) => unknown, options: Partial<KeyState<State>> = {}) {
  const handlers = { initial: INITIAL, onMessage: (state: State) => void onMessage(state) };
  return stepsOf({ keyStates: { "a/": { ...handlers, ...options } } });
}

test.each<[string, (state: State) => unknown, string[]]>([
  ["a field's object", (state) => (state.address = { city: "Rome" }), ["address.zip"]],
  ["an object that starts as null", (state) => (state.last = { by: "bob" }), ["last.note"]],
  ["an element", (state) => (state.items[1] = { sku: "c" }), ["items.1.tax"]],
  [
    "each element",
    (state) => (state.items = state.items.map(({ sku }: State) => ({ sku }))),
    ["items.0.tax"],
  ],
  ["an entry", (state) => (state.byId.ann = { score: 5 }), ["byId.ann.level"]],
  ["a map and an entry", (state) => (state.byId = { ann: { score: 1 } }), ["byId.ann.level"]],
])(
  "a step that replaces %s fails, and names the field that it would lose",
  async (_, change, [field]) => {
    const message = expect.stringContaining(`would lose the field "${field}"`);
    expect(await failureOf(ownerOf(change).send("", STORED))).toMatchObject({
      code: "handler_failed",
      message,
    });
  },
);

test.each<[string, (state: State) => unknown]>([
  ["changes an object in place", (state) => (state.address.city = "Rome")],
  ["copies it", (state) => (state.address = { ...state.address, city: "Rome" })],
  ["deletes a field", (state) => delete state.address.zip],
  ["gives a field as undefined", (state) => (state.last = { by: "bob", note: undefined })],
  ["sets an object to null", (state) => (state.last = null)],
  ["moves an object", (state) => Object.assign(state, { before: state.last, last: { by: "" } })],
  ["puts an element first", (state) => state.items.unshift({ sku: "c" })],
  ["rotates a list", (state) => (state.items = [...state.items.slice(1), { sku: "c" }])],
  ["filters a map", (state) => (state.byId = { bob: state.byId.bob })],
])("a step that %s is stored without a warning", async (_, change) => {
  const { send, warnings } = ownerOf(change);
  expect((await send("", STORED)).state).toBeString();
  expect(warnings).toEqual([]);
});

test("a step that changes nothing stores a migration that would differ next time", async () => {
  const seen: unknown[] = [];
  const migrate = (state: State) => ({ ...state, id: crypto.randomUUID() });
  const { send } = ownerOf(({ id }) => seen.push(id), { initial: { id: "" }, version: 2, migrate });
  const { state } = await send("", "{}");
  expect(await send("", state ?? "{}")).toEqual({ reply: "" });
  expect(seen[1]).toBe(seen[0]);
});

test.each<[unknown, boolean]>([
  ["0b9e4c1e-7d0a-4f55-8a43-5d1c2f6b7e90", true],
  [{ since: 1_900_000_000_123 }, true],
  ["2030-03-17T17:46:40.123Z", true],
  ["00000000-0000-0000-0000-000000000000", false],
  ["1970-01-01T00:00:00.000Z", false],
  [1_000_000_000_000, false],
  ["new", false],
])(
  "a step that changes nothing stores the initial value %j of a new field: %p",
  async (added, isStored) => {
    const { send } = ownerOf(() => {}, { initial: { count: 0, added } });
    const whole = JSON.stringify({ count: 1, added });
    expect((await send("", '{"count":1}')).state).toBe(isStored ? whole : undefined);
    for (const stored of [whole, null]) expect((await send("", stored)).state).toBeUndefined();
  },
);

test("a rejected step stores no generated value", async () => {
  const reject = () => {
    throw new Rejected("no");
  };
  const { send } = ownerOf(reject, { initial: { id: crypto.randomUUID() } });
  expect(await failureOf(send("", "{}"))).toBeInstanceOf(Rejected);
});

const NESTED = { order: { qty: 0, note: null, lines: [{ cents: 0 }], pair: ["", 0] } };

test.each<[string, string[]]>([
  ['{"qty":"2"}', ["order.qty"]],
  [
    '{"lines":[{"cents":1},{"cents":"2"},{"cents":"3"}],"qty":true}',
    ["order.qty", "order.lines.1.cents"],
  ],
  ['{"lines":{},"pair":["a","b"]}', ["order.lines", "order.pair.1"]],
  ['{"qty":null,"note":5,"lines":[],"pair":["a",1,true],"other":1}', []],
])(
  "a stored or new order %s warns once of each nested value of another kind",
  async (changes, fields) => {
    const order = JSON.stringify({ ...NESTED.order, ...JSON.parse(changes) });
    const reader = ownerOf(() => {}, { initial: NESTED });
    for (const _ of [1, 2]) await reader.send("", `{"order":${order}}`);
    const writer = ownerOf((state) => (state.order = JSON.parse(order)), { initial: NESTED });
    await writer.send("");
    const message = expect.stringContaining("where the initial state has");
    for (const { warnings } of [reader, writer])
      expect(warnings).toMatchObject(fields.map((field) => ({ message, field })));
  },
);

const LIMITED = {
  limits: { perDay: 100, until: null, note: undefined },
  rules: [{ cents: 0, days: 1 }, { cents: 0 }],
};

test.each<[string, string[]]>([
  ['{"limits":{"until":null}}', ["limits.perDay"]],
  ['{"limits":{"per_day":100}}', ["limits.perDay", "limits.until"]],
  ['{"rules":[{"cents":1},{"days":1},{}]}', ["rules.1.cents"]],
  ['{"limits":{"perDay":null,"until":5},"rules":[]}', []],
  ['{"limits":null}', []],
  [JSON.stringify(LIMITED), []],
])("a stored state %s warns once of each nested field that it lacks", async (stored, fields) => {
  const { send, warnings } = ownerOf(() => {}, { initial: LIMITED });
  for (const _ of [1, 2]) await send("", stored);
  const message = expect.stringContaining(
    "a stored state has no field where the initial state has",
  );
  expect(warnings).toMatchObject(fields.map((field) => ({ message, field })));
});

test("an actor's step that sets an undeclared field gets the only warning, which names a typo", async () => {
  const hit = method((state: State) => void Object.assign(state, { hitcount: 5, note: "" }));
  const initial: State = { hitCount: 0, note: undefined };
  const { send, warnings } = stepsOf({
    actors: [actor({ prefix: "a/", initial, methods: { hit } })],
  });
  const { state } = await send('{"method":"hit"}');
  expect(warnings).toMatchObject([{ message: expect.stringContaining("typo"), field: "hitcount" }]);
  await send('{"method":"hit"}', state);
  expect(warnings).toHaveLength(1);
});
