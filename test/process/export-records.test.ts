// An export and an import with the pauses of schedules, and with queued calls.
import { expect, setDefaultTimeout, test } from "bun:test";
import { actor, Integer, method, queuedCall } from "../../src/index.ts";
import { cli } from "../kit/cli/cli-kit.ts";
import { INBOX, inboxDatabase } from "../kit/postgres/inbox-database.ts";
import { findPostgres } from "../kit/postgres/server.ts";
import { describeUnless } from "../kit/root.ts";
import { until } from "../kit/wait.ts";
import { startStateNode } from "../unit/cli/transfer/transfer-kit.ts";
import { startNode } from "../unit/node/postgres/kit.ts";

setDefaultTimeout(120_000);

const JOB = "reports/daily";
const EVERY_SECOND = "@every 1s";

/** An export of a cluster whose job has run, and is paused. */
async function exportPausedJob(): Promise<string> {
  const { node, run } = await startStateNode([]);
  node.schedule(JOB, EVERY_SECOND, () => {});
  await until("the job has run", async () => (await node.schedules())[0]?.lastSuccess);
  await node.pauseSchedule(JOB);
  expect((await run(["export", "--prefix", "flags/"])).stdout).toContain('"version":1');
  const { stdout, stderr } = await run(["export"]);
  expect(stderr).toBe("exported 1 key, 1 pause\n");
  return stdout;
}

test("a paused job stays paused in the new cluster, and a second import does not undo its resumption", async () => {
  const file = await exportPausedJob();
  const { node, run } = await startStateNode([]);
  expect((await run(["import", "--dry-run"], file)).stdout).toContain("1 pause: 1 created");
  expect(await node.schedules()).toEqual([]);
  expect((await run(["import"], file)).stdout).toBe("1 key: 1 created\n1 pause: 1 created\n");
  expect((await run(["import", "--dry-run"], file)).stdout).toContain("1 pause: 1 unchanged");

  let runs = 0;
  node.schedule(JOB, EVERY_SECOND, () => void runs++);
  await until("a time is handled", async () => (await node.runs(JOB)).length > 0);
  expect([runs, (await node.runs(JOB))[0]?.outcome]).toEqual([0, "skipped"]);
  await node.resumeSchedule(JOB);
  await until("the job runs", () => runs > 0);

  const again = await run(["import", "--json"], file);
  expect(JSON.parse(again.stdout).pauses).toEqual({ created: 0, unchanged: 0, kept: 1 });
  expect((await node.schedules())[0]?.pausedAt).toBeNull();
  await run(["import", "--replace"], file);
  expect((await node.schedules())[0]?.pausedAt).toBeInstanceOf(Date);
});

const Account = actor({
  prefix: "subs/",
  initial: { paid: [] as number[] },
  methods: { pay: method([Integer], ({ paid }, _step, cents) => void paid.push(cents)) },
});

/** A node on a new database with an inbox. Without `serves`, its queued calls wait. */
async function startWithInbox(serves: boolean) {
  const database = await inboxDatabase();
  await database.createInbox("subs/");
  const actors = serves ? { actors: [Account] } : { statePrefixes: ["subs/"] };
  const { node } = await startNode(database.url, { http: "127.0.0.1:0", shards: 3, ...actors });
  const run = (argv: readonly string[], stdin = "") =>
    cli([...argv, "--server", node.httpUrl as string], {}, Buffer.from(stdin));
  const paidBy = async (id: string) => (await node.actor(Account, id).state()).paid;
  return { database, node, run, paidBy };
}

/** More calls than one batch of an import has. */
const PAYMENTS = Array.from({ length: 510 }, (_, i) => i + 1);

describeUnless(findPostgres() === null ? "there is no PostgreSQL" : null, "queued calls", () => {
  test("queued calls move in their order and run once, or the import writes nothing", async () => {
    const old = await startWithInbox(false);
    await old.node.put("subs/ann", '{"paid":[0]}');
    await old.database
      .owner(`SELECT hedgerow.queue('subs/ann', format('{"method":"pay","args":[%s]}', n))
      FROM generate_series(1, ${PAYMENTS.length}) AS n`);
    const pay = (id: string) => old.database.queue(...queuedCall(Account, id).pay(1));
    const [stopped, rejected] = [await pay("stopped"), await pay("rejected")];
    await pay("other");
    await old.database
      .owner(`UPDATE ${INBOX} SET stopped = true, attempts = 3, unended = 0, error = 'crashed' WHERE id = '${stopped}';
      UPDATE ${INBOX} SET rejected = true, error = 'too_low', ended_at = now() WHERE id = '${rejected}'`);
    const { stdout: file, stderr } = await old.run(["export"]);
    expect(stderr).toBe("exported 1 key, 512 queued calls\n");
    expect((await old.run(["import"], file)).stdout).toContain("512 queued calls: 512 unchanged");

    const sqlite = await startStateNode(["subs/"]);
    for (const flags of [[], ["--dry-run"]]) {
      const refused = await sqlite.run(["import", ...flags], file);
      expect(refused.code).not.toBe(0);
      expect(refused.stderr).toMatch(/nothing was written.*--inbox.*--skip-invalid/);
    }
    expect(await sqlite.node.get("subs/ann")).toEqual([]);
    expect((await sqlite.run(["import", "--skip-invalid"], file)).stdout).toBe(
      "1 key: 1 created\n512 queued calls: 512 invalid\n",
    );

    const { node, run, database, paidBy } = await startWithInbox(true);
    const damaged = await run(["import"], file.replace(stopped, "no-uuid"));
    expect([damaged.code, await node.get("subs/ann")]).toEqual([2, []]);
    await node.actor(Account, "other").pay(7);
    // An import that was interrupted after the first call.
    const [header, state, first] = file.split("\n");
    await run(["import"], [header, state, first, '{"end":true,"count":2}'].join("\n"));
    await until("the first call has run", async () => (await paidBy("ann")).length === 2);
    await Promise.all([run(["import"], file), run(["import"], file)]);
    await until("only the stopped call is left", async () => (await database.rows()).length === 1);

    const again = await run(["import"], (await old.run(["export"])).stdout);
    expect(again.stdout).toContain("512 queued calls: 511 unchanged, 1 kept");
    expect(again.stderr).toContain('"subs/other" has another state');
    expect(await database.rows()).toMatchObject([{ id: stopped, stopped: true, error: "crashed" }]);
    expect([await paidBy("ann"), await paidBy("other")]).toEqual([[0, ...PAYMENTS], [7]]);
  });
});
