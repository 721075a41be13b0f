// Lists of actors over scripted pages. test/process/actors.test.ts has them on real nodes.
import { expect, test } from "bun:test";
import { actor, HedgerowError, type LogEntry, method, silentLogger } from "../../../src/index.ts";
import { listActors } from "../../../src/portable/actor-list.ts";
import { scan } from "../../../src/portable/key-scans.ts";
import { failureOf } from "../../kit/wait.ts";

const Counter = actor({
  prefix: "c/",
  initial: { count: 0 },
  methods: { add: method((counter) => ++counter.count) },
});

/** Each read takes the next of `pages`: the ids of its keys, or the end of the snapshot. */
function listOver(pages: (string[] | "expired")[]) {
  const list = async () => {
    const page = pages.shift() ?? [];
    if (page === "expired") throw new HedgerowError("expired", "scripted");
    const entries = page.map((id) => ({ key: `c/${id}`, value: "{}" }) as LogEntry);
    return { entries, cursor: "", nextPageToken: pages.length > 0 ? "next" : null };
  };
  const cluster = { scan: (prefix: string) => scan({ list }, prefix) };
  return listActors(cluster, silentLogger, Counter);
}

test("a list reads a page only when the loop needs it", async () => {
  const pages = [["1", "2"], ["3"]];
  const actors = listOver(pages);
  const unread = [pages.length];
  for await (const _ of actors) unread.push(pages.length);
  expect(unread).toEqual([2, 1, 1, 0]);
});

test("a list whose snapshot expires continues after its last key, in the order of UTF-8", async () => {
  const actors = listOver([
    ["1", "\uffff"],
    "expired",
    ["0", "1"],
    ["🌳"],
    "expired",
    ["🌳", "🍎"],
  ]);
  expect(await Array.fromAsync(actors, ({ id }) => id)).toEqual(["1", "\uffff", "🌳", "🍎"]);
});

test("a list fails if a snapshot expires before it has given a new key", async () => {
  const actors = listOver([["1"], "expired", ["1"], "expired", ["1", "2"]]);
  expect(await failureOf(Array.fromAsync(actors))).toMatchObject({ code: "expired" });
});

test("a list whose snapshot expires continues after a key of 256 bytes, but fails after a longer one", async () => {
  const listAfter = (id: string) => Array.fromAsync(listOver([[id], "expired", [id, "ü"]]));
  expect(await listAfter("ä".repeat(127))).toHaveLength(2);
  expect(await failureOf(listAfter(`${"ä".repeat(127)}a`))).toMatchObject({ code: "expired" });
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
