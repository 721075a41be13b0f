import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../../simulation/timeout.ts";
import { OwnersWorld, SHARDS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const OTHER_SHARDS = 37;

describe("a change of the number of shards", () => {
  test("is rejected while a node runs", () => {
    const world = new OwnersWorld(1);
    world.start("a");
    world.run(2_000);
    const change = world.changeShards(OTHER_SHARDS);
    world.run(2_000);
    expect(change.done).toBe("taken");
    world.run(1_000);
    world.expectSettled();
  });

  test("waits for a lease after a kill, but not after a stop", () => {
    for (const [end, ms] of [["kill", 5_200] as const, ["stop", 200] as const]) {
      const world = new OwnersWorld(1);
      const node = world.start("a");
      world.run(2_000);
      world[end](node);
      world.run(1_000);
      const change = world.changeShards(OTHER_SHARDS);
      world.run(ms);
      expect(change.done).toBe("changed");
    }
  });

  test("leaves a paused owner without shards, and stops it when it resumes", () => {
    const world = new OwnersWorld(1);
    const node = world.start("a");
    world.run(2_000);
    const token = node.shardHolder.claim(0)?.token ?? Infinity;
    node.machine.pause();
    const change = world.changeShards(OTHER_SHARDS);
    world.run(6_000);
    expect(change.done).toBe("changed");
    expect(world.tokenOf(0)).toBeGreaterThan(token);
    node.machine.resume();
    expect(node.shardHolder.claim(0)).toBeNull();
    world.run(2_000);
    expect(node.gone).toBe(true);
  });

  /** Starts a node with the former number during a change. Returns the outcome of the change, and the node's shards. */
  function changeWhileStarting(seed: number, looksAgain: boolean) {
    const world = new OwnersWorld(seed);
    const first = world.start("first");
    world.run(2_000);
    world.stop(first);
    world.run(500);
    const startAfterMs = world.prng.between(0, 20);
    world.scheduler.after(startAfterMs, () => void world.start("second", 1, looksAgain));
    const change = world.changeShards(OTHER_SHARDS);
    world.run(3_000);
    return `${change.done} ${Object.values(world.shares())[0] ?? 0}`;
  }
  const seeds = Array.from({ length: 100 }, (_, seed) => seed);

  test("leaves no owner with the former shards, whenever another node starts", () => {
    const outcomes = new Set(seeds.map((seed) => changeWhileStarting(seed, true)));
    expect([...outcomes].sort()).toEqual(["changed 0", `taken ${SHARDS}`]);
  });

  test("control: leaves such an owner if nodes read the setting only before they open a session", () => {
    const outcomes = new Set(seeds.map((seed) => changeWhileStarting(seed, false)));
    expect(outcomes).toContain(`changed ${SHARDS}`);
  });
});
