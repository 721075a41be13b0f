import { expect, test } from "bun:test";
import { type ErrorCode, HedgerowError } from "../../../src/errors.ts";
import { callLeader } from "../../../src/leader/call-leader.ts";
import { LeaderDirectory } from "../../../src/leader/directory.ts";
import { Operation } from "../../../src/runtime/operation.ts";
import { systemRuntime } from "../../../src/runtime/system.ts";
import { failureOf } from "../../kit/wait.ts";

const runtime = systemRuntime();
const directory = new LeaderDirectory(() => false);
directory.learn({ address: "10.0.0.1:8080", token: 1, released: false });

/** Calls a leader whose attempts all fail with this error. Returns the number of attempts, and the caller's error. */
async function failing(code: ErrorCode, repeats: number) {
  using operation = new Operation(runtime.clock, "send", {}, 5_000);
  const rules = { repeats, attempts: 5, longestPauseMs: 1, attemptTimeoutMs: Infinity };
  let attempts = 0;
  const call = callLeader(
    operation,
    { runtime, directory, self: "10.0.0.2:8080", onLeaderUnreachable() {} },
    rules,
    async () => {
      attempts++;
      throw new HedgerowError(code, "the attempt failed");
    },
  );
  const error = HedgerowError.from(await failureOf(call));
  return [attempts, error.code];
}

test.each(["outcome_unknown", "timeout", "stopped"] as const)(
  "after %s a message that must not be delivered twice is not sent again",
  async (code) => {
    expect(await failing(code, 0)).toEqual([1, code]);
  },
);

test("a call is repeated as often as the caller allows, and its outcome stays unknown", async () => {
  expect(await failing("outcome_unknown", 2)).toEqual([3, "outcome_unknown"]);
});

test("an attempt that did nothing is always repeated", async () => {
  expect(await failing("unavailable", 0)).toEqual([5, "unavailable"]);
});

/** A directory that shows its listeners. */
class OpenDirectory extends LeaderDirectory {
  readonly listeners = new Set<() => void>();

  override onChange(listener: () => void): () => void {
    const unlisten = super.onChange(listener);
    this.listeners.add(listener);
    return () => {
      unlisten();
      this.listeners.delete(listener);
    };
  }
}

test("a call whose leader never responds goes to the next leader, and leaves no listener", async () => {
  const leaders = new OpenDirectory();
  leaders.learn({ address: "10.0.0.1:8080", token: 1, released: false });
  using operation = new Operation(runtime.clock, "send", {}, 5_000);
  const call = callLeader(
    operation,
    { runtime, directory: leaders, self: "10.0.0.2:8080", onLeaderUnreachable() {} },
    {},
    ({ token }) => (token === 1 ? new Promise<number>(() => {}) : Promise.resolve(token)),
  );
  leaders.learn({ address: "10.0.0.3:8080", token: 2, released: false });
  expect(await call).toBe(2);
  expect(leaders.listeners.size).toBe(0);
});
