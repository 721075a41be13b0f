import { expect, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { Committer } from "../../../src/log/committer.ts";
import { type AppendOutcome, type NewEntry, NO_APPEND_ID } from "../../../src/store/ports.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

const TIMEOUT_MS = 1_000;

/** The committer of a leader. Its store responds when the test calls `answer`. */
function start() {
  const clock = new ManualClock();
  const shutdown = new AbortController();
  const batches: string[][] = [];
  let respond: (outcomes: AppendOutcome[]) => void = () => {};
  const store = {
    append(entries: readonly NewEntry[]): Promise<AppendOutcome[]> {
      batches.push(entries.map(({ key }) => key));
      return new Promise((resolve) => (respond = resolve));
    },
  };
  const leadership = { heldLease: () => ({ token: 1, fence: null }), invalidate() {} };
  const committer = new Committer(store, leadership, clock, () => {}, shutdown.signal);
  /** The put's timestamp, or the code of its error; null while the put has no outcome. */
  const outcomes: Record<string, number | string | null> = {};
  const put = (key: string, id = key) => {
    outcomes[key] = null;
    const entry = { key, id, value: "", leader: "a:1" };
    committer.append(entry, clock.now() + TIMEOUT_MS).then(
      (timestamp) => (outcomes[key] = timestamp),
      (error: unknown) => (outcomes[key] = HedgerowError.from(error).code),
    );
  };
  const pass = async (ms: number) => {
    clock.pass(ms);
    await Bun.sleep(0);
  };
  const answer = async () => {
    respond(batches.at(-1)?.map(() => ({ kind: "written", timestamp: 7 })) ?? []);
    await Bun.sleep(0);
  };
  return { clock, committer, shutdown, batches, outcomes, put, pass, answer };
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
  put("row in flight", NO_APPEND_ID);
  await pass(0);
  put("queued");
  put("queued row", NO_APPEND_ID);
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
