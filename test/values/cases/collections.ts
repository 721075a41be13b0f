// Lists, maps, and JSON without a type.
import { type Case, forms } from "../case.ts";
import { MISTAKEN } from "./scalars.ts";

const LIST = forms("z.array(z.number())", "list[float]", "[]float64");
const PAIR = forms("z.tuple([z.number(), z.number()])", "tuple[float, float]", "[2]float64");
const MAP = forms("z.record(z.string(), z.number())", "dict[str, int]", "map[string]int64");
const ANY = forms("z.any()", "Any", "any");
const EMPTY_LIST = forms("[]", "[]", "[]float64{}");
const EMPTY_MAP = forms("{}", "{}", "map[string]int64{}");

const listOf = (elements: string) =>
  forms(`[${elements}]`, `[${elements}]`, `[]float64{${elements}}`);
const mapOf = (entries: string) =>
  forms(`JSON.parse('{${entries}}')`, `{${entries}}`, `map[string]int64{${entries}}`);

export const COLLECTIONS: readonly Case[] = [
  { name: "an empty list", type: LIST, value: EMPTY_LIST },
  {
    name: "a nil slice",
    type: LIST,
    value: { Go: "nil" },
    arrives: EMPTY_LIST,
    ways: ["argument", "result"],
  },
  {
    name: "a nil slice in a record",
    type: forms(
      "z.object({ entries: z.array(z.number()) })",
      "dict[str, list[float]]",
      "Page[float64]",
    ),
    value: { Go: "Page[float64]{}" },
    arrives: forms("{ entries: [] }", '{"entries": []}', "Page[float64]{}"),
    outcome: "refused",
    except: { result: "warns", "to Go": "same", "state to Node": "unchecked" },
    field: /entries/,
  },
  {
    name: "a nil map in a list",
    type: forms(`z.array(${MAP.Node})`, `list[${MAP.Python}]`, `[]${MAP.Go}`),
    value: { Go: `[]${MAP.Go}{nil}` },
    arrives: forms("[{}]", "[{}]", `[]${MAP.Go}{nil}`),
    outcome: "refused",
    except: { result: "warns", "to Go": "same" },
    ways: ["argument", "result"],
  },
  {
    name: "a list with null",
    type: forms("z.array(z.number().nullable())", "list[int | None]", "[]*int64"),
    value: forms("[null, 1]", "[None, 1]", "[]*int64{nil, pointerTo[int64](1)}"),
  },
  {
    name: "a list with undefined",
    type: { Node: "z.any()" },
    value: { Node: "{ seats: [1, undefined] }" },
    outcome: "refused",
    field: /seats\.1/,
  },
  { name: "a pair", type: PAIR, value: forms("[1.5, 2]", "(1.5, 2.0)", "[2]float64{1.5, 2}") },
  {
    name: "one element for a pair",
    type: LIST,
    value: listOf("1.5"),
    readAs: PAIR,
    ...MISTAKEN,
  },
  {
    name: "three elements for a pair",
    type: LIST,
    value: listOf("1.5, 2.5, 3.5"),
    readAs: PAIR,
    ...MISTAKEN,
  },
  {
    name: "a set",
    type: forms("z.array(z.string())", "set[str]", "[]string"),
    value: forms('["a", "b"]', '{"b", "a"}', '[]string{"a", "b"}'),
  },
  {
    name: "a tuple for a sequence",
    type: { ...LIST, Python: "Sequence[float]" },
    value: { Python: "(1.5, 2.5)" },
    arrives: listOf("1.5, 2.5"),
    ways: ["argument", "result"],
  },

  { name: "an empty map", type: MAP, value: EMPTY_MAP },
  {
    name: "a nil map",
    type: MAP,
    value: { Go: "nil" },
    arrives: EMPTY_MAP,
    ways: ["argument", "result"],
  },
  {
    name: "a map whose keys are alike",
    type: MAP,
    value: mapOf('"a_b": 1, "aB": 2, "ab": 3, "": 4'),
  },
  { name: "the key __proto__", type: { ...MAP, Node: "z.any()" }, value: mapOf('"__proto__": 1') },
  {
    name: "a map with integer keys",
    type: { ...MAP, Python: "dict[int, int]", Go: "map[int]int64" },
    value: forms('{ 7: 1, "-1": 2 }', "{7: 1, -1: 2}", "map[int]int64{7: 1, -1: 2}"),
  },
  {
    name: "two texts for one integer key",
    type: MAP,
    value: mapOf('"7": 1, "07": 2'),
    readAs: forms(null, "dict[int, int]", "map[int]int64"),
    ...MISTAKEN,
  },
  {
    name: "a Map",
    type: { Node: "z.any()" },
    value: { Node: "{ byId: new Map([[1, 2]]) }" },
    outcome: "refused",
    field: /byId/,
  },

  {
    name: "JSON without a type",
    type: ANY,
    value: forms(
      '{ a: [1.5, "b", null, true, {}] }',
      '{"a": [1.5, "b", None, True, {}]}',
      'map[string]any{"a": []any{1.5, "b", nil, true, map[string]any{}}}',
    ),
  },
  {
    name: "a large integer without a type",
    type: ANY,
    value: { Python: '{"serial": 2**53 + 1}' },
    arrives: forms(
      null,
      '{"serial": 2**53 + 1}',
      'map[string]any{"serial": json.Number("9007199254740993")}',
    ),
    except: { "to Node": "refused" },
    field: /serial/,
  },
];
