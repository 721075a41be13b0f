import { expect, test } from "bun:test";
import { fromStored, keyHash, toStored } from "../../../../src/store/postgres/sql.ts";

const ALPHABET = ["\0", "\u0001", "\u0002", "a"];
/** All texts with up to four of these characters. */
const texts = ALPHABET.reduce(
  (all) => [...new Set(all.flatMap((text) => [text, ...ALPHABET.map((last) => text + last)]))],
  [""],
);

test("texts with NUL are stored without it, and restored", () => {
  for (const text of texts) {
    expect(toStored(text)).not.toContain("\0");
    expect(fromStored(toStored(text))).toBe(text);
  }
});

test("stored texts preserve order and prefixes", () => {
  const stored = texts.toSorted().map(toStored);
  expect(stored).toEqual(stored.toSorted());
  for (const text of texts) {
    for (const last of ALPHABET) expect(toStored(text + last)).toStartWith(toStored(text));
  }
});

test("a key's hash is the first half of its SHA-256", () => {
  expect(keyHash("abc")).toBe("ba7816bf-8f01-cfea-4141-40de5dae2223");
});
