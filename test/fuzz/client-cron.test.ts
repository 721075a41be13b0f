import { expect } from "bun:test";
import { checkCron } from "../../src/client/client-schedules.ts";
import { Timetable } from "../../src/tasks/timetable.ts";
import { expectTyped } from "./kit/errors.ts";
import { rounds, test } from "./kit/rounds.ts";
import { mutateText } from "./kit/texts.ts";

const VALID = ["30 2 * * *", "*/15 0-23/2 1,31 1-12 0-7", "0 9 * JAN-jun MON-fri", "@daily"];

function isAccepted(check: () => unknown): boolean {
  try {
    check();
    return true;
  } catch (error) {
    expect(expectTyped(error, "cron")).toBeOneOf(["invalid_argument", "too_large"]);
    return false;
  }
}

test("a client refuses a cron expression only if a node refuses it too", async () => {
  const areAccepted = await rounds(3_000, (prng) => {
    const cron = mutateText(prng, prng.pick(VALID));
    if (isAccepted(() => checkCron(cron))) return true;
    expect(
      isAccepted(() => Timetable.parse(cron, "UTC")),
      cron,
    ).toBe(false);
    return false;
  });
  expect(areAccepted.filter(Boolean).length / areAccepted.length).toBeWithin(0.05, 0.95);
});
