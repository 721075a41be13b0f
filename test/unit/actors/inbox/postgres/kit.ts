import type { KeyState, KeyStep } from "../../../../../src/api/key-states.ts";
import { atEnd } from "../../../../kit/at-end.ts";
import {
  INBOX,
  type InboxDatabase,
  inboxDatabase,
} from "../../../../kit/postgres/inbox-database.ts";
import type { PostgresServer } from "../../../../kit/postgres/server.ts";
import { until } from "../../../../kit/wait.ts";
import { startNode } from "../../../node/postgres/kit.ts";

/** Runs before an item is appended. With the result "skip", the step changes nothing. */
type Hook = (item: unknown, step: KeyStep) => unknown;

/** Actors that append each message to a list, and "alarm" at their alarm. */
export function lists(hook: Hook = () => {}): KeyState<{ items: unknown[] }> {
  return {
    initial: { items: [] },
    async onMessage({ items }, data, step) {
      const item: unknown = JSON.parse(new TextDecoder().decode(data));
      if ((await hook(item, step)) !== "skip") items.push(item);
    },
    onAlarm: ({ items }) => items.push("alarm"),
  };
}

/** A database with an inbox for `lists/`. */
export async function listsDatabase(given?: InboxDatabase) {
  const database = given ?? (await inboxDatabase());
  const { url, owner, rows, createInbox } = database;
  await createInbox("lists/");
  return {
    ...database,
    start: async (hook?: Hook, store = url) =>
      (await startNode(store, { shards: 7, keyStates: { "lists/": lists(hook) } })).node,
    /** The stored list of a key; undefined if it has no state. */
    async itemsOf(key: string): Promise<unknown[] | undefined> {
      const newest =
        "SELECT value FROM hedgerow.logtable WHERE key = $1 ORDER BY timestamp DESC LIMIT 1";
      const [row] = await owner(newest, [key]);
      return JSON.parse(String(row?.value || "{}")).items;
    },
    drained: () =>
      until(
        "no call waits",
        async () => (await owner(`SELECT FROM ${INBOX} WHERE NOT rejected LIMIT 1`)).length === 0,
      ),
    /** Waits for a row in which the column is set. */
    rowWith: (column: string) =>
      until(`a row has ${column}`, async () => (await rows()).find((row) => row[column])),
  };
}

/** A promise for handlers to wait for. It resolves at `open`, or at the test's end. */
export function gate(): { readonly opened: Promise<void>; readonly open: () => void } {
  const { promise, resolve } = Promise.withResolvers<void>();
  atEnd(resolve);
  return { opened: promise, open: resolve };
}

/** Stops the server after the test's nodes, whose stop would otherwise wait for it. */
export async function outlivingNodes(starting: Promise<PostgresServer>): Promise<PostgresServer> {
  const server = await starting;
  atEnd(() => server[Symbol.asyncDispose]());
  return server;
}

export function range(length: number): number[] {
  return Array.from({ length }, (_, i) => i);
}
