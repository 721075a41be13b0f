// An operator shows, repairs and erases one actor on simulated nodes.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { create } from "@bufbuild/protobuf";
import { timestampFromMs, timestampMs } from "@bufbuild/protobuf/wkt";
import { HedgerowError } from "../../../src/errors.ts";
import { OwnedActorService } from "../../../src/gen/hedgerow/v1/actors_pb.ts";
import {
  type ChangeAlarmRequest,
  ChangeAlarmRequestSchema,
} from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { LogWriter } from "../../../src/keys/log-writer.ts";
import { PAGE_SIZE } from "../../../src/keys/read/page.ts";
import { ACTIVITY_ROOTS, CALL_ROWS } from "../../../src/keys/read/prefix-rules.ts";
import type { ShardClaim } from "../../../src/owners/shard-claim.ts";
import { AlarmCalls } from "../../../src/actors/alarms/attempts/alarm-calls.ts";
import { ALARM_ROWS } from "../../../src/actors/alarms/stored-alarm.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { HOUR_MS, NamesStory, ROW } from "./names-story.ts";
import { KEY, PREFIX } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

type Change = ChangeAlarmRequest["change"];

const RETRY: Change = { case: "retry", value: true };
const CANCEL: Change = { case: "cancel", value: true };
const setTo = (ms: number): Change => ({ case: "set", value: timestampFromMs(Math.ceil(ms)) });
const FAILED = { attempts: 10, error: "declined" };
const OWNERS = ["an owner", "no owner"] as const;

class AdminStory extends NamesStory {
  /** Without an owner, all nodes have handed their shards over. */
  static with(owner: (typeof OWNERS)[number], prepare: (story: AdminStory) => void): AdminStory {
    const story = new AdminStory();
    prepare(story);
    if (owner === "an owner") return story;
    story.value(Promise.all(story.cluster.nodes.map(({ core }) => core.owners.participate(false))));
    story.until("no owner", 10_000, () => story.client.core.owners.ownerOf(KEY) === null);
    return story;
  }

  get actors() {
    return this.client.core.actors;
  }

  get clientWallMs(): number {
    return this.client.machine.wallMicros() / 1e3;
  }

  change(name: string, change: Change, key = KEY, timeoutMs?: number) {
    const request = create(ChangeAlarmRequestSchema, { key, name, change });
    return this.actors.changeAlarm(request, { timeoutMs });
  }

  /** All rows of the log table that belong to actors. */
  rows(): string[] {
    const rows = this.cluster.database.logRows().filter(({ key }) => key.includes(PREFIX));
    return rows.map((row) => JSON.stringify(row));
  }

  /** The keys that reads show, without the hashes of ids. */
  liveKeys(): string[] {
    const { log } = this.client.core;
    const keys = new Set(this.cluster.database.logRows().map(({ key }) => key));
    return [...keys]
      .filter((key) => key.includes(PREFIX) && !key.startsWith("__hedgerow"))
      .filter((key) => this.value(log.get(key, { limit: -1 })).some(({ deleted }) => !deleted))
      .map((key) => key.replace(/\/[\w-]{22}$/, "/ID"))
      .sort();
  }

  callWithId(message: string, id: string, key = KEY): void {
    this.value(this.client.core.owners.messages.send(key, message, { id }));
  }

  /** Writes the rows of this many ids into the table, which is quicker than as many calls. */
  insertIds(count: number, key = KEY): void {
    for (let i = 0; i < count; i++) {
      const row = `${CALL_ROWS}${key}/${String(i).padStart(22, "z")}`;
      this.cluster.database.insertLogRow(row, "imported", "{}", "elsewhere:1");
    }
  }

  /** Starts an attempt of "charge" that takes this long, and then sets the next charge. */
  startSlowCharge(ms: number): void {
    this.service.onAlarm = async (name, step) => {
      if (name !== "charge") return;
      await this.sleep(ms);
      step.setAlarm(HOUR_MS, name);
    };
    this.send("charge:0");
    this.untilCount("charge", 1, 1_000);
  }
}

