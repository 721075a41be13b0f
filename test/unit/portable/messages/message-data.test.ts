import { expect, test } from "bun:test";
import { jsonOf, textOf } from "../../../../src/portable/messages/message-data.ts";

const bytesOf = (text: string) => new TextEncoder().encode(text);

test.each(["", "grüß 🌳", "\ufeffwith a mark"])("textOf returns the sent text %j", (text) => {
  expect([textOf(bytesOf(text)), textOf(text)]).toEqual([text, text]);
});

test("jsonOf reads only the part of a buffer that the message has", () => {
  expect(jsonOf<{ a: number }>(bytesOf('xx{"a":1}xx').subarray(2, -2))).toEqual({ a: 1 });
});

test.each(["", "{secret\n"])("jsonOf refuses %j without quoting it", (text) => {
  const message = "jsonOf: the data are not JSON: send JSON, or read them with textOf";
  expect(() => jsonOf(bytesOf(text))).toThrow(
    expect.objectContaining({ code: "invalid_argument", message }),
  );
});

test("a reply of a broadcast in place of its data is refused with the fix", () => {
  expect(() => textOf({ data: bytesOf("") } as never)).toThrow("textOf: data is an object: give");
});
