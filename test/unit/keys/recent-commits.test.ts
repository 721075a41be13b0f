import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { HedgerowError } from "../../../src/errors.ts";
import {
  type CommitsResponse,
  RecentCommits,
  type SeenCommits,
} from "../../../src/keys/watch/recent-commits.ts";
import { NameFilterBuilder } from "../../../src/keys/watch/name-filter.ts";
import { Machine } from "../../simulation/world/machine.ts";
import { Scheduler } from "../../simulation/world/scheduler.ts";

const NOTHING: SeenCommits = { token: 0, since: 0 };
const WAIT_MS = 10_000;

function setUp() {
  const scheduler = new Scheduler();
  const commits = new RecentCommits(new Machine(scheduler));
  const ask = (token: number, keys: string[], seen: SeenCommits, signal?: AbortSignal) =>
    commits.next(token, { keys, prefixes: [] }, seen, WAIT_MS, signal);
  /** Lets all waits time out. Returns the number of timers that were left. */
  const timeOut = () => {
    const before = scheduler.events;
    scheduler.runUntil(scheduler.now + WAIT_MS);
    return scheduler.events - before;
  };
  return { commits, ask, timeOut };
}

/** Returns the promise's value, or "waiting" if it has not settled. */
async function settled<T>(promise: Promise<T>): Promise<T | "waiting"> {
  const turn = new Promise<"waiting">((resolve) => setImmediate(() => resolve("waiting")));
  return await Promise.race([promise, turn]);
}

test("a node without a token is told of all its keys at once, then of new writes", async () => {
  const { commits, ask } = setUp();
  commits.add(7, ["x"]);
  const first = (await settled(ask(7, ["a", "b"], NOTHING))) as CommitsResponse;
  expect(first.keys).toEqual(["a", "b"]);
  const next = ask(7, ["a", "b"], first);
  expect(await settled(next)).toBe("waiting");
  commits.add(7, ["x", "y"]);
  expect(await settled(next)).toBe("waiting");
  commits.add(7, ["b", "x"]);
  expect(await settled(next)).toMatchObject({ keys: ["b"], token: 7 });
});

test("writes between two requests are reported by the second request, each key once", async () => {
  const { commits, ask } = setUp();
  const first = await ask(7, ["a", "b", "c"], NOTHING);
  commits.add(7, ["a", "x"]);
  commits.add(7, ["a", "c"]);
  const { keys } = (await settled(ask(7, ["a", "b", "c"], first))) as CommitsResponse;
  expect(keys.toSorted()).toEqual(["a", "c"]);
});

test("a key that joins the request later is reported if it was written since the last response", async () => {
  const { commits, ask } = setUp();
  const first = await ask(7, ["a"], NOTHING);
  commits.add(7, ["late"]);
  expect(await settled(ask(7, ["a", "late"], first))).toMatchObject({ keys: ["late"] });
});

test("under another token all keys are reported, also to waiting nodes", async () => {
  const { commits, ask } = setUp();
  const first = await ask(7, ["a"], NOTHING);
  const waiting = ask(7, ["a"], first);
  commits.add(8, ["x"]);
  expect(await settled(waiting)).toMatchObject({ keys: ["a"], token: 8 });
  expect(await settled(ask(8, ["a"], first))).toMatchObject({ keys: ["a"], token: 8 });
  // After a change of the token and back, the records of the first token are incomplete.
  const second = await ask(8, ["a"], first);
  commits.add(7, ["x"]);
  commits.add(
    8,
    Array.from({ length: 20 }, () => "x"),
  );
  expect(await settled(ask(8, ["a"], second))).toMatchObject({ keys: ["a"] });
});

test("a written key is reported for all its prefixes, to waiting nodes and to later ones", async () => {
  const { commits } = setUp();
  const names = { keys: [], prefixes: ["", "a/", "a/b", "a/b/c", "b/"] };
  const first = await commits.next(7, names, NOTHING, WAIT_MS);
  const waiting = commits.next(7, names, first, WAIT_MS);
  commits.add(7, ["a/b", "a/c"]);
  for (const answer of [waiting, commits.next(7, names, first, WAIT_MS)]) {
    expect((await answer).prefixes.toSorted()).toEqual(["", "a/", "a/b"]);
  }
});

test("after a commit of unknown keys all keys are reported, to waiting nodes and to later ones", async () => {
  const { commits, ask } = setUp();
  const first = await ask(7, ["a"], NOTHING);
  const waiting = ask(7, ["a"], first);
  commits.add(7, null);
  expect(await settled(waiting)).toMatchObject({ keys: ["a"] });
  expect(await settled(ask(7, ["a"], first))).toMatchObject({ keys: ["a"] });
});

