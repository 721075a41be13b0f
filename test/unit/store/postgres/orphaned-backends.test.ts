import { expect, test } from "bun:test";
import { SQL } from "bun";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { ConnectionLane } from "../../../../src/store/postgres/connection/connection-lane.ts";
import { ConnectionPool } from "../../../../src/store/postgres/connection/connection-pool.ts";
import { fixedBudget } from "../../../../src/store/postgres/connection/pool-size.ts";
import { connectorOf } from "../../../../src/store/postgres/open.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { PostgresProxy, type UnknownParameters } from "../../../kit/postgres/proxy.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../../kit/postgres/server.ts";
import { failureOf, until, untilStill } from "../../../kit/wait.ts";

const FIRST_STATEMENT = "pg_is_in_recovery";
const LAST_STATEMENT_OF_START = "plan_cache_mode";
const INSPECTION = "pg_stat_activity";

/** Opens a pool of a new user behind a NAT, with one connection. */
async function poolBehindNat(user: string, unknown: UnknownParameters = "pass") {
  const server = await sharedPostgres();
  await server.sql(`CREATE ROLE ${user} LOGIN`);
  const nat = await PostgresProxy.listen(server, unknown);
  atEnd(() => nat[Symbol.asyncDispose]());
  const url = `postgres://${user}@${nat.host}/postgres?connect_timeout=2`;
  const connector = connectorOf({ url, lockTable: "none", logTable: "", runtime: systemRuntime() });
  const pool = new ConnectionPool(connector, fixedBudget(10));
  atEnd(() => pool.close());
  const lane = new ConnectionLane(pool, "reads");
  const read = () => lane.read("read", { timeoutMs: 20_000 }, "SELECT 1");
  await read();
  /** Number of the backends whose connections the NAT has forgotten. */
  const countOrphans = async () => {
    const query = `SELECT FROM pg_stat_activity WHERE client_port = ANY ('{${nat.forgottenPorts}}') AND usename = $1`;
    return (await server.sql(query, [user])).length;
  };
  const untilNoOrphan = () => until("no orphan is left", async () => (await countOrphans()) === 0);
  const connect = async () => {
    const connection = await connector.connect(pool.closed);
    atEnd(() => connection.close());
    return connection;
  };
  return { server, nat, lane, connect, read, countOrphans, untilNoOrphan };
}

