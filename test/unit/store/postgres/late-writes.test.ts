import { describe, expect, test } from "bun:test";
import { memoryNetwork } from "../../../../src/peers/memory-network.ts";
import { append, commitOf } from "../../../kit/append.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { expectCode } from "../../../kit/errors.ts";
import { entry, type FullStore, takeFence, WRITER } from "../../../contract/world.ts";
import { start } from "../../../kit/started.ts";
import { LateRelay } from "../../../kit/postgres/late-relay.ts";
import { hasPgBouncer, PgBouncer } from "../../../kit/postgres/pooler.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer, sharedPostgres } from "../../../kit/postgres/server.ts";
import { until } from "../../../kit/wait.ts";
import { openTables } from "./kit.ts";

/** Runs a call whose statement with the text "withheld" is withheld, until the call has ended with an unknown outcome. */
type Abandon = (call: () => Promise<unknown>) => Promise<void>;

const permit = { owner: "a", holder: WRITER, incarnation: 1, grant: "withheld", detached: false };
const permits = { semaphore: "s", limit: 1, release: [], acquire: [] };
const takeover = { writer: WRITER, leaseMs: 2_000, minAgeMs: 0 };

/** Each case abandons a write, and then makes the calls after which the write must not take effect. */
const CASES: Record<string, (store: FullStore, abandon: Abandon) => Promise<unknown>> = {
  async "a noAppend put, after its repetition and a newer put"(store, abandon) {
    const fence = await takeFence(store, "leader");
    const older = () => append(store.log, [entry("k", "-", "withheld")], fence);
    await abandon(older);
    await older();
    await append(store.log, [entry("k", "-", "newer")], fence);
  },
  async "a direct put, after its repetition was trimmed"({ log }, abandon) {
    const older = () => append(log, [entry("k", "1", "withheld")]);
    await abandon(older);
    await older();
    await append(log, [entry("k", "2", "newer")]);
    expect(await log.trim([{ key: "k", before: Number.MAX_SAFE_INTEGER }], 1, 10, null)).toBe(1);
  },
  async "a conditional put, after its repetition was refused"({ log }, abandon) {
    const expected = [{ key: "k", id: "-" }];
    const conditional = () =>
      log.commit(commitOf([entry("k", "2", "withheld")], { expected }), null);
    await append(log, [entry("k", "1", "v")]);
    await abandon(conditional);
    expect(await conditional()).toEqual({ kind: "refused" });
    await append(log, [entry("k", "-", "v")]);
  },
  async "a put, after a lookup that lacked it"({ log }, abandon) {
    await abandon(() => append(log, [entry("k", "1", "withheld")]));
    const { newest } = await log.lookUp({ keys: ["k"], ids: [], locks: [] });
    expect(newest).toEqual([null]);
  },
  async "a takeover, after the lock was reported as taken and then released"(store, abandon) {
    const { name, token } = await takeFence(store, "withheld");
    await abandon(() => store.lock.acquire({ ...takeover, name, expectedToken: token }));
    expect((await store.lock.read(name))?.token).toBe(token);
    await store.lock.release(name, token);
  },
  async "a renewal, after a later one"(store, abandon) {
    const { name, token } = await takeFence(store, "withheld");
    await abandon(() => store.lock.renew(name, token));
    expect(await store.lock.renew(name, token)).toBe("renewed");
  },
  async "a permit, after a read that lacked it"({ semaphores }, abandon) {
    await abandon(() => semaphores.change([{ ...permits, acquire: [permit] }], null));
    expect((await semaphores.read("s")).permits).toEqual([]);
  },
  async "the opening of a session, after its close"(store, abandon) {
    const shards = store.shards("c");
    await abandon(() => shards.open({ id: "withheld", info: "" }, null));
    await shards.close("withheld");
  },
  async "the renewal of a session, after one with newer data"(store, abandon) {
    const shards = store.shards("c");
    await shards.open({ id: "s", info: "" }, null);
    await abandon(() => shards.heartbeat({ id: "s", info: "withheld" }));
    await shards.heartbeat({ id: "s", info: "leaving" });
  },
  async "the take of a shard, after a renewal of its session"(store, abandon) {
    const shards = store.shards("c");
    await shards.open({ id: "withheld", info: "" }, null);
    await abandon(() => shards.take("withheld", [{ shard: 1, token: 0 }]));
    await shards.heartbeat({ id: "withheld", info: "" });
  },
  async "the change of a setting, after its repetition was undone"({ settings }, abandon) {
    await settings.change("s", null, "a");
    await abandon(() => settings.change("s", "a", "withheld"));
    await settings.change("s", "a", "withheld");
    await settings.change("s", "withheld", "a");
  },
};

async function relayTo(target: { readonly host: string }): Promise<LateRelay> {
  const relay = await LateRelay.listen(target.host);
  atEnd(() => relay[Symbol.asyncDispose]());
  return relay;
}

