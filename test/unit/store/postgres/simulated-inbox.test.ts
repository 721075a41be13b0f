// The simulations have an inbox in memory. Random calls must give it and PostgreSQL equal results.
import { expect, test } from "bun:test";
import type { InboxAdminStore } from "../../../../src/store/inbox-admin-ports.ts";
import type { CallProgress, InboxStore, StoredCall } from "../../../../src/store/inbox-ports.ts";
import { inboxStatement } from "../../../../src/store/postgres/inbox/inbox-ddl.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../../kit/postgres/server.ts";
import { seeds } from "../../../kit/seeds.ts";
import { InboxTable } from "../../../simulation/world/inbox-table.ts";
import { Prng } from "../../../simulation/world/prng.ts";
import { openTables } from "./kit.ts";

const KEYS = ["a/1", "a/2", "a/3", "a/4"];
const ROUNDS = 400;
/** No pause ends during the test. */
const PAUSE_MS = 3_600_000;
const PROGRESSES: readonly Omit<CallProgress, "attempts">[] = [
  { unended: 1, error: null, dueInMs: PAUSE_MS },
  { unended: 0, error: "failed", dueInMs: PAUSE_MS },
  { unended: 0, error: "restored", dueInMs: 0 },
  { unended: 0, error: "down ".repeat(50), dueInMs: 0, rests: true },
  { unended: 3, error: "crashed", dueInMs: 0, end: "stopped" },
  { unended: 0, error: "rejected", dueInMs: 0, end: "rejected" },
];

/** One of the two inboxes. The test names its calls by their positions in `ids`. */
interface Side {
  readonly inbox: InboxStore;
  readonly ids: string[];
  /** The version of each call at its last read. */
  readonly versions: Map<string, string>;
  cursor: string | null;
  queue(keys: readonly string[]): Promise<string[]>;
  operate(action: "retry" | "discard", key: string, id: string): Promise<unknown>;
}

async function postgresSide(name: string): Promise<Side> {
  const server = await sharedPostgres();
  const store = await openTables(name, server);
  const tables = { lockTable: `${name}_locks`, logTable: `${name}_log` };
  await server.sql(inboxStatement({ prefix: "a/", name, tables }, null));
  return {
    ...{ inbox: store.inbox as InboxStore, ids: [], versions: new Map(), cursor: null },
    async queue(keys) {
      const rows = await server.sql(
        `SELECT ${name}(key, '1') AS id FROM unnest('{${keys}}'::text[]) AS key`,
      );
      return rows.map(({ id }) => String(id));
    },
    operate: (action, key, id) => (store.inboxAdmin as InboxAdminStore)[action](key, id),
  };
}

function simulatedSide(): Side {
  const inbox = new InboxTable({ now: () => 0 });
  return {
    ...{ inbox, ids: [], versions: new Map(), cursor: null },
    async queue(keys) {
      const transaction = inbox.begin();
      const ids = keys.map((key) => transaction.queue(key, "1").id);
      transaction.commit();
      return ids;
    },
    operate: async (action, _, id) => inbox[action](id),
  };
}

/** The fields that depend on neither ids nor the time. */
function comparable({
  key,
  attempts,
  unended,
  error,
  stopped,
  restsFor,
  dueInMs,
  overdueMs,
}: StoredCall) {
  return {
    key,
    attempts,
    unended,
    error,
    stopped,
    restsFor,
    isDue: dueInMs === 0,
    isOverdue: overdueMs > 0,
  };
}

/** Makes one random call. Equal seeds choose equal calls for both sides. */
async function callAtRandom(side: Side, prng: Prng): Promise<[string, unknown]> {
  const { inbox, ids, versions } = side;
  const key = prng.pick(KEYS);
  const { id } = (await inbox.nextCalls(key, 3)).at(-prng.int(2)) ?? { id: prng.pick(ids) };
  const calls: Record<string, () => Promise<unknown>> = {
    queue: async () => {
      const keys = Array.from({ length: prng.chance(0.1) ? 17 : 1 }, () => prng.pick(KEYS));
      return ids.push(...(await side.queue(keys)));
    },
    poll: async () => {
      const { keys, bulkKeys, hasGap, cursor } = await inbox.poll(side.cursor, 100);
      side.cursor = cursor;
      return [keys.toSorted(), bulkKeys.toSorted(), hasGap];
    },
    sweep: async () => {
      const { keys, next } = await inbox.sweep("a/", key, 2);
      return [keys.map((each) => [each.key, each.dueInMs > 0, each.restsFor]), next];
    },
    nextCalls: async () =>
      (await inbox.nextCalls(key, 5)).map((call) => [ids.indexOf(call.id), call.stopped]),
    read: async () => {
      const call = await inbox.read(id);
      return call && comparable(call);
    },
    update: async () => {
      const version =
        (prng.chance(0.3) ? versions.get(id) : (await inbox.read(id))?.version) ?? "0";
      const progress = { ...prng.pick(PROGRESSES), attempts: prng.int(3) };
      const next = await inbox.update({ id, version }, progress);
      if (next !== null) versions.set(id, next);
      return next !== null;
    },
    remove: () => inbox.remove(id),
    operate: async () => {
      const call = await inbox.read(id);
      if (call !== null) await side.operate(prng.pick(["retry", "discard"] as const), call.key, id);
    },
  };
  const name = ids.length === 0 ? "queue" : prng.pick([...Object.keys(calls), "update", "update"]);
  return [name, await calls[name]?.()];
}

describeWithPostgres("the simulated inbox", () => {
  test.each(seeds(1))(
    "random calls have the results that PostgreSQL gives (seed %d)",
    async (seed) => {
      const [real, simulated] = [await postgresSide(`twin${seed}`), simulatedSide()];
      const [one, other] = [new Prng(seed), new Prng(seed)];
      for (let round = 0; round < ROUNDS; round++)
        expect(await callAtRandom(simulated, one), `call ${round}`).toEqual(
          await callAtRandom(real, other),
        );
    },
  );
});