test.each(OWNERS)("with %s, each change affects one alarm of exactly one key", (owner) => {
  const story = AdminStory.with(owner, (story) => {
    for (const key of [KEY, `${KEY}0`]) {
      story.put("{}", key);
      story.put(FAILED, ALARM_ROWS + key);
      story.put(JSON.stringify({ charge: FAILED, renew: FAILED }), ROW.replace(KEY, key));
    }
  });
  const at = Math.ceil(story.clientWallMs + HOUR_MS);
  expect(story.value(story.change("renew", setTo(at)))).toMatchObject({
    changed: true,
    fired: false,
    previous: { name: "renew", ...FAILED },
    alarm: { name: "renew", attempts: 0, error: "" },
  });
  expect([story.alarm, story.named]).toEqual([FAILED, { charge: FAILED, renew: { at } }]);
  story.value(story.change("", CANCEL));
  expect([story.alarm, story.named]).toEqual([null, { charge: FAILED, renew: { at } }]);
  expect(story.value(story.change("renew", RETRY)).changed).toBe(false);
  expect(story.value(story.change("charge", RETRY)).changed).toBe(true);

  for (const { core } of story.cluster.nodes) story.value(core.owners.participate(true));
  story.pass(10_000);
  expect([story.service.steps, story.named]).toEqual([["charge"], { renew: { at } }]);
  const neighbor = story.list().alarms.filter(({ key }) => key !== KEY);
  expect(neighbor).toMatchObject([FAILED, FAILED, FAILED]);
});

test("an actor is shown with its state, its alarms and its owner", () => {
  const story = new AdminStory();
  story.send(`plain:${HOUR_MS} renew:${HOUR_MS}`);
  const { state, alarmRows, owner } = story.value(story.actors.get(KEY, {}));
  expect([state?.value, owner]).toEqual(["{}", story.owner.address]);
  expect(story.value(story.alarms.admin.describe(alarmRows))).toMatchObject([
    { key: KEY, name: "", phase: "pending" },
    { key: KEY, name: "renew", phase: "pending" },
  ]);
  story.send("delete");
  expect(story.value(story.actors.get(KEY, {}))).toMatchObject({ state: null, alarmRows: [] });
});

test("an actor is shown with its owner's declared alarms, and without them if the owner cannot tell", () => {
  const story = new AdminStory();
  story.send(`renew:${HOUR_MS}`);
  expect(story.value(story.actors.get(KEY, {})).declared).toEqual(["", "charge", "renew"]);
  story.dropMethod(story.owner, OwnedActorService.method.getDeclaredAlarms);
  expect(story.value(story.actors.get(KEY, {}))).toMatchObject({
    state: { value: "{}" },
    declared: null,
  });
});

test.each([
  ["cancellation", (story: AdminStory) => story.change("charge", CANCEL)],
  ["erasure", (story: AdminStory) => story.actors.erase(KEY, {})],
])("the %s of a due alarm fires no alarm first, and calls no handler", (_, call) => {
  const story = new AdminStory();
  story.put("{}");
  // No node hears of this row, so no notice comes first.
  const row = JSON.stringify({ charge: { at: 5 } });
  story.cluster.database.insertLogRow(ROW, "due", row, "elsewhere:1");
  story.value(call(story) as Promise<unknown>);
  story.pass(30_000);
  expect([story.service.steps, story.named]).toEqual([[], null]);
});

test("an owner whose service declares no names still retries and cancels a named alarm", () => {
  const story = new AdminStory({});
  story.put("{}");
  story.put(JSON.stringify({ old: FAILED, older: FAILED }), ROW);
  story.value(story.change("old", CANCEL));
  expect(story.named).toEqual({ older: FAILED });
  expect(story.retry()).toBe(1);
});

test("a change of another alarm waits for a running attempt, which runs once", () => {
  const story = new AdminStory();
  story.startSlowCharge(3_000);
  const changed = story.value(story.change("renew", setTo(story.clientWallMs + HOUR_MS)));
  expect(changed).toMatchObject({ changed: true, fired: false });
  story.pass(10_000);
  expect([story.service.count("charge"), Object.keys(story.named ?? {})]).toEqual([
    1,
    ["charge", "renew"],
  ]);
});

test.each([
  ["a new time changes nothing", setTo(5), { changed: false }, ["charge"]],
  ["a retry changes nothing", RETRY, { changed: false }, ["charge"]],
  ["a cancellation removes the next one", CANCEL, { changed: true, alarm: undefined }, []],
])("if the alarm fires meanwhile, the response says so, and %s", (_, change, result, names) => {
  const story = new AdminStory();
  story.startSlowCharge(3_000);
  const response = story.value(story.change("charge", change));
  expect({ alarm: undefined, ...response }).toMatchObject({ fired: true, ...result });
  expect(timestampMs(response.previous?.time as never)).toBeGreaterThan(
    story.clientWallMs + HOUR_MS / 2,
  );
  story.pass(10_000);
  expect([story.service.count("charge"), Object.keys(story.named ?? {})]).toEqual([1, names]);
});

