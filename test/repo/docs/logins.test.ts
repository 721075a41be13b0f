// Runs all that depends on who the nodes are, for each way to log in. CI runs the assumed role, and the extended suite all.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import type { Finding } from "../../../src/observe/finding.ts";
import { entry, type FullStore } from "../../contract/world.ts";
import { append, commitOf } from "../../kit/append.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { ANY_PORTS } from "../../kit/cli/serve-kit.ts";
import { LONG } from "../../kit/long.ts";
import { LateRelay } from "../../kit/postgres/late-relay.ts";
import { hasPgBouncer } from "../../kit/postgres/pooler.ts";
import { releasedTables } from "../../kit/postgres/released-tables.ts";
import { findPostgres } from "../../kit/postgres/server.ts";
import { failureOf, lookedAtLater, until } from "../../kit/wait.ts";
import { startNode, untilOneCluster } from "../../unit/node/postgres/kit.ts";
import { openAt, openMigrated } from "../../unit/store/postgres/released-kit.ts";
import {
  assumesRole,
  BACKEND_GRANT,
  hasLoginPerPod,
  LOGIN_ROWS,
  type LoginRow,
  setUpLogins,
  TABLE_GRANTS,
} from "./login-table.ts";
import { setUpShop, SHOP_NAMES } from "./restored-calls.ts";
import { blockWith, runCommands } from "./shell.ts";

setDefaultTimeout(180_000);

const RUNBOOK = "docs/operate/runbook.md";
const PATIENT = { timeoutMs: 30_000 };
/** A put that needs no leader. */
const DIRECT = { ...PATIENT, directWrite: true };
const STALLED = "state = 'active' AND wait_event = 'ClientRead'";
const AWAITS_REPLICA = "wait_event = 'SyncRep'";
const MISSING_REPLICA = "FAIL replicas: commits wait for a synchronous one that does not answer";

/** The failures and warnings of `doctor`, without those that the server has no replicas and the nodes no HTTP. */
async function complaintsOfDoctor(url: string): Promise<string[]> {
  const { stdout } = await cli(["doctor", "--store", url, ...ANY_PORTS, "--json"]);
  return (JSON.parse(stdout) as Finding[])
    .filter(
      ({ ok, says }) =>
        !ok || /^warning: (?!cannot confirm synchronous|no node was checked)/.test(says),
    )
    .map(({ ok, check, says }) => `${ok ? "" : "FAIL "}${check}: ${says}`);
}

async function applySchema(url: string): Promise<void> {
  expect(await cli(["schema", "apply", "--store", url])).toMatchObject({ code: 0 });
}

/** A database with the tables, and with all that the manual asks for the row. */
async function readyDatabase(row: LoginRow, { grantsBackends = hasLoginPerPod(row) } = {}) {
  const database = await setUpLogins(row);
  const { admin, server, podUrl, ownerUrl } = database;
  await applySchema(row.owner === "hedgerow" ? podUrl(0) : ownerUrl);
  if (row.owner !== "hedgerow") await admin(TABLE_GRANTS);
  if (grantsBackends) await admin(BACKEND_GRANT);
  const backends = async (condition: string) =>
    (await server.sql(`SELECT pid FROM pg_stat_activity WHERE ${condition}`)).map(({ pid }) => pid);

  /** Cuts the first pod off just before the commit of a put. Its backend keeps the lock of the log table. */
  const cutOffWriter = async () => {
    const relay = await LateRelay.listen(database.host);
    atEnd(() => relay[Symbol.asyncDispose]());
    const store = await openAt(podUrl(0, relay.host));
    await append(store.log, [entry("cut", "1", "v")]);
    relay.cutBeforeSync("never committed");
    const lost = failureOf(append(store.log, [entry("cut", "2", "never committed")]));
    await until("the relay cuts the put", () => relay.isWithholding);
    await store.close(); // a node that still reaches the server would end its own backend
    await lost;
    const holder = `${STALLED} AND pid IN (SELECT pid FROM pg_locks WHERE locktype = 'advisory')`;
    return until("the backend waits", async () => (await backends(holder))[0]);
  };
  return { ...database, backends, cutOffWriter };
}

const lacksPrograms = findPostgres() === null || !hasPgBouncer;
const rows = LOGIN_ROWS.filter((row) => LONG || (assumesRole(row) && !hasLoginPerPod(row)));

