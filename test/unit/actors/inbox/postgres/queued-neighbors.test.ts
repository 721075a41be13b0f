// A queued call waits only for its own actor. ../drainer.test.ts has the times, on a simulated clock.
import { expect, spyOn, test } from "bun:test";
import { RelayError } from "../../../../../src/messaging/relay-error.ts";
import { HedgerowError, Rejected } from "../../../../../src/errors.ts";
import { PeerClients } from "../../../../../src/peers/peer-clients.ts";
import { atEnd } from "../../../../kit/at-end.ts";
import { PostgresInbox } from "../../../../../src/store/postgres/inbox/postgres-inbox.ts";
import { INBOX, inboxDatabase } from "../../../../kit/postgres/inbox-database.ts";
import { describeWithPostgres } from "../../../../kit/postgres/rule.ts";
import { PostgresServer } from "../../../../kit/postgres/server.ts";
import { until } from "../../../../kit/wait.ts";
import { SHORT_LEASE, startNode, untilOneCluster } from "../../../node/postgres/kit.ts";
import { gate, lists, listsDatabase, range } from "./kit.ts";

/** Queues one call with the message 0 for each of these many keys, in one transaction. */
const backfillOf = (keys: number): string =>
  `SELECT hedgerow.queue('lists/' || n, '0') FROM generate_series(1, ${keys}) AS n`;

