// An operator's calls on stored activities. No process declares them, so only these calls change their rows.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import type { Activities } from "../../../src/actors/activities/activities.ts";
import { ActivityEnder } from "../../../src/actors/activities/activity-ender.ts";
import { withMarker } from "../../../src/actors/activities/activity-marker.ts";
import type { ActivityAdmin } from "../../../src/actors/activities/admin/activity-admin.ts";
import { ActivityReader } from "../../../src/actors/activities/admin/activity-reader.ts";
import { afterAttempt, begunActivity } from "../../../src/actors/activities/attempt-rules.ts";
import {
  activityRowOf,
  formatActivity,
  type StoredActivity,
} from "../../../src/actors/activities/stored-activity.ts";
import { SEES_ALL } from "../../../src/actors/admin/cluster-steps.ts";
import { ActivityAction, type ActivityStatus } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { AlarmStory, HOUR_MS } from "./alarm-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const LIFE = "now";
const ALL = { prefix: "", name: "", after: "", phases: [] as string[], limit: 0 };
const UNHANDLED = { attempts: 3, error: "declined" };

function idOf(number: number): string {
  return `00000000-0000-4000-8000-${String(number).padStart(12, "0")}`;
}

class AdminStory extends AlarmStory {
  constructor() {
    super({ nodes: 1, leaseMs: 30_000 });
  }

  get admin(): ActivityAdmin {
    return this.leader.core.activityAdmin;
  }

  /** Writes an actor into the table. Its activities get the ids 0, 1 and so on. */
  insertActor(key: string, activities: readonly Partial<StoredActivity>[]): void {
    const marker = withMarker(null, { life: LIFE, count: activities.length });
    this.insertNamed(key, Object.fromEntries(marker ?? []));
    for (const [i, fields] of activities.entries()) {
      const activity = { name: "charge", life: LIFE, startedAt: 1_000, input: "1", ...fields };
      const row = activityRowOf({ key, id: idOf(i) });
      this.cluster.database.insertLogRow(row, "first", formatActivity(activity), "elsewhere:1");
    }
  }

  ofActor(key: string): ActivityStatus[] {
    return this.value(this.admin.ofActor(key, SEES_ALL, {}));
  }

  listAll(query: Partial<typeof ALL>): string[] {
    const found: string[] = [];
    let after = "";
    do {
      const page = this.value(this.admin.list({ ...ALL, ...query, after }, SEES_ALL, {}));
      found.push(...page.activities.map(({ key, id }) => `${key} ${Number(id.slice(-12))}`));
      after = page.next;
    } while (after !== "");
    return found;
  }

  change(key: string, number: number, action: ActivityAction) {
    return this.admin.change({ key, id: idOf(number), action }, SEES_ALL, {});
  }
}

test("an actor shows its own activities, oldest first, and each failed one has its cause", () => {
  const story = new AdminStory();
  const later = story.wallMs + HOUR_MS;
  const ending = { at: later, attempts: 10, error: "done has thrown" };
  story.insertActor("games/1", [
    { at: 5, startedAt: 2_000 },
    { at: later, ...UNHANDLED },
    { at: later, attempts: 10, error: "down" },
    { attempts: 3, unended: 3, blamed: 3, error: "crashed" },
    UNHANDLED,
    { ...UNHANDLED, outcome: { kind: "result", result: "1" }, ending },
    { ...UNHANDLED, life: "before" },
    { outcome: { kind: "discarded" }, ending: { at: 5 } },
  ]);
  story.insertActor("games/1#2", [UNHANDLED]);
  const shown = story.ofActor("games/1");
  expect(shown.map(({ phase, cause, error, isLate }) => [phase, cause, error, isLate])).toEqual([
    ["retrying", "", "declined", false],
    ["failed", "attempts", "down", false],
    ["failed", "crashes", "crashed", false],
    ["failed", "unhandled", "declined", false],
    ["failed", "step", "done has thrown", false],
    ["waiting", "", "", true],
  ]);
  expect(story.ofActor("games/2")).toEqual([]);
  expect(story.listAll({ phases: ["late", "retrying"] })).toEqual(["games/1 0", "games/1 1"]);
  expect(story.listAll({ prefix: "games/1#" })).toEqual(["games/1#2 0"]);
});

test("large results are read a page at a time, and none is missed", () => {
  const story = new AdminStory();
  const outcome = { kind: "result", result: JSON.stringify("x".repeat(65_000)) } as const;
  const ended = Array.from({ length: 50 }, () => ({ outcome, ending: UNHANDLED }));
  story.insertActor("games/1", ended);
  const { readPage } = ActivityReader.prototype;
  const pageSizes: number[] = [];
  using _ = spyOn(ActivityReader.prototype, "readPage").mockImplementation(async function (
    this: ActivityReader,
    ...given
  ) {
    const page = await readPage.apply(this, given);
    pageSizes.push(page.rows.length);
    return page;
  });
  expect(story.ofActor("games/1").length).toBe(50);
  expect(Math.max(...pageSizes)).toBeLessThan(20);
  expect(story.listAll({ limit: 7 }).length).toBe(50);
});

