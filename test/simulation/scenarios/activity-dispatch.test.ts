// The leader's side of activities, against workers that speak the plain protocol, and rows that the test writes.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { create } from "@bufbuild/protobuf";
import { type Duration, durationFromMs, durationMs } from "@bufbuild/protobuf/wkt";
import type { Activities } from "../../../src/actors/activities/activities.ts";
import { ActivityRows } from "../../../src/actors/activities/activity-rows.ts";
import { ActivityTable } from "../../../src/actors/activities/dispatch/activity-table.ts";
import {
  activityRowOf,
  canceledActivity,
  INVALID_ACTIVITY,
  type StoredActivity,
} from "../../../src/actors/activities/stored-activity.ts";
import {
  AcquireActivitiesRequestSchema,
  type ActivityAttempt,
  FinishActivitiesRequestSchema,
  type FinishedAttempt,
} from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { AlarmStory } from "./alarm-story.ts";
import { LEASE_MS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const ATTEMPT_LEASE_MS = 4 * LEASE_MS;
const KEY = "games/1";
type Outcome = FinishedAttempt["outcome"];

interface PollOptions {
  readonly worker?: string;
  readonly capacity?: number;
  readonly waitMs?: number;
  readonly attempts?: number;
  readonly sequence?: number;
  readonly failedSequences?: number[];
  readonly knownCanceled?: string[];
}

function idOf(number: number): string {
  return `00000000-0000-4000-8000-${String(number).padStart(12, "0")}`;
}

class DispatchStory extends AlarmStory {
  #ids = 0;
  #sequence = 0;

  get node() {
    return this.follower().core;
  }

  get activities() {
    return this.node.activities as Activities;
  }

  /** Stores an actor with these many activities of one name, and returns their ids. */
  start(count: number, fields: Partial<StoredActivity> = {}, key = KEY): string[] {
    const { log } = this.node;
    const marker = { [`activities:life:${count}`]: { at: Date.UTC(9999, 0) } };
    this.value(log.put(key, "{}", {}));
    this.value(log.put(`__timers/${key}`, JSON.stringify(marker), {}));
    const at = Math.floor(this.wallMs);
    const row = JSON.stringify({
      name: "mail",
      life: "life",
      startedAt: at,
      at,
      input: "1",
      ...fields,
    });
    const ids = Array.from({ length: count }, () => idOf(this.#ids++));
    this.value(Promise.all(ids.map((id) => log.put(activityRowOf({ key, id }), row, {}))));
    return ids;
  }

  poll({ worker = "w", capacity = 100, waitMs = 5_000, attempts, ...rest }: PollOptions = {}) {
    const offers = [{ prefix: "games/", handler: { name: "mail", attempts }, capacity }];
    const request = {
      worker,
      sequence: ++this.#sequence,
      offers,
      wait: durationFromMs(waitMs),
      ...rest,
    };
    return this.activities.acquire(create(AcquireActivitiesRequestSchema, request), {});
  }

  /** Polls until the worker has an attempt. */
  take(options: PollOptions = {}, withinMs = 60_000): ActivityAttempt {
    for (const end = this.now + withinMs; this.now < end;) {
      const [attempt] = this.value(this.poll({ capacity: 1, ...options })).attempts;
      if (attempt !== undefined) return attempt;
    }
    throw new Error("no attempt has begun");
  }

  finish({ prefix, key, id, fence }: ActivityAttempt, outcome: Outcome): void {
    const attempts = [{ prefix, key, id, token: fence?.token ?? "", outcome }];
    this.value(this.activities.finish(create(FinishActivitiesRequestSchema, { attempts }), {}));
  }

  renew({ fence }: ActivityAttempt) {
    const { name = "", token = "" } = fence ?? {};
    return this.outcome(this.node.locks.leases.renew(name, ATTEMPT_LEASE_MS, token, {}));
  }

  row(id: string, key = KEY): StoredActivity | undefined {
    return this.value(new ActivityRows(this.node.log).read({ key, id }, {}))?.activity;
  }
}

test("a waiting poll gets a new activity at once, with a lease that counts from its request", () => {
  const story = new DispatchStory();
  const sentAt = story.now;
  const polled = story.poll();
  story.pass(3_000);
  const [id] = story.start(1);
  const startedAt = story.now;
  const { attempts, heldFor } = story.value(polled);
  expect(story.now - startedAt).toBeLessThan(200);
  expect(attempts).toMatchObject([{ id, key: KEY, input: "1", attempt: 1 }]);
  const leftMs = sentAt + durationMs(heldFor as Duration) - story.now;
  expect(leftMs).toBeGreaterThan(0.75 * ATTEMPT_LEASE_MS);
  expect(leftMs).toBeLessThan(0.9 * ATTEMPT_LEASE_MS);
});

test("a poll gets no more than its capacity, and returns when a full name's attempt ends", () => {
  const story = new DispatchStory();
  story.start(5);
  story.pass(500);
  const { attempts } = story.value(story.poll({ capacity: 2 }));
  expect(attempts).toHaveLength(2);
  const polled = story.poll({ capacity: 0 });
  story.pass(500);
  const finishedAt = story.now;
  story.finish(attempts[0] as ActivityAttempt, { case: "failure", value: "no ink" });
  expect(story.value(polled).attempts).toEqual([]);
  expect(story.now - finishedAt).toBeLessThan(500);
});

test("two waiting workers each get half of the activities that are still due", () => {
  const story = new DispatchStory();
  story.start(40, { at: story.wallMs + 2_000, attempts: 1 });
  const polls = ["a", "b"].map((worker) => story.poll({ worker }));
  const counts = polls.map((poll) => story.value(poll).attempts.length);
  expect(counts.toSorted((a, b) => b - a)).toEqual([20, 10]);
});

test("a second copy of a poll fails, and begins no attempts that its worker would never get", () => {
  const story = new DispatchStory();
  const [, id = ""] = story.start(2);
  story.take({ sequence: 7 });
  expect(story.outcome(story.poll({ sequence: 7 })).error?.code).toBe("outcome_unknown");
  expect(story.row(id)?.running).toBeUndefined();
});

test("a retry is on time after the leader's wall clock was an hour behind", () => {
  const story = new DispatchStory();
  const { machine } = story.settledLeader();
  const at = Math.floor(story.wallMs) + 3_000;
  story.cluster.jump(machine, -3_600_000);
  const [id] = story.start(1, { at, attempts: 1 });
  expect(story.value(story.poll({ waitMs: 1_000 })).attempts).toEqual([]);
  story.cluster.jump(machine, 3_600_000);
  expect(story.value(story.poll()).attempts).toMatchObject([{ id }]);
  expect(story.wallMs - at).toBeWithin(0, 200);
});

test("the attempts of a failed poll are taken back without a lease's delay, and do not count", () => {
  const story = new DispatchStory();
  const [id = ""] = story.start(1);
  const lost = story.take();
  const sequence = story.row(id)?.running?.sequence ?? 0;
  const next = story.take({ failedSequences: [sequence] }, 1_000);
  expect(next.attempt).toBe(1);
  expect(Number(next.fence?.token)).toBeGreaterThan(Number(lost.fence?.token));
  expect(story.row(id)?.begun).toBeUndefined();
});

test("an attempt that is stored after its worker's last poll has listed it as failed is taken back too", () => {
  const story = new DispatchStory();
  const [id = ""] = story.start(1);
  story.pass(500);
  story.cluster.storeFaults.lateMs = (_, what) => (what === "acquire" ? 200 : 0);
  void story.poll({ sequence: 1 });
  story.pass(100);
  story.value(story.poll({ sequence: 2, failedSequences: [1], capacity: 0, waitMs: 0 }));
  story.pass(500);
  expect(story.row(id)).toContainKey("at");
  expect(story.row(id)).not.toContainAnyKeys(["running", "attempts", "begun"]);
});

test("a failure is retried after its pause until the last attempt, and a repeated report changes nothing", () => {
  const story = new DispatchStory();
  const [id = ""] = story.start(1);
  const first = story.take({ attempts: 2 });
  story.finish(first, { case: "failure", value: "no ink" });
  const failedAt = story.now;
  const second = story.take({ attempts: 2 });
  expect(story.now - failedAt).toBeGreaterThan(900);
  story.finish(first, { case: "result", value: "1" });
  expect(story.row(id)).toMatchObject({ attempts: 2, running: { token: second.fence?.token } });
  story.finish(second, { case: "result", value: "{" });
  expect(story.row(id)).toMatchObject({
    outcome: { kind: "exhausted" },
    error: expect.stringContaining("no JSON"),
  });
});

test("a renewed attempt outlasts its leader, and a silent one begins again only after its lease", () => {
  const story = new DispatchStory();
  const [id = ""] = story.start(1);
  const attempt = story.take();
  const { leader } = story;
  story.cluster.crash(leader);
  story.untilAnotherLeads(leader, 20_000);
  for (let i = 0; i < 10; i++) {
    expect(story.renew(attempt).error).toBeNull();
    expect(story.value(story.poll({ worker: "other", waitMs: 2_000 })).attempts).toEqual([]);
  }
  const renewedAt = story.now - 2_500;
  expect(story.take({ worker: "other" }).attempt).toBe(2);
  expect(story.now - renewedAt).toBeGreaterThan(ATTEMPT_LEASE_MS);
  expect(story.row(id)).toMatchObject({ unended: 1, begun: true });
  expect(story.renew(attempt).error).toMatchObject({ code: "claim_lost" });

  story.finish(attempt, { case: "interrupted", value: true }); // the worker was only cut off
  expect(story.row(id)).toMatchObject({ attempts: 1 });
  expect(story.row(id)?.unended).toBeUndefined();
});

test("an activity that kills each worker at once stops at its fourth crash, and one that outlives its time alone does not", () => {
  const story = new DispatchStory();
  const [poison = ""] = story.start(1);
  for (let crash = 1; crash <= 4; crash++) story.take({ worker: `w${crash}` });
  story.pass(3 * ATTEMPT_LEASE_MS);
  expect(story.row(poison)).toMatchObject({
    unended: 4,
    error: expect.stringContaining("4 times in a row"),
  });
  expect(story.row(poison)?.at).toBeUndefined();

  const [healthy = ""] = story.start(1, { unended: 3, blamed: 1, attempts: 3 }, "games/2");
  story.take({ worker: "w5" });
  for (let i = 0; i < 2; i++) story.value(story.poll({ worker: "w5", waitMs: 1_500 }));
  story.pass(2 * ATTEMPT_LEASE_MS);
  expect(story.row(healthy, "games/2")).toMatchObject({ unended: 4, at: expect.any(Number) });
});

test("a cancellation ends a waiting poll, and a result that follows it is kept", () => {
  const story = new DispatchStory();
  const [id = ""] = story.start(1);
  const attempt = story.take();
  const polled = story.poll();
  const canceledAt = story.now;
  const rows = new ActivityRows(story.node.log);
  story.value(rows.change({ key: KEY, id }, (each) => canceledActivity(each, story.wallMs), {}));
  const { canceled } = story.value(polled);
  expect(canceled).toEqual([`${attempt.fence?.token} ${id}`]);
  expect(story.now - canceledAt).toBeLessThan(500);
  story.value(story.poll({ knownCanceled: canceled, waitMs: 1_000 }));
  expect(story.now - canceledAt).toBeGreaterThan(1_000);
  story.finish(attempt, { case: "result", value: "7" });
  expect(story.row(id)?.outcome).toEqual({ kind: "result", result: "7" });
});

test("deleting the actor purges its activities, and signals and fences the running one", () => {
  const story = new DispatchStory();
  const ids = story.start(3);
  const attempt = story.take();
  const polled = story.poll({ capacity: 0 });
  story.value(story.node.log.writer.remove("delete", KEY));
  expect(story.value(polled).canceled).toEqual([`${attempt.fence?.token} ${attempt.id}`]);
  const deletedAt = story.now;
  story.value(
    story.poll({ capacity: 0, knownCanceled: [`${attempt.fence?.token} ${attempt.id}`] }),
  );
  expect(story.now - deletedAt).toBeWithin(450, 1_000); // the handler's end frees capacity, and changes no row
  expect(ids.map((id) => story.row(id))).toEqual([undefined, undefined, undefined]);
  const fenced = story.node.log.put("other", "late", { fence: attempt.fence });
  expect(story.outcome(fenced).error).toMatchObject({ code: "fenced" });
});

test("an activity of an actor's former life never begins", () => {
  const story = new DispatchStory();
  const [id = ""] = story.start(1, { life: "former" });
  expect(story.value(story.poll()).attempts).toEqual([]);
  story.pass(500);
  expect(story.row(id)).toBeUndefined();
});

test("a damaged row stays for an operator while its actor has activities, and goes with the actor", () => {
  const story = new DispatchStory();
  const [id = ""] = story.start(1, { attempts: -1 });
  story.value(story.poll({ waitMs: 500 }));
  story.start(1);
  story.pass(2_000);
  expect(story.row(id)?.error).toBe(INVALID_ACTIVITY);
  story.value(story.node.log.writer.remove("delete", KEY));
  story.pass(2_000);
  expect(story.row(id)).toBeUndefined();
});

test("an activity that an import holds neither begins nor is purged before its time", () => {
  const story = new DispatchStory();
  const heldUntil = Math.ceil(story.wallMs) + 8_000;
  const [early = ""] = story.start(1, { life: "imported", heldUntil }, "games/2");
  const [id = ""] = story.start(1, { heldUntil });
  expect(story.value(story.poll()).attempts).toEqual([]);
  expect(story.row(early, "games/2")).toBeDefined();
  expect(story.take().id).toBe(id);
});

test("the counts tell activities without a worker from those whose workers are full", () => {
  const story = new DispatchStory();
  story.start(3);
  story.pass(11_000);
  const counts = () => story.value(story.activities.count({})).names;
  expect(counts()).toMatchObject([{ name: "mail", waiting: 3, late: 3, workers: 0 }]);
  story.take();
  expect(counts()).toMatchObject([{ waiting: 2, running: 1, late: 2, workers: 1 }]);
});

test("a full table forgets the activities of a large name, but takes those of another", () => {
  const story = new DispatchStory();
  const table = new ActivityTable({
    clock: story.leader.machine,
    signal: new AbortController().signal,
    prefixOf: () => "games/",
    onDue() {},
    onRunningChange() {},
    maxTracked: { running: Infinity, due: 1_500, later: 1_500 },
  });
  const add = (name: string, number: number) =>
    table.apply(
      { key: KEY, id: idOf(number) },
      { activity: { name, life: "l", startedAt: 0, at: 0 }, timestamp: 1 },
    );
  for (let i = 0; i < 2_000; i++) add("large", i);
  add("small", 2_000);
  expect(table.count().map(({ waiting }) => waiting)).toEqual([1_500, 1]);
  expect(table.hasForgotten).toBe(true);
});

test("an activity that ends while the leader still releases its lock does not return to the leader's table", () => {
  const story = new DispatchStory();
  const [id = ""] = story.start(1);
  story.take({ sequence: 1_000 });
  const name = { key: KEY, id };
  const rows = new ActivityRows(story.node.log);
  story.value(rows.change(name, (each) => canceledActivity(each, story.wallMs), {}));
  const released = Promise.withResolvers<never>();
  spyOn(story.leader.core.locks.leases, "release").mockReturnValue(released.promise);
  story.value(story.poll({ sequence: 1_001, failedSequences: [1_000], waitMs: 500 }));
  expect(story.row(id)?.outcome).toEqual({ kind: "canceled" });
  story.value(story.node.log.writer.remove("delete", activityRowOf(name))); // as the commit of `failed` does
  story.pass(500);
  released.reject(new Error("the database is slow"));
  story.pass(15_000);
  expect(story.value(story.activities.count({})).names).toEqual([]);
});
