// The upgrade of the log's format. Real nodes of former releases are in test/process/releases.
import { expect, setDefaultTimeout, test } from "bun:test";
import { LogService } from "../../../src/gen/hedgerow/v1/log_pb.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { LOG_FORMAT_SETTING, raiseFormatSetting } from "../../../src/store/format-setting.ts";
import { settingRow } from "../../../src/store/reserved-names.ts";
import type { Store } from "../../../src/store/ports.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { ClusterOptions, SimulatedNode } from "../world/cluster.ts";
import { LEASE_MS, Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const MINUTE_MS = 60_000;

/** A cluster on tables of a former release. */
class OldTables extends Story {
  constructor(options: Partial<ClusterOptions> = {}) {
    super(options);
    this.cluster.database.deleteLockRow(settingRow(LOG_FORMAT_SETTING));
  }

  get storedFormat(): string | null {
    return this.cluster.database.locks.setting(settingRow(LOG_FORMAT_SETTING));
  }

  /** Makes the node reject `Commit` as an unknown call. */
  actAsOld({ address, machine, core }: SimulatedNode): void {
    const routes = core.routes.filter(({ method }) => method !== LogService.method.commit);
    this.cluster.network.listen(address, machine, routes, core.streamRoutes);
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
    return this.count(/store .*(abilities|setting)$/);
  }
}

const withGoReaders = (store: Store): Store => ({
  ...store,
  semaphores: store.semaphores && { ...store.semaphores, hasOtherWriters: true },
});

test("the leader upgrades the format without any call, if all members are new", () => {
  const story = new OldTables();
  story.settledLeader();
  story.until("the format is raised", 3_000, () => story.storedFormat === "2");
  expect(story.tryDelete(story.follower())).toBeNull();
  expect(story.idleQueries()).toBe(0);
});

test("a delete right after the start waits for the upgrade", () => {
  const story = new OldTables();
  story.pass(60);
  expect(story.tryDelete(story.cluster.nodes[0] as SimulatedNode)).toBeNull();
});

test("an old member is named and costs no query, and the upgrade follows when it has left", () => {
  const story = new OldTables();
  const [leader, follower, old] = story.leaderFirst();
  story.actAsOld(old);
  for (const node of [leader, follower]) {
    expect(story.tryDelete(node)).toBe(
      `not_supported: delete: the member ${old.address} runs an older release: update or stop it`,
    );
  }
  expect(story.idleQueries()).toBe(0);
  expect([story.storedFormat, story.cluster.database.logRows()]).toEqual([null, []]);
  story.cluster.stop(old);
  story.until("the format is raised", 6_000, () => story.storedFormat === "2");
  expect(story.tryDelete(follower)).toBeNull();
});

test("a member that does not respond prevents the upgrade", () => {
  const story = new OldTables({ nodes: 2 });
  const [leader, silent] = story.leaderFirst();
  story.pass(1_900);
  story.cluster.crash(silent);
  expect(story.tryDelete(leader)).toContain(`${silent.address} does not respond`);
});

test("on tables of two clusters only an operator upgrades, and running nodes notice it at once", () => {
  const story = new OldTables({
    nodes: 2,
    configure: (address) => ({ lockName: address, label: address }),
  });
  story.cluster.scheduler.afterEach = () => {}; // each cluster has a leader
  const [first, second] = story.cluster.nodes as [SimulatedNode, SimulatedNode];
  story.pass(10_000);
  expect(story.tryDelete(first)).toMatch(
    new RegExp(`^not_supported: .*"${second.address}".*hedgerow schema upgrade`),
  );
  expect([story.idleQueries(), story.storedFormat]).toEqual([0, null]);
  story.upgrade();
  expect(story.tryDelete(first)).toBeNull();
});

test("beside Go readers only an operator upgrades, and a key has one version a commit until they are excluded", () => {
  const story = new OldTables({ store: withGoReaders });
  story.cluster.database.setAbilities({ hasTableOrder: true, versionsPerKey: "rising-ids" });
  const leader = story.settledLeader();
  story.pass(10_000);
  expect(story.tryDelete(leader)).toMatch(/^not_supported: .*Go programs.*hedgerow schema upgrade/);
  expect([story.idleQueries(), story.storedFormat]).toEqual([0, null]);
  story.upgrade();
  expect(story.tryDelete(story.follower())).toBeNull();
  expect(story.commitsOfPuts(leader)).toBe(9);
  story.upgrade(true);
  story.pass(5_000);
  story.commitsOfPuts(leader);
  expect(story.commitsOfPuts(leader)).toBeLessThanOrEqual(2);
});

test("before the migration a delete names schema apply, and after it puts alone make the leader use the order", () => {
  const story = new OldTables();
  const { database } = story.cluster;
  database.setAbilities({ hasTableOrder: false, versionsPerKey: "one" });
  const leader = story.settledLeader();
  expect(story.tryDelete(story.follower())).toMatch(/^not_supported: .*hedgerow schema apply/);
  expect(story.commitsOfPuts(leader)).toBe(9);
  story.pass(5_000);
  expect(story.idleQueries()).toBe(3); // the leader's `Expiry` looks for the order every 20 s
  database.setAbilities({ hasTableOrder: true, versionsPerKey: "rising-ids" });
  story.commitsOfPuts(leader);
  expect(story.commitsOfPuts(leader)).toBeLessThanOrEqual(2);
  expect(story.tryDelete(story.follower())).toBeNull();
});

test("if the store loses its order, puts go on, and deletes name schema apply", () => {
  const story = new OldTables();
  const leader = story.settledLeader();
  expect(story.tryDelete(story.follower())).toBeNull();
  story.cluster.database.setAbilities({ hasTableOrder: false, versionsPerKey: "one" });
  expect(story.commitsOfPuts(leader)).toBe(9);
  expect(story.tryDelete(story.follower())).toMatch(/^not_supported: .*hedgerow schema apply/);
});

test("control: the count of idle queries sees those of a node that starts", () => {
  expect(new OldTables().idleQueries()).toBeGreaterThan(0);
});

test("the leader warns of an old node that joins after the upgrade, and not of a new one", () => {
  const warned: unknown[] = [];
  const logger = {
    ...silentLogger,
    warn: (_: string, fields?: object) => void warned.push(fields),
  };
  const story = new OldTables({ configure: () => ({ logger }) });
  story.upgrade();
  story.settledLeader();
  story.cluster.add("10.0.0.8:8080");
  story.actAsOld(story.cluster.add("10.0.0.9:8080"));
  story.pass(5_000);
  expect(warned).toEqual([{ member: "10.0.0.9:8080" }]);
});

test("a delete does not fail with the lost read of an earlier one", () => {
  const story = new OldTables();
  const [, follower] = story.leaderFirst();
  story.until("the format is raised", 3_000, () => story.storedFormat === "2");
  story.cluster.storeFaults.cutOff = new Set([follower.address]);
  const earlier = follower.core.log.writer.remove("delete", "k").catch(({ code }) => code);
  story.pass(LEASE_MS);
  story.cluster.storeFaults.cutOff = new Set();
  expect(story.tryDelete(follower)).toBeNull();
  expect(story.value(earlier)).toBe("timeout");
});
