import { describe, expect, test } from "bun:test";
import type { PermitWaiter } from "../../../../src/claims/permits/leader/permit-queue.ts";
import { SemaphoreState } from "../../../../src/claims/permits/leader/state.ts";
import type { Permit } from "../../../../src/store/ports.ts";

const REVOKE_AFTER_MS = 1_000;
const never = () => Number.POSITIVE_INFINITY;

function permit(owner: string, what: Partial<Permit> = {}): Permit {
  return { owner, grant: `g-${owner}`, holder: "h:1", incarnation: 5, detached: false, ...what };
}

function waiter(owner: string, what: Partial<PermitWaiter> = {}): PermitWaiter {
  return { permit: permit(owner), limit: 1, waits: true, since: 0, ...what };
}

/** A state in which these owners have permits. */
function stateWith(limit: number | null, ...owners: readonly string[]): SemaphoreState {
  const state = new SemaphoreState(REVOKE_AFTER_MS);
  state.learn({ limit, permits: owners.map((owner) => permit(owner)) }, never, 0);
  return state;
}

/** Commits the planned change. Returns its owners and limit. */
function commit(state: SemaphoreState, now = 0) {
  const change = state.plan();
  if (change === null) throw new Error("nothing is planned");
  const outcomes = change.acquire.map(() => "acquired" as const);
  expect(state.settle(change, outcomes, now)).toBe(true);
  return {
    released: change.release.map(({ owner }) => owner),
    acquired: change.acquire.map(({ owner }) => owner),
    limit: change.limit,
  };
}

describe("reserve", () => {
  test("a request that is withdrawn just after its grant keeps its position for the next call", () => {
    const state = stateWith(null);
    state.apply(waiter("a", { since: 1 }));
    state.apply(waiter("b", { since: 2 }));
    expect(commit(state).acquired).toEqual(["a"]);
    state.reserve(permit("a"), "next");
    state.leave(permit("a"));
    expect(commit(state)).toMatchObject({ released: ["a"], acquired: [] });
    expect(state.waiters(9).map(({ permit }) => permit.owner)).toEqual(["a", "b"]);
    expect(state.apply(waiter("a2", { since: 9, waitId: "next" }))).toEqual("due");
    expect(commit(state).acquired).toEqual(["a2"]);
  });

  test("a reservation holds back only one permit", () => {
    const state = stateWith(2, "x", "y");
    for (const [since, owner] of ["a", "b", "c"].entries())
      state.apply(waiter(owner, { since, limit: 2 }));
    state.reserve(permit("a"), "next");
    for (const owner of ["a", "x", "y"]) state.leave(permit(owner));
    expect(commit(state).acquired).toEqual(["b"]);
    expect(state.plan()).toBeNull();
  });
});

describe("apply", () => {
  test("a free permit is due, and granted by the next change", () => {
    const state = stateWith(null);
    expect(state.apply(waiter("a", { limit: 3 }))).toEqual("due");
    expect(state.find(permit("a"))).toEqual("due");
    expect(commit(state)).toEqual({ released: [], acquired: ["a"], limit: 3 });
    expect(state.find(permit("a"))).toEqual("acquired");
    expect(state.takeEvents()).toEqual([permit("a")]);
    expect(state.plan()).toBeNull();
  });

  test("without a free permit some requests wait, and others are rejected", () => {
    const state = stateWith(1, "a");
    expect(state.apply(waiter("b"))).toEqual("waiting");
    expect(state.apply(waiter("c", { waits: false }))).toEqual("full");
    expect(state.find(permit("c"))).toBeNull();
    expect([state.waiting, state.plan()]).toEqual([1, null]);
  });

  test("a repeated grant keeps its position, another grant of its owner is rejected", () => {
    const state = stateWith(1, "a");
    state.apply(waiter("b", { since: 1 }));
    state.apply(waiter("c", { since: 2 }));
    expect(state.apply(waiter("b", { since: 9 }))).toEqual("waiting");
    const other = waiter("b", { permit: permit("b", { grant: "other" }) });
    expect(state.apply(other)).toEqual("held");
    state.leave(permit("a"));
    expect(commit(state).acquired).toEqual(["b"]);
    expect(state.apply(waiter("b"))).toEqual("acquired");
    expect(state.apply(other)).toEqual("held");
  });

  test("each waiter counts by its own limit, a change has one limit, and no waiter overtakes", () => {
    const state = stateWith(2, "a", "b");
    expect(state.apply(waiter("c", { limit: 4 }))).toEqual("due");
    expect(state.apply(waiter("d", { limit: 3, waits: false }))).toEqual("full");
    expect(state.apply(waiter("d", { limit: 3 }))).toEqual("waiting");
    expect(state.apply(waiter("e", { limit: 9 }))).toEqual("waiting");
    expect(commit(state)).toEqual({ released: [], acquired: ["c"], limit: 4 });
    expect([state.limit, state.plan()]).toEqual([4, null]);
    state.leave(permit("a"));
    expect(commit(state)).toEqual({ released: ["a"], acquired: ["d"], limit: 3 });
    expect(commit(state)).toEqual({ released: [], acquired: ["e"], limit: 9 });
    expect(state.plan()).toBeNull();
  });

  test("a newer process at the address replaces the older one, unless its work runs elsewhere", () => {
    for (const detached of [false, true]) {
      const state = new SemaphoreState(REVOKE_AFTER_MS);
      state.learn({ limit: 1, permits: [permit("a", { detached })] }, never, 0);
      const later = permit("a", { grant: "later", incarnation: 6 });
      const answer = state.apply(waiter("a", { permit: later }));
      expect(answer).toEqual(detached ? "held" : "due");
      if (!detached) expect(commit(state)).toMatchObject({ released: ["a"], acquired: ["a"] });
    }
  });
});

