// The log's format on the tables of Go's hedge.
import { expect, setDefaultTimeout, test } from "bun:test";
import { LOG_FORMAT_SETTING, raiseFormatSetting } from "../../../src/store/format-setting.ts";
import { settingRow } from "../../../src/store/reserved-names.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { withGoReaders } from "../world/go-readers.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { LEASE_MS, Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const MINUTE_MS = 60_000;

/** A cluster on the tables of Go's hedge. */
class HedgeTables extends Story {
  constructor() {
    super({ store: withGoReaders });
    this.cluster.database.deleteLockRow(settingRow(LOG_FORMAT_SETTING));
    this.cluster.database.setAbilities({ versionsPerKey: "rising-ids" });
  }

  get storedFormat(): string | null {
    return this.cluster.database.locks.setting(settingRow(LOG_FORMAT_SETTING));
  }

  /** The error's code and message; null if the key was deleted. */
  tryDelete({ core }: SimulatedNode): string | null {
    const { error } = this.outcome(core.log.writer.remove("delete", "k"));
    return error && `${error.code}: ${error.message}`;
  }

  /** Runs `hedgerow schema upgrade`. */
  upgrade(noGoReaders = false): void {
    this.value(raiseFormatSetting(this.cluster.database.connect().settings, noGoReaders, {}));
  }

  /** Puts to one key at once. Returns the number of commits with them, as long as a commit's rows share a timestamp. */
  commitsOfPuts({ core }: SimulatedNode): number {
    const puts = Array.from({ length: 9 }, (_, n) =>
      core.log.put("hot", "v", { id: `${this.now.toFixed(0)}/${n}` }),
    );
    return new Set(this.value(Promise.all(puts)).map(({ timestamp }) => timestamp)).size;
  }

  /** Number of queries in an idle minute that only the format needs. */
  idleQueries(): number {
    this.recordTrace();
    this.pass(MINUTE_MS);
    return this.count(/store .*setting$/);
  }
}

test("beside Go readers only an operator upgrades, and a key has one version a commit until they are excluded", () => {
  const story = new HedgeTables();
  const leader = story.settledLeader();
  story.pass(10_000);
  expect(story.tryDelete(leader)).toMatch(/^not_supported: .*Go's hedge.*hedgerow schema upgrade/);
  expect([story.idleQueries(), story.storedFormat]).toEqual([0, null]);
  story.upgrade();
  expect(story.tryDelete(story.follower())).toBeNull();
  expect(story.commitsOfPuts(leader)).toBe(9);
  story.upgrade(true);
  story.pass(5_000);
  story.commitsOfPuts(leader);
  expect(story.commitsOfPuts(leader)).toBeLessThanOrEqual(2);
});

test("control: the count of idle queries sees those of a node that starts", () => {
  expect(new HedgeTables().idleQueries()).toBeGreaterThan(0);
});

test("a delete does not fail with the lost read of an earlier one", () => {
  const story = new HedgeTables();
  const [, follower] = story.leaderFirst();
  story.upgrade();
  story.cluster.storeFaults.cutOff = new Set([follower.address]);
  const earlier = follower.core.log.writer.remove("delete", "k").catch(({ code }) => code);
  story.pass(LEASE_MS);
  story.cluster.storeFaults.cutOff = new Set();
  expect(story.tryDelete(follower)).toBeNull();
  expect(story.value(earlier)).toBe("timeout");
});
