// Alarms on a store where each read of changes scans all versions under its prefix, as Spanner does.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { sleep } from "../../../src/runtime/operation.ts";
import { ALARM_ROWS } from "../../../src/actors/alarms/stored-alarm.ts";
import type { LogStore, Store } from "../../../src/store/ports.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changed } from "../world/changed-store.ts";
import { AlarmStory, HOUR_MS } from "./alarm-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: AlarmStory;
let scans = 0;
afterEach(() => expect(story.wrong).toEqual([]));

/** The response of each scan of alarms is `scanMs` late. */
function start(scanMs = 0) {
  const store = (given: Store): Store => {
    const log = given.log as LogStore;
    const abilities = async () => ({ ...(await log.abilities()), scansForChanges: true });
    const changes: LogStore["changes"] = async (prefix, ...rest) => {
      const page = await log.changes(prefix, ...rest);
      if (prefix !== `${ALARM_ROWS}games/`) return page;
      scans++;
      if (scanMs > 0) await sleep(story.cluster.databaseMachine, scanMs);
      return page;
    };
    return { ...given, log: changed(log, { abilities, changes }) };
  };
  const lateMs = scanMs;
  scanMs = 0;
  story = new AlarmStory({ leaseMs: 8_000, store });
  story.pass(5_000);
  [scans, scanMs] = [0, lateMs];
}

test("50 alarms that are set one by one cost a scan in 5 s, and each fires on time", () => {
  start();
  const from = story.now;
  const times = story.keys("games/", 50).map((key, i) => {
    story.pass(200);
    return story.setAlarms([key], i % 2 === 0 ? 300 : HOUR_MS, story.follower());
  });
  story.pass(1_000);
  expect(scans).toBeLessThanOrEqual(Math.ceil((story.now - from) / 5_000));
  expect(story.rings).toHaveLength(25);
  for (const [i, { at }] of story.rings.entries())
    expect(at - (times[2 * i] as number)).toBeWithin(-50, 150);
  expect(story.counts()).toEqual({ pending: 25, late: 0, failed: 0, partial: false });
});

test("an alarm whose commit bypasses the leader fires at most 5 s late", () => {
  start();
  story.setAlarms(["games/1"], HOUR_MS);
  story.pass(100);
  story.setAlarms(["games/2"], 0, story.follower(), true);
  story.untilRung(["games/2"], 5_500);
});

test("a slow scan does not bring back an alarm that has fired meanwhile", () => {
  start(2_000);
  story.setAlarms(["games/1"], 500);
  story.pass(3_000);
  expect([story.rings.length, story.counts().pending]).toEqual([1, 0]);
});
