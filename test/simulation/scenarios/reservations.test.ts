// A client waits for a lock or permit in several calls. Its position outlasts the pause between two of them.
import { afterEach, beforeEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import { create } from "@bufbuild/protobuf";
import { LockReservationSchema } from "../../../src/gen/hedgerow/v1/claims_pb.ts";
import { RESERVATION_MS } from "../../../src/lease/wait-ids.ts";
import { HANDOVER_MS } from "../../../src/claims/locks/lock-queue-server.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const CALL_MS = 1_500;
const LONG_MS = 60_000;

let story: Story;
let nodes: ReturnType<Story["leaderFirst"]>;
/** The callers that have got the claim, in that order. */
let served: string[];
beforeEach(() => {
  story = new Story();
  nodes = story.leaderFirst();
  served = [];
});
afterEach(() => expect(story.wrong).toEqual([]));

interface Call {
  readonly waitMs: number;
  readonly waitedMs: number;
  readonly waitId: string;
  readonly nextWaitId?: string;
}
type Release = () => Promise<unknown>;

/** `inBatch` makes the first attempt of a call in a batch, which resolves to null if it would have to queue. */
const KINDS = {
  async lock({ core }: SimulatedNode, call: Call, inBatch: boolean): Promise<Release | null> {
    const { leases } = core.locks;
    const request = { name: "jobs", leaseMs: LONG_MS, ...call };
    const held = await (inBatch ? leases.acquireIfFree(request, {}) : leases.acquire(request, {}));
    return held && (() => leases.release("jobs", held.token, {}));
  },
  async permit({ core }: SimulatedNode, call: Call, inBatch: boolean): Promise<Release | null> {
    const { leases } = core.semaphores;
    // Each call has a new owner, as in the Python client.
    const request = { semaphore: "jobs", limit: 1, owner: call.waitId, hold: call.waitId, ...call };
    const limits = { timeoutMs: 2 * LONG_MS };
    const leaseMs = await (inBatch
      ? leases.acquireIfFree(request, limits)
      : leases.acquire(request, limits));
    return leaseMs === null ? null : () => leases.release("jobs", call.waitId, {});
  },
};

describe.each(["lock", "permit"] as const)("a %s", (kind) => {
  class Caller {
    readonly #since = story.now;
    #calls = 0;
    /** Resolves when the last call has ended: to the code of its error, or to "served". */
    ended!: Promise<string>;

    constructor(readonly name: string) {}

    /** Starts a call, which releases the claim as soon as it has it. */
    call(node: number, waitMs: number, continues = false): this {
      const waitId = `${this.name}${this.#calls++}`;
      const next = continues && { nextWaitId: `${this.name}${this.#calls}` };
      const call = { waitMs, waitedMs: story.now - this.#since, waitId, ...next };
      const take = (inBatch: boolean) => KINDS[kind](nodes[node] as SimulatedNode, call, inBatch);
      const serve = async () => {
        const release = (await take(true)) ?? (await take(false));
        served.push(this.name);
        await release?.();
        return "served";
      };
      this.ended = serve().catch((error) => error.code);
      story.pass(100);
      return this;
    }

    endCall(): void {
      expect(story.value(this.ended)).toBe("not_acquired");
    }
  }

  function hold(): () => void {
    const call = { waitMs: 0, waitedMs: 0, waitId: "holder" };
    const release = story.value(KINDS[kind](nodes[0], call, false)) as Release;
    return () => void story.value(release());
  }

  const PLACES = [0, 1, 2].flatMap((later) => [0, 1, 2].map((next) => [later, next] as const));

  test.each(PLACES)(
    "that is released between two calls goes to their client: the later waiter is at node %d, the next call at node %d",
    (later, next) => {
      const release = hold();
      const a = new Caller("A").call(1, CALL_MS, true);
      new Caller("B").call(later, LONG_MS);
      a.endCall();
      story.pass(100);
      release();
      story.pass(250);
      expect(served).toEqual([]);
      a.call(next, LONG_MS);
      expect(served).toEqual(["A", "B"]);
    },
  );

  test.each(PLACES)(
    "that is released during a client's next call goes to that client: the later waiter is at node %d, the call at node %d",
    (later, next) => {
      const release = hold();
      const a = new Caller("A").call(1, CALL_MS);
      new Caller("B").call(later, LONG_MS);
      a.endCall();
      story.pass(100);
      a.call(next, LONG_MS);
      release();
      story.pass(100);
      expect(served).toEqual(["A", "B"]);
    },
  );

  test("waits for a client between two calls, although it was not the first waiter at its node", () => {
    const release = hold();
    new Caller("A").call(1, LONG_MS);
    const b = new Caller("B").call(1, CALL_MS, true);
    new Caller("C").call(1, LONG_MS);
    new Caller("D").call(2, LONG_MS);
    b.endCall();
    release();
    story.pass(250);
    expect(served).toEqual(["A"]);
    b.call(1, LONG_MS);
    story.pass(100);
    expect(served.slice(0, 2)).toEqual(["A", "B"]);
    expect(served).toHaveLength(4);
  });

  test("that is free does not go to a newcomer while the only waiter is between two calls", () => {
    const release = hold();
    const a = new Caller("A").call(1, CALL_MS, true);
    a.endCall();
    release();
    new Caller("B").call(2, LONG_MS);
    a.call(1, LONG_MS);
    expect(served).toEqual(["A", "B"]);
  });

  test.each([-3, -2, -1, 0, 1, 2, 3])(
    "that is released %d ms after the end of a call's wait goes to that client",
    (ms) => {
      const release = hold();
      const endsAt = story.now + CALL_MS;
      const a = new Caller("A").call(1, CALL_MS, true);
      new Caller("B").call(2, LONG_MS);
      story.pass(endsAt + ms - story.now);
      release();
      if (story.value(a.ended) === "not_acquired") a.call(1, LONG_MS);
      story.pass(100);
      expect(served).toEqual(["A", "B"]);
    },
  );

  test("goes to the next waiter at once after a client's last call", () => {
    const release = hold();
    const a = new Caller("A").call(1, CALL_MS);
    new Caller("B").call(2, LONG_MS);
    a.endCall();
    release();
    story.pass(50);
    expect(served).toEqual(["B"]);
  });

  test("goes to the next waiter within a second if a client does not call again", () => {
    const release = hold();
    const a = new Caller("A").call(1, CALL_MS, true);
    new Caller("B").call(2, LONG_MS);
    a.endCall();
    release();
    story.pass(RESERVATION_MS + 50);
    expect(served).toEqual(["B"]);
    new Caller("C").call(2, LONG_MS);
    expect(served).toEqual(["B", "C"]);
    const { locks, semaphores } = nodes[0].core;
    expect([locks.queues.queues.size, semaphores.server.semaphores.size]).toEqual([0, 0]);
  });
});

test("the leader counts each caller of a lock once, after an older caller has returned to its node", () => {
  const call = (waitId: string, waitMs: number, waitedMs = 0, nextWaitId = `${waitId}+`) =>
    KINDS.lock(nodes[1], { waitId, waitMs, waitedMs, nextWaitId }, false);
  story.value(call("holder", 0));
  const first = call("A", CALL_MS);
  story.pass(100);
  for (const name of ["B", "C", "D"]) call(name, LONG_MS).catch(() => {});
  expect(story.outcome(first).error?.code).toBe("not_acquired");
  story.pass(100);
  const waiting = () => nodes[0].core.locks.queues.queues.get("jobs")?.callers;
  expect(waiting()).toBe(3);
  call("A+", LONG_MS, CALL_MS + 100).catch(() => {});
  story.pass(100);
  expect(waiting()).toBe(4);
});

test("a lock is handed over at once after many clients have returned, although their next calls were slower", () => {
  const call = (waitId: string, waitMs: number, waitedMs = 0) =>
    KINDS.lock(nodes[1], { waitId, waitMs, waitedMs, nextWaitId: `${waitId}+` }, false);
  const release = story.value(call("holder", 0)) as Release;
  const ids = Array.from({ length: 20 }, (_, i) => `caller-${i}`);
  story.value(Promise.allSettled(ids.map((id) => call(id, CALL_MS))));
  story.pass(30);
  const returned = ids.map(async (id) => (await call(`${id}+`, LONG_MS, CALL_MS))?.());
  story.pass(20);
  story.value(release());
  expect(story.outcome(Promise.all(returned)).tookMs).toBeLessThan(HANDOVER_MS);
});

test.each([
  ["knows of the reservation", true],
  ["has entered before the reservation", false],
])("a waiter that %s leaves the free lock to it, whenever its own read comes", (_, knows) => {
  const { queues } = nodes[0].core.locks;
  const overtaken: number[] = [];
  // The waiter reads the row each second if it is the first, and else when the holder's lease may have ended.
  for (let releaseAtMs = 200; releaseAtMs < 2_000; releaseAtMs += 200) {
    const name = `job-${releaseAtMs}`;
    const acquire = (node: SimulatedNode, call: Call) =>
      node.core.locks.leases.acquire({ name, leaseMs: 1_000, ...call }, {});
    const reserve = () => {
      const reservations = [create(LockReservationSchema, { name, waitId: "A", waitedMs: 9_000 })];
      queues.serveReserve({ member: nodes[1].address, reservations });
    };
    const holder = story.value(nodes[0].core.locks.lock(name, { leaseMs: 1_000 }).acquire());
    if (knows) reserve();
    const order: string[] = [];
    void acquire(nodes[2], { waitId: "B", waitMs: LONG_MS, waitedMs: 0 }).then(() =>
      order.push("B"),
    );
    story.pass(releaseAtMs);
    queues.serveReserve({
      member: nodes[1].address,
      reservations: [create(LockReservationSchema, { name, waitId: "A" })],
    });
    reserve();
    story.value(holder.release());
    story.pass(HANDOVER_MS - 100);
    if (order.length > 0) overtaken.push(releaseAtMs);
    story.until(
      "the waiter has the lock after the reservation's turn",
      200,
      () => order.length > 0,
    );
  }
  expect(overtaken).toEqual([]);
});

test.each(["lock", "permit"] as const)(
  "waiters for a %s keep their order after weeks, and one of months comes first",
  (kind) => {
    const DAY_MS = 86_400_000;
    const call = (node: SimulatedNode, waitId: string, days: number, waitMs = LONG_MS) =>
      KINDS[kind](node, { waitId, waitMs, waitedMs: days * DAY_MS }, false);
    const release = story.value(call(nodes[0], "holder", 0, 0)) as Release;
    for (const [index, days] of [20, 40, 100].entries()) {
      void call(nodes[index] as SimulatedNode, `${days} days`, days).then((releaseOwn) => {
        served.push(`${days} days`);
        return releaseOwn?.();
      });
      story.pass(100);
    }
    story.value(release());
    story.pass(500);
    expect(served).toEqual(["100 days", "40 days", "20 days"]);
  },
);

test("a reservation that is sent twice ends with its call", () => {
  const { queues } = nodes[0].core.locks;
  const reservation = create(LockReservationSchema, {
    name: "jobs",
    waitId: "next",
    waitedMs: 5_000,
  });
  queues.serveReserve({ member: nodes[1].address, reservations: [reservation, reservation] });
  const call = { waitId: "next", waitMs: LONG_MS, waitedMs: 4_000 };
  expect(story.outcome(KINDS.lock(nodes[1], call, false)).tookMs).toBeLessThan(50);
});

test("a wait that ends behind a reservation does not blame the database", () => {
  const call = (waitId: string, waitMs: number) =>
    story.outcome(
      KINDS.lock(nodes[1], { waitId, waitMs, waitedMs: 0, nextWaitId: `${waitId}+` }, false),
    );
  call("holder", 0);
  call("A", 300);
  expect(call("B", 300).error?.message).toContain("other callers wait for the lock");
});

test("locks with waiters ahead do not delay a node's other waiters", () => {
  const names = Array.from({ length: 200 }, (_, i) => `job-${i}`);
  const [leader, second, third] = nodes;
  for (const name of names) story.value(leader.core.locks.lock(name).acquire());
  for (const { core } of [second, third]) {
    for (const name of names)
      core.locks
        .lock(name)
        .acquire()
        .catch(() => {});
    story.pass(300);
  }
  const { queues } = leader.core.locks.queues;
  expect(names.filter((name) => queues.get(name)?.length !== 2)).toEqual([]);
});
