// Fills a database through a release's library and commands, prints what it then reads as JSON, and crashes.
// `bun writer.ts SOURCE_FOLDER VERSION DATABASE_URL`
import { writeSync } from "node:fs";
import { join } from "node:path";
import { $ } from "bun";
import { freePort } from "../../kit/ports.ts";
import { until } from "../../kit/wait.ts";
import { runSql } from "./databases.ts";
import { type Feature, hasFeature, type Observed } from "./dump.ts";
import {
  callText,
  handlersOf,
  HOUR_MS,
  LEASE_MS,
  type Library,
  ODD_KEY,
  QUEUE_CALL,
  send,
  SHARDS,
  storeUrl,
  YEARLY,
} from "./service.ts";

const [source = "", version = "", databaseUrl = ""] = process.argv.slice(2);
const has = (feature: Feature): boolean => hasFeature(version, feature);
const store = storeUrl(databaseUrl, version);
const isPostgres = store.startsWith("postgres:");
const http = `127.0.0.1:${freePort()}`;
const command = (words: string): Promise<string> =>
  $`${process.execPath} ${join(source, "src/main.ts")} ${words.split(" ")}`.text();
const throughJson = (value: unknown) => JSON.parse(JSON.stringify(value));

if (store.startsWith("spanner:")) {
  await command(`schema apply --store ${store}`);
  if (has("deletes")) await command(`schema upgrade --store ${store}`);
}
const hedgerow: Library = await import(join(source, "src/index.ts"));
const node = await hedgerow.Hedgerow.start({
  store,
  address: `127.0.0.1:${freePort()}`,
  name: "writer",
  tls: "none", // else the log would have a private key
  lease: `${LEASE_MS}ms`,
  ...(has("shards") && { shards: SHARDS }),
  ...(has("exports") && { http }),
  ...handlersOf(hedgerow, version, "broken"),
});
await until("the node leads", () => node.status().isLeader);

const observed: Observed = { histories: await writeKeys(), lockToken: await writeClaims() };
if (has("shards")) observed.shard = JSON.parse(await send(node, "document", ""));
if (has("keptHistory")) await writeKeptHistory();
if (has("queuedCalls") && isPostgres) await writeQueuedCalls();
if (has("schedules")) await writeSchedules();
if (has("states")) await writeStates();
if (has("namedAlarms")) await writeNamedAlarmsAndIds();
if (has("activities")) await writeActivities();
// An export has the same format on each store.
const exported =
  has("exports") && isPostgres ? await command(`export --server http://${http}`) : undefined;
if (has("deletes")) await writeEndingKeys();
writeSync(1, JSON.stringify({ observed, exported }));
process.kill(process.pid, "SIGKILL");

async function writeKeys(): Promise<Observed["histories"]> {
  await node.put("keys/history", "first", { id: "1" });
  await node.put("keys/history", 'two\nlines of "€"', { id: "2" });
  for (const value of ["older", "newer"])
    await node.put("keys/register", value, { noAppend: true });
  await node.put(ODD_KEY, "");
  const keys = ["keys/history", "keys/register", ODD_KEY];
  if (has("deletes")) {
    for (const key of ["keys/deleted", "keys/purged", "keys/moved"]) await node.put(key, "v");
    await node.delete("keys/deleted");
    await node.purge("keys/purged");
    await node.transaction({ put: [{ key: "keys/new", value: "v" }], delete: ["keys/moved"] });
    await node.put("keys/lasting", "v", { ttl: "1h" });
    keys.push("keys/deleted", "keys/purged", "keys/moved", "keys/new", "keys/lasting");
  }
  const histories: Observed["histories"] = {};
  for (const key of keys) histories[key] = await node.get(key, { limit: -1 });
  return histories;
}

/** These keys must outlive the writer, and end under the reader. */
async function writeEndingKeys(): Promise<void> {
  await node.put("ending/ephemeral", "v", { ephemeral: true });
  await node.put("ending/ttl", "v", { ttl: "3s" });
}

/** Returns the lock's token. */
async function writeClaims(): Promise<string> {
  await node.semaphore("exports", 1).acquire();
  return (await node.lock("jobs", { leaseMs: LEASE_MS }).acquire()).token;
}