describe("releases", () => {
  test("a late release of the owner's former grant does not release the present permit", () => {
    const state = stateWith(1, "a");
    state.leave(permit("a", { grant: "former" }));
    expect(state.plan()).toBeNull();
  });

  test("a waiter that leaves while it is granted a permit releases it with the next change", () => {
    const state = stateWith(null);
    state.apply(waiter("a"));
    const change = state.plan() as NonNullable<ReturnType<typeof state.plan>>;
    state.leave(permit("a"));
    state.settle(change, ["acquired"], 0);
    expect(state.find(permit("a"))).toBeNull();
    expect(commit(state)).toMatchObject({ released: ["a"], acquired: [] });
    expect(state.idle).toBe(true);
  });

  test("an unreported permit is released when its waiter leaves, a reported one is not", () => {
    const state = stateWith(null);
    state.apply(waiter("a", { limit: 2 }));
    state.apply(waiter("b", { limit: 2 }));
    commit(state);
    state.confirm(permit("a"), 0);
    state.abandon(permit("a"));
    state.abandon(permit("b"));
    expect(commit(state)).toMatchObject({ released: ["b"], acquired: [] });
  });

  test("a permit without renewals is revoked, and cannot be renewed afterwards", () => {
    const state = stateWith(null);
    state.apply(waiter("a"));
    commit(state, 100);
    expect(state.nextExpiry).toBe(100 + REVOKE_AFTER_MS);
    expect(state.confirm(permit("a"), 500)).toBe(true);
    expect(state.expire(1_400)).toEqual([]);
    expect(state.nextExpiry).toBe(500 + REVOKE_AFTER_MS);
    expect(state.expire(1_500)).toEqual([permit("a")]);
    expect(state.confirm(permit("a"), 1_500)).toBe(false);
    expect(state.nextExpiry).toBe(Number.POSITIVE_INFINITY);
    expect(commit(state)).toMatchObject({ released: ["a"] });
  });

  test("a change has a maximum size, and grants nothing while more releases remain", () => {
    const owners = Array.from({ length: 700 }, (_, i) => `o${i}`);
    const state = stateWith(700, ...owners);
    for (const owner of owners) state.leave(permit(owner));
    state.apply(waiter("next", { limit: 700 }));
    expect(commit(state).released.length).toBe(500);
    expect(commit(state)).toMatchObject({ acquired: ["next"] });
    expect(state.plan()).toBeNull();
  });
});

describe("learn", () => {
  test("a granted permit whose response was lost is reported to its waiter", () => {
    const state = stateWith(null);
    state.apply(waiter("a"));
    state.learn({ limit: 1, permits: [permit("a")] }, never, 50);
    expect(state.find(permit("a"))).toEqual("acquired");
    expect(state.takeEvents()).toEqual([permit("a")]);
    expect(state.nextExpiry).toBe(50 + REVOKE_AFTER_MS);
  });

  test("a deleted permit is not held, a known one keeps its expiry", () => {
    const state = stateWith(null);
    state.apply(waiter("a", { limit: 2 }));
    state.apply(waiter("b", { limit: 2 }));
    commit(state, 100);
    const unknown = permit("c");
    state.learn({ limit: 2, permits: [permit("b"), unknown] }, () => 7_000, 500);
    expect(state.find(permit("a"))).toBeNull();
    expect(state.nextExpiry).toBe(100 + REVOKE_AFTER_MS);
    expect(state.revoke((_, expiresAt) => expiresAt === 7_000)).toEqual([unknown]);
  });

  test("a waiter that can no longer be served is rejected, and learns the reason when it asks again", () => {
    const state = stateWith(2, "a", "b");
    state.apply(waiter("c", { limit: 2 }));
    state.apply(waiter("d", { limit: 2 }));
    const another = permit("c", { grant: "another" });
    state.learn({ limit: 2, permits: [permit("a"), another] }, never, 0);
    expect(state.takeEvents()).toEqual([permit("c")]);
    expect(state.apply(waiter("c", { limit: 2 }))).toEqual("held");
  });

  test("requests that do not wait are rejected if the table cannot be read", () => {
    const state = stateWith(null);
    state.apply(waiter("a", { waits: false }));
    state.apply(waiter("b"));
    state.rejectNonBlocking();
    expect([state.find(permit("a")), state.find(permit("b"))]).toEqual([null, "due"]);
  });
});
