// Lists of actors over scripted pages. test/process/actors.test.ts has them on real nodes.
import { expect, test } from "bun:test";
import {
  actor,
  type HedgerowError,
  type LogEntry,
  method,
  silentLogger,
} from "../../../../src/index.ts";
import { listActors } from "../../../../src/portable/actors/actor-list.ts";
import { scan } from "../../../../src/portable/keys/key-scans.ts";
import { failureOf } from "../../../kit/wait.ts";

const Counter = actor({
  prefix: "c/",
  initial: { count: 0 },
  methods: { add: method((counter) => ++counter.count) },
});

/** The stored states of the ids with these beginnings do not fit. */
const UNREADABLE = { bad: '{"count":"many"}', newer: '{"__hedgerow_version":2}' };

/** Each read takes the next of `pages`: the ids of its keys. */
function listOver(pages: string[][], logger = silentLogger) {
  const stateOf = (id: string) =>
    Object.entries(UNREADABLE).find(([start]) => id.startsWith(start))?.[1] ?? "{}";
  const list = async () => {
    const page = pages.shift() ?? [];
    const entries = page.map((id) => ({ key: `c/${id}`, value: stateOf(id) }) as LogEntry);
    return { entries, cursor: "", nextPageToken: pages.length > 0 ? "next" : null };
  };
  const cluster = { scan: (prefix: string) => scan({ list }, prefix) };
  return listActors(cluster, logger, Counter);
}

/** The ids that a list yields, and its error. */
async function outcomeOf(pages: string[][]) {
  const ids: string[] = [];
  const error = await failureOf(Array.fromAsync(listOver(pages), ({ id }) => ids.push(id)));
  return { ids, error: error as HedgerowError };
}

test("a list yields all readable actors, and then fails with each unreadable key", async () => {
  const { ids, error } = await outcomeOf([
    ["a", "bad"],
    ["c", "newer", "z"],
  ]);
  expect(ids).toEqual(["a", "c", "z"]);
  expect(error).toMatchObject({ code: "handler_failed", key: "c/bad" });
  expect(error.message).toMatch(/unreadable states of "c\/bad", "c\/newer": .*"c\/bad".*count/);
  expect((await outcomeOf([["newer", "z"]])).error.code).toBe("no_handler");
});

test("a list of many unreadable states names twenty, and counts the others", async () => {
  const { ids, error } = await outcomeOf([Array.from({ length: 500 }, (_, n) => `bad${n}`), ["z"]]);
  expect(ids).toEqual(["z"]);
  expect(error.message).toContain('"c/bad18", "c/bad19" and 480 more: ');
});

test("a loop that ends early logs the states that it has left out, and a complete one does not", async () => {
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (text: string) => void warnings.push(text) };
  await failureOf(Array.fromAsync(listOver([["bad", "c"]], logger)));
  for await (const _ of listOver([["a", "bad"]], logger)) break;
  expect(warnings).toEqual([]);
  for await (const _ of listOver([["bad", "c", "d"]], logger)) break;
  expect(warnings).toEqual([expect.stringContaining('unreadable states of "c/bad": ')]);
});

test("a list reads a page only when the loop needs it", async () => {
  const pages = [["1", "2"], ["3"]];
  const actors = listOver(pages);
  const unread = [pages.length];
  for await (const _ of actors) unread.push(pages.length);
  expect(unread).toEqual([2, 1, 1, 0]);
});

test("wrong arguments of a list are refused before its loop", () => {
  const cluster = { scan: () => expect.unreachable() };
  expect(() => listActors(cluster, silentLogger, "c/" as never)).toThrow(
    "listActors: the actor is",
  );
  expect(() => listActors(cluster, silentLogger, Counter, { limit: 5 } as object)).toThrow(
    'listActors: no option "limit"',
  );
});
