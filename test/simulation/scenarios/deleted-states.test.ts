// A direct deletion of a state drops its alarm, whatever follows it.
import { expect, setDefaultTimeout, test } from "bun:test";
import type { LogWriter } from "../../../src/keys/log-writer.ts";
import { markOf } from "../../../src/keys/marks.ts";
import { MAX_WRITE_KEYS } from "../../../src/keys/write.ts";
import { MAX_KEY_BYTES } from "../../../src/limits.ts";
import { ALARM_ROWS, NAMED_ALARM_ROWS } from "../../../src/actors/alarms/stored-alarm.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { KEY, PREFIX, StepStory } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const NEW_GAME = { moves: 40, rings: 0 };
const OTHERS = Array.from({ length: MAX_WRITE_KEYS - 1 }, (_, i) => `${PREFIX}other-${i}`);

const REMOVALS: Record<string, (writer: LogWriter) => Promise<unknown>> = {
  "a delete": (writer) => writer.remove("delete", KEY),
  "a delete past the leader": (writer) => writer.remove("delete", KEY, { directWrite: true }),
  "a purge": (writer) => writer.remove("purge", KEY),
  "a delete by prefix": (writer) => writer.removePrefix("delete", PREFIX),
  "the largest transaction": (writer) => writer.transact({ delete: [...OTHERS, KEY] }),
};

test.each(Object.entries(REMOVALS))(
  "after %s and a put, a cached key's alarm never fires",
  (_, remove) => {
    const story = new StepStory();
    story.send("move alarm:1000");
    story.value(remove(story.client.core.log.writer));
    story.put(NEW_GAME);
    story.pass(3_000);
    expect([story.handlers.attempts, story.game, story.alarm]).toEqual([[], NEW_GAME, null]);
  },
);

test("a put that does not wait for the delete gets no old alarm", () => {
  const story = new StepStory();
  story.send("move alarm:1000");
  const { writer } = story.client.core.log;
  story.value(Promise.all([writer.remove("delete", KEY), writer.put(KEY, "{}", {})]));
  story.pass(3_000);
  expect([story.handlers.attempts, story.game, story.alarm]).toEqual([[], {}, null]);
});

test("the old alarm does not fire after the deletion was trimmed from the history", () => {
  const story = new StepStory({ nodes: 1 });
  story.send("move alarm:200000");
  story.value(story.client.core.log.writer.remove("delete", KEY));
  story.put(NEW_GAME);
  story.pass(190_000);
  expect(story.versions()).toBe(1);
  story.pass(20_000);
  expect([story.handlers.attempts, story.game, story.alarm]).toEqual([[], NEW_GAME, null]);
});

test("an attempt that runs during the delete and the put is not retried", () => {
  const story = new StepStory();
  story.handlers.onAlarm = () => story.sleep(500);
  story.send("move alarm:0");
  story.untilAttempts(1, 2_000);
  story.value(story.client.core.log.writer.remove("delete", KEY));
  story.put(NEW_GAME);
  story.pass(5_000);
  expect([story.handlers.attempts, story.game, story.alarm]).toEqual([[1], NEW_GAME, null]);
});

test("a state that expires takes its alarm with it", () => {
  const story = new StepStory();
  story.send("move alarm:8000");
  story.value(story.client.core.log.put(KEY, "{}", { ttl: "1s" }));
  story.until("the state expires", 5_000, () => story.game === null);
  story.put(NEW_GAME);
  story.pass(10_000);
  expect([story.handlers.attempts, story.alarm]).toEqual([[], null]);
});

test("a put alone keeps the alarm, and so does a delete whose condition fails", () => {
  const story = new StepStory();
  story.send("move alarm:1000");
  const deletion = story.client.core.log.writer.remove("delete", KEY, { ifVersion: "other" });
  expect(story.outcome(deletion).error?.code).toBe("conflict");
  story.put(NEW_GAME);
  story.pass(3_000);
  expect(story.game).toEqual({ ...NEW_GAME, rings: 1 });
});

test("a repeated delete does not drop the alarm of the next state", () => {
  const story = new StepStory();
  const remove = () => story.value(story.client.core.log.writer.remove("delete", KEY, { id: "a" }));
  story.send("move");
  remove();
  story.send("move alarm:1000");
  remove();
  story.untilAttempts(1, 3_000);
});

test("a delete writes no alarm's row for an ordinary key, and succeeds for a key too long for an alarm", () => {
  const story = new StepStory();
  const long = PREFIX.padEnd(MAX_KEY_BYTES, "x");
  for (const key of ["plain", long]) {
    story.put("{}", key);
    story.value(story.client.core.log.writer.remove("delete", key));
  }
  expect(story.versions(`${ALARM_ROWS}plain`)).toBe(0);
});

test("a purge of a state purges both rows of its alarms, even if no alarm is pending", () => {
  const story = new StepStory();
  const rows = [ALARM_ROWS + KEY, NAMED_ALARM_ROWS + KEY];
  const { writer } = story.settledLeader().core.log;
  story.send("move");
  story.value(writer.remove("purge", KEY));
  const newest = rows.map((row) =>
    story.cluster.database.logRows().findLast(({ key }) => key === row),
  );
  expect(newest.map((row) => markOf(row?.leader ?? ""))).toEqual(["purged", "purged"]);
});