async function writeSchedules(): Promise<void> {
  await runOnce("interrupted", (time) => {
    observed.interruptedTime = time.toISOString();
    return new Promise(() => {});
  });
  if (!has("runs")) return;
  await runOnce("done", async () => {});
  await until("the run is recorded", async () => (await node.runs("done"))[0]?.outcome === "ok");
  observed.runs = throughJson(await node.runs("done"));
  const declare = async (name: string, cron: string): Promise<void> => {
    node.schedule(name, cron, () => {}, { timeZone: "Europe/Berlin" });
    await until(`${name} is stored`, async () =>
      (await node.schedules()).some((each) => each.name === name && each.cron === cron),
    );
  };
  if (has("intervals")) await declare("interval", "@every 6h");
  if (has("pauses")) {
    await declare("paused", "30 6 * * *");
    await node.pauseSchedule("paused");
  }
  const schedules = await node.schedules();
  observed.schedules = throughJson(
    schedules.map(({ name, cron, timeZone, pausedAt }) => ({ name, cron, timeZone, pausedAt })),
  );
}

/** Declares a yearly schedule that has one more time in two seconds. Resolves when its job has started. */
async function runOnce(name: string, job: (time: Date) => Promise<void>): Promise<void> {
  const { parse } = Bun.cron;
  const soon = Math.floor(Date.now() / 1_000) * 1_000 + 2_000;
  const parseWithSoon: typeof parse = (cron, after = Date.now(), ...rest) =>
    Number(after) < soon ? new Date(soon) : parse(cron, after, ...rest);
  Object.assign(Bun.cron, { parse: parseWithSoon });
  const started = Promise.withResolvers<void>();
  node.schedule(name, YEARLY, ({ time }) => {
    started.resolve();
    return job(time);
  });
  await started.promise;
}

async function writeStates(): Promise<void> {
  await send(node, "carts/later", `${HOUR_MS}`);
  observed.alarmTime = JSON.parse(await send(node, "carts/later", "tea")).alarmTime;
  if (has("stateVersions")) await send(node, "versioned/1", "tea");
  await send(node, "carts/due", "1");
  await untilStored("__alarms/carts/due", "the shop is down");
}

async function writeNamedAlarmsAndIds(): Promise<void> {
  observed.reply = await send(node, "reminders/later", `${HOUR_MS}`, "accepted");
  observed.rejection = await send(node, "reminders/later", "-1", "past").catch(
    ({ message }: Error) => message,
  );
  observed.namedAlarmTime = await send(node, "reminders/later", "when");
  await send(node, "reminders/due", "0");
  await untilStored("__timers/reminders/due", "the mail server is down");
}

async function writeActivities(): Promise<void> {
  // The padding gives an input a row of its own.
  for (const text of ["ending", "retrying", "running".padEnd(2_000)])
    await send(node, "chats/1", JSON.stringify({ method: "ask", args: [text] }));
  await until("each activity is in its phase", async () => {
    const { activities } = await node.inspectActor("chats/1");
    return String(activities.map(({ phase }) => phase).sort()) === "ending,retrying,running";
  });
}

async function untilStored(key: string, text: string): Promise<void> {
  await until(`${key} has "${text}"`, async () => (await node.get(key))[0]?.value.includes(text));
}

async function writeKeptHistory(): Promise<void> {
  await command(`states add plans/ --keep-history 30d --server http://${http}`);
  for (const n of [1, 2]) await node.put("plans/1", JSON.stringify({ n }));
  observed.histories["plans/1"] = await node.get("plans/1", { limit: -1 });
  if (isPostgres)
    await runSql(databaseUrl, await command(`schema view plans/ plans --store ${store}`));
}

async function writeQueuedCalls(): Promise<void> {
  const sql = (text: string, ...values: string[]) => runSql(databaseUrl, text, values);
  await sql(await command(`schema inbox accounts/ queue --store ${store}`));
  const queue = async (id: string, ...call: Parameters<typeof callText>): Promise<string> =>
    String((await sql(QUEUE_CALL, `accounts/${id}`, callText(...call)))[0]?.id);
  const rejected = await queue("rejected", "pay", 1);
  const stopped = await queue("stopped", "pay", 2);
  await queue("failing", "pay", 2);
  await queue("resting", "refund", 2);
  for (const id of ["rejected", "stopped", "failing", "resting"]) await queue(id, "pay", 3);
  await untilStored("accounts/rejected", "[3]");
  const failed = "SELECT FROM hedgerow.logtable_inbox WHERE error IS NOT NULL AND NOT rejected";
  await until("three calls have failed", async () => (await sql(failed)).length === 3);
  // Only ten failures or three crashes stop a call, which would take minutes.
  await sql("UPDATE hedgerow.logtable_inbox SET stopped = true WHERE id = $1", stopped);
  observed.callIds = { rejected, stopped };
}
