import { SQL } from "bun";
import { expect, test } from "bun:test";
import { append, commitOf } from "../../../kit/append.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { TcpProxy } from "../../../kit/tcp-proxy.ts";
import { expectCode } from "../../../kit/errors.ts";
import { entry } from "../../../contract/world.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { type PostgresServer, sharedPostgres } from "../../../kit/postgres/server.ts";
import { until } from "../../../kit/wait.ts";
import { openTables } from "./kit.ts";

/** Opens the table `NAME_log` of the shared server through a relay, and writes the first version of a key. */
async function openLog(name: string) {
  const server = await sharedPostgres();
  const relay = await TcpProxy.before(server.host);
  atEnd(() => relay[Symbol.asyncDispose]());
  const { log } = await openTables(name, relay);
  await append(log, [entry("k", "1", "v")]);
  return { server, relay, log };
}

/** Runs `statement` in a transaction that blocks others until the returned function commits it. */
async function hold(server: PostgresServer, statement: string): Promise<() => Promise<void>> {
  const client = new SQL(server.url, { max: 1, tls: false });
  await client.unsafe(`BEGIN; ${statement}`).simple();
  return async () => {
    await client.unsafe("COMMIT").simple();
    await client.close();
  };
}

/** Waits until `count` other statements wait for a lock. `table` occurs near their start. */
function blocked(server: PostgresServer, table: string, count: number): Promise<unknown> {
  const query = `SELECT count(*)::int AS count FROM pg_stat_activity
    WHERE wait_event_type = 'Lock' AND query LIKE '%"${table}"%' AND pid <> pg_backend_pid()`;
  return until(`${count} wait`, async () => (await server.sql(query))[0]?.count === count);
}

describeWithPostgres("a commit on PostgreSQL that fails half-way", () => {
  test("a lost response to a commit leaves the outcome unknown, and a repetition finds the entry", async () => {
    const { server, relay, log } = await openLog("lost_answers");
    const pass = relay.holdBack();
    const lost = expectCode(append(log, [entry("k", "2", "v")]), "outcome_unknown");
    const written = "SELECT timestamp::text FROM lost_answers_log WHERE id = '2'";
    await until("it is committed", async () => (await server.sql(written)).length === 1);
    relay.breakAll();
    await lost;
    pass();
    const [row] = await server.sql(written);
    expect(await log.commit(commitOf([entry("k", "2", "v")]), null)).toEqual({ kind: "refused" });
    const { versions } = await log.lookUp({ keys: [], ids: [{ key: "k", id: "2" }], locks: [] });
    expect(versions).toMatchObject([{ timestamp: Number(row?.timestamp) }]);
    expect(await log.read("k", -1)).toMatchObject([{ id: "2" }, { id: "1" }]);
  });

  test("a broken connection before the commit leaves the outcome unknown, and writes nothing", async () => {
    const { server, relay, log } = await openLog("lost_commits");
    const commit = await hold(server, "LOCK lost_commits_locks_last IN EXCLUSIVE MODE");
    const lost = expectCode(append(log, [entry("k", "2", "v")]), "outcome_unknown");
    await blocked(server, "lost_commits_locks", 1);
    relay.breakAll();
    await lost;
    await blocked(server, "lost_commits_locks", 0); // the server has ended the statement
    await commit();
    expect(await log.read("k", -1)).toMatchObject([{ id: "1" }]);
  });

  test("delays no lookup that ignores abandoned commits", async () => {
    const { server, relay, log } = await openLog("ignored_commits");
    const commit = await hold(server, "LOCK ignored_commits_locks_last IN EXCLUSIVE MODE");
    const lost = expectCode(append(log, [entry("k", "2", "v")]), "outcome_unknown");
    await blocked(server, "ignored_commits_locks", 1);
    relay.breakAll();
    await lost;
    const lookup = { keys: ["k"], ids: [], locks: [] };
    const { newest } = await log.lookUp(lookup, { ignoresAbandonedCommits: true });
    expect(newest).toMatchObject([{ id: "1" }]);
    await commit();
  });

  test("without a connection nothing is written", async () => {
    const { relay, log } = await openLog("unsent");
    await relay[Symbol.asyncDispose]();
    await Bun.sleep(50); // until the client notices
    const unsent = log.commit(commitOf([entry("k", "2", "v")]), null, { timeoutMs: 200 });
    await expectCode(unsent, "unavailable");
  });
});
