import { expect, test } from "bun:test";
import { Rejected } from "../../../../src/errors.ts";
import { INVALID_CALL, UNKNOWN_METHOD } from "../../../../src/portable/values/actor-arguments.ts";
import { causeOf, RestingCalls } from "../../../../src/actors/inbox/resting-calls.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";

test("beside many different errors of arguments, a missing method and a service that is down each get a probe", () => {
  const random = { next: () => 0.5, id: () => "" };
  const resting = new RestingCalls({ clock: new ManualClock(), random } as never);
  const isProbe = (key: string, restsFor: string) =>
    resting.onRefused("a/", causeOf({ key, restsFor }), key, "actor");
  const invalid = Array.from({ length: 100 }, (_, n) =>
    isProbe(`a/${n}`, new Rejected(INVALID_CALL, `no field ${n}`).message),
  );
  expect(invalid.filter(Boolean)).toHaveLength(32 + 3);
  expect(isProbe("a/method", new Rejected(UNKNOWN_METHOD, "no method").message)).toBe(true);
  expect(isProbe("a/down", "the service is down")).toBe(true);
});