test("a retry, a cancellation and a discard each change one activity", () => {
  const story = new AdminStory();
  story.insertActor("games/1", [UNHANDLED, UNHANDLED, UNHANDLED, { ...UNHANDLED, life: "before" }]);
  const { RETRY, CANCEL, DISCARD, UNSPECIFIED } = ActivityAction;
  expect(story.value(story.change("games/1", 0, RETRY))).toMatchObject({
    changed: true,
    activity: { phase: "waiting", attempts: 0, error: "" },
  });
  expect(story.value(story.change("games/1", 0, RETRY)).changed).toBe(false);
  expect(story.value(story.change("games/1", 1, DISCARD))).toEqual({ changed: true });
  expect(story.listAll({})).toEqual(["games/1 0", "games/1 2"]);
  expect(story.value(story.change("games/1", 2, CANCEL))).toMatchObject({
    changed: true,
    activity: { phase: "ending", outcome: "canceled", isCanceled: true },
  });
  const failureOf = (change: Promise<unknown>) => story.value(change.catch((error) => error));
  for (const number of [1, 3, 4])
    expect(failureOf(story.change("games/1", number, RETRY))).toMatchObject({
      code: "not_found",
      reason: "no_activity",
    });
  for (const change of [
    story.change("rooms/1", 0, RETRY),
    story.change("games/1", 0, UNSPECIFIED),
  ].map((each) => each.catch((error: unknown) => error)))
    expect(story.value(change)).toMatchObject({ code: "invalid_argument" });
});

test("an activity that is discarded while its key has no owner leaves the leader's counts", () => {
  const story = new AdminStory();
  story.insertActor("games/1", [{ at: 5 }]);
  const { core } = story.leader;
  const counts = () => core.activities?.leaderCounts().names[0];
  story.value((core.activities as Activities).count({})); // starts the dispatcher
  story.until("the leader counts it", 120_000, () => counts()?.late === 1);
  using _ = spyOn(ActivityEnder.prototype, "serve").mockResolvedValue(false);
  story.value(story.change("games/1", 0, ActivityAction.DISCARD));
  story.pass(15_000);
  expect(counts()).toMatchObject({ waiting: 0, ending: 0, late: 0, lateEnding: 0 });
});

test("the cause of an activity that its crashes have stopped is crashes", () => {
  const story = new AdminStory();
  const policy = { firstPauseMs: 1, longestPauseMs: 1 };
  const attempt = { token: "1", worker: "w", process: "p", sequence: 1, since: 5, policy };
  let activity: StoredActivity = { name: "charge", life: LIFE, startedAt: 1, input: "1", at: 5 };
  while (activity.at !== undefined)
    activity = afterAttempt(
      begunActivity(activity, attempt),
      "1",
      { kind: "crashed" },
      { now: 5, random: 0 },
    );
  story.insertActor("games/1", [activity]);
  expect(story.ofActor("games/1")).toMatchObject([{ phase: "failed", cause: "crashes" }]);
});

test("of two retries at once only one changes the activity", () => {
  const story = new AdminStory();
  story.insertActor("games/1", [UNHANDLED]);
  const both = [1, 2].map(() => story.change("games/1", 0, ActivityAction.RETRY));
  const results = story.value(Promise.all(both));
  expect(results.map(({ changed }) => changed).sort()).toEqual([false, true]);
});

test("a retry by prefix and name covers several pages, and leaves all others alone", () => {
  const story = new AdminStory();
  for (const key of story.keys("games/", 110))
    story.insertActor(key, [UNHANDLED, { ...UNHANDLED, name: "mail" }, UNHANDLED, { at: 5 }]);
  story.insertActor("orders/1", [UNHANDLED]);
  const range = { prefix: "games/", name: "charge" };
  const first = story.value(story.admin.retry({ ...range, after: "" }, {}));
  const second = story.value(story.admin.retry({ ...range, after: first.next }, {}));
  expect([first.retried, second]).toEqual([200, { retried: 20, next: "" }]);
  expect(story.listAll({ phases: ["failed"], name: "charge" })).toEqual(["orders/1 0"]);
  expect(story.listAll({ phases: ["failed"], name: "mail" }).length).toBe(110);
});

test.each<Partial<typeof ALL>>([
  { limit: 1_001 },
  { prefix: "games/", after: "orders/1" },
  { phases: ["pending"] },
])("a list with %j is refused", (query) => {
  const story = new AdminStory();
  const list = story.admin.list({ ...ALL, ...query }, SEES_ALL, {});
  expect(story.value(list.catch((error) => error))).toMatchObject({ code: "invalid_argument" });
});
