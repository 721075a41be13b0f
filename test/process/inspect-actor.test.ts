// The calls of an admin page, in the TypeScript client and the library. test/client-rules holds the other clients to the same requests.
import { expect, setDefaultTimeout, test } from "bun:test";
import { connect } from "../../src/client/node.ts";
import { actor, type ActorInspector, method, queuedCall, Rejected } from "../../src/index.ts";
import { atEnd } from "../kit/at-end.ts";
import { expectCode } from "../kit/errors.ts";
import { INBOX, inboxDatabase } from "../kit/postgres/inbox-database.ts";
import { describeWithPostgres } from "../kit/postgres/rule.ts";
import { until } from "../kit/wait.ts";
import { startWithTokens, TOKENS } from "./troubled-calls.ts";

setDefaultTimeout(120_000);

/** `subs/1` has an alarm and a queued call, each in a long pause, and a rejected call. */
async function startTroubledActor() {
  const bank = { isDown: true };
  const hang = Promise.withResolvers<void>();
  const Account = actor({
    prefix: "subs/",
    initial: { done: [] as string[] },
    methods: {
      start: method((_, step) => step.setAlarm(0, "charge")),
      hang: method(() => hang.promise),
      pay: method([String], ({ done }, _step, what) => {
        if (bank.isDown) throw what === "refund" ? new Rejected("no") : new Error("down");
        done.push(what);
      }),
    },
    alarms: {
      charge: {
        firstPauseMs: 3_600_000,
        run({ done }) {
          if (bank.isDown) throw new Error("down");
          done.push("charge");
        },
      },
    },
  });
  const database = await inboxDatabase();
  await database.createInbox("subs/");
  for (const what of ["refund", "fee"]) await database.queue(...queuedCall(Account, "1").pay(what));
  await database.owner(`UPDATE ${INBOX} SET attempts = 8 WHERE message LIKE '%fee%'`); // the next pause takes minutes
  const { node, url } = await startWithTokens(database.url, { shards: 3, actors: [Account] });
  atEnd(hang.resolve);
  const account = node.actor(Account, "1");
  await account.start();
  await until("both have failed", async () => {
    const { alarms, queuedCalls, running } = await node.inspectActor("subs/1");
    return running.length === 0 && [...alarms, ...queuedCalls].every(({ error }) => error !== null);
  });
  return { node, url, account, bank, endHang: hang.resolve };
}

describeWithPostgres("an admin page", () => {
  test.each(["a client with a scope", "the library"])(
    "%s shows an actor, and its retries end the pauses",
    async (kind) => {
      const { node, url, account, bank, endHang } = await startTroubledActor();
      await using client = connect(url, { token: TOKENS.scope, timeoutMs: 60_000 });
      const page: ActorInspector = kind === "the library" ? node : client;
      const hanging = account.hang();
      const info = await until("the method runs", async () => {
        const each = await page.inspectActor("subs/1");
        return each.running[0]?.stage === "handler" ? each : null;
      });
      expect(info).toMatchObject({
        state: '{"done":[]}',
        owner: node.address,
        alarms: [
          { name: "charge", phase: "pending", attempts: 1, error: expect.stringContaining("down") },
        ],
        queuedCalls: [
          { phase: "retrying", attempts: 9 },
          { phase: "rejected", error: "no" },
        ],
        running: [{ kind: "call", name: "hang", waitingCalls: 0 }],
        unreportedNodes: [],
      });
      endHang();
      await hanging;

      bank.isDown = false;
      expect(await page.retryAlarm("subs/1", "charge")).toBe(true);
      for (const { id } of info.queuedCalls)
        expect(await page.retryQueuedCall("subs/1", id)).toBe(true);
      await until("all have run", async () => (await account.state()).done.length === 3);
      expect((await account.state()).done).toEqual(["charge", "fee", "refund"]);
      expect(await page.retryQueuedCall("subs/1", crypto.randomUUID())).toBe(false);
      await expectCode(page.retryAlarm("subs/1", "charge"), "not_found");
      await expectCode(page.retryQueuedCall("subs/1", ""), "invalid_argument");
      if (page === node) {
        await expectCode(node.inspectActor("plain"), "invalid_argument");
        return;
      }

      expect(await client.inspectActor("subs/10")).toMatchObject({ state: null, alarms: [] });
      await expectCode(client.retryAlarm("subs/10", "charge"), "forbidden");
      await expectCode(client.retryQueuedCall("subs/10", crypto.randomUUID()), "forbidden");
      await expectCode(client.inspectActor("subs/2"), "forbidden");
    },
  );
});
