import { expect, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { Committer } from "../../../src/keys/commit/committer.ts";
import { LogClock } from "../../../src/keys/commit/log-clock.ts";
import {
  type Commit,
  type CommitOutcome,
  type LogAbilities,
  NO_APPEND_ID,
} from "../../../src/store/ports.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

const TIMEOUT_MS = 1_000;

/** The committer of a leader. Its store responds when the test calls `answer`. */
function start(versionsPerKey: LogAbilities["versionsPerKey"] = "any") {
  const clock = new ManualClock();
  const shutdown = new AbortController();
  const batches: string[][] = [];
  let respond: (outcome: CommitOutcome) => void = () => {};
  const store = {
    commit({ rows }: Commit): Promise<CommitOutcome> {
      batches.push(rows.map(({ value }) => value));
      return new Promise((resolve) => (respond = resolve));
    },
    lookUp: () => Promise.reject(new Error("no commit was refused")),
  };
  const committer = new Committer({
    store,
    format: { versionsPerKey, backgroundRowsPerCommit: 2 },
    leadership: { heldLease: () => ({ token: 1, fence: null }), invalidate() {} },
    clock,
    random: { id: () => "due" },
    logClock: new LogClock(clock, () => 1),
    self: "a:1",
    onCommit() {},
    onKeyFailure() {},
    purgeDue: () => null,
    shutdown: shutdown.signal,
  });
  /** By value: the put's timestamp, or the code of its error; null while the put has no outcome. */
  const outcomes: Record<string, number | string | null> = {};
  const put = (value: string, { id = value, key = value } = {}) => {
    outcomes[value] = null;
    const changes = [{ key, value, mark: "" as const }];
    const limits = { deadline: clock.now() + TIMEOUT_MS, validUntil: 1e15 };
    committer.write({ id, changes, conditions: [], fence: null }, limits).then(
      (timestamp) => (outcomes[value] = timestamp),
      (error: unknown) => (outcomes[value] = HedgerowError.from(error).code),
    );
  };
  const putInBackground = (value: string) => {
    const changes = [{ key: value, value, mark: "" as const }];
    void committer.writeInBackground({ id: value, changes, conditions: [], fence: null });
  };
  const pass = async (ms: number) => {
    clock.pass(ms);
    await Bun.sleep(0);
  };
  const answer = async () => {
    respond({ kind: "committed", timestamps: batches.at(-1)?.map(() => 7) ?? [], time: 7 });
    await Bun.sleep(0);
  };
  return { clock, committer, shutdown, batches, outcomes, put, putInBackground, pass, answer };
}

test("puts end at their own deadlines while the store is silent, and a queued one is never written", async () => {
  const { clock, batches, outcomes, put, pass, answer } = start();
  put("in flight");
  await pass(0);
  put("queued");
  await pass(TIMEOUT_MS / 2);
  put("later");
  await pass(TIMEOUT_MS / 2);
  expect(outcomes).toEqual({ "in flight": "timeout", queued: "timeout", later: null });
  await answer();
  await answer();
  expect(batches).toEqual([["in flight"], ["later"]]);
  expect(outcomes).toEqual({ "in flight": "timeout", queued: "timeout", later: 7 });
  expect(clock.timers.size).toBe(0);
});

test("another node leads: callers can repeat their puts at once, except a `-` row in flight", async () => {
  const { clock, committer, batches, outcomes, put, pass, answer } = start();
  put("in flight");
  put("row in flight", { id: NO_APPEND_ID });
  await pass(0);
  put("queued");
  put("queued row", { id: NO_APPEND_ID });
  committer.leaderChanged();
  await Bun.sleep(0);
  const handedBack = {
    "in flight": "outcome_unknown",
    queued: "not_leader",
    "queued row": "not_leader",
  };
  expect(outcomes).toEqual({ ...handedBack, "row in flight": null });
  await answer();
  expect(outcomes).toEqual({ ...handedBack, "row in flight": 7 });
  expect(batches).toEqual([["in flight", "row in flight"]]);
  expect(clock.timers.size).toBe(0);
});

test("the node stops: only puts in flight may be written", async () => {
  const { clock, shutdown, batches, outcomes, put, pass, answer } = start();
  put("in flight");
  await pass(0);
  put("queued");
  shutdown.abort();
  await answer();
  expect(outcomes).toEqual({ "in flight": "outcome_unknown", queued: "stopped" });
  expect(batches).toEqual([["in flight"]]);
  expect(clock.timers.size).toBe(0);
});

test("many versions of a key share a commit, in their order of arrival", async () => {
  const { batches, put, pass } = start();
  const values = Array.from({ length: 1_100 }, (_, i) => `${i}`);
  for (const value of values) put(value, { key: "hot" });
  await pass(0);
  expect(batches).toEqual([values.slice(0, 1_000)]);
});

test("a store takes one version of a key per commit: a hot key delays no other, and keeps its order", async () => {
  const { batches, put, pass, answer } = start("one");
  for (let i = 0; i < 1_000; i++) put(`${i}`, { key: "hot" });
  put("cold");
  await pass(0);
  for (let i = 0; i < 19; i++) await answer();
  expect(batches[0]).toEqual(["0", "cold"]);
  expect(batches.slice(1)).toEqual(Array.from({ length: 19 }, (_, i) => [`${i + 1}`]));
});

test("a commit has at most 4 MiB", async () => {
  const { batches, put, pass, answer } = start();
  for (const id of ["a", "b", "c"]) put(id.repeat(1_500_000), { id, key: id });
  await pass(0);
  await answer();
  expect(batches.map(({ length }) => length)).toEqual([2, 1]);
});

test("behind a backlog of large values small writes get every other commit, but overtake no write of their key", async () => {
  const { batches, put, pass, answer } = start();
  for (const id of ["a", "a2", "b", "c"]) put(id.padEnd(2_000_000, "."), { id, key: id });
  put("small");
  put("newer", { key: "c" });
  await pass(0);
  await answer();
  put("late");
  for (let i = 0; i < 4; i++) await answer();
  expect(batches.map((values) => values.map((value) => value.split(".", 1)[0]))).toEqual([
    ["a", "a2"],
    ["small"],
    ["b"], // at most 1 MiB, or one write
    ["late"],
    ["c"],
    ["newer"],
  ]);
});

test("after a small write has overtaken large values, 16 commits have 1 MiB, and later ones 4 MiB", async () => {
  const { batches, put, pass, answer } = start();
  const large = "x".repeat(1_000_000);
  for (let i = 0; i < 24; i++) put(large, { id: `${i}`, key: `${i}` });
  put("small");
  await pass(0);
  for (let i = 0; i < 18; i++) await answer();
  expect(batches.map(({ length }) => length)).toEqual([4, 1, ...Array(16).fill(1), 4]);
});

test("a backlog of small writes alone fills each commit", async () => {
  const { batches, put, pass, answer } = start();
  const small = "x".repeat(15_000);
  for (let i = 0; i < 1_000; i++) put(small, { id: `${i}`, key: `${i}` });
  await pass(0);
  for (let i = 0; i < 2; i++) await answer();
  expect(batches.map((values) => Math.round(values.join("").length / 2 ** 20))).toEqual([4, 4, 4]);
});

test("background writes are queued first: a later put overtakes those beyond their share", async () => {
  const { batches, put, putInBackground, pass, answer } = start();
  for (const value of "abcdefgh") putInBackground(value);
  await pass(0);
  put("put");
  for (let i = 0; i < 4; i++) await answer();
  expect(batches).toEqual([["a", "b"], ["c", "d", "e", "put"], ["f", "g"], ["h"]]);
});

test("eight commits in a row are slow: the next ones take more background writes", async () => {
  const { batches, putInBackground, pass, answer } = start();
  for (let i = 0; i < 200; i++) putInBackground(`${i}`);
  await pass(0);
  for (const commitMs of [100, 100, 100, 5, 100, 100, 100, 100, 100]) {
    await pass(commitMs);
    await answer();
  }
  expect(batches.map(({ length }) => length)).toEqual([2, 2, 2, 2, 2, 2, 2, 2, 16, 40]);
});
