// Objects with named fields: nested, absent, unknown and misspelled. The runners' files `types.*` have the types.
import { all, type Case, forms } from "../case.ts";
import { MISTAKEN } from "./scalars.ts";

const ITEM = all("Item");
const TEA = forms('{ sku: "tea", quantity: 3 }', 'Item("tea", 3)', 'Item{"tea", 3}');
const ORDER = forms(
  '{ items: [{ sku: "tea", quantity: 3 }], address: { city: "Oslo", floor: null }, notes: { a: ["b"] } }',
  'Order([Item("tea", 3)], Address("Oslo", None), {"a": ["b"]})',
  'Order{[]Item{{"tea", 3}}, &Address{"Oslo", nil}, map[string][]string{"a": {"b"}}}',
);
const ALL_WAYS = ["argument", "result", "state", "replaced state"] as const;

export const RECORDS: readonly Case[] = [
  { name: "nested records", type: all("Order"), value: ORDER },
  {
    name: "a pydantic model",
    type: { ...ITEM, Python: "ItemModel" },
    value: { ...TEA, Python: 'ItemModel(sku="tea", quantity=3)' },
  },
  {
    name: "a TypedDict",
    type: { ...ITEM, Python: "ItemDict" },
    value: { ...TEA, Python: '{"sku": "tea", "quantity": 3}' },
    newIn: ["Python"],
  },
  {
    name: "an embedded struct",
    type: { ...ITEM, Go: "EmbeddingItem" },
    value: { ...TEA, Go: 'EmbeddingItem{Product{"tea"}, 3}' },
  },
  {
    name: "a generic record",
    type: forms("z.object({ entries: z.array(Item) })", "Page[Item]", "Page[Item]"),
    value: forms(
      `{ entries: [${TEA.Node}] }`,
      `Page([${TEA.Python}])`,
      `Page[Item]{[]Item{${TEA.Go}}}`,
    ),
    newIn: ["Python"],
  },
  {
    name: "a tagged union",
    type: forms("z.array(Payment)", "list[Card | Cash]", "[]Payment"),
    value: forms(
      '[{ kind: "cash" }, { kind: "card", last4: "1234" }]',
      '[Cash(), Card("1234")]',
      '[]Payment{{"cash", ""}, {"card", "1234"}}',
    ),
    newIn: ["Python"],
  },
  {
    name: "an absent field with a default",
    type: all("Product"),
    value: forms('{ sku: "tea" }', 'Product("tea")', 'Product{"tea"}'),
    readAs: ITEM,
    arrives: forms('{ sku: "tea", quantity: 1 }', 'Item("tea", 1)', 'Item{"tea", 0}'),
  },
  {
    name: "a field that is undefined",
    type: ITEM,
    value: { Node: '{ sku: "tea", quantity: undefined }' },
    readAs: { Node: "Item" },
    arrives: { Node: '{ sku: "tea", quantity: 1 }' },
    ways: ["argument", "result"],
  },
  {
    name: "an absent field without a default",
    type: all("Empty"),
    value: forms("{}", "Empty()", "Empty{}"),
    readAs: all("Product"),
    ...MISTAKEN,
    arrives: { Go: "Product{}" },
    except: { "state to Node": "unchecked", "to Go": "same" },
    field: /sku/,
  },
  {
    name: "an unset field of a pydantic model",
    type: { Python: "ItemModel" },
    value: { Python: 'ItemModel(sku="tea")' },
    readAs: { ...ITEM, Python: "ItemModel" },
    arrives: forms('{ sku: "tea", quantity: 1 }', 'ItemModel(sku="tea")', 'Item{"tea", 1}'),
    ways: ["argument", "result"],
  },
  {
    name: "an unknown field",
    type: all("ColoredItem"),
    value: forms(
      '{ sku: "tea", quantity: 3, color: "green" }',
      'ColoredItem("tea", 3, "green")',
      'ColoredItem{"tea", 3, "green"}',
    ),
    readAs: ITEM,
    arrives: TEA,
    outcome: "warns",
    except: { "state to Node": "same", "replaced state to Node": "warns" },
    field: /color/,
    ways: ALL_WAYS,
  },
  {
    name: "an unknown field in a list",
    type: forms("z.array(TaxedItem)", "list[TaxedItem]", "[]TaxedItem"),
    value: forms(
      '[{ sku: "tea", quantity: 3, tax: 19 }]',
      '[TaxedItem("tea", 3, 19)]',
      '[]TaxedItem{{"tea", 3, 19}}',
    ),
    readAs: forms("z.array(Item)", "list[ItemModel]", "[]Item"),
    arrives: forms(`[${TEA.Node}]`, '[ItemModel(sku="tea", quantity=3)]', `[]Item{${TEA.Go}}`),
    outcome: "warns",
    except: { "state to Node": "same", "replaced state to Node": "warns" },
    field: /[0*]\.tax/,
    ways: ALL_WAYS,
  },
  {
    name: "a field of another type in a list",
    type: forms("z.any()", "Any", "any"),
    value: forms(
      "{ items: [{ sku: 5, quantity: 3 }], address: null, notes: {} }",
      '{"items": [{"sku": 5, "quantity": 3}], "address": None, "notes": {}}',
      'map[string]any{"items": []any{map[string]any{"sku": 5.0, "quantity": 3.0}}, "address": nil, "notes": map[string]any{}}',
    ),
    readAs: all("Order"),
    ...MISTAKEN,
    field: /items\W+0\W+sku/,
  },
  {
    name: "giftWrap for gift_wrap",
    type: all("CamelOptions"),
    value: forms("{ giftWrap: true }", "CamelOptions(True)", "CamelOptions{true}"),
    readAs: all("SnakeOptions"),
    arrives: {},
    outcome: "warns",
    except: { argument: "refused", "state to Node": "unchecked" },
    field: /giftWrap/,
    changelog: "equals a missing one",
  },
  {
    name: "lower case for a struct without tags",
    type: ITEM,
    value: TEA,
    readAs: { Go: "UntaggedItem" },
    arrives: { Go: 'UntaggedItem{"tea", 3}' },
    ways: ["argument", "result"],
  },
  {
    name: "lower case for a state without tags",
    type: ITEM,
    value: TEA,
    readAs: { Go: "UntaggedItem" },
    arrives: {},
    outcome: "warns",
    field: /sku|quantity/,
    ways: ["state"],
  },
  {
    name: "a struct without tags for lower case",
    type: { Go: "UntaggedNote" },
    value: { Go: 'UntaggedNote{"ring twice"}' },
    readAs: all("Note"),
    arrives: { Go: 'Note{"ring twice"}' },
    outcome: "warns",
    except: { argument: "refused", "to Go": "same" },
    ways: ["argument", "result"],
    field: /Remark/,
    changelog: "equals a missing one",
  },
];
