import { expect } from "bun:test";
import * as fc from "fast-check";
import {
  floorOfPrefix,
  parseFolderFloors,
  withErasures,
  withTerm,
} from "../../src/keys/expiry/folder-floors.ts";
import { checkProperty, test } from "./kit/rounds.ts";

const key = fc.string({ unit: fc.constantFrom(..."abcdefgh//:é"), minLength: 1, maxLength: 14 });
const tombstone = fc.record({ key, timestamp: fc.integer({ min: 1, max: 1_000 }) });
const batches = fc.array(fc.array(tombstone, { maxLength: 100, size: "max" }), { maxLength: 5 });

test("no prefix of an erased key has a floor below its tombstone, and the row stays small", async () => {
  await checkProperty(
    fc.property(batches, (erased) => {
      let text = "";
      for (const batch of erased)
        text = JSON.stringify(withErasures(parseFolderFloors(text), batch));
      const floors = parseFolderFloors(text);
      const lost = erased.flat().filter(({ key, timestamp }) => {
        const prefixes = Array.from({ length: key.length + 1 }, (_, end) => key.slice(0, end));
        return prefixes.some((prefix) => floorOfPrefix(floors, prefix) < timestamp);
      });
      expect(lost).toEqual([]);
      expect(floors.levels.flatMap(({ folders }) => folders).length).toBeLessThanOrEqual(5 * 64);
    }),
  );
});

test("damaged folder floors are replaced by the global floor", async () => {
  const partly = fc.constantFrom(
    '{"base":0,"top":9,"levels":[null],"terms":[["a",1]]}',
    '{"base":0,"top":9,"levels":[{"rest":0,"folders":[[1,"2"]]}],"terms":[["a",1]]}',
  );
  await checkProperty(
    fc.property(fc.oneof(fc.string(), fc.json(), partly), (text) => {
      const term = { lockName: "a", token: 2, predecessorToken: 1 };
      expect(floorOfPrefix(withTerm(parseFolderFloors(text), term, 7), "audit/")).toBe(7);
    }),
  );
});