test.each([
  ["moves", (story: AdminStory) => story.value(story.owner.core.owners.participate(false))],
  ["stays busy", () => {}],
])("if the alarm fires meanwhile and the key then %s, a new time fails, and says so", (_, next) => {
  const story = new AdminStory(undefined, { nodes: 3 });
  story.startSlowCharge(800);
  // This turn stands for a slow message that is ahead of the change.
  const ahead = story.owner.core.owners.messages.takeTurn(KEY, "message", 5_000);
  const change = story.change("charge", setTo(5), KEY, 4_000).catch((error: unknown) => error);
  const turn = story.value(ahead);
  next(story);
  expect(story.value(change)).toMatchObject({
    code: "conflict",
    message: expect.stringMatching(/^the alarm "charge" of "games\/7" has fired .*actor show/),
  });
  turn.release();
  story.pass(10_000);
  expect(story.service.count("charge")).toBe(1);
});

test("if the key moves while an attempt runs, a new time fails, since that attempt may commit", () => {
  const story = new AdminStory(undefined, { nodes: 3 });
  story.startSlowCharge(3_000);
  const change = story.change("charge", setTo(5)).catch((error: unknown) => error);
  story.pass(100);
  story.value(story.owner.core.owners.participate(false));
  expect(story.value(change)).toMatchObject({
    code: "conflict",
    message: expect.stringMatching(/was not set, .* will fire again .* effects outside/),
  });
});

test("a cancellation fails when its key is lost during an attempt, and its immediate retry succeeds", () => {
  const story = new AdminStory();
  const { owner } = story;
  const { shardHolder, keyShards } = owner.core.owners;
  // As with a killed process, the attempt outlasts its claim, and the node takes the shard again.
  const hanging = Promise.withResolvers<never>();
  using call = spyOn(AlarmCalls.prototype, "call").mockReturnValue(hanging.promise);
  story.send("charge:0");
  story.until("an attempt", 1_000, () => call.mock.calls.length > 0);
  const first = story.change("charge", CANCEL).catch((error: unknown) => error);
  story.pass(100);
  shardHolder.invalidate(shardHolder.claim(keyShards.shardOf(KEY)) as ShardClaim);
  expect(story.value(first)).toMatchObject({
    reason: "alarm_fired",
    message: expect.stringMatching(/was not canceled, .* will fire again .* effects outside/),
  });

  const second = story.change("charge", CANCEL).catch((error: unknown) => error);
  story.pass(3_000);
  for (const { core } of story.cluster.nodes) void core.owners.participate(false);
  shardHolder.replaceTokens(shardHolder.claims());
  expect(story.value(second)).toMatchObject({ changed: true, previous: { attempts: 1 } });
  expect(story.named).toBeNull();
});

test("a change that cannot get the key in time says so, and is never stored", () => {
  const story = new AdminStory();
  story.startSlowCharge(8_000);
  const { error } = story.outcome(story.change("charge", CANCEL, KEY, 2_000));
  expect(error).toMatchObject({
    code: "unavailable",
    message: expect.stringMatching(
      /^"games\/7" is busy, and nothing was changed, since the handler/,
    ),
  });
  story.pass(10_000);
  expect(Object.keys(story.named ?? {})).toEqual(["charge"]);
});

test("an erasure behind a handler that fills most of its timeout goes before the next alarm", () => {
  const story = new AdminStory();
  story.service.onAlarm = async (name, step) => {
    await story.sleep(8_000);
    step.setAlarm(0, name);
  };
  story.send("charge:0");
  story.untilCount("charge", 1, 1_000);
  story.value(story.actors.erase(KEY, { timeoutMs: 10_000 }));
  story.pass(10_000);
  expect([story.service.count("charge"), story.liveKeys()]).toEqual([1, []]);
});

test("the error of a busy key leaves its caller no time for a last short attempt", () => {
  const story = new AdminStory();
  story.startSlowCharge(8_000);
  const { error } = story.outcome(story.actors.erase(KEY, { timeoutMs: 2_000 }));
  expect((error as HedgerowError).retryDelayMs).toBeGreaterThan(2_000);
});

