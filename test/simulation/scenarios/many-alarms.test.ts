import { expect, setDefaultTimeout, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { AlarmService, NoticeOutcome } from "../../../src/gen/hedgerow/v1/alarms_pb.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { serve } from "../../../src/rpc/port.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { LeaderAlarms } from "../../../src/actors/alarms/leader-alarms.ts";
import { NAMED_ALARM_ROWS } from "../../../src/actors/alarms/stored-alarm.ts";
import type { LogStore } from "../../../src/store/ports.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changed } from "../world/changed-store.ts";
import { AlarmStory, HOUR_MS } from "./alarm-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Memory for about 100 alarms. */
const SMALL_BYTES = 25_000;
const PAGE_ROWS = 20;

/** A node whose own work for alarms has ended. `lead` does that work with small pages, each of which takes `pageMs`. */
class ScaleStory extends AlarmStory {
  pages = 0;
  /** Whether the reads of pages fail. */
  isDown = false;

  constructor() {
    super({ nodes: 1, leaseMs: 30_000 });
    this.alarmsOf(this.leader).onLeaderChange(false);
    this.pass(11_000);
  }

  lead({ pageMs = 10, maxBytes = Infinity, routes = this.leader.core.routes }): LeaderAlarms {
    const { address, machine, core } = this.leader;
    const log = this.cluster.database.connect().log as LogStore;
    const newest: LogStore["newest"] = async (prefix, at, start, size) => {
      const page = await log.newest(prefix, at, start, { ...size, count: PAGE_ROWS });
      await sleep(machine, pageMs);
      if (this.isDown) throw new HedgerowError("unavailable", "down");
      this.pages++;
      return page;
    };
    const alarms = new LeaderAlarms({
      runtime: { clock: machine, random: this.cluster.prng.fork() },
      logger: { ...silentLogger, warn: core.logger.warn },
      peers: this.cluster.network.peersOf(address, machine),
      self: address,
      routes: () => routes,
      owners: core.owners,
      log: core.log,
      restoreHold: core.restoreHold,
      store: changed(log, { newest }),
      maxBytes,
    });
    alarms.follow(["games/", "orders/"]);
    return alarms;
  }
}

test("an idle cluster with 3,000 sleeping alarms makes as many queries as with one", () => {
  const [one, many] = [1, 3_000].map((count) => {
    const story = new AlarmStory({ nodes: 1, leaseMs: 30_000 });
    for (const key of story.keys("games/", count))
      story.insert(key, { at: story.wallMs + HOUR_MS });
    story.pass(300_000);
    expect(story.counts()).toEqual({ pending: count, late: 0, failed: 0, partial: false });
    story.recordTrace();
    story.pass(600_000);
    return story.count(/store (?!.* answer$)/);
  }) as [number, number];
  // The pauses between renewals are random.
  expect(many).toBeWithin(one - 5, one + 5);
});

test("a scan of minutes rings what it has read, follows changes, outlasts an outage, and ends with exact counts", () => {
  const story = new ScaleStory();
  const keys = story.keys("games/", 400);
  for (const key of keys) story.insert(key, { at: story.wallMs + HOUR_MS });
  story.insert("games/00000", { at: 0 });
  story.insert("games/00399", { at: 0 });
  const alarms = story.lead({ pageMs: 5_000 });
  story.untilRung(["games/00000"], 5_100);
  story.setAlarms(["games/new"], 0);
  story.untilRung(["games/new"], 100);
  // The page with this key is on its way.
  story.value(story.leader.core.log.writer.remove("delete", "__alarms/games/00025"));
  expect(alarms.count().partial).toBe(true);

  story.pass(60_000);
  story.isDown = true;
  story.pass(20_000);
  story.isDown = false;
  expect(story.warningsOf("cannot read alarms")).not.toEqual([]);
  story.untilRung(["games/00399"], 50_000);
  story.pass(6_000);
  expect(alarms.count()).toMatchObject({
    prefixes: [{ pending: 397, late: 0 }, {}],
    partial: false,
  });
});

test("with five times more alarms than fit into memory, each rings on time, and the leader warns", () => {
  const story = new ScaleStory();
  const keys = story.keys("games/", 500);
  const timeOf = (key: string) => start + ((Number(key.slice(-5)) * 7_919) % 500) * 400;
  const start = story.wallMs + 120_000;
  for (const key of keys) story.insert(key, { at: timeOf(key) });
  story.insert("orders/1", { at: start + HOUR_MS });
  const alarms = story.lead({ maxBytes: SMALL_BYTES });
  story.pass(1_000);
  expect(alarms.count()).toMatchObject({
    prefixes: [{ pending: 500 }, { pending: 1 }],
    partial: true,
  });
  expect(story.warningsOf("cannot keep all alarms in memory")).toEqual([{ prefix: "games/" }]);
  const { pages } = story;
  story.pass(100_000);
  expect(story.pages - pages).toBe(6); // only the sweep's

  story.untilRung(keys, 230_000);
  expect(story.rings.length).toBe(500);
  expect(Math.max(...story.rings.map(({ key, at }) => at - timeOf(key)))).toBeLessThan(50);
  story.pass(10_000);
  expect(alarms.count()).toMatchObject({
    prefixes: [{ pending: 0 }, { pending: 1 }],
    partial: false,
  });
});

test("the due alarms of a service that is down displace none of another prefix, and cause no further scan", () => {
  const story = new ScaleStory();
  story.handlerMs = (key) => (key.startsWith("games/") ? null : 0);
  for (const key of story.keys("games/", 500)) story.insert(key, { at: story.wallMs });
  const [orders, at] = [story.keys("orders/", 30), story.wallMs + 20_000];
  for (const key of orders) story.insert(key, { at });
  story.lead({ maxBytes: SMALL_BYTES });
  story.pass(1_000);
  const { pages } = story;
  story.untilRung(orders, 20_000);
  expect(Math.max(...story.rings.map((ring) => ring.at - at))).toBeLessThan(50);
  expect(story.warningsOf("cannot keep all alarms in memory")).toEqual([{ prefix: "games/" }]);
  expect(story.pages).toBe(pages);
});

test("more alarms of one time than fit into memory all ring", () => {
  const story = new ScaleStory();
  const keys = story.keys("games/", 500);
  for (const key of keys) story.insert(key, { at: story.wallMs + 10_000 });
  story.lead({ maxBytes: SMALL_BYTES });
  story.untilRung(keys, 120_000);
});

test("more failed alarms than fit into memory are counted until their retry, and displace no pending one", () => {
  const story = new ScaleStory();
  const keys = story.keys("games/", 300);
  for (const key of keys) story.insert(key, { attempts: 10, error: "declined" });
  const at = story.wallMs + 5_000;
  story.insert("games/pending", { at });
  const alarms = story.lead({ maxBytes: SMALL_BYTES });
  story.untilRung(["games/pending"], 5_050);
  expect(alarms.count()).toMatchObject({ prefixes: [{ failed: 300 }, {}], partial: true });

  story.value(story.alarmsOf(story.leader).admin.retry({ prefix: "", after: "" }, {}));
  story.untilRung(keys, 60_000);
  story.pass(15_000);
  expect(alarms.count()).toMatchObject({
    prefixes: [{ pending: 0, failed: 0 }, {}],
    partial: false,
  });
});

test("among five times more named alarms than fit into memory, troubled ones count although their rows are due last", () => {
  const story = new ScaleStory();
  const [soon, late] = [{ at: story.wallMs + HOUR_MS }, { at: story.wallMs + 30 * HOUR_MS }];
  const failed = { attempts: 3, error: "declined" };
  for (const key of story.keys("games/", 500))
    story.insertNamed(key, { charge: soon, renew: late });
  story.insertNamed("games/failed", { charge: failed, renew: late });
  story.insertNamed("games/retrying", { charge: { ...failed, ...late }, renew: late });
  const alarms = story.lead({ maxBytes: SMALL_BYTES });
  story.pass(1_000);
  expect(alarms.count()).toMatchObject({
    prefixes: [{ pending: 1_003, retrying: 1, failed: 1 }, {}],
    partial: true,
  });

  // The leader follows the changes of these counts without a scan.
  const { pages } = story;
  const write = (key: string, charge: object) => {
    const value = JSON.stringify({ charge, renew: late });
    story.value(story.leader.core.log.put(NAMED_ALARM_ROWS + key, value));
    story.pass(100);
    return alarms.count().prefixes[0]?.failed;
  };
  expect([write("games/00499", failed), write("games/failed", late)]).toEqual([2, 1]);
  expect(story.pages).toBe(pages);
});

test("more rows with a failed alarm than fit into memory all count, and their other alarms are notified on time", () => {
  const story = new ScaleStory();
  const keys = story.keys("games/", 300);
  const charge = { attempts: 3, error: "declined" };
  const start = story.wallMs + 60_000;
  const timeOf = (key: string) => start + (300 - Number(key.slice(-5))) * 400;
  for (const key of keys) story.insertNamed(key, { charge, renew: { at: timeOf(key) } });
  const delays = new Map<string, number>();
  const owner = serve(AlarmService.method.ringNamedAlarms, async ({ notices }) => {
    for (const { key } of notices) {
      delays.getOrInsert(key, story.wallMs - timeOf(key));
      await story.leader.core.log.put(NAMED_ALARM_ROWS + key, JSON.stringify({ charge }));
    }
    return { results: notices.map(() => ({ outcome: NoticeOutcome.ENDED })) };
  });
  const alarms = story.lead({ maxBytes: SMALL_BYTES, routes: [owner] });
  story.pass(1_000);
  expect(alarms.count()).toMatchObject({ prefixes: [{ pending: 300, failed: 300 }, {}] });
  story.until("all are notified", 200_000, () => delays.size === keys.length);
  expect(Math.max(...delays.values())).toBeLessThan(50);
  expect(alarms.count()).toMatchObject({ prefixes: [{ failed: 300 }, {}] });
});
