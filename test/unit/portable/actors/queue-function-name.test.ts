import { expect, test } from "bun:test";
import { queueFunctionName } from "../../../../src/portable/actors/queue-function-name.ts";
import { invalid, names } from "../../../values/queue-function-names.json";

test("each prefix gets the name that the other clients compute", () => {
  for (const [prefix, name] of Object.entries(names)) expect(queueFunctionName(prefix)).toBe(name);
  for (const prefix of invalid) expect(() => queueFunctionName(prefix)).toThrow("ends in / or :");
});

test("prefixes that differ only in their separators or their case get different names", () => {
  let texts = [""];
  const prefixes: string[] = [];
  for (let length = 1; length <= 5; length++) {
    texts = texts.flatMap((text) => [..."aA_/:-"].map((character) => text + character));
    prefixes.push(...texts.flatMap((text) => [`${text}/`, `${text}:`]));
  }
  const all = prefixes.map((prefix) => queueFunctionName(prefix));
  expect(new Set(all).size).toBe(prefixes.length);
  expect(all.filter((name) => !/^[a-z][a-z0-9_]{0,62}$/.test(name))).toEqual([]);
});
