import { expect, test } from "bun:test";
import * as fc from "fast-check";
import type { HedgerowError } from "../../../../src/errors.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { copyOf } from "../../../../src/peers/link/frames.ts";
import { Link } from "../../../../src/peers/link/link.ts";
import { serveStream } from "../../../../src/rpc/port.ts";
import { KIND } from "../../../kit/rpc/streams.ts";
import { Machine } from "../../../simulation/world/machine.ts";
import { Scheduler } from "../../../simulation/world/scheduler.ts";

/** Milliseconds after which a link without pauses has noticed silence. */
const SILENCE_MS = 1_750;

const silentRoute = serveStream(KIND, async function* (_, __, { signal }) {
  await new Promise((resolve) => signal.addEventListener("abort", resolve));
  yield* [];
});

/** Both sides of a link, in simulated time. */
function connect({ delayMs = 1, maxPauseMs = undefined as number | undefined } = {}) {
  const scheduler = new Scheduler();
  const shared = { clock: new Machine(scheduler), logger: silentLogger, peer: "peer" };
  const caller = new Link(shared);
  const server = new Link({ ...shared, maxPauseMs, routes: new Map([[KIND.name, silentRoute]]) });
  const wire = { isCut: false, writes: 0 };
  const carry = async (from: Link, to: Link) => {
    for (let next = await from.next(); next !== null; next = await from.next()) {
      const bytes = copyOf(next);
      wire.writes++;
      if (!wire.isCut) scheduler.after(delayMs, () => to.receive(bytes));
    }
  };
  void carry(caller, server);
  void carry(server, caller);
  const errors: (HedgerowError | null)[] = [];
  /** Opens a stream. Returns the function that cancels it. */
  const open = (allowedPauseMs?: () => number) => {
    const abort = new AbortController();
    const onEnd = (error: HedgerowError | null) => abort.signal.aborted || errors.push(error);
    caller.open(KIND, {}, [], { allowedPauseMs, onEnd, signal: abort.signal }).catch(onEnd);
    return () => abort.abort();
  };
  const pass = (ms: number) => scheduler.runUntil(scheduler.now + ms);
  const writesIn = (ms: number) => {
    wire.writes = 0;
    pass(ms);
    return wire.writes;
  };
  return { caller, server, wire, errors, open, pass, writesIn };
}

test.each([
  { allowedMs: 5_000, maxPauseMs: undefined, writes: 24 },
  { allowedMs: 5_000, maxPauseMs: 2_000, writes: 60 },
  { allowedMs: Infinity, maxPauseMs: undefined, writes: 4 },
])("each pause costs one write of each side: %j", ({ allowedMs, maxPauseMs, writes }) => {
  const { open, pass, writesIn, errors } = connect({ maxPauseMs });
  open(() => allowedMs);
  pass(1_000);
  expect([writesIn(60_000), errors]).toEqual([writes, []]);
});

test("during a pause, both sides still notice silence", () => {
  const { open, pass, wire, caller, server } = connect();
  open(() => 5_000);
  pass(300);
  wire.isCut = true;
  pass(5_000 + SILENCE_MS);
  expect(caller.ended).toBe(true);
  pass(5_000);
  expect(server.ended).toBe(true);
});

test("a stream that allows no pause ends the pause of both sides", () => {
  const { open, pass, wire, caller, server } = connect();
  open(() => 30_000);
  pass(1_000);
  open();
  pass(5_000);
  expect([caller.ended, server.ended]).toEqual([false, false]);
  wire.isCut = true;
  pass(SILENCE_MS + 1);
  expect([caller.ended, server.ended]).toEqual([true, true]);
});

test("in any order of streams and pauses, neither side takes a pause for silence", async () => {
  const step = fc.record({
    action: fc.constantFrom("open", "open with pauses", "cancel", "wait"),
    allowedMs: fc.constantFrom(0, 1, 300, 4_000, 30_000),
    waitMs: fc.constantFrom(0, 100, 260, 3_000),
  });
  await fc.assert(
    fc.property(fc.constantFrom(1, 200, 600), fc.array(step), (delayMs, steps) => {
      const { open, pass, errors, caller, server } = connect({ delayMs });
      let currentMs = 4_000;
      const cancels: (() => void)[] = [];
      open(() => currentMs);
      for (const { action, allowedMs, waitMs } of steps) {
        currentMs = allowedMs;
        if (action === "open") cancels.push(open());
        else if (action === "open with pauses") cancels.push(open(() => currentMs));
        else if (action === "cancel") cancels.pop()?.();
        pass(waitMs);
      }
      pass(35_000);
      expect([errors, caller.ended, server.ended]).toEqual([[], false, false]);
    }),
    { numRuns: 60 },
  );
});