test("a retry by prefix names a key that stays busy, and retries the others", () => {
  const story = new AdminStory();
  story.put("{}");
  story.put(FAILED, ALARM_ROWS + KEY);
  story.startSlowCharge(20_000);
  story.put("{}", "games/8");
  story.put(FAILED, `${ALARM_ROWS}games/8`);
  expect(story.value(story.alarms.admin.retry({ prefix: PREFIX, after: "" }, {}))).toEqual({
    retried: 1,
    next: "",
    skipped: { keys: [KEY], error: expect.stringContaining("is busy") },
  });
  expect(story.alarm).toEqual(FAILED);
});

test.each(OWNERS)("with %s, each refusal names its fix, and changes nothing", (owner) => {
  const story = AdminStory.with(owner, (story) => {
    story.send(`renew:${HOUR_MS}`);
    story.put({ at: story.wallMs + HOUR_MS }, `${ALARM_ROWS}games/none`);
  });
  const before = story.rows();
  const refusalOf = (...given: Parameters<AdminStory["change"]>) => {
    const { code, reason, message } = story.outcome(story.change(...given)).error as HedgerowError;
    return `${code} ${reason}: ${message}`;
  };
  for (const change of [RETRY, CANCEL, setTo(5)]) {
    expect(refusalOf("", change, "games/none")).toMatch(
      /^not_found no_state: .* has no state.*: give/,
    );
    expect(refusalOf("", change, "game/7")).toMatch(/^invalid_argument .* no state prefix.*: give/);
  }
  for (const change of [RETRY, CANCEL]) {
    expect(refusalOf("charge", change)).toBe(
      'not_found no_alarm: the alarm "charge" of "games/7" is not set: the actor has only the alarm "renew"',
    );
  }
  expect(refusalOf("renew", setTo(story.clientWallMs * 1e2))).toMatch(
    /^invalid_argument .*50 years/,
  );
  expect(refusalOf("re new", setTo(5))).toMatch(/^invalid_argument .*invalid name/);
  expect(refusalOf("renew", { case: "cancel", value: false })).toMatch(/^invalid_argument /);
  if (owner === "an owner") {
    expect(refusalOf("renwe", setTo(5))).toMatch(
      /^no_handler .*does not declare the alarm "renwe": give no name or "charge" or "renew"$/,
    );
  }
  expect(story.rows()).toEqual(before);
});

test("a change whose response is lost is not repeated", () => {
  const story = new AdminStory();
  story.put("{}");
  const { ownedActors } = story.steps;
  const changeAlarm = ownedActors.changeAlarm.bind(ownedActors);
  using _ = spyOn(ownedActors, "changeAlarm").mockImplementation(async (...given) => {
    await changeAlarm(...given);
    await story.sleep(500);
    throw new HedgerowError("outcome_unknown", "the connection broke");
  });
  expect(story.outcome(story.change("charge", setTo(5))).error).toMatchObject({
    code: "outcome_unknown",
    message: expect.stringContaining("check with `hedgerow actor show`"),
  });
  story.pass(5_000);
  expect(story.service.steps).toEqual(["charge"]);
});

test("a change follows its key to the next owner after a crash", () => {
  const story = new AdminStory(undefined, { nodes: 3 });
  story.put("{}");
  story.cluster.crash(story.owner);
  story.pass(100);
  expect(story.value(story.change("charge", setTo(5))).changed).toBe(true);
  story.untilCount("charge", 1, 10_000);
});

test("an erasure that reaches the owner a minute late spares the actor that was created again", () => {
  const story = new AdminStory();
  story.put("{}");
  const { eraseOwnedActor } = OwnedActorService.method;
  const route = story.owner.core.routes.find(({ method }) => method === eraseOwnedActor);
  if (route === undefined) throw new Error("the owner has no route for erasures");
  using handle = spyOn(route, "handle");
  story.value(story.actors.erase(KEY, {}));
  const [request, call] = handle.mock.calls[0] as Parameters<typeof route.handle>;
  story.pass(60_000);
  story.put("{}");
  const late = route.handle(request, { ...call, signal: new AbortController().signal });
  expect(story.outcome(late).error?.code).toBe("expired");
  expect(story.liveKeys()).toEqual([KEY]);
});

