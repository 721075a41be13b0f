import { expect, test } from "bun:test";
import { dueKey } from "../../../src/keys/expiry/due-rows.ts";
import type { ExpiryTerm } from "../../../src/keys/expiry/expiry-term.ts";
import { Timeline } from "../../../src/keys/expiry/timeline.ts";
import { TtlReader } from "../../../src/keys/expiry/ttl-reader.ts";
import { TtlSchedule } from "../../../src/keys/expiry/ttl-schedule.ts";

const STEP_MS = 10_000;
const MONTH_MS = 30 * 86_400_000;

/**
 * Forgets an id of the first hour of a term, and reads it again after its ttl of a month. Returns by how much the
 * schedule then has it too late. The database's clock jumps by `jumpMs` before the write.
 */
async function lateMsAfterMonth(jumpMs: number): Promise<number> {
  const writtenAt = 3_010_000;
  const timeAt = (now: number) => 1e15 + (now + (now > 1_000_000 ? jumpMs : 0)) * 1e3;
  const id = { key: "__calls/subs/1/a", id: "a", ttlMs: MONTH_MS };
  const timestamp = timeAt(writtenAt);
  const entries = [{ key: dueKey("ttl", id.key), value: JSON.stringify(id), timestamp }];
  const term = {
    clock: { now: () => writtenAt + MONTH_MS },
    store: { changes: async () => ({ entries, position: timestamp, more: false }) },
  } as unknown as ExpiryTerm;
  const timeline = new Timeline({ at: 0, position: timeAt(0), time: timeAt(0) });
  const schedule = new TtlSchedule(Infinity, () => {});
  const reader = new TtlReader(term, timeline, schedule, { group: "ids", scansForChanges: false });
  for (let now = STEP_MS; now <= writtenAt + MONTH_MS; now += STEP_MS) {
    timeline.observe(timeAt(now), now);
    if (now === writtenAt) reader.observe(timestamp, timeline.writtenAt(timestamp));
  }
  reader.forget(timestamp, writtenAt + MONTH_MS);
  expect(timeline.writtenAt(timestamp) - writtenAt).toBeGreaterThan(60_000);
  await reader.read();
  return schedule.nextAt - writtenAt - MONTH_MS;
}

test("a forgotten id keeps its time for a month, although the timeline has lost it", async () => {
  expect(await lateMsAfterMonth(0)).toBe(0);
});

test("if the database's clock was set back, a forgotten id is not due early", async () => {
  expect(await lateMsAfterMonth(-600_000)).toBe(0);
});