describeWithPostgres("backends whose connections a NAT has forgotten", () => {
  test("if an idle connection is closed unnoticed, its backend ends after the next loss", async () => {
    const { nat, connect, read, countOrphans, untilNoOrphan } = await poolBehindNat("orphan_idle");
    const idle = await connect();
    nat.forget();
    idle.close();
    expect(await countOrphans()).toBeGreaterThanOrEqual(2);
    await read();
    await untilNoOrphan();
  });

  test("if only the node gets the reset of an idle connection, its backend ends", async () => {
    const { nat, connect, read, untilNoOrphan } = await poolBehindNat("orphan_one_sided");
    const idle = await connect();
    nat.resetClients();
    await until("the reset arrives", () => !idle.isOpen);
    await read();
    await untilNoOrphan();
  });

  test.each([
    ["inspection", "silent", INSPECTION],
    ["inspection", "reset", INSPECTION],
    ["start", "silent", FIRST_STATEMENT],
    ["start", "reset", LAST_STATEMENT_OF_START],
  ] as const)("if a connection is lost in its %s (%s), its backend ends", async (at, how, text) => {
    const { nat, read, untilNoOrphan } = await poolBehindNat(`orphan_${at}_${how}`);
    nat.forget(how);
    await Promise.all([nat.forgetAt(text, how), read()]);
    await untilNoOrphan();
  });

  test("after a reset during a start, the server counts as no pooler, and other backends stay", async () => {
    const { server, nat, connect, read, untilNoOrphan } = await poolBehindNat("orphan_beside");
    await using otherProgram = new SQL(`postgres://orphan_beside@${server.host}/postgres`, {
      max: 1,
      connection: { application_name: "other program" },
    });
    await otherProgram.connect();
    const [, open] = await Promise.all([nat.forgetAt(FIRST_STATEMENT, "reset"), connect()]);
    expect(open.isPooled).toBe(false);
    await read();
    await untilNoOrphan();
    await open.check();
    const other = "SELECT query FROM pg_stat_activity WHERE application_name = 'other program'";
    expect(await server.sql(other)).toEqual([{ query: "" }]);
  });

  test("a busy backend of a closed connection stays, until a sweep finds it idle", async () => {
    const { server, nat, connect, read, countOrphans, untilNoOrphan } =
      await poolBehindNat("orphan_busy");
    const busy = await connect();
    const failure = failureOf(busy.runScript("SELECT pg_sleep(60)"));
    const sleeper =
      "FROM pg_stat_activity WHERE usename = 'orphan_busy' AND wait_event = 'PgSleep'";
    const isSleeping = async () => (await server.sql(`SELECT ${sleeper}`)).length === 1;
    await until("the backend sleeps", isSleeping);
    nat.forget();
    busy.close();
    await failure;
    await read();
    await until("one orphan is left", async () => (await countOrphans()) === 1);
    expect(await isSleeping()).toBe(true);
    await server.sql(`SELECT pg_cancel_backend(pid) ${sleeper}`);
    nat.forget();
    await read();
    await untilNoOrphan();
  });

  test("while an abandoned statement keeps running at the server, other orphans end", async () => {
    const { server, nat, lane, connect, read, countOrphans } =
      await poolBehindNat("orphan_abandoned");
    const failure = failureOf(lane.read("sleep", { timeoutMs: 2_000 }, "SELECT pg_sleep(60)"));
    const sleeper =
      "FROM pg_stat_activity WHERE usename = 'orphan_abandoned' AND wait_event = 'PgSleep'";
    atEnd(() => server.sql(`SELECT pg_terminate_backend(pid) ${sleeper}`));
    const isSleeping = async () => (await server.sql(`SELECT ${sleeper}`)).length === 1;
    await until("the backend sleeps", isSleeping);
    nat.forget();
    await failure;
    await Bun.sleep(1_000); // an inspection closes the statement's connection
    await connect();
    nat.resetClients();
    await read();
    await until("one orphan is left", async () => (await countOrphans()) === 1);
    expect(await isSleeping()).toBe(true);
  });

  test("behind a pooler, a backend that cannot send its response to a closed connection ends", async () => {
    const { server, nat, lane } = await poolBehindNat("orphan_sending", "drop");
    const sender =
      "SELECT FROM pg_stat_activity WHERE usename = 'orphan_sending' AND wait_event = 'ClientWrite'";
    const isSending = async () => (await server.sql(sender)).length === 1;
    const caller = new AbortController();
    const options = { timeoutMs: 60_000, signal: caller.signal };
    const large = "SELECT repeat('x', 100000) FROM generate_series(1, 10000)";
    nat.stopReading();
    const failure = failureOf(lane.read("read", options, large));
    await until("the backend waits for the pooler", isSending);
    caller.abort();
    await failure;
    nat.resetClients();
    const backend =
      "SELECT FROM pg_stat_activity WHERE usename = 'orphan_sending' AND query ~ 'repeat'";
    await until("the backend ends", async () => (await server.sql(backend)).length === 0);
  });

  test("behind a pooler, which may reuse them, idle backends stay", async () => {
    const { nat, connect, read } = await poolBehindNat("orphan_pooled", "drop");
    (await connect()).close();
    nat.forget();
    await read();
    await untilStill(() => nat.sent.length, 600);
    expect(nat.sent.join()).toContain(INSPECTION);
    expect(nat.sent.join()).not.toContain("pg_terminate_backend");
  });
});
