import { expect, test } from "bun:test";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import type { ClaimRequest } from "../../../src/client/claims/claim-calls.ts";
import type { GrantResponse } from "../../../src/client/lease/client-claim.ts";
import { runWhileHeld } from "../../../src/cli/hold/run-while-held.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import type { Clock } from "../../../src/runtime/runtime.ts";
import { cliKit } from "../../kit/cli/cli-kit.ts";

const lease = durationFromMs(60_000);
const claim: GrantResponse = { id: "a", lease };

/** The same clock, whose time passes only when a timer fires. So a stalled process makes the same calls. */
function movedByTimers(clock: Clock): Clock {
  let nowMs = 0;
  return {
    ...clock,
    now: () => nowMs,
    schedule(ms, run) {
      const dueAt = nowMs + ms;
      return clock.schedule(ms, () => {
        nowMs = Math.max(nowMs, dueAt);
        run();
      });
    },
  };
}

/** Runs `hedgerow semaphore acquire jobs -- true`, with `acquire` in place of a node. Counts its calls. */
async function hold(
  waitMs: number,
  acquire: (call: number, request: ClaimRequest, clock: Clock) => Promise<GrantResponse>,
  renew = async () => lease,
) {
  const kit = cliKit([], { PATH: process.env.PATH });
  const { clock, random } = kit.context.runtime;
  const noJitter = { next: () => 0, id: () => random.id() };
  const context = { ...kit.context, runtime: { clock: movedByTimers(clock), random: noJitter } };
  let calls = 0;
  const code = await runWhileHeld(context, {
    called: "hedgerow semaphore acquire",
    releaseWords: [],
    variable: "OWNER",
    leftOver: null,
    kind: "permit",
    renewalOf: () => ({ request: {} }),
    name: "jobs",
    servers: { server: ["http://127.0.0.1:1"] },
    command: ["true"],
    waitMs,
    acquire: (_, request) => acquire(++calls, request, context.runtime.clock),
    renew,
    release: async () => {},
  });
  return { code, stderr: kit.written.stderr, calls };
}

const held = new HedgerowError("already_held", "a already holds a permit: use another owner");

test("an owner waits for its permit of an earlier run", async () => {
  const ended = await hold(10_000, async (call) => {
    if (call < 3) throw held;
    return claim;
  });
  expect(ended).toEqual({ code: 0, stderr: "", calls: 3 });
});

test("a permit that was withdrawn is requested again", async () => {
  const ended = await hold(10_000, async (call) => {
    if (call === 1) throw new HedgerowError("canceled", "the permit was released meanwhile");
    return claim;
  });
  expect(ended).toEqual({ code: 0, stderr: "", calls: 2 });
});

test.each([
  [0, 1],
  [600, 3],
])("an owner whose permit stays held gives up after %i ms and %i calls", async (waitMs, calls) => {
  expect(await hold(waitMs, () => Promise.reject(held))).toEqual({
    code: 124,
    stderr: expect.stringMatching(/use another owner \(already_held\)\n$/),
    calls,
  });
});

test("the last call of an owner whose permit stays held has no time: the error names the owner", async () => {
  const late = new HedgerowError("not_acquired", "jobs: no response within 1 ms");
  const { stderr } = await hold(400, (call) => Promise.reject(call === 1 ? held : late));
  expect(stderr).toEndWith("use another owner (already_held)\n");
});

test("the error names the whole wait, not that of the last call", async () => {
  const { code, stderr } = await hold(300, async (_, { wait }, clock) => {
    await sleep(clock, 100);
    const ms = Math.round(wait.nanos / 1e6);
    throw new HedgerowError("not_acquired", `jobs: not done within ${ms} ms (one is held)`);
  });
  const line = "hedgerow semaphore acquire: jobs: not acquired within 300ms (one is held)";
  expect([code, stderr]).toEqual([124, `${line} (not_acquired)\n`]);
});

test("a claim that is lost before the command runs is followed by another", async () => {
  let grants = 0;
  const renew = async () => {
    if (grants === 1) throw new HedgerowError("claim_lost", "gone");
    return lease;
  };
  const acquire = async (call: number, _: ClaimRequest, clock: Clock) => {
    grants = call;
    await sleep(clock, 20); // longer than an eighth of the lease, so a renewal must confirm the grant
    return { ...claim, lease: durationFromMs(100) };
  };
  expect(await hold(10_000, acquire, renew)).toEqual({ code: 0, stderr: "", calls: 2 });
});
