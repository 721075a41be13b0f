import { expect, test } from "bun:test";
import { atEnd } from "../../../kit/at-end.ts";
import { hasPgBouncer, PgBouncer } from "../../../kit/postgres/pooler.ts";
import { PostgresProxy } from "../../../kit/postgres/proxy.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer, sharedPostgres } from "../../../kit/postgres/server.ts";
import { countBackends, createUser } from "../../../kit/postgres/services.ts";
import { until, untilStill } from "../../../kit/wait.ts";
import { SHORT_LEASE, startLeader, startNode, untilOneCluster, urlOf } from "./kit.ts";
import type { Hedgerow } from "../../../../src/hedgerow.ts";
import { lockRowName } from "../../../../src/lease/row-name.ts";

/** The lease of tests that need renewals. It outlasts a stall of 6 s. */
const LEASE_MS = 12_000;

/** Creates a user in the shared server, and returns the options for tables of its own. */
async function ownTables(user: string) {
  const server = await sharedPostgres();
  await createUser(server, user);
  // Other files count the roles that can read their tables.
  atEnd(() => server.sql(`REVOKE pg_read_all_data, pg_write_all_data FROM ${user}`));
  return { server, options: { lockTable: `${user}_locks`, logTable: `${user}_log` } };
}

/** Makes many calls at once, which would use all connections. */
async function burst(node: Hedgerow): Promise<void> {
  const calls = Array.from({ length: 20 }, (_, i) => [
    node.get(`k${i}`, { limit: 2 }),
    node.put(`k${i}`, "v", { directWrite: true }),
    node
      .lock(`${node.address} ${i}`)
      .tryAcquire()
      .then((held) => held.release()),
  ]);
  await Promise.all(calls.flat());
}

describeWithPostgres("connections to PostgreSQL that end while they are idle", () => {
  for (const how of ["silent", "reset"] as const) {
    test(`when a NAT forgets all connections (${how}), no call fails and no claim is lost`, async () => {
      const { server, options } = await ownTables(`nat_${how}`);
      await using nat = await PostgresProxy.listen(server);
      const { node } = await startLeader(urlOf(nat, `nat_${how}`), { ...options, lease: LEASE_MS });
      const { token } = node;
      const held = await node.lock("job", { leaseMs: LEASE_MS }).acquire();
      const calls = [
        () => node.get("k"),
        () => node.put("k", "v", { fence: held }),
        () => node.put("k", "v", { directWrite: true }),
        () => node.lock("other").tryAcquire(),
        () => node.semaphore("s", 1).tryAcquire(),
      ];
      const leaderRow = lockRowName("hedgerow");
      /** Each loss costs up to a second, so several within one renewal would cost the lease. */
      const untilRenewed = async (name: string, times: number) => {
        const heartbeat = async () => {
          const query = `SELECT heartbeat FROM ${options.lockTable} WHERE name = '${name}'`;
          return Number((await server.sql(query))[0]?.heartbeat);
        };
        const wanted = (await heartbeat()) + times;
        const isLost = () => held.signal.aborted || node.token !== token;
        await until(`${name} is renewed`, async () => isLost() || (await heartbeat()) >= wanted);
      };
      for (const call of calls) {
        await burst(node);
        nat.forget(how);
        await call();
        await untilRenewed(leaderRow, 1);
      }
      await nat.forgetAt(leaderRow, how);
      await untilRenewed(leaderRow, 1);
      nat.forget(how);
      await untilRenewed("job", 2);
      expect([held.heldForMs > 0, node.isLeader, node.token]).toEqual([true, true, token]);
      expect(await countBackends(server, `nat_${how}`)).toBeLessThanOrEqual(10);
    });
  }

  test.skipIf(!hasPgBouncer)(
    "when a NAT forgets the connections to a pooler, no call fails",
    async () => {
      const { server, options } = await ownTables("pooled");
      await using pooler = await PgBouncer.start(server);
      await using nat = await PostgresProxy.listen(pooler);
      const { node } = await startLeader(urlOf(nat), options);
      const held = await node.lock("job").acquire();
      await burst(node);
      nat.forget();
      await node.put("k", "v", { fence: held });
      nat.forget();
      expect(await node.get("k")).toMatchObject([{ value: "v" }]);
      expect([held.signal.aborted, node.isLeader]).toEqual([false, true]);
    },
  );

  test("if the server shows no activity, reads and idle writes still outlast forgotten connections", async () => {
    const { server, options } = await ownTables("blind");
    await server.sql("ALTER ROLE blind SET track_activities = off");
    await using nat = await PostgresProxy.listen(server);
    const { node, log } = await startLeader(urlOf(nat, "blind"), options);
    await node.put("k", "v");
    nat.forget();
    expect(await node.get("k")).toMatchObject([{ value: "v" }]);
    await untilStill(() => nat.sent.length, 400); // a busy connection is not checked
    nat.forget();
    await node.put("k", "v", { directWrite: true, noAppend: true });
    await until("it warns", () => log().includes("abandoned statements may stay at the server"));
  });

  test("no call fails when the server ends idle sessions at the moment of the next call", async () => {
    const { server, options } = await ownTables("impatient");
    await server.sql("ALTER ROLE impatient SET idle_session_timeout = 100");
    const { node } = await startLeader(urlOf(server, "impatient"), options);
    for (let pauseMs = 90; pauseMs < 110; pauseMs++) {
      Bun.sleepSync(pauseMs); // the node does not see the end of its connections
      await (await node.lock("job").tryAcquire()).release();
    }
  });
});

