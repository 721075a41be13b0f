// Queued calls, from a service's transaction to the actors of the library.
import { expect, mock, spyOn, test } from "bun:test";
import { Rejected } from "../../../../../src/errors.ts";
import { AttemptRunner } from "../../../../../src/actors/alarms/attempts/attempt-runner.ts";
import { create } from "@bufbuild/protobuf";
import { OwnedInboxService } from "../../../../../src/gen/hedgerow/v1/inbox_pb.ts";
import { silentLogger } from "../../../../../src/observe/logger.ts";
import type { PeerRoute } from "../../../../../src/rpc/port.ts";
import { againIn, type CallResult } from "../../../../../src/actors/inbox/call-rules.ts";
import { NodeInbox } from "../../../../../src/actors/inbox/node-inbox.ts";
import { KeyRunner } from "../../../../../src/actors/inbox/key-runner.ts";
import { QueuedAttempts } from "../../../../../src/actors/inbox/queued-attempts.ts";
import { PostgresInbox } from "../../../../../src/store/postgres/inbox/postgres-inbox.ts";
import { INBOX, inboxDatabase } from "../../../../kit/postgres/inbox-database.ts";
import { hasPgBouncer, PgBouncer } from "../../../../kit/postgres/pooler.ts";
import { describeWithPostgres } from "../../../../kit/postgres/rule.ts";
import { atEnd } from "../../../../kit/at-end.ts";
import { until } from "../../../../kit/wait.ts";
import { startNode, untilOneCluster } from "../../../node/postgres/kit.ts";
import { gate, lists, listsDatabase, range } from "./kit.ts";

/** Delays each update of a call's row until the test ends. */
function slowDownUpdates(): void {
  const { update } = PostgresInbox.prototype;
  const slowed = spyOn(PostgresInbox.prototype, "update").mockImplementation(async function (
    this: PostgresInbox,
    ...row
  ) {
    await Bun.sleep(300);
    return await update.apply(this, row);
  });
  atEnd(() => slowed.mockRestore());
}

