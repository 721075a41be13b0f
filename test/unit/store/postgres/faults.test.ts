import { expect, test } from "bun:test";
import type { Fence } from "../../../../src/store/ports.ts";
import { append, commitOf } from "../../../kit/append.ts";
import { expectCode } from "../../../kit/errors.ts";
import { entry, type FullStore, takeFence } from "../../../contract/world.ts";
import { LONG } from "../../../kit/long.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer } from "../../../kit/postgres/server.ts";
import { until } from "../../../kit/wait.ts";
import { stallFreeClock } from "../../../kit/manual-clock.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { openPostgres } from "../../../../src/store/postgres/open.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { openTables } from "./kit.ts";

/** Number of promotions under load. */
const PROMOTIONS = LONG ? 4 : 1;

function put({ log }: FullStore, key: string, id: string, timeoutMs = 60_000) {
  return log.commit(commitOf([entry(key, id, `value ${id}`)]), null, { timeoutMs });
}

async function ids({ log }: FullStore, key: string): Promise<string[]> {
  return (await log.read(key, -1)).map(({ id }) => id).toReversed();
}

describeWithPostgres("PostgreSQL that fails", () => {
  test("calls outlast a restart of the server, and claims stay", async () => {
    await using server = await PostgresServer.start();
    const store = await openTables("fault", server);
    const claim = await takeFence(store, "leader");
    await put(store, "k", "1");
    await server.stop();
    await expectCode(store.ping({ timeoutMs: 200 }), "unavailable");
    const [reading, writing] = [
      store.log.read("k", -1, { timeoutMs: 60_000 }),
      put(store, "k", "2"),
    ];
    await server.restart();
    expect(await reading).toBeArray();
    await writing;
    expect(await ids(store, "k")).toEqual(["1", "2"]);
    expect(await store.lock.renew(claim.name, claim.token)).toBe("renewed");
  });

  test("calls of a silent server end at their timeouts: reads did nothing, the outcome of writes is open", async () => {
    await using server = await PostgresServer.start();
    // After a stall the store would check its connection first, and not send the write.
    const runtime = { ...systemRuntime(), clock: stallFreeClock() };
    const tables = { lockTable: "fault_locks", logTable: "fault_log" };
    const store = (await openPostgres({ ...tables, url: server.url, runtime })) as FullStore;
    atEnd(() => store.close());
    await put(store, "k", "1");
    await store.log.read("k", 0);
    server.pause();

    const written = expectCode(put(store, "k", "2", 300), "outcome_unknown");
    await new Promise(setImmediate); // the first call gets an open connection
    await Promise.all([
      written,
      expectCode(store.ping({ timeoutMs: 300 }), "unavailable"),
      expectCode(store.log.read("k", 0, { timeoutMs: 300 }), "unavailable"),
    ]).finally(() => server.resume());

    await put(store, "k", "2");
    expect(await ids(store, "k")).toEqual(["1", "2"]);
  });

  test(
    "a promotion under load loses and repeats no acknowledged write, and ends all claims",
    async () => {
      for (let round = 0; round < PROMOTIONS; round++) await promoteUnderLoad();
    },
    PROMOTIONS * 120_000,
  );
});

/** Kills the primary during writes, promotes its synchronous replica, and continues the writes. */
async function promoteUnderLoad(): Promise<void> {
  await using primary = await PostgresServer.start();
  await using replica = await PostgresServer.replica(primary);
  await primary.sql("ALTER SYSTEM SET synchronous_standby_names = 'replica'");
  await primary.sql("SELECT pg_reload_conf()");
  const store = await openTables("fault", primary, replica);
  const claim = await takeFence(store, "leader");
  const released = await takeFence(store, "released");
  await store.lock.release(released.name, released.token);
  const acknowledged = new Map<string, string[]>();
  let isOver = false;
  const write = async (key: string) => {
    const written: string[] = [];
    acknowledged.set(key, written);
    for (let n = 0; !isOver; n++) {
      // Repeats a put until it is acknowledged, like the leader's committer.
      for (;;) {
        const outcome = await put(store, key, `${n}`, 1_000).catch(() => null);
        if (outcome?.kind === "committed") break;
        if (outcome === null) continue;
        expect(outcome.kind).toBe("refused"); // an earlier attempt has written the id
        if (await store.log.commit(commitOf([]), null).catch(() => null)) break;
      }
      written.push(`${n}`);
    }
  };
  const writers = ["a", "b", "c", "d"].map(write);
  const counts = () => [...acknowledged.values()].map(({ length }) => length);
  const untilMoreWrites = () => {
    const before = counts();
    return until("each writer has further writes", () =>
      counts().every((count, i) => count >= (before[i] as number) + 20),
    );
  };
  await untilMoreWrites();
  await primary.stop();
  await replica.promote();
  await untilMoreWrites().finally(() => (isOver = true));
  await Promise.all(writers);
  for (const [key, written] of acknowledged) expect(await ids(store, key)).toEqual(written);
  const { name, token } = claim;
  await expectCode(append(store.log, [entry("k", "1", "v")], claim), "fenced");
  expect(await store.lock.renew(name, token)).toBe("lost");
  await expectWatched(store, claim);
  // An asynchronous replica may lack a later holder.
  await expectWatched(store, released);
}

/** Expects that a contender can take a lock only after a watch of 100 ms. */
async function expectWatched(store: FullStore, { name, token }: Fence): Promise<void> {
  const takeOver = () => takeFence(store, name, { expectedToken: token, minAgeMs: 100 });
  await expect(takeOver()).rejects.toThrow(`"token":${token}`);
  await Bun.sleep(110);
  expect((await takeOver()).token).toBeGreaterThan(token);
}
