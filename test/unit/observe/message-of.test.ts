import { expect, test } from "bun:test";
import { messageOf } from "../../../src/errors.ts";

test.each([
  [{ message: "no ink", status: 500 }, "no ink"],
  [{ message: 404 }, "an object that is no Error"],
  [{ status: 500 }, "an object that is no Error"],
  [{ toString: () => "its own text" }, "its own text"],
  ["a string", "a string"],
  [null, "null"],
])("the message of the thrown value %j is %j", (thrown, message) => {
  expect(messageOf(thrown)).toBe(message);
});
