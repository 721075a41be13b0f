// Which messages count as the same call.
import { expect, test } from "bun:test";
import { textOf } from "../../../../src/portable/messages/message-data.ts";
import { RecordedCall } from "../../../../src/actors/steps/call-records.ts";

type Message = string | Uint8Array;

const callOf = (message: Message) =>
  new RecordedCall("k", { id: "a", ttlMs: 1_000 }, Buffer.from(message));

/** The reply that `second` gets after `first`. */
function repeated(first: Message, second: Message, reply = "1"): string {
  const record = callOf(first).recordOf(Buffer.from(reply));
  return textOf(callOf(second).verdictIn(record?.value ?? "") as Uint8Array);
}

const call = (further = "") => `{"method":"pay","args":[{"zip":null}]${further}}`;
const UNSET_ZIP = ',"unset":[[[0],["zip"]]]';
const nested = (depth: number, inner: string) => "[".repeat(depth) + inner + "]".repeat(depth);

test.each<[Message, Message]>([
  [String.raw`"\u003c\u00e9\/\u2028\ud83d\ude00\u000a\"\\"`, '"<é/\u2028😀\\n\\"\\\\"'],
  ["[2.0,1e-07,1E+3,0.50,0.0,-12.5]", "[2,0.0000001,1000,5e-1,0,-125e-1]"],
  ['{"a":1,"b":{"x":[],"y":{}}}', ' {\n"b" : { "y": { }, "x": [ ] },\t"\\u0061": 1 }\r\n'],
  [call(), call(',"unset":[]')],
  [call(), call(UNSET_ZIP)],
  ["no JSON", "no JSON"],
  ["", ""],
  [nested(30_000, "1"), nested(30_000, "1")],
])("spellings of one value are the same call: %#", (a, b) => {
  expect([repeated(a, b), repeated(b, a)]).toEqual(["1", "1"]);
});

test.each<[Message, Message]>([
  ["9007199254740993", "9007199254740992"],
  ["0.1", "0.10000000000000000001"],
  ["1e400", "1e401"],
  ["1e99999999999999999998", "1e99999999999999999999"],
  ["10", "1"],
  ["-1", "1"],
  ['"1"', "1"],
  ["[1,2]", "[2,1]"],
  ['["a,b"]', '["a","b"]'],
  ['["a b"]', '["ab"]'],
  ['{"a":1}', '["a",1]'],
  ['{"a":null}', "{}"],
  ['{"__proto__":1}', '{"__proto__":2}'],
  ['{"a":1,"a":2}', '{"a":2}'],
  ['{"a":1,"\\u0061":2}', '{"\\u0061":2,"a":1}'],
  [String.raw`"\ud800"`, String.raw`"\ud801"`],
  [Uint8Array.of(34, 0xfe, 34), Uint8Array.of(34, 0xff, 34)],
  ["\ufeff1", "1"],
  ["[1 2]", "[1,2]"],
  [nested(100, "1"), nested(100, "2")],
  ['{"unset":["a"]}', "{}"],
  [call(',"unset":[]'), call(UNSET_ZIP)],
])("different values are a conflict: %#", (a, b) => {
  const problem = 'has already handled a call with the id "a"';
  expect(() => repeated(a, b)).toThrow(problem);
  expect(() => repeated(b, a)).toThrow(problem);
});

test("only a sender that asks for a result's unset fields gets them", () => {
  const reply = '{"city":"Tromsø"}\n[[[],["city"]]]';
  expect(repeated(call(UNSET_ZIP), call(UNSET_ZIP), reply)).toBe(reply);
  expect(repeated(call(UNSET_ZIP), call(), reply)).toBe('{"city":"Tromsø"}');
  expect(repeated(call(UNSET_ZIP), call(), "[\n1\n]")).toBe("[\n1\n]");
});