describeWithPostgres("queued calls", () => {
  test("calls take effect once and in order while owners join and leave", async () => {
    const { start, service, drained, itemsOf } = await listsDatabase();
    await service(
      "SELECT hedgerow.queue('lists/' || n % 10, (n / 10)::text) FROM generate_series(0, 399) AS n",
    );
    const first = await start(() => Bun.sleep(20));
    await untilOneCluster(first, await start(), await start());
    await first.stop();
    await drained();
    for (const n of range(10)) expect(await itemsOf(`lists/${n}`)).toEqual(range(40));
  });

  test("a late commit is found, a rollback never runs, and neither delays another call", async () => {
    const { start, connect, queue, drained, itemsOf } = await listsDatabase();
    await start();
    const [late, undone] = [connect(), connect()];
    for (const session of [late, undone]) await session("BEGIN");
    await queue("lists/a", "2", late);
    await queue("lists/a", "0", undone);
    await queue("lists/a", "1");
    await queue("lists/a", "3", late);
    await drained();
    await undone("ROLLBACK");
    await late("COMMIT");
    await drained();
    expect(await itemsOf("lists/a")).toEqual([1, 2, 3]);
  });

  test("odd keys and messages reach their actors unchanged", async () => {
    const { start, queue, drained } = await listsDatabase();
    const keys = ["lists/\u0001\u0001", 'lists/{"é\\,😀'];
    for (const key of keys) await queue(key, String.raw`"\u0000é"`);
    const seen: Record<string, unknown> = {};
    await start((item, { key }) => (seen[key] = item));
    await drained();
    expect(seen).toEqual(Object.fromEntries(keys.map((key) => [key, "\0é"])));
  });

  test("an alarm that a call sets fires on any owner, and before the next call if it is due", async () => {
    const { start, queue, itemsOf } = await listsDatabase();
    const startOne = () => start((_, step) => step.setAlarmAt(new Date(Date.now() - 10)));
    await untilOneCluster(await startOne(), await startOne());
    const keys = range(12).map((n) => `lists/${n}`);
    for (const key of keys) for (const item of ["1", "2"]) await queue(key, item);
    for (const key of keys) {
      await until(async () => (await itemsOf(key))?.length === 4);
      expect(await itemsOf(key)).toEqual([1, "alarm", 2, "alarm"]);
    }
  });

  test("a rejection is kept for a week, and the key's next calls go on", async () => {
    const { start, owner, queue, drained, rows, itemsOf } = await listsDatabase();
    await owner(`INSERT INTO ${INBOX} (key, message, rejected, ended_at)
      SELECT 'lists/a', days, true, now() - days * interval '1 day' FROM unnest('{6, 8}'::int[]) AS days`);
    for (const item of ["1", "2", "3"]) await queue("lists/a", item);
    await start((item) => {
      if (item === 1) throw new Rejected("closed", "come back later");
      return item === 2 && "skip";
    });
    await drained();
    await until(async () => (await rows()).length === 2);
    expect(await rows()).toMatchObject([
      { message: "6" },
      { rejected: true, error: "closed: come back later" },
    ]);
    expect(await itemsOf("lists/a")).toEqual([3]);
  });

  test("a rejection is a warning in the library's log", async () => {
    const { url, queue, drained } = await listsDatabase();
    await queue("lists/a", "1");
    const warn = mock();
    const keyStates = { "lists/": lists(() => Promise.reject(new Rejected("closed", "later"))) };
    await startNode(url, { shards: 7, keyStates, logger: { ...silentLogger, warn } });
    await drained();
    const fields = expect.objectContaining({ key: "lists/a", code: "closed", text: "later" });
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("rejected"), fields);
  });

  test("a call whose method is unknown waits for a rollout without using an attempt", async () => {
    const { start, queue, drained, rowWith, rows, itemsOf } = await listsDatabase();
    let refusals = 0;
    const old = await start((item) => {
      if (item === 1) throw new Rejected("hedgerow.unknown_method", String(++refusals));
    });
    for (const item of ["1", "2"]) await queue("lists/a", item);
    await until(() => refusals > 3);
    await old.stop();
    expect((await rowWith("error")).error).toStartWith("hedgerow.unknown_method");
    expect(await rows()).toMatchObject([{ attempts: 0, unended: 0 }, { error: null }]);
    await start();
    await drained();
    expect(await itemsOf("lists/a")).toEqual([1, 2]);
  });

  test("a call to a state of a newer version waits without using an attempt", async () => {
    const { start, queue, rowWith } = await listsDatabase();
    await (await start()).put("lists/a", '{"items":[],"__hedgerow_version":2}');
    await queue("lists/a", "1");
    expect(await rowWith("error")).toMatchObject({
      attempts: 0,
      unended: 0,
      error: expect.stringContaining("version 2"),
    });
  });

  test("a failing call backs off for up to ten minutes, holds only its key, and runs again after its tenth attempt", async () => {
    const { start, owner, queue, drained, rowWith, itemsOf } = await listsDatabase();
    const attempts: number[] = [];
    await start((item, { attempt }) => {
      if (item === 1 && !attempts.includes(10) && attempts.push(attempt))
        throw new Error("no card");
    });
    for (const item of ["1", "2"]) await queue("lists/a", item);
    expect(await rowWith("attempts")).toMatchObject({ error: "no card", due_at: expect.any(Date) });
    await owner(
      `UPDATE ${INBOX} SET attempts = 9, unended = 0, due_at = NULL, xid = DEFAULT WHERE message = '1'`,
    );
    const [row] = await until(async () => {
      const found =
        await owner(`SELECT stopped, error, extract(epoch FROM due_at - now())::int AS pause
        FROM ${INBOX} WHERE attempts = 10`);
      return found.length > 0 ? found : null;
    });
    expect(row).toMatchObject({ stopped: false, error: "no card" });
    expect(row?.pause).toBeWithin(400, 601);
    await queue("lists/b", "3");
    await until(() => itemsOf("lists/b"));
    expect(await itemsOf("lists/a")).toBeUndefined();
    await owner(`UPDATE ${INBOX} SET due_at = now(), xid = DEFAULT`);
    await drained();
    expect(await itemsOf("lists/a")).toEqual([1, 2]);
  });

  test("a handler that exceeds its timeout uses an attempt, and its late result is dropped", async () => {
    const { start, queue, drained, rowWith, itemsOf } = await listsDatabase();
    const { run } = AttemptRunner.prototype;
    const shortened = spyOn(AttemptRunner.prototype, "run").mockImplementationOnce(function (
      this: AttemptRunner,
      attempt,
      ...rest
    ) {
      return run.bind(this)({ ...attempt, timeoutMs: 500 }, ...rest);
    });
    atEnd(() => shortened.mockRestore());
    const { opened, open } = gate();
    await start(() => opened);
    await queue("lists/a", "1");
    expect((await rowWith("attempts")).error).toContain("has not ended within 500 ms");
    open();
    await drained();
    expect(await itemsOf("lists/a")).toEqual([1]);
  });

  test("a step that the database refuses for good uses an attempt, and its error names the fix", async () => {
    const { start, owner, queue, rowWith } = await listsDatabase();
    await owner(`REVOKE DELETE ON ${INBOX} FROM CURRENT_USER`);
    await queue("lists/a", "1");
    await start();
    expect((await rowWith("attempts")).error).toContain("`hedgerow schema inbox` again");
  });

  test.each(["ACCESS EXCLUSIVE", "SHARE"])(
    "a lock of the inbox in %s mode stops no put, and the calls go on afterwards",
    async (mode) => {
      const { url, start, service, superuser, drained, itemsOf } = await listsDatabase();
      const { opened, open } = gate();
      let runs = 0;
      await service(
        "SELECT hedgerow.queue('lists/' || n % 5, (n / 5)::text) FROM generate_series(0, 14) AS n",
      );
      const node = await start(() => ++runs && opened, `${url}&pool_size=2`);
      await until(() => runs === 5);
      await superuser(`BEGIN; LOCK ${INBOX} IN ${mode} MODE`);
      open();
      for (const n of range(20)) {
        await Bun.sleep(100);
        await node.put("other", `${n}`, { timeoutMs: 8_000, directWrite: n % 2 === 0 });
      }
      await superuser("ROLLBACK");
      await drained();
      for (const n of range(5)) expect(await itemsOf(`lists/${n}`)).toEqual(range(3));
    },
  );

  test("after two crashes calls run one at a time, and after a third a call stops", async () => {
    const { start, owner, rows, rowWith } = await listsDatabase();
    await owner(`INSERT INTO ${INBOX} (key, message, unended)
      SELECT 'lists/' || n, n, CASE n WHEN 0 THEN 3 ELSE 2 END FROM generate_series(0, 20) AS n`);
    const storedAsThird: number[] = [];
    await start(async () => {
      storedAsThird.push(
        (await owner(`SELECT FROM ${INBOX} WHERE unended = 3 AND message <> '0'`)).length,
      );
    });
    await until(async () => (await rows()).length === 1);
    expect(storedAsThird).toEqual(Array(20).fill(1));
    expect(await rowWith("stopped")).toMatchObject({
      key: "lists/0",
      error: expect.stringContaining("without a result"),
    });
  });

  test("a call that is discarded while its handler runs has no effect, and the others in its commit have", async () => {
    const { start, owner, queue, drained, itemsOf } = await listsDatabase();
    const { opened, open } = gate();
    let runs = 0;
    await start(() => ++runs && opened);
    const discarded = await queue("lists/a", "1");
    await queue("lists/a", "2");
    await queue("lists/b", "3");
    await until(() => runs === 2);
    await owner(`DELETE FROM ${INBOX} WHERE id = '${discarded}'`);
    open();
    await drained();
    expect([await itemsOf("lists/a"), await itemsOf("lists/b"), runs]).toEqual([[2], [3], 3]);
  });

  test("an owner calls no handler for a request that is invalid, too early or repeated", async () => {
    const { start, queue } = await listsDatabase();
    const [first, second] = [await queue("lists/a", "1"), await queue("lists/a", "2")];
    const third = await queue("lists/a", "3");
    const silenced = spyOn(KeyRunner.prototype, "add").mockReturnValue();
    const routes = spyOn(NodeInbox, "routes");
    for (const spy of [silenced, routes]) atEnd(() => spy.mockRestore());
    const seen: unknown[] = [];
    await start((item) => seen.push(item));
    await until("the node owns the key", () => silenced.mock.calls.length > 0);
    const [route] = (routes.mock.results.at(-1) as { value: PeerRoute[] }).value;
    const { input } = OwnedInboxService.method.runQueuedCall;
    const request = async (key: string, id: string, previousId = ""): Promise<CallResult> => {
      const message = create(input, { key, id, previousId });
      try {
        return (await route?.handle(message, { timeoutMs: 60_000 })) as CallResult;
      } catch (error) {
        expect(error).toMatchObject({ code: "invalid_argument" });
        return againIn(0);
      }
    };
    await request("lists/a", second, first);
    for (const key of ["lists/b", "other/a", ""]) await request(key, second);
    const results = await Promise.all(
      ["no UUID", first, first].map((id) => request("lists/a", id)),
    );
    expect(results.map(({ isDone }) => isDone)).toEqual([false, true, false]);
    // The owner remembers that it has deleted the first call. That says nothing about the second.
    await request("lists/a", third, second);
    expect(seen).toEqual([1]);
  });

  test("a step on a state that a put has replaced runs again, and a put by its own handler uses an attempt", async () => {
    const { start, queue, drained, rowWith, itemsOf } = await listsDatabase();
    const node = await start((item, step) => item === 3 && step.node.put(step.key, '{"items":[]}'));
    await node.sendToOwner("lists/a", "0");
    await node.put("lists/a", '{"items":[1]}');
    await queue("lists/a", "2");
    await drained();
    expect(await itemsOf("lists/a")).toEqual([1, 2]);
    await queue("lists/a", "3");
    expect((await rowWith("attempts")).error).toContain("was written directly");
  });

  test("an erasure removes the key's calls, no delivery revives the actor, and a later call does", async () => {
    const { start, service, queue, drained, rows, itemsOf } = await listsDatabase();
    const node = await start((item) => {
      if (item === 0) throw new Rejected("no");
    });
    await service("SELECT hedgerow.queue('lists/a', n::text) FROM generate_series(0, 5000) AS n");
    await until(() => itemsOf("lists/a"));
    await node.eraseActor("lists/a");
    expect(await rows()).toEqual([]);
    await queue("lists/a", "-1");
    await drained();
    expect(await itemsOf("lists/a")).toEqual([-1]);
  });

  test("64 hung keys, one of them with 20,000 calls, stop no other key, and a stop uses none of their attempts", async () => {
    const { start, owner, queue, itemsOf } = await listsDatabase();
    const { opened } = gate();
    let hung = 0;
    const node = await start((item) => item === 0 && ++hung && opened);
    await owner(
      `INSERT INTO ${INBOX} (key, message) SELECT 'lists/' || least(n, 64), 0 FROM generate_series(1, 20063) AS n`,
    );
    await until(() => hung === 64);
    await queue("lists/other", "1");
    await until(() => itemsOf("lists/other"));
    await node.stop();
    expect(await owner(`SELECT key FROM ${INBOX} WHERE attempts + unended > 0`)).toEqual([]);
  });

  test("a lone node's stop waits until a slow database has taken back its attempts", async () => {
    const { start, queue, rows } = await listsDatabase();
    const { opened } = gate();
    let hung = 0;
    const node = await start(() => ++hung && opened);
    await queue("lists/a", "1");
    await until(() => hung === 1);
    slowDownUpdates();
    await node.stop();
    expect(await rows()).toMatchObject([{ attempts: 0, unended: 0 }]);
  });

  test("a node records no attempt for a key that it has released while it read the call", async () => {
    const { start, queue } = await listsDatabase();
    const { opened, open } = gate();
    const { read } = PostgresInbox.prototype;
    const { runsEnded } = QueuedAttempts.prototype;
    const reads = spyOn(PostgresInbox.prototype, "read").mockImplementation(async function (
      this: PostgresInbox,
      id,
    ) {
      await opened;
      return await read.call(this, id);
    });
    // A stop calls this after it has released its keys.
    const waits = spyOn(QueuedAttempts.prototype, "runsEnded").mockImplementation(function (
      this: QueuedAttempts,
    ) {
      open();
      return runsEnded.call(this);
    });
    const updates = spyOn(PostgresInbox.prototype, "update");
    for (const spy of [reads, waits, updates]) atEnd(() => spy.mockRestore());
    const node = await start(() => {});
    await queue("lists/a", "1");
    await until(() => reads.mock.calls.length > 0);
    await node.stop();
    expect(updates).not.toHaveBeenCalled();
  });

  test("a lone node's stop also waits for the undo of a timed-out attempt that its service has refused", async () => {
    const { start, queue, rows, rowWith } = await listsDatabase();
    const refusal = Promise.withResolvers<boolean>();
    const timedOut = spyOn(AttemptRunner.prototype, "run").mockResolvedValueOnce({
      end: { kind: "failed", error: "timed out on purpose" },
      wasRefused: refusal.promise,
    });
    atEnd(() => timedOut.mockRestore());
    const node = await start();
    await queue("lists/a", "1");
    await rowWith("attempts");
    slowDownUpdates();
    refusal.resolve(true);
    await node.stop();
    expect(await rows()).toMatchObject([{ attempts: 0, unended: 0 }]);
  });

  for (const isPooled of [false, true])
    test.skipIf(isPooled && !hasPgBouncer).each(["rights on the tables", "an assumed role"])(
      `a login with %s drains the inbox${isPooled ? " through PgBouncer" : ""}`,
      async (way) => {
        const database = await inboxDatabase();
        const { server, name, superuser, urlOf } = database;
        const login = `${name}_pod`;
        await superuser(
          way === "an assumed role"
            ? `CREATE ROLE ${login} LOGIN NOINHERIT IN ROLE ${name}; ALTER ROLE ${login} SET role = ${name}`
            : `CREATE ROLE ${login} LOGIN; GRANT USAGE ON SCHEMA hedgerow TO ${login};
              GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA hedgerow TO ${login}`,
        );
        const { start, queue, drained, rows, itemsOf } = await listsDatabase(database);
        const pooler = isPooled
          ? await PgBouncer.start(server, { database: name, users: [login] })
          : null;
        atEnd(() => pooler?.[Symbol.asyncDispose]());
        const hook = (item: unknown) =>
          item === 1 ? Promise.reject(new Rejected("no")) : item === 2 && "skip";
        const node = await start(hook, `${urlOf(login, pooler?.host)}?schema=hedgerow`);
        for (const item of ["1", "2", "3"]) await queue("lists/a", item);
        await drained();
        expect(await itemsOf("lists/a")).toEqual([3]);
        await node.eraseActor("lists/a");
        expect(await rows()).toEqual([]);
      },
    );
});
