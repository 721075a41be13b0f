import { expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../../simulation/timeout.ts";
import { type BrokenRule, countEveryReply, countFromResponse } from "./broken-rules.ts";
import { OwnersWorld } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

type Scenario = (world: OwnersWorld) => void;

/** Delays the node's first call or response of this kind. */
function delayOnce(world: OwnersWorld, node: string, delayed: string, ms: number): void {
  let isOver = false;
  world.faults.lateMs = (address, what) => {
    if (isOver || address !== node || what !== delayed) return 0;
    isOver = true;
    return ms;
  };
}

/** A node releases shards for a node that dies, and takes them again before the release reaches the store. */
const lateRelease: Scenario = (world) => {
  delayOnce(world, "a", "release shards", 12_000);
  const joining = world.start("c");
  world.run(500);
  world.kill(joining);
  world.run(12_500);
  world.start("c");
  world.run(3_000);
};

/** A take's response arrives when the node has another session. */
const lateReply: Scenario = (world) => {
  delayOnce(world, "c", "take shards answer", 20_000);
  world.start("c");
  world.run(1_000);
  world.faults.cutOff = new Set(["c"]);
  world.run(8_000);
  world.faults.cutOff = new Set();
  world.run(15_000);
};

/** A node gets a request for shards before the response to its own take of these shards. */
const askedEarly: Scenario = (world) => {
  delayOnce(world, "c", "take shards answer", 2_000);
  world.start("c");
  world.run(500);
  world.start("d");
  world.run(5_000);
};

/** The response to a node's renewal is late. Then the node cannot reach the store. */
const lateRenewal: Scenario = (world) => {
  let isLate = false;
  world.faults.lateMs = (address, what) => {
    if (address !== "a") return 0;
    if (isLate && what === "renew a session") world.faults.cutOff = new Set(["a"]);
    if (isLate || what !== "renew a session answer") return 0;
    isLate = true;
    return 2_600;
  };
  world.run(15_000);
  world.faults.cutOff = new Set();
  world.faults.lateMs = () => 0;
  world.run(10_000);
};

test.each<[string, BrokenRule, Scenario]>([
  ["a release reaches the store after its timeout", "row", lateRelease],
  ["the response to a take arrives after its timeout", "reply", lateReply],
  ["a request for a shard overtakes the response to its take", "turn", askedEarly],
  ["the last response to a renewal is late", "renewal", lateRenewal],
])("if %s, no shard has two owners, unless nodes break the rule '%s'", (_, rule, act) => {
  const run = (broken: BrokenRule | null) => {
    const world = new OwnersWorld(1, broken);
    for (const name of ["a", "b"]) world.start(name);
    world.run(3_000);
    world.expectSettled();
    act(world);
    return world;
  };
  run(null).expectSettled();
  using _reply = rule === "reply" ? countEveryReply() : null;
  using _renewal = rule === "renewal" ? countFromResponse() : null;
  expect(run(rule).violations).not.toBeEmpty();
});

test("a node calls a store that rejects all calls only a few times a second, even if it must end a session", () => {
  const world = new OwnersWorld(1);
  world.start("a");
  const dead = world.start("b");
  world.run(3_000);
  world.kill(dead);
  let calls = 0;
  Object.defineProperty(world.faults, "refusal", {
    get: () => (++calls < 10_000 ? 1 : 0), // otherwise a node that retries without a pause would never end
  });
  world.run(20_000);
  expect(calls).toBeLessThan(20 * 10);
});
