// A service on PostgreSQL whose queued calls need an operator.
import {
  actor,
  type HedgerowOptions,
  Integer,
  method,
  queuedCall,
  Rejected,
} from "../../src/index.ts";
import { INBOX, inboxDatabase } from "../kit/postgres/inbox-database.ts";
import { until } from "../kit/wait.ts";
import { startNode } from "../unit/node/postgres/kit.ts";

export const TOKENS = {
  rw: "rw-0123456789abcdef",
  ro: "ro-0123456789abcdef",
  scope: "subs-0123456789abcdef",
} as const;
export const DECLINED = "the <bank> is down";

export async function startWithTokens(store: string, options: HedgerowOptions) {
  const tokens = `rw ${TOKENS.rw}\nro ${TOKENS.ro}\nscope shop ${TOKENS.scope} rw:subs/1 ro:subs/10\n`;
  const { node } = await startNode(store, { http: { listen: "127.0.0.1:0", tokens }, ...options });
  return { node, url: node.httpUrl as string };
}

/**
 * `subs/1` has a rejected payment of 1. It and `subs/10` have a payment of 2 in this `phase`, and one of 3 behind it. `sbus/7` has a
 * call that no cluster serves. No actor has a state. After `repair`, all payments succeed.
 */
export async function startTroubledCalls(phase: "stopped" | "failed" = "stopped") {
  let isRepaired = false;
  const Account = actor({
    prefix: "subs/",
    initial: { paid: [] as number[] },
    methods: {
      pay: method([Integer], ({ paid }, _step, cents) => {
        if (!isRepaired && cents === 1) throw new Rejected("too_low", "pay more");
        if (!isRepaired && cents === 2) throw new Error(DECLINED);
        paid.push(cents);
      }),
    },
  });
  const database = await inboxDatabase();
  const { owner, rows } = database;
  await database.createInbox("subs/");
  const pay = (id: string, cents: number) => database.queue(...queuedCall(Account, id).pay(cents));
  const ids = {
    rejected: await pay("1", 1),
    stopped: await pay("1", 2),
    neighbor: await pay("10", 2),
  };
  for (const id of ["1", "10"]) await pay(id, 3);
  await owner(await database.printInbox("sbus/", "mistyped"));
  // The pauses of nine real attempts would take minutes.
  await owner(`SELECT hedgerow.mistyped('sbus/7', '{"method":"pay","args":[7]}');
    UPDATE ${INBOX} SET attempts = 9 WHERE id IN ('${ids.stopped}', '${ids.neighbor}');
    UPDATE ${INBOX} SET queued_at = queued_at - interval '1 hour'`);
  const { node, url } = await startWithTokens(database.url, { shards: 3, actors: [Account] });
  await until(
    "two calls have failed",
    async () => (await rows()).filter(({ attempts }) => attempts === 10).length === 2,
  );
  // Real crashes would end this process.
  if (phase === "stopped") await owner(`UPDATE ${INBOX} SET stopped = true WHERE attempts = 10`);
  const untilPaid = (id: string, ...cents: number[]) =>
    until(`subs/${id} has paid ${cents}`, async () =>
      Bun.deepEquals((await node.actor(Account, id).state()).paid, cents),
    );
  const repair = () => {
    isRepaired = true;
  };
  return { database, node, url, ids, pay, untilPaid, repair };
}
