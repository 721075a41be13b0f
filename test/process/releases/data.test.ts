// One version opens the database that the other version left behind in a crash.
import { expect, test } from "bun:test";
import { RELEASES_WITHOUT_DELETES } from "../../kit/released.ts";
import { until } from "../../kit/wait.ts";
import { leaderOf, type Pod, podsOn, runsOf, UPGRADES, versionsOf } from "./pod.ts";

const SHARDS = 13;
const ODD_KEY = `grüße/🦔 "'\\ ${"k".repeat(700)}`;
const KEYS = ["history", "register", ODD_KEY, "document"];

const contentOf = async (pod: Pod) => ({
  // 104a0bd9 lists the rows of schedules, which later releases hide.
  keys: (await pod.call("keys")).keys.filter(({ key }) => !key.startsWith("__schedule/")),
  histories: await Promise.all(KEYS.map((key) => versionsOf(pod, key))),
});

for (const { release, kind } of UPGRADES) {
  kind.describe(`${release.name} on ${kind.name}`, () => {
    test.each([
      ["released", "current"],
      ["current", "released"],
    ] as const)(
      "the %s library crashes: the %s library continues its log, lease, locks, permits, shards and schedule",
      async (writing, reading) => {
        const start = await podsOn(kind, release);
        const writer = await start(writing, { shards: SHARDS, lease: "2s" });
        const { id, timestamp } = await writer.call("put", "history", "first", { id: "1" });
        await writer.call("put", "history", "€".repeat(10_000), { id: "2" });
        for (const value of ["older", "newer"])
          await writer.call("put", "register", value, { noAppend: true });
        await writer.call("put", ODD_KEY, "");
        const shard = await writer.call("sendToOwner", "document", "before");
        const token = await writer.call("lock", "jobs", "acquire");
        await writer.call("permit", "exports", "acquire");
        await writer.call("schedule", "hangs");
        const begun = await until("the job runs", () => runsOf(writer)[0]);
        const written = await contentOf(writer);
        expect(written.histories.map(({ length }) => length)).toEqual([2, 1, 1, 1]);
        await writer.kill();

        const reader = await start(reading, { shards: SHARDS });
        expect((await reader.call("status")).leaseMs).toBe(2_000);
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
          reader.call("lock", "jobs", "acquire"),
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
      120_000,
    );

    if (RELEASES_WITHOUT_DELETES.includes(release)) return;
    test.each([
      ["released", "current"],
      ["current", "released"],
    ] as const)(
      "the %s library crashes: the %s library keeps its deletes, purges and runs, and ends its lifetimes",
      async (writing, reading) => {
        const start = await podsOn(kind, release);
        const writer = await start(writing, { lease: "2s" });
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

        const reader = await start(reading, {});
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
      120_000,
    );
  });
}