let tables = 0;

describeWithPostgres("an abandoned statement that reaches PostgreSQL late", () => {
  for (const way of ["direct", "through PgBouncer"]) {
    describe.skipIf(way !== "direct" && !hasPgBouncer)(way, () => {
      test.each(Object.entries(CASES))("changes nothing: %s", async (_, run) => {
        const server = await sharedPostgres();
        await using pooler = way === "direct" ? null : await PgBouncer.start(server);
        const relay = await relayTo(pooler ?? server);
        const name = `late${++tables}`;
        await run(await openTables(name, relay), async (call) => {
          relay.withhold("withheld");
          const abandoned = expectCode(call(), "outcome_unknown");
          await until("the statement is withheld", () => relay.isWithholding);
          relay.breakWithheld();
          await abandoned;
        });
        const readRows = () =>
          Promise.all(
            ["locks", "log"].map((table) => server.sql(`TABLE ${name}_${table} ORDER BY 1, 2`)),
          );
        const before = await readRows();
        const response = await relay.deliver();
        expect(await readRows()).toEqual(before);
        expect(response).toContain("an abandoned write was refused");
      });
    });
  }

  test("does not replace a newer value that a node has acknowledged", async () => {
    const relay = await relayTo(await sharedPostgres());
    const node = await start({
      store: `postgres://postgres@${relay.host}/postgres`,
      lockTable: "late_node_locks",
      logTable: "late_node_log",
      network: memoryNetwork(),
      address: "a:1",
    });
    await node.put("k", "first", { noAppend: true });
    relay.withhold("older");
    await node.put("k", "older", { noAppend: true });
    await node.put("k", "newer", { noAppend: true });
    await relay.deliver();
    expect(await node.get("k")).toMatchObject([{ value: "newer" }]);
  });

  test("a constraint that fails like the guard is reported, and not repeated", async () => {
    const server = await sharedPostgres();
    const { log } = await openTables("numbers", server);
    await server.sql("ALTER TABLE numbers_log ADD CHECK (value::int > 0)");
    await expectCode(
      log.commit(commitOf([entry("k", "1", "no number")]), null, { timeoutMs: 5_000 }),
      "store_failed",
    );
  });

  test("a process whose generation was deleted goes on writing, and old generations are deleted", async () => {
    const server = await sharedPostgres();
    const first = await openTables("swept", server);
    await append(first.log, [entry("k", "1", "v")]);
    await server.sql("UPDATE swept_locks_last SET token = token - 25 * 3600e6");
    await append((await openTables("swept", server)).log, [entry("k", "2", "v")]);
    expect(await server.sql("TABLE swept_locks_last")).toHaveLength(1);
    await append(first.log, [entry("k", "3", "v")]);
  });
});

describeWithPostgres("a commit that no synchronous replica has confirmed", () => {
  test("is not acknowledged by its repetition, until the replica has it", async () => {
    await using primary = await PostgresServer.start();
    await using replica = await PostgresServer.replica(primary);
    await primary.sql("ALTER SYSTEM SET synchronous_standby_names = '*'");
    await primary.sql("SELECT pg_reload_conf()");
    const count = async (rows: string) => (await primary.sql(`SELECT FROM ${rows}`)).length;
    await until(
      "the replica is synchronous",
      async () => (await count("pg_stat_replication WHERE sync_state = 'sync'")) > 0,
    );
    const [first, second] = [
      await openTables("w3", primary),
      await openTables("w3", primary, replica),
    ];
    const put = ({ log }: FullStore, id: string, timeoutMs = 20_000) =>
      log.commit(commitOf([entry("k", id, "v")]), null, { timeoutMs });
    await put(first, "1");
    await put(second, "2");
    await replica.stop();
    const waiting = expectCode(put(first, "3"), "outcome_unknown");
    await until(
      "the commit waits",
      async () => (await count("pg_stat_activity WHERE wait_event = 'SyncRep'")) > 0,
    );
    await primary.stop("SIGINT");
    await waiting;
    await primary.restart();
    expect(await second.log.read("k", 0)).toMatchObject([{ id: "3" }]); // PostgreSQL's own limit
    // The log acknowledges a repetition after a commit without rows.
    const confirm = (timeoutMs: number) => second.log.commit(commitOf([]), null, { timeoutMs });
    await expect(confirm(1_000)).rejects.toMatchObject({
      code: expect.stringMatching(/^(outcome_unknown|unavailable)$/),
    });
    await replica.restart();
    expect(await confirm(20_000)).toMatchObject({ kind: "committed" });
    await primary.stop();
    await replica.promote();
    expect(await replica.sql("SELECT FROM w3_log WHERE id = '3'")).toHaveLength(1);
  });
});
