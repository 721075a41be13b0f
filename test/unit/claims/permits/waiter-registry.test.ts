import { beforeEach, expect, test } from "bun:test";
import type { PermitRef } from "../../../../src/claims/permits/leader/permit-queue.ts";
import {
  WaiterRegistry,
  type PollResult,
} from "../../../../src/claims/permits/leader/waiter-registry.ts";
import { permitTiming } from "../../../../src/claims/permits/timing.ts";
import { Machine } from "../../../simulation/world/machine.ts";
import { Scheduler } from "../../../simulation/world/scheduler.ts";

const timing = permitTiming(2_000);
const PROCESS = { holder: "h:1", incarnation: 5 };

/** An allocator whose permits the test sets. */
class FakeAllocator {
  readonly permits = new Map<string, boolean>();
  readonly confirmed: string[] = [];
  readonly abandoned: string[] = [];

  readonly state = {
    find: ({ grant }: PermitRef) => {
      const held = this.permits.get(grant);
      if (held === undefined) return null;
      return held ? ("acquired" as const) : ("waiting" as const);
    },
  };

  confirm({ grant }: PermitRef): boolean {
    this.confirmed.push(grant);
    return this.permits.get(grant) === true;
  }

  abandon({ grant }: PermitRef): void {
    this.abandoned.push(grant);
  }
}

let scheduler: Scheduler;
let registry: WaiterRegistry;
let allocator: FakeAllocator;
beforeEach(() => {
  scheduler = new Scheduler();
  registry = new WaiterRegistry(new Machine(scheduler), timing);
  allocator = new FakeAllocator();
});

function wait(grant: string): void {
  allocator.permits.set(grant, false);
  registry.add({ ...PROCESS, owner: grant, grant }, allocator);
}

/** Sends a poll. `result` is null while the poll waits. */
function poll(grants: readonly string[], signal?: AbortSignal): { result: PollResult | null } {
  const polled: { result: PollResult | null } = { result: null };
  void registry.poll(PROCESS, grants, timing.pollMs, signal).then((result) => {
    polled.result = result;
  });
  pass(0);
  return polled;
}

function pass(ms: number): void {
  scheduler.runUntil(scheduler.now + ms);
}

test("a permit is reported at once to the waiting poll, whether it names the grant or not", () => {
  wait("a");
  const polled = poll(["a"]);
  wait("b");
  pass(100);
  expect(polled.result).toBeNull();
  for (const grant of ["a", "b"]) {
    allocator.permits.set(grant, true);
    registry.notify(grant);
  }
  pass(0);
  expect(polled.result).toEqual({ acquired: ["a", "b"], unknown: [], at: 100 });
  expect(allocator.confirmed).toEqual(["a", "b"]);
  // A reported grant has no queue entry any more.
  expect(poll(["a"]).result).toMatchObject({ acquired: [], unknown: ["a"] });
});

test("without news the poll ends after a while, and the positions stay", () => {
  wait("a");
  const polled = poll(["a"]);
  pass(timing.pollMs);
  expect(polled.result).toEqual({ acquired: [], unknown: [], at: timing.pollMs });
  pass(timing.waiterExpiryMs - 1);
  expect(allocator.abandoned).toEqual([]);
  allocator.permits.set("a", true);
  registry.notify("a");
  expect(poll(["a"]).result).toMatchObject({ acquired: ["a"] });
});

test("a node that does not poll in time, or never, loses its queue entries", () => {
  wait("a");
  pass(timing.waiterExpiryMs);
  expect(allocator.abandoned.splice(0)).toEqual(["a"]);
  wait("a");
  wait("b");
  poll(["a", "b"]);
  pass(timing.pollMs + timing.waiterExpiryMs);
  expect(allocator.abandoned).toEqual(["a", "b"]);
  expect(poll(["a", "b"]).result).toMatchObject({ unknown: ["a", "b"] });
});

test("a disconnected node ends its poll, and loses its entries unless another poll comes", () => {
  wait("a");
  const controller = new AbortController();
  const polled = poll(["a"], controller.signal);
  controller.abort();
  pass(0);
  expect(polled.result).not.toBeNull();
  pass(timing.waiterExpiryMs - 1);
  expect(allocator.abandoned).toEqual([]);
  pass(1);
  expect(allocator.abandoned).toEqual(["a"]);
});

test("a second poll replaces the first", () => {
  wait("a");
  const [first, second] = [poll(["a"]), poll(["a"])];
  expect(first.result).toMatchObject({ acquired: [], unknown: [] });
  expect(second.result).toBeNull();
  allocator.permits.set("a", true);
  registry.notify("a");
  pass(0);
  expect(second.result).toMatchObject({ acquired: ["a"] });
  pass(2 * timing.waiterExpiryMs);
  expect(allocator.abandoned).toEqual([]);
});

test("a rejected grant must apply again, and so must a grant whose permit is gone", () => {
  wait("a");
  const polled = poll(["a"]);
  allocator.permits.delete("a");
  registry.notify("a");
  pass(0);
  expect(polled.result).toMatchObject({ acquired: [], unknown: ["a"] });
});

test("the end of the term answers all polls, and leaves no timer", () => {
  wait("a");
  const polled = poll(["a"]);
  registry.end();
  pass(0);
  expect(polled.result).not.toBeNull();
  pass(10 * timing.waiterExpiryMs);
  expect(allocator.abandoned).toEqual([]);
});