test.each(OWNERS)(
  "with %s, an erasure purges all of one actor, and nothing of its neighbors",
  (owner) => {
    const neighbors = [`${KEY}/x`, `${KEY}0`];
    const story = AdminStory.with(owner, (story) => {
      for (const key of [KEY, ...neighbors])
        story.callWithId(`plain:${HOUR_MS} renew:${HOUR_MS}`, "first", key);
      for (let i = 0; i < 120; i++) story.callWithId("", `call-${i}`);
    });
    expect(story.value(story.actors.erase(KEY, {}))).toEqual({
      found: true,
      hadState: true,
      alarms: 2,
      ids: 121,
    });
    expect(story.liveKeys()).toEqual(
      neighbors
        .flatMap((key) => [key, `__alarms/${key}`, `__timers/${key}`, `__calls/${key}/ID`])
        .sort(),
    );
    const before = story.rows();
    for (const key of [KEY, "games/unknown"])
      expect(story.value(story.actors.erase(key, {}))).toEqual({
        found: key === KEY,
        hadState: false,
        alarms: 0,
        ids: 0,
      });
    expect(story.rows()).toEqual(before);
  },
);

test.each(OWNERS)(
  "with %s, an erasure purges the history, alarms and ids of a key without a state",
  (owner) => {
    const story = AdminStory.with(owner, (story) => {
      story.callWithId(`renew:${HOUR_MS}`, "first");
      story.callWithId("delete", "second");
      story.put(FAILED, ALARM_ROWS + KEY);
      story.put(JSON.stringify({ renew: FAILED }), ROW);
    });
    expect(story.value(story.actors.erase(KEY, {}))).toEqual({
      found: true,
      hadState: false,
      alarms: 2,
      ids: 2,
    });
    expect(story.liveKeys()).toEqual([]);
  },
);

test.each([
  [
    "its state, alarms and ids",
    `renew:${HOUR_MS}`,
    false,
    { found: true, hadState: true, alarms: 1, ids: 1 },
  ],
  [
    "the alarms and ids that a purge has left",
    `renew:${HOUR_MS}`,
    true,
    { found: true, hadState: false, alarms: 1, ids: 1 },
  ],
  ["the ids that a purge has left", "", true, { found: true, hadState: false, alarms: 0, ids: 1 }],
])(
  "after the removal of its prefix, an actor's erasure purges %s",
  (_, message, isPurged, erased) => {
    const story = new AdminStory();
    const { log } = story.client.core;
    for (const key of [KEY, `${KEY}/x`]) story.callWithId(message, "first", key);
    story.value(log.statePrefixes.remove(PREFIX));
    if (isPurged) story.value(log.writer.remove("purge", KEY));
    const others = story.liveKeys().filter((key) => key.includes(`${KEY}/x`));
    expect(story.value(story.actors.erase(KEY, {}))).toEqual(erased);
    expect(story.liveKeys()).toEqual(others);
    expect(story.value(story.actors.erase(KEY, {}))).toEqual({
      found: true,
      hadState: false,
      alarms: 0,
      ids: 0,
    });
  },
);

test.each([...OWNERS, "a removed prefix"] as const)(
  "with %s, an erasure purges the history of exactly its key's activities, also of ended ones and of earlier lives",
  (owner) => {
    const rowsOf = (key: string, n: number) =>
      ACTIVITY_ROOTS.map(
        (root) => `${root}${key}#00000000-0000-4000-8000-${String(n).padStart(12, "0")}`,
      );
    const neighbors = [`${KEY}0`, `${KEY}#x`];
    const story = AdminStory.with(owner === "no owner" ? owner : "an owner", (story) => {
      const { writer, statePrefixes } = story.client.core.log;
      const put = (key: string, n: number, life: string) => {
        const value = JSON.stringify({ name: "reply", life, startedAt: 0, heldUntil: 1e13 });
        story.value(writer.transact({ put: rowsOf(key, n).map((key) => ({ key, value })) }));
      };
      story.put("{}");
      story.put(JSON.stringify({ "activities:now:110": { at: Date.UTC(9999, 0, 1) } }), ROW);
      for (let n = 0; n < 112; n++) put(KEY, n, n === 111 ? "earlier" : "now");
      story.value(writer.transact({ delete: rowsOf(KEY, 110) }));
      for (const key of neighbors) put(key, 0, "now");
      if (owner === "a removed prefix") story.value(statePrefixes.remove(PREFIX));
    });
    expect(story.value(story.actors.erase(KEY, {}))).toMatchObject({
      hadState: true,
      activities: 110,
      ids: 0,
    });
    expect(story.liveKeys()).toEqual(neighbors.flatMap((key) => rowsOf(key, 0)).sort());
  },
);

