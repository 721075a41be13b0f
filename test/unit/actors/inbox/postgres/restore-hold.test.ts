// Nodes on a restored or copied database, with a due alarm, two activities, a queued call and two due cron jobs.
import { expect, test } from "bun:test";
import { actor, connect, method } from "../../../../../src/client/node.ts";
import { silentLogger } from "../../../../../src/observe/logger.ts";
import { withMarker } from "../../../../../src/actors/activities/activity-marker.ts";
import {
  activityRowOf,
  endedActivity,
  formatActivity,
} from "../../../../../src/actors/activities/stored-activity.ts";
import {
  ALARM_ROWS,
  formatNamedAlarms,
  NAMED_ALARM_ROWS,
} from "../../../../../src/actors/alarms/stored-alarm.ts";
import { atEnd, temporaryFolder } from "../../../../kit/at-end.ts";
import { cli } from "../../../../kit/cli/cli-kit.ts";
import { INBOX, inboxDatabase } from "../../../../kit/postgres/inbox-database.ts";
import { describeWithPostgres } from "../../../../kit/postgres/rule.ts";
import { PostgresServer } from "../../../../kit/postgres/server.ts";
import { restoreDump } from "../../../../kit/postgres/services.ts";
import { until } from "../../../../kit/wait.ts";
import { SHORT_LEASE, startNode, urlOf } from "../../../node/postgres/kit.ts";
import { lists, outlivingNodes } from "./kit.ts";

const RELEASE = "`hedgerow restore release`";
const ALL_WORK = ["activity", "alarm", "client's job", "done", "library's job", "queued call"];

/** Starts a node whose handlers and jobs add their names to `ran`. */
async function startService(store: string, ran: Set<string>) {
  const onAlarm = () => void ran.add("alarm");
  const actors = { ...lists((item) => item === "queued call" && ran.add(item)), onAlarm };
  const http = { listen: "127.0.0.1:0" };
  const Chat = actor({
    prefix: "chats/",
    initial: {},
    methods: { ping: method([], () => {}) },
    activities: {
      waiting: { run: () => void ran.add("activity") },
      ending: { run() {}, done: () => void ran.add("done") },
    },
  });
  const options = {
    ...SHORT_LEASE,
    shards: 3,
    keyStates: { "lists/": actors },
    actors: [Chat],
    http,
  };
  const { node, log } = await startNode(store, options);
  const url = node.httpUrl as string;
  const client = connect(url, { logger: silentLogger, timeoutMs: 60_000 });
  atEnd(() => client.close());
  node.schedule("library", "@every 1s", () => void ran.add("library's job"));
  client.schedule("client", "@every 1s", () => void ran.add("client's job"));
  const stop = () => client.close().then(() => node.stop());
  const metric = async () =>
    /^hedgerow_restore_hold (\d)$/m.exec(await (await fetch(`${url}/metrics`)).text())?.[1];
  return { node, url, client, log, stop, metric };
}

/** An actor with an activity that waits for its attempt, and one that waits for `done`. */
function activityRows(): { key: string; value: string }[] {
  const started = { life: "a", startedAt: 1, input: "null", at: 1 };
  const activities = [
    { ...started, name: "waiting" },
    endedActivity({ ...started, name: "ending" }, { kind: "result", result: "null" }, 1),
  ];
  const marker = withMarker(null, { life: "a", count: activities.length }) ?? new Map();
  return [
    { key: "chats/1", value: "{}" },
    { key: `${NAMED_ALARM_ROWS}chats/1`, value: formatNamedAlarms(marker) },
    ...activities.map((activity) => ({
      key: activityRowOf({ key: "chats/1", id: crypto.randomUUID() }),
      value: formatActivity(activity),
    })),
  ];
}

/** Leaves the work in a database on which no node runs. */
async function storeWork(server: PostgresServer): Promise<string> {
  const database = await inboxDatabase(server);
  await database.createInbox("lists/");
  const { node } = await startNode(database.url, {
    ...SHORT_LEASE,
    shards: 3,
    statePrefixes: ["chats/", "lists/"],
  });
  await node.put("lists/due", JSON.stringify({ items: [] }));
  await node.put(`${ALARM_ROWS}lists/due`, JSON.stringify({ at: Date.now() - 60_000 }));
  await node.transaction({ put: activityRows() });
  await node.stop();
  await database.queue("lists/queued", '"queued call"');
  await database.owner(`UPDATE ${INBOX} SET queued_at = queued_at - interval '1 minute'`);
  return database.url;
}

async function restore(word: "hold" | "release", store: string): Promise<unknown> {
  const { code, stdout } = await cli(["restore", word, "--store", store, "--json"]);
  expect(code).toBe(0);
  return JSON.parse(stdout);
}

