// The last release and this version each continue the actors that the other has left behind.
import { expect, test } from "bun:test";
import { until } from "../../kit/wait.ts";
import { type Pod, podsOn, runsOf, versionsOf } from "./pod.ts";
import { describeUpgrades, LEASE_MS, SHARDS, TIMEOUT_MS } from "./upgrades.ts";

const HOUR_MS = 3_600_000;

describeUpgrades(({ release, kind, directions }) => {
  test.each(directions)(
    "the %s library crashes: the %s library continues its states, alarms and intervals",
    async (writing, reading) => {
      const start = await podsOn(kind, release);
      const options = { shards: SHARDS, hasCarts: true, lease: `${LEASE_MS}ms` };
      const writer = await start(writing, options);
      await writer.call("schedule", "ends", "@every 1s");
      const run = await until("the job runs", () => runsOf(writer)[0]);
      await writer.call("addToCart", "carts/later", "3600000");
      const { alarmTime } = await writer.call("addToCart", "carts/later", "tea");
      expect(alarmTime).toBeString();
      await writer.call("addToCart", "carts/soon", "3000");
      await writer.kill();

      const reader = await start(reading, options);
      expect(await reader.call("schedules")).toMatchObject([{ cron: "@every 1s" }]);
      expect(await reader.call("addToCart", "carts/later", "milk")).toEqual({
        items: ["3600000", "tea", "milk"],
        alarmTime,
      });
      await until("the alarm fires", async () => {
        const [stored] = await reader.call("get", "carts/soon");
        return stored?.value === '{"items":["3000","alarm"]}';
      });
      await reader.call("schedule", "ends", "@every 1s");
      await until("the job runs again", () => runsOf(reader).some(({ time }) => time > run.time));
    },
    TIMEOUT_MS,
  );

  test.each(directions)(
    "the %s library stores the version of a state: the %s library migrates only older states, and keeps it from older code",
    async (writing, reading) => {
      const start = await podsOn(kind, release);
      const add = async (version: typeof writing, cartVersion: number, item: string) => {
        const pod = await start(version, { shards: SHARDS, hasCarts: true, cartVersion });
        const cart = await pod.call("addToCart", "carts/1", item).catch(({ code }) => code);
        await pod.stop();
        return cart.items ?? cart;
      };
      expect(await add(writing, 2, "tea")).toEqual(["tea"]);
      expect(await add(reading, 2, "milk")).toEqual(["tea", "milk"]);
      expect(await add(reading, 3, "rum")).toEqual(["tea", "milk", "migrated", "rum"]);
      expect(await add(writing, 2, "lost")).toBe("no_handler");
    },
    TIMEOUT_MS,
  );

  test.each(directions)(
    "the %s library crashes: the %s library continues its named alarms with their attempts, and knows its ids",
    async (writing, reading) => {
      const start = await podsOn(kind, release);
      const options = { shards: SHARDS, lease: `${LEASE_MS}ms` };
      const alarmsOf = (pod: Pod, key: string) => versionsOf(pod, `__timers/${key}`);
      const callWithIds = async (pod: Pod) => ({
        reply: await pod.call("remind", "reminders/later", HOUR_MS, "accepted"),
        rejection: await pod.call("remind", "reminders/later", -1, "past").catch(String),
        alarms: await alarmsOf(pod, "reminders/later"),
        state: await pod.call("reminder", "reminders/later"),
      });
      const writer = await start(writing, { ...options, reminders: "fail" });
      const written = await callWithIds(writer);
      expect(written.rejection).toContain("in_the_past");
      expect(written.alarms).toHaveLength(1);
      await writer.call("remind", "reminders/due", 0, "accepted");
      await until("an attempt fails", async () => {
        const [newest] = await alarmsOf(writer, "reminders/due");
        return newest?.value.includes("the mail server is down");
      });
      await writer.kill();

      const reader = await start(reading, { ...options, reminders: "fire" });
      const fired = await until("the alarm fires", async () => {
        return (await reader.call("reminder", "reminders/due"))?.fired[0];
      });
      expect(fired.attempt).toBeGreaterThan(1);
      expect(await callWithIds(reader)).toEqual(written);
      const changed = reader.call("remind", "reminders/later", 0, "accepted");
      await expect(changed).rejects.toMatchObject({ code: "conflict" });
    },
    TIMEOUT_MS,
  );
});
