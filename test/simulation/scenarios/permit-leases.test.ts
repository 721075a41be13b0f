// Callers without a stream, behind a balancer that sends each call to another node.
import { afterEach, beforeEach, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import type { PeerRoute } from "../../../src/rpc/port.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changedStore } from "../world/changed-store.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { EXPIRY_MS, HAND_OVER_MS, HOLD_MS, SemaphoreStory, timing } from "./semaphore-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: SemaphoreStory;
let nodes: ReturnType<SemaphoreStory["leaderFirst"]>;
beforeEach(() => {
  story = new SemaphoreStory();
  nodes = story.leaderFirst();
});
afterEach(() => expect(story.wrong).toEqual([]));

class Caller {
  #calls = 0;
  #until = 0;

  constructor(
    readonly owner: string,
    readonly hold = "",
  ) {}

  /** Whether the caller holds the permit, by its own clock. */
  get held(): boolean {
    return story.now < this.#until;
  }

  /** The next running node. */
  get #next(): SimulatedNode {
    const running = nodes.filter(({ machine }) => machine.alive);
    return running[this.#calls++ % running.length] as SimulatedNode;
  }

  acquire(waitMs = 0, { address, machine, core } = this.#next, timeoutMs = 10_000) {
    const sentAt = story.now;
    const request = { semaphore: "jobs", limit: 1, owner: this.owner, hold: this.hold, waitMs };
    const answered = core.semaphores.leases.acquire(request, { timeoutMs });
    answered.then(
      (leaseMs) => {
        const isNew = !this.held;
        this.#until = sentAt + leaseMs;
        if (isNew) story.holders.add("jobs", { address, machine, claim: this, limit: 1 });
      },
      () => {},
    );
    return answered;
  }

  renew() {
    return story.outcome(this.acquire());
  }

  release({ core } = this.#next) {
    this.#until = 0;
    return story.outcome(core.semaphores.leases.release("jobs", this.owner, {}, this.hold));
  }
}

test("the owner renews and releases its permit through any node", () => {
  const caller = new Caller("a");
  const other = new Caller("b");
  const since = story.now;
  while (story.now < since + 3 * timing.leaseMs) {
    expect(caller.renew().value).toBeWithin(HOLD_MS - 50, HOLD_MS + 1);
    expect(other.renew().error?.code).toBe("taken");
    story.pass(HOLD_MS / 4);
  }
  const waiting = other.acquire(60_000);
  story.pass(100);
  expect(caller.release().value).toBe(true);
  expect(story.outcome(waiting).tookMs).toBeLessThan(HAND_OVER_MS);
  expect(caller.release().value).toBe(false);
  expect(story.owners()).toEqual(["b"]);
});

test.each(["crash", "stop"] as const)(
  "the node that acquired the permit is gone by a %s: the owner renews the permit through another",
  (how) => {
    const caller = new Caller("a");
    story.value(caller.acquire(0, nodes[1]));
    story.cluster[how](nodes[1]);
    for (let i = 0; i < 10; i++) {
      story.pass(HOLD_MS / 4);
      expect(caller.renew().error).toBeNull();
    }
    expect(caller.release().value).toBe(true);
    expect(story.owners()).toEqual([]);
  },
);

test("the leader crashes: the owner renews the permit at the next leader in time", () => {
  const caller = new Caller("a");
  caller.renew();
  story.cluster.crash(nodes[0]);
  const renewed = caller.renew();
  expect(renewed.error).toBeNull();
  expect(renewed.tookMs).toBeLessThan(HOLD_MS);
});

test("without renewals a permit is free once its lease has expired", () => {
  new Caller("a").renew();
  const { tookMs } = story.outcome(new Caller("b").acquire(60_000, undefined, 60_000));
  expect(tookMs).toBeWithin(timing.revokeAfterMs - HAND_OVER_MS, EXPIRY_MS);
});

test("a caller can neither renew nor release a permit that a node renews for another caller", () => {
  const permit = story.taken(nodes[1], { owner: "a" });
  const caller = new Caller("a");
  for (const _ of nodes) {
    expect(caller.renew().error?.code).toBe("already_held");
    expect(caller.release().value).toBe(false);
  }
  expect(permit.held).toBe(true);
});

test("an owner that waits through two nodes gets one permit, and both calls succeed", () => {
  const first = new Caller("first");
  first.renew();
  const caller = new Caller("a");
  const calls = [caller.acquire(60_000), caller.acquire(60_000)];
  story.pass(1_000);
  first.release();
  for (const call of calls) expect(story.outcome(call).error).toBeNull();
  expect(story.owners()).toEqual(["a"]);
});

test("repeated and late requests leave no permit behind", () => {
  Object.assign(story.cluster.network.faults, { duplication: 1, maxDelayMs: 40 });
  const caller = new Caller("a");
  for (let i = 0; i < 50; i++) {
    for (let call = 0; call < 3; call++) expect(caller.renew().error).toBeNull();
    expect(caller.release().value).toBe(true);
    story.pass(100);
    expect(story.owners()).toEqual([]);
  }
});

/** Takes FindPermit from the leader, as Go's hedge lacks it. */
function useLeaderWithoutFind(): void {
  const [{ address, machine, core }] = nodes;
  const known = core.routes.filter(({ method }) => method.name !== "FindPermit");
  story.cluster.network.listen(address, machine, known, core.streamRoutes);
}

test("with a leader that finds no permits, a client renews the permit of its hold through any node", () => {
  useLeaderWithoutFind();
  const [leader, second, third] = nodes;
  const request = { semaphore: "jobs", limit: 1, owner: "a", hold: "h".repeat(58), waitMs: 0 };
  for (const { core } of [second, third, leader, second]) {
    story.value(core.semaphores.leases.acquire(request, { timeoutMs: 10_000 }));
    expect(story.rows().permits).toMatchObject([{ grant: `lease-${request.hold}` }]);
    story.pass(HOLD_MS / 2);
  }
});

test("with a leader that finds no permits, an owner renews and releases its permit only through its first node", () => {
  useLeaderWithoutFind();
  const [, second, third] = nodes;
  const caller = new Caller("a");
  for (let i = 0; i < 8; i++) {
    expect(story.outcome(caller.acquire(0, second)).error).toBeNull();
    expect(story.outcome(caller.acquire(0, third)).error?.code).toBe("already_held");
    story.pass(HOLD_MS / 2);
  }
  expect(caller.release(third).value).toBe(false);
  expect(caller.release(second).value).toBe(true);
  expect(story.owners()).toEqual([]);
});

/** Replaces the leader's handler of FindPermit. */
function changeFind(change: (handle: PeerRoute["handle"]) => PeerRoute["handle"]): void {
  const [{ address, machine, core }] = nodes;
  const routes = core.routes.map((route) =>
    route.method.name === "FindPermit" ? { ...route, handle: change(route.handle) } : route,
  );
  story.cluster.network.listen(address, machine, routes, core.streamRoutes);
}

test.each([
  ["with", "first"],
  ["without", ""],
])(
  "if the response to a release %s a hold is lost, the caller still learns that it has released its permit",
  (_, hold) => {
    let responses = 0;
    changeFind((handle) => async (request, call) => {
      const response = await handle(request, call);
      if (responses++ === 0) throw new HedgerowError("outcome_unknown", "the response is lost");
      return response;
    });
    const [, second] = nodes;
    const caller = new Caller("a", hold);
    story.value(caller.acquire(0, second));
    expect([caller.release(second).value, responses]).toEqual([true, 2]);
    expect(story.owners()).toEqual([]);
  },
);

test("a retried release spares the permit that its owner has taken meanwhile", () => {
  const [leader, second] = nodes;
  let responses = 0;
  changeFind((handle) => async (request, call) => {
    // With another id the leader does not recognize the retry, and neither would the next leader.
    const response = await handle({ ...(request as object), releaseId: `${responses}` }, call);
    if (responses++ > 0) return response;
    await new Caller("a", "later").acquire(0, leader);
    throw new HedgerowError("outcome_unknown", "the response is lost");
  });
  const caller = new Caller("a", "first");
  story.value(caller.acquire(0, second));
  expect(caller.release(second).value).toBe(true);
  expect(story.owners()).toEqual(["a"]);
});

test.each([0, 1])(
  "after %d refused attempts, a node that knows an outdated grant releases the permit that the owner has now",
  (refusals) => {
    const [, second, third] = nodes;
    const caller = new Caller("a");
    story.value(caller.acquire(0, second));
    expect(caller.release(third).value).toBe(true);
    story.value(caller.acquire(0, third));
    let attempts = 0;
    changeFind((handle) => async (request, call) => {
      if (attempts++ < refusals) throw new HedgerowError("overloaded", "refused on purpose");
      return await handle(request, call);
    });
    expect([caller.release(second).value, caller.release(third).value]).toEqual([true, false]);
    expect(story.owners()).toEqual([]);
  },
);

test("an owner whose wait ends gets `not_acquired`, and its next call does not conflict with the last one", () => {
  Object.assign(story.cluster.network.faults, { maxDelayMs: 40 });
  new Caller("holder").renew();
  for (let call = 0; call < 20; call++) {
    const { leases } = (nodes[call % 3] as SimulatedNode).core.semaphores;
    const request = { semaphore: "jobs", limit: 1, owner: "a", hold: `call-${call}`, waitMs: 200 };
    const { error } = story.outcome(leases.acquire(request, { timeoutMs: 10_000 }));
    expect(error?.code).toBe("not_acquired");
  }
  expect(new Caller("a").release().value).toBe(false);
});

test("with a leader that finds no permits, an owner whose permit has expired has nothing to release", () => {
  useLeaderWithoutFind();
  const caller = new Caller("a");
  story.value(caller.acquire(0, nodes[1]));
  story.pass(EXPIRY_MS);
  expect(caller.release(nodes[1]).value).toBe(false);
});

test("many renewals at one node share requests to the leader, and each gets its own result", () => {
  const [leader, second] = nodes;
  const acquire = (i: number) =>
    second.core.semaphores.leases.acquire(
      { semaphore: `customer-${i}`, limit: 1, owner: "a", hold: "same", waitMs: 0 },
      { timeoutMs: 10_000 },
    );
  const acquireAll = () => Array.from({ length: 200 }, (_, i) => acquire(i));
  const outcomesOf = (calls: Promise<number>[]) =>
    story.value(
      Promise.all(
        calls.map((call) =>
          call.then(
            () => "held",
            ({ code }) => code,
          ),
        ),
      ),
    );
  outcomesOf(acquireAll());
  story.value(leader.core.semaphores.server.revoke("customer-199", "a"));
  const requests = spyOn(leader.core.semaphores.server, "serveRenew");
  const expected = [...Array(199).fill("held"), "claim_lost"];
  expect(outcomesOf(acquireAll())).toEqual(expected);
  expect(requests.mock.calls.length).toBeLessThan(20);
  requests.mockRestore();
  outcomesOf([acquire(200)]);
  const { server } = leader.core.semaphores;
  const serve = server.serveRenew.bind(server);
  spyOn(server, "serveRenew").mockImplementation(async (request) => {
    if (request.claims.every(({ semaphore }) => semaphore !== "customer-200"))
      return await serve(request);
    throw new HedgerowError("store_failed", "failing on purpose");
  });
  expect(outcomesOf([...acquireAll(), acquire(200)])).toEqual([...expected, "store_failed"]);
});

test("while the leader's reads hang, tries of other semaphores delay no renewal of a held permit", () => {
  let isHanging = false;
  const store = changedStore({
    semaphores: (semaphores) => ({
      read: (...given) => (isHanging ? new Promise(() => {}) : semaphores.read(...given)),
    }),
  });
  story = new SemaphoreStory({ store });
  nodes = story.leaderFirst();
  const [, second] = nodes;
  const caller = new Caller("a", "same");
  story.value(caller.acquire(0, second));
  isHanging = true;
  for (let i = 0; i < 20; i++) {
    const request = { semaphore: `customer-${i}`, limit: 1, owner: "b", hold: "other", waitMs: 0 };
    second.core.semaphores.leases.acquire(request, { timeoutMs: 10_000 }).catch(() => {});
  }
  expect(story.value(caller.acquire(0, second, 1_000))).toBeGreaterThan(HOLD_MS / 2);
});