function untilAllRan(ran: Set<string>): Promise<unknown> {
  return until("all work has run", () => Bun.deepEquals([...ran].sort(), ALL_WORK));
}

/** Creates a copy of the database beside it, as for staging. Returns its URL. */
async function copyOf(server: PostgresServer, store: string): Promise<string> {
  const url = new URL(store);
  const name = url.pathname.slice(1);
  await server.sql(
    `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '${name}'`,
  );
  await server.sql(`CREATE DATABASE staging TEMPLATE ${name} OWNER ${name}`);
  url.pathname = "/staging";
  return url.href;
}

describeWithPostgres("the hold after a restore", () => {
  test("on a copy, all nodes hold all work, also after a restart, until one command releases it", async () => {
    const server = await outlivingNodes(PostgresServer.start());
    const store = await copyOf(server, await storeWork(server));
    const ran = new Set<string>();
    await (await startService(store, ran)).stop();
    const [first, second] = await Promise.all([startService(store, ran), startService(store, ran)]);

    // The call would follow the alarm, and a retried error would end as a timeout.
    await expect(first.client.sendToOwner("lists/due", "1")).rejects.toMatchObject({
      code: "no_handler",
      message: expect.stringContaining(RELEASE),
    });
    await first.client.sendToOwner("lists/other", "1");
    const run = await cli(["schedules", "run", "library", "--server", first.url]);
    expect([run.code, run.stderr]).toEqual([1, expect.stringContaining(RELEASE)]);
    await until("the leader names the hold as the cause of the late alarm", async () =>
      (await cli(["alarms", "--server", first.url])).stdout.includes(RELEASE),
    );
    for (const flags of [
      ["--server", second.url],
      ["--store", store],
    ]) {
      const { code, stdout } = await cli(["doctor", ...flags]);
      expect([code, stdout.match(/^FAIL +restore .*restore release/gm)?.length]).toEqual([1, 1]);
    }
    await until("doctor gives the release as the fix for the late call", async () => {
      const { stdout } = await cli(["doctor", "--server", second.url, "--store", store]);
      return /^FAIL +inbox .*restore release/m.test(stdout);
    });
    expect((await cli(["status", "--server", first.url])).stdout).toContain(RELEASE);
    await Bun.sleep(2_500); // both jobs have been due
    expect([await first.metric(), await second.metric(), [...ran]]).toEqual(["1", "1", []]);
    expect(second.log()).toContain(RELEASE);

    expect(await restore("release", store)).toMatchObject({ held: false, changed: true });
    await untilAllRan(ran);
    await until(
      "both nodes have noticed",
      async () => `${await first.metric()}${await second.metric()}` === "00",
    );
    await first.client.sendToOwner("lists/due", "1");
    expect(await (await startService(store, ran)).metric()).toBe("0");
  });

  test("a restored dump is held, and a release before its first node starts is not undone", async () => {
    const original = await outlivingNodes(PostgresServer.start());
    await (await startService(urlOf(original), new Set())).stop();
    const restored = await outlivingNodes(PostgresServer.start());
    const heldAtStart = async () => {
      const service = await startService(urlOf(restored), new Set());
      return await service.metric().finally(service.stop);
    };
    await restoreDump(original, restored);
    expect(await restore("release", urlOf(restored))).toMatchObject({ changed: true });
    expect(await heldAtStart()).toBe("0");
    await restoreDump(original, restored);
    expect(await heldAtStart()).toBe("1");
  });

  test("a restart and a failover hold nothing, and the command holds a copy of the server's files", async () => {
    const primary = await outlivingNodes(PostgresServer.start());
    const store = await storeWork(primary);
    const snapshot = await outlivingNodes(PostgresServer.copy(primary));
    const replica = await outlivingNodes(PostgresServer.replica(primary));
    await replica.promote();
    const ran = new Set<string>();
    await startService(store.replace(primary.host, replica.host), ran);
    await untilAllRan(ran);

    const copy = store.replace(primary.host, snapshot.host);
    expect(await restore("release", copy)).toMatchObject({ changed: false });
    expect(await restore("hold", copy)).toMatchObject({ held: true, changed: true });
    expect(await (await startService(copy, new Set())).metric()).toBe("1");
  });

  test("the command refuses tables on which no cluster has run", async () => {
    const { url } = await inboxDatabase();
    const { code, stderr } = await cli(["restore", "hold", "--store", url]);
    expect([code, stderr]).toEqual([1, expect.stringContaining("no cluster has run on")]);
  });

  test("the command creates no SQLite file", async () => {
    const file = `${await temporaryFolder()}/hedgerow.db`;
    const { code } = await cli(["restore", "release", "--store", `sqlite:${file}`]);
    expect([code, await Bun.file(file).exists()]).toEqual([1, false]);
  });
});
