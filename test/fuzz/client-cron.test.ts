import { expect } from "bun:test";
import { isExtendedCron, parseCron } from "../../src/api/checks/cron-expression.ts";
import { CronTimetable } from "../../src/schedules/cron-timetable.ts";
import { expectTyped } from "./kit/errors.ts";
import { rounds, test } from "./kit/rounds.ts";
import { mutateText } from "./kit/texts.ts";

const VALID = [
  "30 2 * * *",
  "*/15 0-23/2 1,31 1-12 0-7",
  "0 9 * JAN-jun MON-fri",
  "0 9 ? january/3 FRI-SUN",
  "@daily",
  "0 9 15,L * *",
  "@every 1h30m",
];

/** Older releases accept what Bun finds a time for. */
function isReadByBun(cron: string): boolean {
  try {
    return Bun.cron.parse(cron.trim().split(/\s+/).join(" "), 0, { tz: "UTC" }) !== null;
  } catch {
    return false;
  }
}

function storedForm(cron: string): string | null {
  try {
    return parseCron(cron).text;
  } catch (error) {
    expect(expectTyped(error, "cron")).toBe("invalid_argument");
    return null;
  }
}

test("each expression of older releases is accepted, and older releases read each stored form without @every or L", async () => {
  const areAccepted = await rounds(3_000, (prng) => {
    const cron = mutateText(prng, prng.pick(VALID));
    const stored = storedForm(cron);
    const isExtended = stored !== null && isExtendedCron(stored);
    expect(isReadByBun(stored ?? cron), cron).toBe(stored !== null && !isExtended);
    if (isExtended) expect(CronTimetable.parse(stored, "UTC").next(0), cron).toBeGreaterThan(0);
    return stored !== null;
  });
  expect(areAccepted.filter(Boolean).length / areAccepted.length).toBeWithin(0.05, 0.95);
});