test("an erasure refuses an ordinary key, even if the keys of actors begin with it", () => {
  const story = new AdminStory();
  story.callWithId("", "first");
  story.put("{}", "games");
  expect(story.outcome(story.actors.erase("games", {})).error).toMatchObject({
    code: "invalid_argument",
    message: expect.stringMatching(/no state prefix.*: give .*`hedgerow purge`/),
  });
  expect(story.value(story.client.core.log.get("games", {}))).toMatchObject([{ value: "{}" }]);
});

test("an erasure waits for a running attempt, and the retry of a call creates the actor again", () => {
  const story = new AdminStory();
  story.callWithId(`renew:${HOUR_MS}`, "first");
  story.startSlowCharge(3_000);
  expect(story.value(story.actors.erase(KEY, {}))).toEqual({
    found: true,
    hadState: true,
    alarms: 2,
    ids: 1,
  });
  story.pass(10_000);
  expect(story.liveKeys()).toEqual([]);
  story.callWithId(`renew:${HOUR_MS}`, "first");
  expect(story.liveKeys()).toEqual([`__calls/${KEY}/ID`, ROW, KEY]);
});

test.each(OWNERS)("with %s, an interrupted erasure fails, and can be repeated", (owner) => {
  const story = AdminStory.with(owner, (story) => story.callWithId(`renew:${HOUR_MS}`, "first"));
  const { purgeAll } = LogWriter.prototype;
  const broken = spyOn(LogWriter.prototype, "purgeAll").mockImplementation(function (
    this: LogWriter,
    keys,
    options,
  ) {
    if (keys.includes(KEY)) return purgeAll.call(this, keys, options);
    return Promise.reject(new HedgerowError("unavailable", "the database is down"));
  });
  const { error } = story.outcome(story.actors.erase(KEY, {}));
  broken.mockRestore();
  expect(error).toMatchObject({
    code: "outcome_unknown",
    reason: "maybe_changed",
    message: expect.stringMatching(/may be only partly erased .*: erase it again$/),
  });
  expect(story.liveKeys()).toEqual([`__calls/${KEY}/ID`]);
  expect(story.value(story.actors.erase(KEY, {})).ids).toBe(1);
  expect(story.liveKeys()).toEqual([]);
});

test("without an owner, an erasure also purges a state that is written meanwhile", () => {
  const story = AdminStory.with("no owner", (story) =>
    story.callWithId(`renew:${HOUR_MS}`, "first"),
  );
  const { writer } = story.client.core.log;
  const purgeAll = writer.purgeAll.bind(writer);
  using _ = spyOn(writer, "purgeAll").mockImplementationOnce(async (...given) => {
    await purgeAll(...given);
    return await writer.put(KEY, "{}", {});
  });
  story.value(story.actors.erase(KEY, {}));
  expect(story.liveKeys()).toEqual([]);
});

const MANY_IDS = PAGE_SIZE.count + 100;

test.each(OWNERS)("with %s, an erasure purges more ids than one page has", (owner) => {
  const story = AdminStory.with(owner, (story) => story.insertIds(MANY_IDS));
  expect(story.value(story.actors.erase(KEY, {})).ids).toBe(MANY_IDS);
  expect(story.liveKeys()).toEqual([]);
});

test("after the removal of its prefix, an erasure finds an id behind a page of another actor's ids", () => {
  const story = new AdminStory();
  story.insertIds(MANY_IDS, `${KEY}/other`);
  story.insertIds(1);
  story.value(story.client.core.log.statePrefixes.remove(PREFIX));
  expect(story.value(story.actors.erase(KEY, {})).ids).toBe(1);
  expect(story.liveKeys()).toEqual(Array(MANY_IDS).fill(`__calls/${KEY}/other/ID`));
});

test("if a purge of ids fails on a later page, the erasure fails, and its retry purges the rest", () => {
  const story = new AdminStory();
  story.insertIds(MANY_IDS);
  const { purgeAll } = LogWriter.prototype;
  let purged = 0;
  const broken = spyOn(LogWriter.prototype, "purgeAll").mockImplementation(function (
    this: LogWriter,
    keys,
    options,
  ) {
    purged += keys.length;
    if (purged <= PAGE_SIZE.count) return purgeAll.call(this, keys, options);
    return Promise.reject(new HedgerowError("unavailable", "the database is down"));
  });
  const { error } = story.outcome(story.actors.erase(KEY, {}));
  broken.mockRestore();
  expect(error?.code).toBe("outcome_unknown");
  expect(story.value(story.actors.erase(KEY, {})).ids).toBe(MANY_IDS - PAGE_SIZE.count);
  expect(story.liveKeys()).toEqual([]);
});
