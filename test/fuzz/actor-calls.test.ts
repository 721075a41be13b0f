// Any program may send a message to an actor, and any program may reply to a call.
import { expect } from "bun:test";
import { actor, HedgerowError, Integer, method, Rejected, silentLogger } from "../../src/index.ts";
import { actorCalls, warningsOf } from "../../src/portable/actors/actor-handle.ts";
import { checkedActor } from "../../src/portable/actors/checked-actor.ts";
import { bytes } from "../kit/rpc/nodes.ts";
import { stepRunnerOf } from "../kit/step-runner.ts";
import { mutateJson, randomJson } from "./kit/json.ts";
import { rounds, test } from "./kit/rounds.ts";

const CALL = '{"method":"bid","args":["ann",12]}';
const Auction = actor({
  prefix: "a/",
  initial: {},
  methods: {
    bid: method(
      [String, Integer],
      (_state, _step, bidder, amount) => `${typeof bidder} ${Number.isInteger(amount)}`,
    ),
  },
});

test("any message gives the method arguments of its types, or gets a reserved rejection", async () => {
  const runner = stepRunnerOf({ actors: [Auction] });
  const context = { key: "a/7", attempt: 1, signal: new AbortController().signal };
  const outcomes = await rounds(1_000, (prng) => {
    const data = bytes(prng.chance(0.2) ? randomJson(prng) : mutateJson(prng, CALL));
    return runner.run({ prefix: "a/", state: null, data, alarmAt: null }, context).then(
      ({ reply }) => new TextDecoder().decode(reply),
      (error: unknown) => (error instanceof Rejected ? error.code : error),
    );
  });
  const others = outcomes.filter((outcome) => outcome !== "hedgerow.unknown_method");
  expect(new Set(others)).toEqual(new Set(['"string true"', "hedgerow.invalid_call"]));
});

test("any reply becomes a result, or outcome_unknown", async () => {
  const outcomes = await rounds(1_000, (prng) => {
    const reply = bytes(prng.chance(0.2) ? randomJson(prng) : mutateJson(prng, CALL));
    const checked = checkedActor("", Auction);
    const site = { key: "a/7", warnings: warningsOf(silentLogger, checked) };
    const calls = actorCalls<typeof Auction.methods>(checked, site, async () => reply);
    return calls.bid("ann", 1).then(
      () => "ok",
      (error: unknown) => HedgerowError.from(error).code,
    );
  });
  expect(new Set(outcomes)).toEqual(new Set(["ok", "outcome_unknown"]));
});