describeWithPostgres("connections to PostgreSQL that fall silent under load", () => {
  /** Texts of the statements that start or check a connection, or that ask the server about others. */
  const POOL_STATEMENT =
    /pg_is_in_recovery|plan_cache_mode|END\) AS timeline\0|pg_stat_activity|pg_terminate_backend/;

  test("if each new connection falls silent at its first ordinary statement, the node writes again afterwards", async () => {
    const { server, options } = await ownTables("silenced");
    await using nat = await PostgresProxy.listen(server);
    const { node } = await startLeader(`${urlOf(nat, "silenced")}?pool_size=2`, options);
    await burst(node);
    let silenced = 0;
    nat.forget();
    nat.forgetsAt = (sent) => {
      const isOrdinary = sent.includes("/* hedgerow:") && !POOL_STATEMENT.test(sent);
      if (isOrdinary) silenced++;
      return isOrdinary;
    };
    const load: Promise<unknown>[] = [];
    await until("the node has replaced its connections several times", async () => {
      const key = `k${load.length}`;
      const calls = [
        node.get(key, { limit: 2 }),
        node.put(key, "v"),
        node.put(key, "v", { directWrite: true }),
        node.lock(key).tryAcquire(),
        node.locks(),
        node.ready(),
      ];
      load.push(Promise.allSettled(calls));
      await Bun.sleep(100);
      return silenced > 12;
    });
    nat.forgetsAt = null;
    nat.resetClients();
    const put = () =>
      node.put("afterwards", "v").then(
        () => true,
        () => false,
      );
    await until("a put succeeds", put);
    await node.stop();
    await Promise.all(load);
  });
});

test.each(["1", "11", "2.5", "", "many"])("pool_size=%s is refused", async (size) => {
  const started = startNode(`postgres://127.0.0.1:1/postgres?pool_size=${size}`);
  await expect(started).rejects.toThrow("pool_size must be a number from 2 to 10");
});