describeWithPostgres("queued calls beside others", () => {
  test("three owners run more slow handlers at once than one may", async () => {
    const { start, service } = await listsDatabase();
    const { opened } = gate();
    let running = 0;
    const startOne = () => start(() => ++running && opened);
    const nodes = [await startOne(), await startOne(), await startOne()];
    await untilOneCluster(...nodes);
    await service(backfillOf(2_000));
    await until("over 300 handlers run", () => running > 300, 20_000);
  });

  test("a new call runs while a backfill's handlers hang", async () => {
    const { start, service, queue, itemsOf } = await listsDatabase();
    const { opened } = gate();
    let running = 0;
    await start((item) => item === 0 && ++running && opened);
    await service(backfillOf(1_000));
    await until(() => running > 100);
    await queue("lists/new", "1");
    await until("the new call has run", () => itemsOf("lists/new"), 20_000);
  });

  test("while the drainer and an owner cannot reach each other, the calls of both run", async () => {
    const { start, service, drained } = await listsDatabase();
    const { unary } = PeerClients.prototype;
    const cut = spyOn(PeerClients.prototype, "unary").mockImplementation(function (
      this: PeerClients,
      ...call
    ) {
      return call[1].name.includes("Queued") ? new Promise(() => {}) : unary.apply(this, call);
    } as typeof unary);
    atEnd(() => cut.mockRestore());
    const nodes = [await start(), await start()];
    await untilOneCluster(...nodes);
    await until("both own keys", () =>
      nodes.every((node) => range(50).some((n) => node.owned(`lists/${n}`))),
    );
    await service(backfillOf(100));
    await drained();
  });

  test("calls that lack their method are tried without a write, and all run once the method has come", async () => {
    const { start, owner, service, drained } = await listsDatabase();
    let [hasMethod, refusals] = [false, 0];
    await start(() => {
      if (!hasMethod && ++refusals) throw new Rejected("hedgerow.unknown_method", "none");
    });
    await service(backfillOf(100));
    const resting = `SELECT FROM ${INBOX} WHERE error IS NOT NULL AND unended = 0`;
    await until(async () => (await owner(resting)).length === 100);
    const updates = spyOn(PostgresInbox.prototype, "update");
    atEnd(() => updates.mockRestore());
    const before = refusals;
    await until(() => refusals > before + 8);
    expect(updates).not.toHaveBeenCalled();
    hasMethod = true;
    await drained();
  });

  test("a call that the node itself has held back is stored before its handler runs, so a crash counts", async () => {
    const { start, queue, rows, rowWith, drained } = await listsDatabase();
    const seen: unknown[] = [];
    const node = await start(async () => seen.push(...(await rows())));
    await node.put("lists/a", '{"items":[],"__hedgerow_version":2}');
    await queue("lists/a", "1");
    await rowWith("error");
    await node.put("lists/a", '{"items":[],"__hedgerow_version":1}');
    await drained();
    expect(seen).toMatchObject([{ unended: 1 }]);
  });

  test("when the service returns, its calls run at once, although the probes then lack their method", async () => {
    const { start, queue, rows, itemsOf } = await listsDatabase();
    let isDown = true;
    await start((item) => {
      if (isDown) throw new RelayError(new HedgerowError("unavailable", "the service is down"));
      if (item === 0) throw new Rejected("hedgerow.unknown_method", "none");
    });
    for (const name of ["a", "b", "c", "healthy"]) {
      await queue(`lists/${name}`, name === "healthy" ? "1" : "0");
      await until(async () => (await rows()).every(({ error }) => error));
    }
    isDown = false;
    const hasRun = async () => (await itemsOf("lists/healthy"))?.length;
    await until("the call has run before the periodic sweep", hasRun, 15_000);
  });

  test("after its prefix is removed, a waiting call is no longer read", async () => {
    const { start, queue, rowWith } = await listsDatabase();
    const node = await start(() => {
      throw new Rejected("hedgerow.unknown_method", "none");
    });
    await queue("lists/a", "1");
    await rowWith("error");
    await node.core.log.statePrefixes.remove("lists/");
    const reads = spyOn(PostgresInbox.prototype, "nextCalls");
    atEnd(() => reads.mockRestore());
    await Bun.sleep(2_500);
    expect(reads.mock.calls.length).toBeLessThan(3);
  });

  test("the limit of alarms also bounds queued calls, and needs no alarm handler", async () => {
    const { url, service, drained } = await listsDatabase();
    let [running, most] = [0, 0];
    const { initial, onMessage } = lists(async () => {
      most = Math.max(most, ++running);
      await Bun.sleep(50);
      running--;
    });
    await service(backfillOf(30));
    const keyStates = { "lists/": { initial, onMessage, maxConcurrentAlarms: 3 } };
    await startNode(url, { shards: 7, keyStates });
    await drained();
    expect(most).toBeWithin(1, 4);
  });

  test("while the calls of one method hang, a call of another method runs", async () => {
    const { url, queue } = await listsDatabase();
    const { opened } = gate();
    const begun: string[] = [];
    const onMessage = (_: object, data: Uint8Array) => {
      const { method } = JSON.parse(new TextDecoder().decode(data)) as { method: string };
      begun.push(method);
      return method === "charge" ? opened : undefined;
    };
    const keyStates = { "lists/": { initial: {}, onMessage, maxConcurrentAlarms: 8 } };
    await startNode(url, { shards: 7, keyStates });
    for (const n of range(12)) await queue(`lists/${n}`, '{"method":"charge"}');
    await until(() => begun.length >= 6);
    await queue("lists/quick", '{"method":"remind"}');
    await until("the other method has run", () => begun.includes("remind"), 20_000);
    expect(begun).toHaveLength(7);
  });

  test.each([
    { correction: "is stored late", isLost: false },
    { correction: "is lost", isLost: true },
  ])(
    "an outage of the database uses no attempt of a running call, if the row's correction $correction",
    async ({ isLost }) => {
      const server = await PostgresServer.start();
      atEnd(() => server[Symbol.asyncDispose]());
      const { url, name, connect, owner } = await listsDatabase(await inboxDatabase(server));
      // One more crash would stop this call.
      await owner(`INSERT INTO ${INBOX} (key, message, unended) VALUES ('lists/a', '1', 2)`);
      const { opened, open } = gate();
      const steps: { signal: AbortSignal; attempt: number }[] = [];
      const handlers = lists((_, { signal, attempt }) => steps.push({ signal, attempt }) && opened);
      await startNode(url, { ...SHORT_LEASE, shards: 7, keyStates: { "lists/": handlers } });
      const { signal } = await until(() => steps[0]);
      await server.stop("SIGINT");
      await until(() => signal.aborted);
      if (isLost) {
        // A real write fails in this way only after an outage of many seconds.
        const down = new HedgerowError("unavailable", "the database is down");
        const updates = spyOn(PostgresInbox.prototype, "update").mockRejectedValue(down);
        open();
        await until(() => updates.mock.calls.length > 0).finally(() => updates.mockRestore());
      }
      await server.restart();
      open();
      const session = connect(name);
      const waiting = `SELECT FROM ${INBOX} WHERE NOT stopped`;
      await until(async () => (await session(waiting)).length === 0);
      expect(await session(`SELECT error FROM ${INBOX}`)).toEqual([]);
      expect(new Set(steps.map(({ attempt }) => attempt))).toEqual(new Set([3]));
    },
  );
});