describe.skipIf(lacksPrograms).each(rows)("nodes log in with $name", (row) => {
  const mayChangeTables = row.owner === "hedgerow";

  test("the first start gives one cluster, and doctor names only what the manual asks for", async () => {
    const { admin, podUrl, ownerUrl } = await setUpLogins(row);
    if (!mayChangeTables) {
      const expectNamed = async (fix: string) => {
        expect(String(await failureOf(startNode(podUrl(0))))).toContain(fix);
        expect(await complaintsOfDoctor(podUrl(0))).toEqual([expect.stringContaining(fix)]);
      };
      await expectNamed("hedgerow schema apply");
      await applySchema(ownerUrl);
      await expectNamed("GRANT USAGE ON SCHEMA hedgerow TO hedgerow");
      await admin(TABLE_GRANTS);
    }
    expect(await complaintsOfDoctor(podUrl(0))).toEqual([]);
    const pods = await Promise.all([startNode(podUrl(0)), startNode(podUrl(1))]);
    await untilOneCluster(...pods.map(({ node }) => node));
    for (const { node } of pods) await node.put("k", "v", PATIENT);
    if (hasLoginPerPod(row)) {
      expect(await complaintsOfDoctor(podUrl(0))).toEqual([expect.stringContaining(BACKEND_GRANT)]);
      expect((await startNode(podUrl(1))).log()).toContain(BACKEND_GRANT);
      await admin(BACKEND_GRANT);
    }
    expect(await complaintsOfDoctor(podUrl(0))).toEqual([]);
    expect((await startNode(podUrl(1))).log()).not.toMatch(/GRANT|can read/);
  });

  test("the tables of 0.1.0 are migrated, by the owner if the nodes may not", async () => {
    const { admin, podUrl, ownerUrl } = await setUpLogins(row);
    await admin(
      `SET ROLE ${row.owner}; SET search_path = hedgerow; ${releasedTables("locktable", "logtable")}`,
    );
    if (!mayChangeTables) await admin(TABLE_GRANTS);
    if (hasLoginPerPod(row)) await admin(BACKEND_GRANT);
    const warnings: string[] = [];
    if (!mayChangeTables) {
      const fix = "run hedgerow schema apply as the tables' owner";
      await expect(startNode(podUrl(0))).rejects.toThrow(fix);
      expect(await complaintsOfDoctor(podUrl(0))).toEqual([expect.stringContaining(fix)]);
      await applySchema(ownerUrl);
    }
    const stores = await Promise.all(
      ([0, 1] as const).map((pod) => openMigrated(podUrl(pod), warnings)),
    );
    for (const [pod, { log }] of stores.entries()) await append(log, [entry("k", `${pod}`, "v")]);
    if (mayChangeTables) expect(warnings).toEqual([]);
    expect(await complaintsOfDoctor(podUrl(0))).toEqual([]);
  });

  test("if a node is cut off within a put, another node ends its backend and writes on", async () => {
    const { podUrl, backends, cutOffWriter } = await readyDatabase(row);
    const { node, log } = await startNode(podUrl(1));
    await node.put("k", "before", PATIENT);
    const stalled = await cutOffWriter();
    await node.put("k", "after", PATIENT);
    await until("the backend ends", async () => (await backends(`pid = ${stalled}`)).length === 0);
    expect(await node.get("cut")).toMatchObject([{ value: "v" }]);
    expect(log()).not.toMatch(/track_activities|GRANT/);
  });

  if (hasLoginPerPod(row)) {
    test("without the grant a cut-off node stops the writes, until the grant of the log and doctor is run", async () => {
      const { admin, podUrl, cutOffWriter } = await readyDatabase(row, { grantsBackends: false });
      const { node, log } = await startNode(podUrl(1));
      await node.put("k", "before", PATIENT);
      const stalled = await cutOffWriter();
      const [put] = lookedAtLater([node.put("k", "after", { timeoutMs: 60_000 })]);
      await until("the node warns", () => log().includes(`{"backend":${stalled}`));
      expect(log()).toMatch(
        new RegExp(`writes wait for a node of another login.*${BACKEND_GRANT}`),
      );
      const complaints = (await complaintsOfDoctor(podUrl(1))).join("\n");
      expect(complaints).toContain(BACKEND_GRANT);
      expect(complaints).toContain(`FAIL locks: the transaction of backend ${stalled} `);
      expect(await node.get("k")).toMatchObject([{ value: "before" }]);
      await admin(BACKEND_GRANT);
      await put;
    });
  }

  test("without the synchronous replica doctor names it, and no node ends the commit that waits", async () => {
    const { server, podUrl, backends } = await readyDatabase(row);
    const [first, second] = [await openAt(podUrl(0)), await openAt(podUrl(1))];
    for (const [pod, { log }] of [first, second].entries())
      await append(log, [entry("k", `${pod}`, "v")]);
    const awaitReplicas = async (names: string) => {
      await server.sql(`ALTER SYSTEM SET synchronous_standby_names = '${names}'`);
      await server.sql("SELECT pg_reload_conf()");
    };
    await awaitReplicas("away");
    const isNamed = [expect.stringContaining(MISSING_REPLICA)];
    expect(await complaintsOfDoctor(podUrl(1))).toEqual(isNamed);
    expect(await backends(AWAITS_REPLICA)).toEqual([]);

    const commit = ({ log }: FullStore, key: string) =>
      log.commit(commitOf([entry(key, "2", "v")]), null, { timeoutMs: 120_000 });
    const [waiting] = lookedAtLater([commit(first, "k")]);
    const pid = await until("the commit waits", async () => (await backends(AWAITS_REPLICA))[0]);
    const [blocked] = lookedAtLater([commit(second, "other")]);
    expect(await complaintsOfDoctor(podUrl(1))).toEqual(isNamed);
    expect(await backends(AWAITS_REPLICA)).toEqual([pid]);
    await awaitReplicas("");
    expect(await Promise.all([waiting, blocked])).toMatchObject([
      { kind: "committed" },
      { kind: "committed" },
    ]);
  });

  test.each([
    ["the database", "dropdb"],
    ["the schema", "DROP SCHEMA IF"],
  ])(
    "the runbook keeps the nodes out, and restores %s with its views and queued calls",
    async (_, variant) => {
      const { admin, server, env, podUrl, backends } = await readyDatabase(row);
      await admin("CREATE ROLE reports LOGIN");
      const folder = await temporaryFolder();
      const run = (commands: string) =>
        runCommands(commands, folder, { ...env, HEDGEROW_STORE: podUrl(0) });
      const before = await openAt(podUrl(0));
      await before.identity();
      await append(before.log, [entry("subscriptions/ada", "1", "{}")]);
      const shop = await setUpShop(run);
      await shop.order("ada", "add", 1);
      await shop.order("bob", "addLater", 2);
      await run(blockWith("docs/operate/postgres.md", "pg_dump"));
      await shop.order("ada", "add", 3);
      expect(await shop.deliver(podUrl(0), "older")).toMatchObject({ ada: [1, 3], bob: [] });
      for (const id of [4, 5]) await shop.order("bob", "add", id);
      await append(before.log, [entry("subscriptions/late", "1", "{}")]);

      const [login] = row.logins;
      const ofLogin = { "ROLE hedgerow": `ROLE ${login}`, "'hedgerow'": `'${login}'` };
      const ofNodes = "application_name = 'hedgerow'";
      if (hasLoginPerPod(row)) await before.close();
      else {
        if (assumesRole(row)) await admin(`GRANT ${login} TO CURRENT_USER`);
        await run(blockWith(RUNBOOK, "NOLOGIN", ofLogin));
        await until(async () => (await backends(`usename = '${login}'`)).length === 0);
        await failureOf(before.ping({ timeoutMs: 500 }));
        await before.close();
      }
      // The runbook asks to disconnect the other users, including a pooler.
      await server.sql(
        `SELECT pg_terminate_backend(pid, 30000) FROM pg_stat_activity WHERE ${ofNodes}`,
      );
      const ofOwner = { "AUTHORIZATION hedgerow": `AUTHORIZATION ${row.owner}` };
      const isWhole = variant === "dropdb";
      if (!isWhole) {
        await run(blockWith(RUNBOOK, "SET SCHEMA saved"));
        // A caller that was not stopped fails, and so commits no row without its call.
        await expect(shop.order("ada", "add", 0)).rejects.toThrow("does not exist");
      }
      await run(blockWith(RUNBOOK, variant, ofOwner));
      if (!mayChangeTables && !isWhole) await admin("GRANT USAGE ON SCHEMA hedgerow TO hedgerow");
      if (!hasLoginPerPod(row))
        await run(blockWith(RUNBOOK, "sleep 90", { ...ofLogin, "sleep 90": "true" }));
      await run(blockWith(RUNBOOK, "hedgerow schema view"));
      if (!isWhole) await run(blockWith(RUNBOOK, "hedgerow schema inbox", SHOP_NAMES));
      await run(blockWith(RUNBOOK, "hedgerow restore release"));

      await shop.order("bob", "add", 6);
      // Order 3 was queued and delivered after the backup. The runbook says that a restore of the schema loses its call.
      expect(await shop.deliver(podUrl(1), "newer")).toEqual(
        isWhole
          ? { table: [1, 2, 6], ada: [1], bob: [2, 6] }
          : { table: [1, 2, 3, 4, 5, 6], ada: [1], bob: [2, 4, 5, 6] },
      );

      const report =
        "psql my_database -U reports -Atc 'SELECT count(*) FROM hedgerow.subscriptions'";
      expect(await run(report)).toBe("1\n");
      const { node } = await startNode(podUrl(1));
      await node.put("k", "v", DIRECT);
      expect(await node.get("subscriptions/ada")).toMatchObject([{ value: "{}" }]);
      expect(await complaintsOfDoctor(podUrl(1))).toEqual([]);
    },
  );
});
