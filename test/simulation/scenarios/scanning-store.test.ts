// Reads of changes on a store where each one scans all versions under its prefix, as Spanner does.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { LifetimeStory } from "./lifetime-kit.ts";
import { PrefixWatcher } from "./prefix-watcher.ts";
import { Watcher } from "./watcher.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const ABILITIES = { versionsPerKey: "any", scansForChanges: true } as const;
let story: LifetimeStory;
afterEach(() => expect(story.wrong).toEqual([]));

function start() {
  story = new LifetimeStory({}, { leaseMs: 8_000 });
  story.cluster.database.setAbilities(ABILITIES);
  return story.leaderFirst();
}

test("without a leader, watched keys and prefixes get their versions, and no key is found by a scan", () => {
  const [leader, , node] = start();
  const [watcher] = [new Watcher(node, "", "config"), new Watcher(node, "", "flags")];
  story.pass(700);
  story.recordTrace();
  story.cluster.pause(leader);
  story.pass(4_000);
  story.cluster.database.insertLogRow("config", "1", "v", "x:1");
  story.until("the key's watcher has it", 250, () => watcher.seen.length === 1);
  expect(story.count(/store changes$/)).toBe(0);
  const byPrefix = new PrefixWatcher(node, "k");
  story.pass(700);
  story.cluster.database.insertLogRow("key", "1", "v", "x:1");
  story.until("the prefix's watcher has it", 250, () => byPrefix.entries.length === 1);
});

test("with a cut-off member, the leader finds its commits without a scan", () => {
  const [, cutOff, node] = start();
  const watcher = new Watcher(node, "");
  story.pass(700);
  story.recordTrace();
  story.cluster.partition([cutOff], false);
  story.put(cutOff, "key", "1");
  story.pass(3_000);
  story.put(cutOff, "key", "2");
  story.until("the watcher has both", 500, () => watcher.seen.length === 2);
  expect(story.count(/store changes$/)).toBeLessThan(2); // the idle leader's read of due rows
});

test("84 renewals of a ttl read the due rows once in 5 s, and the key expires in time", () => {
  const [leader] = start();
  story.pass(1_000);
  story.recordTrace();
  const from = story.now;
  for (let i = 0; i < 84; i++) {
    story.pass(170);
    story.put(leader, "key", "v", { noAppend: true, ttl: "1s" });
  }
  expect(story.count(/store changes$/)).toBeLessThanOrEqual(Math.ceil((story.now - from) / 5_000));
  expect(story.untilPurged(1_200)).toBeGreaterThan(900);
});
