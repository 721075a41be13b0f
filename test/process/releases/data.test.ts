// The last release and this version each open the database that the other has left behind.
import { expect, test } from "bun:test";
import { PostgresServer } from "../../kit/postgres/server.ts";
import { until } from "../../kit/wait.ts";
import { POSTGRES } from "../stores.ts";
import { leaderOf, type Pod, podsOn, podStarter, runsOf, versionsOf } from "./pod.ts";
import { describeUpgrades, LEASE_MS, SHARDS, TIMEOUT_MS } from "./upgrades.ts";

const ODD_KEY = `grüße/🦔 "'\\ ${"k".repeat(700)}`;
const KEYS = ["history", "register", ODD_KEY, "document"];

const contentOf = async (pod: Pod) => ({
  keys: (await pod.call("keys")).keys,
  histories: await Promise.all(KEYS.map((key) => versionsOf(pod, key))),
});

describeUpgrades(({ release, kind, directions }) => {
  test.each(directions)(
    "the %s library crashes: the %s library continues its log, lease, locks, permits, shards and schedule",
    async (writing, reading) => {
      const start = await podsOn(kind, release);
      const writer = await start(writing, { shards: SHARDS, lease: `${LEASE_MS}ms` });
      const { id, timestamp } = await writer.call("put", "history", "first", { id: "1" });
      await writer.call("put", "history", "€".repeat(10_000), { id: "2" });
      for (const value of ["older", "newer"])
        await writer.call("put", "register", value, { noAppend: true });
      await writer.call("put", ODD_KEY, "");
      const shard = await writer.call("sendToOwner", "document", "before");
      const token = await writer.call("lock", "jobs", "acquire", LEASE_MS);
      await writer.call("permit", "exports", "acquire");
      await writer.call("schedule", "hangs");
      const begun = await until("the job runs", () => runsOf(writer)[0]);
      const written = await contentOf(writer);
      expect(written.histories.map(({ length }) => length)).toEqual([2, 1, 1, 1]);
      await writer.kill();

      const reader = await start(reading, { shards: SHARDS, lease: undefined });
      expect((await reader.call("status")).leaseMs).toBe(LEASE_MS);
      await leaderOf([reader]);
      expect(await contentOf(reader)).toEqual(written);

      expect(await reader.call("put", "history", "first", { id: "1" })).toMatchObject({
        id,
        timestamp,
      });
      const outdated = reader.call("put", "history", "third", { ifVersion: "1" });
      await expect(outdated).rejects.toMatchObject({ code: "conflict" });
      await reader.call("put", "history", "third", { id: "3", ifVersion: "2" });
      await reader.call("put", "register", "newest", { noAppend: true });

      await reader.call("schedule", "ends");
      // Each of these waits until a lease of the crashed pod has ended.
      const [nextShard, nextToken, repeated] = await Promise.all([
        reader.call("sendToOwner", "document", "after"),
        reader.call("lock", "jobs", "acquire", LEASE_MS),
        until("the job runs again", () => runsOf(reader)[0]),
        reader.call("permit", "exports", "acquire"),
      ]);
      expect(nextShard.name).toBe(shard.name);
      expect(Number(nextShard.token)).toBeGreaterThan(Number(shard.token));
      expect(Number(nextToken)).toBeGreaterThan(Number(token));
      expect(repeated.time).toBe(begun.time);
      expect(repeated.attempt).toBeGreaterThan(begun.attempt);

      const fenced = reader.call("put", "history", "stale", { fence: { name: "jobs", token } });
      await expect(fenced).rejects.toMatchObject({ code: "fenced" });
      const [history, register, , document] = (await contentOf(reader)).histories;
      expect(history?.map(({ id }) => id)).toEqual(["3", "2", "1"]);
      expect(register).toMatchObject([{ value: "newest" }]);
      expect(document).toMatchObject([{ value: "before\nafter\n" }]);
    },
    TIMEOUT_MS,
  );

  test.each(directions)(
    "the %s library crashes: the %s library keeps its deletes, purges and runs, and ends its lifetimes",
    async (writing, reading) => {
      const start = await podsOn(kind, release);
      const writer = await start(writing, { lease: `${LEASE_MS}ms` });
      await leaderOf([writer]);
      for (const key of ["deleted", "purged", "moved"]) await writer.call("put", `k/${key}`, "v");
      await writer.call("delete", "k/deleted");
      await writer.call("purge", "k/purged");
      await writer.call("transaction", {
        put: [{ key: "k/new", value: "v" }],
        delete: ["k/moved"],
      });
      await writer.call("put", "k/lasting", "v", { ttl: "1h" });
      await writer.call("put", "ending/ephemeral", "v", { ephemeral: true });
      await writer.call("schedule", "ends");
      await until("two runs", () => runsOf(writer).length > 1);
      await writer.call("endSchedule"); // further runs would push the first ones out of the history
      const run = await until("a recorded run", async () =>
        (await writer.call("runs")).find(({ outcome }) => outcome === "ok"),
      );
      const histories = (pod: Pod) =>
        Promise.all(
          ["deleted", "purged", "moved", "new", "lasting"].map((key) =>
            pod.call("history", `k/${key}`),
          ),
        );
      const written = await histories(writer);
      await writer.call("put", "ending/ttl", "v", { ttl: "2s" });
      await writer.kill();

      const reader = await start(reading, { lease: undefined });
      await leaderOf([reader]);
      const keysBelow = async (prefix: string) =>
        (await reader.call("list", prefix)).entries.map(({ key }) => key);
      expect(await keysBelow("k/")).toEqual(["k/lasting", "k/new"]);
      expect(await histories(reader)).toEqual(written);
      expect(await reader.call("runs")).toContainEqual(run);
      await until(
        "both lifetimes end",
        async () => (await keysBelow("ending/")).length === 0,
        60_000,
      );
    },
    TIMEOUT_MS,
  );

  test.each(directions)(
    "the %s library pauses a schedule: the %s library skips its times, resumes it, and may pause it beside the other",
    async (writing, reading) => {
      const start = await podsOn(kind, release);
      const writer = await start(writing, {});
      await writer.call("schedule", "ends");
      await until("the job runs", () => runsOf(writer)[0]);
      const { pausedAt } = await writer.call("pauseSchedule");
      expect(pausedAt).toBeInstanceOf(Date);
      await writer.stop();

      const stoppedAt = Date.now();
      const reader = await start(reading, {});
      await reader.call("schedule", "ends");
      await until("the reader skips a time", async () => {
        const [newest] = await reader.call("runs");
        return newest?.outcome === "skipped" && Number(newest.ended) > stoppedAt;
      });
      expect(await reader.call("schedules")).toMatchObject([{ pausedAt, next: null }]);
      expect(runsOf(reader)).toEqual([]);
      await reader.call("resumeSchedule");
      await until("the job runs again", () => runsOf(reader)[0]);

      const other = await start(writing, {});
      await leaderOf([reader, other]);
      const paused = await reader.call("pauseSchedule");
      expect(await other.call("schedules")).toMatchObject([{ pausedAt: paused.pausedAt }]);
    },
    TIMEOUT_MS,
  );

  if (kind !== POSTGRES) return;
  test.each(directions)(
    "the %s library records a promotion: the %s library refuses only the positions that it has lost",
    async (writing, reading) => {
      await using primary = await PostgresServer.start();
      await using replica = await PostgresServer.replica(primary);
      const store = `postgres://postgres@${primary.host},${replica.host}/postgres`;
      const start = await podStarter({ HEDGEROW_STORE: store }, release);
      const writer = await start(writing, { lease: `${LEASE_MS}ms` });
      await writer.call("put", "p/k", "kept");
      const kept = await writer.call("list", "p/");
      const [{ lsn } = {}] = await primary.sql("SELECT pg_current_wal_lsn()::text AS lsn");
      const replayed = `SELECT WHERE pg_last_wal_replay_lsn() >= '${lsn}'`;
      await until("the replica has all", async () => (await replica.sql(replayed)).length > 0);
      await replica.stop("SIGINT");
      await writer.call("put", "p/k", "lost");
      const lost = await writer.call("list", "p/");
      await primary.stop();
      await replica.restart();
      await replica.promote();
      await writer.call("put", "p/k", "new");
      await writer.stop();

      const reader = await start(reading, { lease: undefined });
      const refused = reader.call("resumeWatch", "p/", lost.cursor);
      await expect(refused).rejects.toMatchObject({ code: "expired" });
      expect(await reader.call("resumeWatch", "p/", kept.cursor)).toMatchObject([{ value: "new" }]);
    },
    TIMEOUT_MS,
  );
});
