// Hedgerow nodes while a process of the Go system leads.
import { afterEach, describe, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { lockRowName } from "../../../src/lease/row-name.ts";
import { leaseTiming } from "../../../src/lease/timing.ts";
import { failureOf } from "../../kit/wait.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changed } from "../world/changed-store.ts";
import type { ClusterOptions, SimulatedNode } from "../world/cluster.ts";
import { goStatements } from "../world/go-contender.ts";
import { Network } from "../world/network.ts";
import { LEASE_MS, Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const GO = "10.0.1.1:8080";
const ROW = lockRowName("simulated");
const { takeoverAgeMs } = leaseTiming(LEASE_MS);
/** Time for a few calls to the database. */
const CALLS_MS = 200;

let story: Story;

afterEach(() => expect(story.wrong).toEqual([]));

/** Starts a Go leader before the nodes. Returns a function that ends its heartbeats. */
function startBesideGo(writer = GO, options: Partial<ClusterOptions> = {}): () => void {
  story = new Story(options);
  const go = goStatements(story.cluster, writer);
  go.insertRow();
  let isRunning = true;
  const beat = () => {
    if (!isRunning) return;
    go.heartbeat(true);
    story.cluster.scheduler.after(0.75 * LEASE_MS, beat);
  };
  beat();
  story.pass(CALLS_MS);
  return () => {
    isRunning = false;
  };
}

const goLeaders = () => story.cluster.nodes.filter(({ machine }) => machine.alive).map(goLeaderAt);
const goLeaderAt = ({ core }: SimulatedNode) => core.election?.goLeader;

describe.each([
  { kind: "hedge", writer: GO },
  { kind: "spindle, whose id is no address,", writer: "8d5c0f0e-55b1-4d0e-9a51-0b1f6f0c1a77" },
])("while $kind leads", ({ writer }) => {
  test("nodes that start together find each other, and are ready", () => {
    startBesideGo(writer);
    expect(goLeaders()).toEqual([writer, writer, writer]);
    for (const { core } of story.cluster.nodes) {
      expect(core.members()).toHaveLength(3);
      story.value(core.ready());
    }
  });

  test("each call that needs a leader fails at once, with the leader's name and the fix", () => {
    startBesideGo(writer);
    const { core } = story.follower();
    const calls: Promise<unknown>[] = [
      core.messaging.send(new Uint8Array(1)),
      core.streams.toLeader([new Uint8Array(1)]).next(),
      core.semaphores.semaphore("pool", 1).acquire(),
      core.semaphores.semaphore("other", 1).tryAcquire(),
      core.handover.stepDown(),
      core.claims.list("", {}),
      core.claims.revokePermit("pool", "owner", {}),
    ];
    const from = story.now;
    const errors = story.value(
      Promise.all(calls.map((call) => failureOf(call).then(HedgerowError.from))),
    );
    const message = expect.stringMatching(
      new RegExp(`the leader ${writer} is a node of Go's .*: replace or stop`),
    );
    for (const error of errors)
      expect([error.code, error.message]).toEqual(["other_cluster", message]);
    expect(story.now - from).toBeLessThan(10);
  });

  test("puts, locks and broadcasts succeed without a wait", () => {
    startBesideGo(writer);
    const { core } = story.follower();
    const from = story.now;
    story.value(core.log.put("key", "value"));
    story.value(core.log.put("row", "value", { noAppend: true }));
    story.value(story.value(core.locks.lock("job").acquire()).release());
    expect(story.value(Array.fromAsync(core.messaging.broadcast(new Uint8Array(1))))).toHaveLength(
      3,
    );
    expect(story.now - from).toBeLessThan(CALLS_MS);
  });
});

test.each([false, true])(
  "a later node (passive: %p) knows the others when its start ends",
  (passive) => {
    const address = "10.0.0.9:8080";
    startBesideGo(GO, { configure: (at) => ({ passive: passive && at === address }) });
    story.pass(5 * LEASE_MS);
    const { core } = story.cluster.add(address);
    story.until("the node runs", CALLS_MS, () => core.running);
    expect(core.members()).toHaveLength(4);
  },
);

test("when the Go leader stops, a node takes over, and the rows of the discovery are released", () => {
  startBesideGo()();
  const leader = story.settledLeader(takeoverAgeMs + CALLS_MS);
  expect(goLeaders()).toEqual([null, null, null]);
  story.value(story.follower().core.messaging.send(new Uint8Array(1)));
  const { token } = leader.core;
  story.pass(3 * LEASE_MS);
  expect([leader.core.isLeader, leader.core.token]).toEqual([true, token]);
  const requests = story.cluster.database.locks.list("hedge/spindle/yield/");
  expect(requests.filter(({ row }) => row.ageMs !== Infinity)).toEqual([]);
});

test("when another Go process takes over, the nodes stay ready and name it within a lease", () => {
  startBesideGo();
  const next = goStatements(story.cluster, "10.0.1.2:8080");
  next.update(next.insertMarker(next.readToken()) as number);
  story.until("all nodes name the next leader", takeoverAgeMs + CALLS_MS, () => {
    expect(goLeaders()).not.toContain(null);
    return goLeaders().every((writer) => writer === next.writer);
  });
});

test("idle nodes beside a Go leader query no more than the last release", () => {
  startBesideGo();
  story.pass(10 * LEASE_MS);
  story.recordTrace();
  story.pass(30 * LEASE_MS);
  // The release 037c9d95 makes 18 queries per lease in this scenario.
  expect(story.count(/store (?!.* answer$)/)).toBeLessThanOrEqual(30 * 18);
});

describe("a Hedgerow leader never counts as one of the Go system", () => {
  /** Checks after each event of the simulation. */
  function passWithoutGoLeader(ms: number): void {
    const isNamed = () => goLeaders().some((writer) => writer !== null);
    expect(story.cluster.scheduler.runUntilDone(story.now + ms, isNamed)).toBe(false);
  }

  /** The row of a leader of an earlier release, after a Go process has deleted its marker. */
  function deleteMarker(): void {
    const { rows } = story.cluster.database.locks;
    const row = rows.get(ROW);
    if (row !== undefined) rows.set(ROW, { ...row, isGoTerm: true });
  }

  test("if it has crashed, at running and at new nodes", () => {
    story = new Story();
    story.cluster.crash(story.settledLeader());
    story.cluster.add("10.0.0.9:8080");
    passWithoutGoLeader(3 * LEASE_MS);
  });

  test("if it is cut off and has lost its marker", () => {
    story = new Story();
    const leader = story.settledLeader();
    story.pass(2 * LEASE_MS);
    deleteMarker();
    story.cluster.partition([leader], false);
    passWithoutGoLeader(5 * LEASE_MS);
  });

  test("if a node joins after the loss of the marker, and the leader then crashes", () => {
    story = new Story({ nodes: 1 });
    const leader = story.settledLeader();
    deleteMarker();
    const { core } = story.cluster.add("10.0.0.9:8080");
    story.until("the node runs", CALLS_MS, () => core.running);
    passWithoutGoLeader(LEASE_MS);
    story.cluster.crash(leader);
    passWithoutGoLeader(3 * LEASE_MS);
  });
});

describe("beside Go processes with their shortest lease, a lease of 30 s", () => {
  /** Whether Go finds the lock expired at some moment of a minute. */
  function expiresForGo(): boolean {
    const go = goStatements(story.cluster, GO);
    const isExpired = () => go.check().diffMs > 2_000;
    return story.cluster.scheduler.runUntilDone(story.now + 60_000, isExpired);
  }

  test("is renewed before Go takes it, by each node that has seen a Go leader", () => {
    startBesideGo(GO, { leaseMs: 30_000 })();
    const first = story.settledLeader(40_000);
    expect(expiresForGo()).toBe(false);
    story.cluster.stop(first);
    story.untilAnotherLeads(first, 1_000);
    expect(expiresForGo()).toBe(false);
  });

  test("is renewed before Go takes it with --hedge-peers, also if no Go leader was seen", () => {
    const { peersOf } = Network.prototype;
    using peers = spyOn(Network.prototype, "peersOf");
    peers.mockImplementation(function (this: Network, ...given) {
      return changed(peersOf.apply(this, given), { speaksHedge: true });
    });
    story = new Story({ leaseMs: 30_000 });
    story.settledLeader();
    expect(expiresForGo()).toBe(false);
  });

  test("control: without the option and such a leader it is renewed every 10 s", () => {
    story = new Story({ leaseMs: 30_000 });
    story.settledLeader();
    expect(expiresForGo()).toBe(true);
  });
});