describeWithPostgres("the number of connections to PostgreSQL", () => {
  test("seconds after a burst, a node has at most two connections", async () => {
    const { server, options } = await ownTables("bursting");
    const { node } = await startLeader(urlOf(server, "bursting"), options);
    // A pool does not grow just after a stall of this process.
    await until("the pool grows", async () => {
      await burst(node);
      return (await countBackends(server, "bursting")) > 2;
    });
    expect(await countBackends(server, "bursting")).toBeLessThanOrEqual(10);
    await until("two are left", async () => (await countBackends(server, "bursting")) <= 2);
  });

  test("a busy connection is not checked before its next write", async () => {
    const { server, options } = await ownTables("busy");
    await using proxy = await PostgresProxy.listen(server, "drop"); // behind a pooler, each statement's text is sent
    const { node } = await startLeader(urlOf(proxy, "busy"), options);
    const put = () => node.put("k", "v", { noAppend: true }); // other puts need no check
    for (let i = 0; i < 50; i++) await put();
    expect(proxy.sent.filter((chunk) => chunk.includes("END) AS timeline\0")).length).toBeLessThan(
      10,
    );
    const before = await untilStill(() => proxy.sent.length, 400); // background work also uses the connection
    await put();
    expect(proxy.sent.slice(before).join()).toContain("END) AS timeline\0");
  });

  test("at the user's connection limit, nodes work with the connections that they have", async () => {
    const { server, options } = await ownTables("limited");
    const url = `${urlOf(server, "limited")}?pool_size=10`; // without it, the nodes would not try
    const { node: leader, log } = await startLeader(url, options);
    const { node: other } = await startNode(url, options);
    await untilOneCluster(leader, other);
    const { token } = leader;
    await server.sql("ALTER ROLE limited CONNECTION LIMIT 1");
    await until("the leader is refused", async () => {
      await Promise.all([burst(leader), burst(other)]);
      return log().includes("no further connection: calls wait for the open ones");
    });
    expect([leader.isLeader, leader.token]).toEqual([true, token]);
  });

  test.each([
    ["", 10],
    ["?pool_size=3", 3],
  ])(
    "while the synchronous replica is away, abandoned writes count towards the size (%p)",
    async (query, size) => {
      await using server = await PostgresServer.start();
      await createUser(server, "waiting");
      const { node } = await startLeader(urlOf(server, "waiting") + query, SHORT_LEASE);
      const setReplicas = async (names: string) => {
        await server.sql(`ALTER SYSTEM SET synchronous_standby_names = '${names}'`);
        await server.sql("SELECT pg_reload_conf()");
      };
      const put = (key: string) =>
        node.put(key, "v", { directWrite: true, timeoutMs: 150 }).then(
          () => true,
          () => false,
        );
      await setReplicas("away");
      const waiting = "SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
      await until("a renewal waits", async () => (await server.sql(waiting)).length > 0);
      for (let i = 0; i < 20; i++) {
        expect(await put(`k${i}`)).toBe(false);
        expect(await countBackends(server, "waiting")).toBeLessThanOrEqual(size);
      }
      expect(await node.get("other")).toEqual([]);
      await setReplicas("");
      await until("a put succeeds", () => put("k"));
    },
  );

  test("with pool_size=2, reads that wait for a table's lock delay no renewal, and end with their callers", async () => {
    const { server, options } = await ownTables("small");
    const { node } = await startLeader(`${urlOf(server, "small")}?pool_size=2`, {
      ...options,
      lease: LEASE_MS,
    });
    const held = await node.lock("job", { leaseMs: LEASE_MS }).acquire();
    const blocker = server
      .sql("DO $$BEGIN LOCK small_log; PERFORM pg_sleep(60); END$$")
      .catch(() => {});
    const sleeper = "FROM pg_stat_activity WHERE wait_event = 'PgSleep'";
    await until(
      "the table is locked",
      async () => (await server.sql(`SELECT ${sleeper}`)).length > 0,
    );
    const reads = ["a", "b", "c"].map((key) => node.get(key, { limit: 2, timeoutMs: LEASE_MS }));
    expect((await Promise.allSettled(reads)).map(({ status }) => status)).not.toContain(
      "fulfilled",
    );
    expect([held.heldForMs > 0, node.isLeader]).toEqual([true, true]);
    const blocked =
      "SELECT FROM pg_stat_activity WHERE usename = 'small' AND wait_event_type = 'Lock'";
    await until("no backend waits", async () => (await server.sql(blocked)).length === 0);
    await server.sql(`SELECT pg_cancel_backend(pid) ${sleeper}`);
    await blocker;
  });
});
