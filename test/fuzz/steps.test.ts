// Anyone can write a state's key, and any program may respond to a step.
import { expect } from "bun:test";
import { StateJson } from "../../src/portable/values/state-json.ts";
import { stepOutcomeOf, stepRequestJson } from "../../src/sidecar/step-json.ts";
import { keyChangeOf } from "../../src/actors/steps/key-change.ts";
import { bytes } from "../kit/rpc/nodes.ts";
import { expectTyped } from "./kit/errors.ts";
import { mutateJson, randomJson } from "./kit/json.ts";
import { rounds, test } from "./kit/rounds.ts";

const GAME = { player: "x", turns: 3, moves: [{ cell: 4 }] };
const NO_ROW = { value: null, version: "", timestamp: 0 };

/** "ok", or the code of the typed error that `read` throws. */
function outcomeOf<Result>(read: () => Result, check: (result: Result) => void): string {
  let result: Result;
  try {
    result = read();
  } catch (error) {
    return expectTyped(error, "a step");
  }
  check(result);
  return "ok";
}

test("any stored value becomes a handler's state, or fails the step", async () => {
  const json = new StateJson("initial", { initial: GAME }, "required");
  const outcomes = await rounds(1_000, (prng) => {
    const state = prng.chance(0.2) ? randomJson(prng) : mutateJson(prng, JSON.stringify(GAME));
    const request = { prefix: "games/", state, data: null, alarmAt: null };
    return [
      outcomeOf(
        () => json.decode("games/7", state),
        (game) => expect(game).toContainKeys(Object.keys(GAME) as never[]),
      ),
      outcomeOf(
        () => stepRequestJson("games/7", request),
        (body) => expect(JSON.parse(new TextDecoder().decode(body)).key).toBe("games/7"),
      ),
    ];
  });
  expect(new Set(outcomes.flat())).toEqual(new Set(["ok", "handler_failed"]));
});

test("any response of a service becomes a valid change, or fails the step", async () => {
  const responses = [{ alarmInMs: 20_000 }, { alarmAtMs: 1e12 }].map((alarm) =>
    JSON.stringify({ state: GAME, ...alarm, replyBase64: "YQ==" }),
  );
  const stored = { state: NO_ROW, alarm: NO_ROW, token: "1", checkedAt: 0 };
  const outcomes = await rounds(1_000, (prng) => {
    const body = bytes(
      prng.chance(0.2) ? randomJson(prng) : mutateJson(prng, prng.pick(responses)),
    );
    return outcomeOf(
      () => keyChangeOf("games/7", stored, stepOutcomeOf(body, null), 0),
      (change) => {
        expect(change?.state ?? "{}").toStartWith("{");
        expect(Number.isSafeInteger(change?.alarm?.at ?? 0)).toBe(true);
      },
    );
  });
  expect(new Set(outcomes)).toEqual(new Set(["ok", "handler_failed"]));
});

test("a state that is nested too deeply fails the step", () => {
  const deep = `{"moves":${"[".repeat(100_000)}12345678901234567${"]".repeat(100_000)}}`;
  const json = new StateJson("initial", { initial: GAME }, "required");
  const reads = [
    () => json.decode("games/7", deep),
    () => json.encodeChanged("games/7", JSON.parse(deep), null, null),
    () => json.encodeChanged("games/7", JSON.parse(deep), deep, null),
    () => stepOutcomeOf(bytes(`{"state":${deep}}`), null),
    () => stepOutcomeOf(bytes(`{"state":${deep}}`), deep),
  ];
  const error = { code: "handler_failed", message: expect.stringContaining("nested too deeply") };
  for (const read of reads) expect(read).toThrow(expect.objectContaining(error));
  expect(stepOutcomeOf(bytes('{"state":{}}'), deep).state).toBe("{}");
  const old = (leaf: number) => `{"a":${"[".repeat(500)}${leaf}${"]".repeat(500)}}`;
  expect(stepOutcomeOf(bytes(`{"state":${old(2)}}`), old(1)).state).toBe(old(2));
});
