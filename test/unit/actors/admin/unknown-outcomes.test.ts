import { expect, test } from "bun:test";
import { HedgerowError } from "../../../../src/errors.ts";
import { partlyErasedError } from "../../../../src/actors/admin/unknown-outcomes.ts";

test("an error that has a node's advice gets no second one, whatever its words are", () => {
  const advised = new HedgerowError("outcome_unknown", "other words", { reason: "maybe_changed" });
  expect(partlyErasedError("subs/1", advised)).toBe(advised);
});

test("an error that only quotes the advice gets it", () => {
  const timeout = new HedgerowError("timeout", '"subs/): erase it again" is busy');
  expect(partlyErasedError("subs/1", timeout)).toMatchObject({
    code: "outcome_unknown",
    message: expect.stringContaining("may be only partly erased"),
  });
});
