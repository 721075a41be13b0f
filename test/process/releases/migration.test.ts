// A node meets a running cluster on PostgreSQL's tables of 0.1.0, whose user may not migrate them.
import { expect, test } from "bun:test";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../kit/postgres/server.ts";
import { LAST_RELEASE, type Release, UNSUPPORTED_RELEASE } from "../../kit/released.ts";
import { failureOf } from "../../kit/wait.ts";
import { ReleasedDatabase } from "../../unit/store/postgres/released-kit.ts";
import { leaderOf, podStarter, type Version, versionsOf } from "./pod.ts";

const TIMEOUT_MS = 240_000;
/** Longer than a start and a failed join take, and shorter than the lease. */
const PAUSE_MS = 15_000;

async function runningCluster(release: Release) {
  const database = await ReleasedDatabase.create(await sharedPostgres(), 10);
  const startPod = await podStarter({}, release);
  const start = (version: Version, role: "owner" | "user") =>
    startPod(version, { store: database.url(database[role]) });
  const running = await start("released", "user");
  await leaderOf([running]);
  await running.call("put", "k", "before");
  const hasOrder = async (): Promise<boolean> =>
    (await database.sql("SELECT FROM pg_class WHERE relname = 'logtable_order'")).length > 0;
  return {
    running,
    start,
    hasOrder,
    /** Expects that the running node is still alone on unmigrated tables, and commits. */
    async expectUnchanged(): Promise<void> {
      await leaderOf([running]);
      await running.call("put", "k", "unchanged");
      expect(await hasOrder()).toBe(false);
    },
  };
}

describeWithPostgres("on unmigrated tables", () => {
  test(
    "a node that finds a member before the last release migrates nothing",
    async () => {
      const { start, expectUnchanged } = await runningCluster(UNSUPPORTED_RELEASE);
      expect(String(await failureOf(start("current", "owner")))).toContain("runs 0.10.0");
      await expectUnchanged();
    },
    TIMEOUT_MS,
  );

  test(
    "while the leader is paused, a node migrates nothing, and then finds its release",
    async () => {
      const { running, start, expectUnchanged } = await runningCluster(UNSUPPORTED_RELEASE);
      process.kill(running.pid, "SIGSTOP");
      const refusal = failureOf(start("current", "owner"));
      await Bun.sleep(PAUSE_MS);
      process.kill(running.pid, "SIGCONT");
      expect(String(await refusal)).toContain("runs 0.10.0");
      await expectUnchanged();
    },
    TIMEOUT_MS,
  );

  test(
    "a node without rights fails with the owner's command, one with rights migrates, and the last release reads on",
    async () => {
      const { running, start, hasOrder, expectUnchanged } = await runningCluster(LAST_RELEASE);
      const refusal = String(await failureOf(start("current", "user")));
      expect(refusal).toContain("run hedgerow schema apply as the tables' owner");
      await expectUnchanged();

      const current = await start("current", "owner");
      expect(await hasOrder()).toBe(true);
      await running.call("put", "k", "after");
      await current.call("delete", "old/1");
      await running.call("delete", "old/2");
      const history = await versionsOf(current, "k");
      expect(history.map(({ value }) => value)).toEqual(["after", "unchanged", "before"]);
      for (const pod of [running, current]) await pod.stop();

      const rolledBack = await start("released", "user");
      expect(await versionsOf(rolledBack, "k")).toEqual(history);
      expect((await rolledBack.call("list", "old/")).entries).toHaveLength(8);
    },
    TIMEOUT_MS,
  );
});