test("a node that asks too late is told of all its keys", async () => {
  const { commits, ask } = setUp();
  const first = await ask(7, ["a"], NOTHING);
  for (let i = 0; i < 4_097; i++) commits.add(7, ["x"]);
  expect(await settled(ask(7, ["a"], first))).toMatchObject({ keys: ["a"] });
});

test("a node that asks for all keys gets each written key of users once, also while it waits", async () => {
  const { commits } = setUp();
  const first = await commits.next(7, "all-keys", NOTHING, WAIT_MS);
  expect(first).toMatchObject({ keys: [], anyKey: true });
  const waiting = commits.next(7, "all-keys", first, WAIT_MS);
  commits.add(7, ["__hedgerow/floor"]);
  expect(await settled(waiting)).toBe("waiting");
  commits.add(7, ["a", "b", "a"]);
  commits.add(7, ["c", "__hedgerow/floor", "c"]);
  const second = await waiting;
  const third = await commits.next(7, "all-keys", second, WAIT_MS);
  expect([second.keys, third.keys]).toEqual([["a", "b"], ["c"]]);
  expect([second.anyKey, third.anyKey]).toEqual([undefined, undefined]);
});

test.each([
  ["more keys than the leader remembers", 7, Array<string>(4_097).fill("x")],
  ["keys too long for a response", 7, Array.from({ length: 300 }, (_, i) => `${i}`.padEnd(4_000))],
  ["unknown keys", 7, null],
  ["a commit under another token", 8, ["x"]],
])("after %s, a node that asks for all keys is told of any key", async (_, token, keys) => {
  const { commits } = setUp();
  const first = await commits.next(7, "all-keys", NOTHING, WAIT_MS);
  commits.add(token, keys);
  const response = await settled(commits.next(token, "all-keys", first, WAIT_MS));
  expect(response).toMatchObject({ keys: [], anyKey: true });
});

test("a wait ends with its timeout, its caller or the term, without leaks", async () => {
  const { commits, ask, timeOut } = setUp();
  const first = await ask(7, ["a"], NOTHING);
  const timed = ask(7, ["a"], first);
  expect(timeOut()).toBe(1);
  expect(await settled(timed)).toMatchObject({ keys: [] });
  const leaving = new AbortController();
  const left = ask(7, ["a"], first, leaving.signal);
  leaving.abort();
  expect(await settled(left)).toMatchObject({ keys: [] });
  expect(await settled(ask(7, ["a"], first, leaving.signal))).toMatchObject({ keys: [] });
  const lost = ask(7, ["a"], first);
  commits.end(new HedgerowError("not_leader", "no longer"));
  await expect(lost).rejects.toMatchObject({ code: "not_leader" });
  expect(timeOut()).toBe(0);
});

test("every write is reported, whatever the order of writes and requests", async () => {
  const step = fc.oneof(
    fc.record({ write: fc.array(fc.constantFrom("a", "b", "c", "x"), { minLength: 1 }) }),
    fc.constant("ask" as const),
    fc.record({ token: fc.constantFrom(7, 8, 9) }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), async (steps) => {
      const { commits, ask, timeOut } = setUp();
      let token = 7;
      let seen: CommitsResponse = { ...NOTHING, keys: [], prefixes: [] };
      /** Written keys that were not reported yet. */
      const untold = new Set(["a", "b", "c"]);
      for (const now of steps) {
        if (now === "ask") {
          const asked = ask(token, ["a", "b", "c"], seen);
          timeOut();
          seen = await asked;
          expect([...untold].filter((key) => !seen.keys.includes(key))).toEqual([]);
          untold.clear();
        } else if ("token" in now) {
          token = now.token;
        } else {
          commits.add(token, now.write);
          for (const key of now.write) if (key !== "x") untold.add(key);
        }
      }
    }),
  );
});

test.each(["a watched key", "the timeout", "512 other keys"])(
  "other keys end no wait with a filter, and the response after %s has them",
  async (cause) => {
    const { commits, timeOut } = setUp();
    const names = () => ({ keys: ["watched"], prefixes: [] });
    const filter = new NameFilterBuilder({ size: 100, names }).current() ?? undefined;
    const first = await commits.next(7, "all-keys", NOTHING, WAIT_MS);
    commits.add(7, ["before"]);
    const waiting = commits.next(7, "all-keys", first, WAIT_MS, undefined, filter);
    commits.add(7, ["during"]);
    expect(await settled(waiting)).toBe("waiting");
    if (cause === "the timeout") timeOut();
    else commits.add(7, cause === "a watched key" ? ["watched"] : Array(510).fill("other"));
    const { keys } = (await settled(waiting)) as CommitsResponse;
    expect(keys.slice(0, 2)).toEqual(["before", "during"]);
  },
);
