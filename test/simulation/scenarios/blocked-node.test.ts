// A node whose own process is blocked names that cause.
import { expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { LifetimeStory } from "./lifetime-kit.ts";
import { LOCK_LEASE_MS, lockOf } from "./lock-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

test("a node that is paused beyond a lock's lease names the pause in the loss's error and in a warning", () => {
  const story = new LifetimeStory();
  const [, holder] = story.leaderFirst();
  const { signal } = story.value(lockOf(holder).acquire());
  story.cluster.pause(holder);
  story.pass(LOCK_LEASE_MS);
  expect(signal.reason.message).toMatch(/in time, since this process was blocked .* \d{4} ms$/);
  story.cluster.resume(holder);
  story.pass(100);
  expect(story.warnings).toContainEqual(expect.stringContaining("while this process was blocked"));
});
