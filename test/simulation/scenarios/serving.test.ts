// The readiness of a pod that also has the user's service.
import { expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changedStore } from "../world/changed-store.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { LEASE_MS, Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

test("when the database has gone after the join, no node is ready, and all serve until their stop", () => {
  let isAway = false;
  const away = () => Promise.reject(new HedgerowError("unavailable", "the database is away"));
  const locks = changedStore({
    lock: (real) => ({
      read: (...call) => (isAway ? away() : real.read(...call)),
      renew: (...call) => (isAway ? away() : real.renew(...call)),
    }),
  });
  const story = new Story({ store: locks });
  const [leader] = story.leaderFirst();
  isAway = true;
  story.pass(3 * LEASE_MS);
  for (const { core } of story.cluster.nodes) {
    expect(story.outcome(core.ready()).error).not.toBeNull();
    expect(() => core.checkServing()).not.toThrow();
  }
  void leader.core.resign();
  expect(() => leader.core.checkServing()).toThrow("the node is stopping");
});

test("a new node serves only once it has reached the leader", () => {
  const story = new Story({ nodes: 1 });
  const leader = story.settledLeader();
  const late = story.cluster.add("10.0.0.9:8080");
  story.cluster.partition([late], false);
  story.until("the node runs", 10_000, () => late.core.running);
  expect(() => late.core.checkServing()).toThrow(leader.address);
  story.cluster.network.healAll();
  story.settledLeader();
  story.cluster.partition([late], false);
  story.until("the leader has left its list", 60_000, () => late.core.members().length === 1);
  expect(() => late.core.checkServing()).not.toThrow();
});
