import { expect } from "bun:test";
import * as fc from "fast-check";
import { HedgerowError } from "../../src/errors.ts";
import { mergeTrimProgress, trimLimitOf } from "../../src/keys/expiry/trim-progress.ts";
import { parseHistorySetting } from "../../src/keys/state-prefixes/history-setting.ts";
import { parsePrefixSetting } from "../../src/keys/state-prefixes/prefix-setting.ts";
import { checkProperty, test } from "./kit/rounds.ts";

const damaged = fc.oneof(fc.string(), fc.json());

test("a damaged setting gives prefixes that are not empty, or an error with the fix", async () => {
  await checkProperty(
    fc.property(fc.oneof(damaged, fc.constantFrom('[""]', "[7]", '["a/"]')), (text) => {
      let prefixes: readonly string[];
      try {
        prefixes = parsePrefixSetting(text);
      } catch (error) {
        expect(HedgerowError.is(error, "store_failed")).toBe(true);
        return;
      }
      expect(prefixes.filter((each) => typeof each !== "string" || each === "")).toEqual([]);
    }),
  );
});

test("damaged times of history give at least a minute each, or an error with the fix", async () => {
  const near = fc.constantFrom('{"a/":0}', '{"a/":"90000"}', '{"a/":90000}', "[90000]", "null");
  await checkProperty(
    fc.property(fc.oneof(damaged, near), (text) => {
      let times: number[];
      try {
        times = [...parseHistorySetting(text).values()];
      } catch (error) {
        expect(HedgerowError.is(error, "store_failed")).toBe(true);
        return;
      }
      expect(times.filter((ms) => !Number.isFinite(ms) || ms < 60_000)).toEqual([]);
    }),
  );
});

test("damaged progress of the trimming is replaced, and no stored limit falls", async () => {
  const progressAt = (limit: number) =>
    new Map([["games/", { limit, trimmed: 0, lastTombstone: 0, erased: 0 }]]);
  const entries = fc.constantFrom('{"games/":null}', '{"games/":{"limit":"9"}}');
  await checkProperty(
    fc.property(fc.oneof(damaged, entries), (text) => {
      const stored = mergeTrimProgress(mergeTrimProgress(text, progressAt(7)), progressAt(3));
      const limits = ["", "games/1", "other/"].map((prefix) => trimLimitOf(stored, prefix));
      expect(limits).toEqual([7, 7, 0]);
    }),
  );
});
