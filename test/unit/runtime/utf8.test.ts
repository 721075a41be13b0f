import { expect, test } from "bun:test";
import {
  decodeStrictUtf8,
  decodeStrictUtf8WithBom,
  decodeUtf8,
  decodeUtf8WithBom,
} from "../../../src/runtime/utf8.ts";

const MARKED = Buffer.from("\ufeffé");
const CUT = Buffer.from("aé").subarray(0, 2);

test("a lenient decoder replaces a cut character, which does not affect the next text", () => {
  expect([CUT, MARKED].map(decodeUtf8)).toEqual(["a\ufffd", "é"]);
  expect([CUT, MARKED].map(decodeUtf8WithBom)).toEqual(["a\ufffd", "\ufeffé"]);
});

test("a strict decoder throws for a cut character, which does not affect the next text", () => {
  expect(() => decodeStrictUtf8(CUT)).toThrow(TypeError);
  expect(decodeStrictUtf8(MARKED)).toBe("é");
  expect(() => decodeStrictUtf8WithBom(CUT)).toThrow(TypeError);
  expect(decodeStrictUtf8WithBom(MARKED)).toBe("\ufeffé");
});
