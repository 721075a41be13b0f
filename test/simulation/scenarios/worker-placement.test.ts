// When a node with `--workers` owns keys and leads.
import { afterEach, describe, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import type { NodeConfig } from "../../../src/node/config.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { ShardHolder } from "../../../src/owners/shard-holder.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import type { StepsOfWorker } from "../workers/simulated-worker.ts";
import { serverOf, SHARDS, WorkerStory } from "../workers/worker-story.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { type Game, GameHandlers, PREFIX } from "./step-story.ts";
import { LEASE_MS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const KEYS = Array.from({ length: 12 }, (_, i) => `${PREFIX}${i}`);
/** The promised 15 s, at a lease of 5 s. */
const SWITCH_MS = 3 * LEASE_MS;

let story: WorkerStory;
afterEach(() => expect(story.wrong).toEqual([]));

const heldBy = (...nodes: SimulatedNode[]) =>
  nodes.reduce((sum, { core }) => sum + core.owners.shardHolder.stats.held, 0);
const gainsOf = (nodes: SimulatedNode[]) =>
  nodes.map(({ core }) => core.owners.shardHolder.stats.gained);

/** Sends a message to each key at once. Returns the codes of the errors. */
function failuresOf(message: string, from: SimulatedNode, timeoutMs = LEASE_MS): string[] {
  const calls = KEYS.map((key) => story.start(key, message, { from, timeoutMs }));
  const outcomes = story.value(Promise.allSettled(calls));
  return outcomes.flatMap((outcome) => (outcome.status === "rejected" ? outcome.reason.code : []));
}

describe("a platform's rollout, whose two instances share only the database", () => {
  /** Returns the instances at the moment of the switch. Each key has an alarm that is due soon. */
  function switchProxy(beforeMs: number, breakRule?: (old: SimulatedNode) => void) {
    story = new WorkerStory({ nodes: 1 });
    const old = story.settledLeader();
    breakRule?.(old);
    story.addWorker();
    const next = story.cluster.add("10.0.0.2:8080");
    story.cluster.partition([next], false);
    story.balancer.excluded.add(next);
    story.pass(beforeMs);
    expect(failuresOf("move alarm:100", old)).toEqual([]);
    expect([heldBy(old), old.core.isLeader]).toEqual([SHARDS, true]);
    story.balancer.excluded.clear();
    story.balancer.excluded.add(old);
    return { old, next };
  }

  test.each([0.1, 4, 4.2])(
    "with a switch %d leases after the new instance's start, calls and alarms work there within three leases",
    (leases) => {
      const { next } = switchProxy(leases * LEASE_MS);
      story.pass(SWITCH_MS);
      expect([heldBy(next), next.core.isLeader]).toEqual([SHARDS, true]);
      const games = KEYS.map((key) => story.read<Game>(key));
      expect(games).toEqual(KEYS.map(() => ({ moves: 1, rings: 1 })));
      expect(failuresOf("move", next)).toEqual([]);
      story.pass(10 * LEASE_MS);
      expect([gainsOf([next]), story.observer.tokens.length]).toEqual([[SHARDS], 2]);
    },
  );

  test("if the new instance dies and the proxy switches back, the old one works again", () => {
    const { old, next } = switchProxy(LEASE_MS);
    story.pass(SWITCH_MS);
    story.cluster.crash(next);
    story.balancer.excluded.clear();
    story.pass(SWITCH_MS);
    expect([failuresOf("move", old), old.core.isLeader]).toEqual([[], true]);
  });

  test("control: an old instance that waits to be asked for its shards keeps all keys down", () => {
    const { next } = switchProxy(LEASE_MS, ({ core }) => {
      core.owners.shardHolder.abandonShards = () => {};
    });
    story.pass(2 * SWITCH_MS);
    expect(failuresOf("move", next)).toHaveLength(KEYS.length);
  });

  test("control: under an old instance that keeps leading, alarms wait", () => {
    const { next } = switchProxy(LEASE_MS, ({ core }) => core.election?.yieldTo(() => false));
    story.pass(2 * SWITCH_MS);
    expect(heldBy(next)).toBe(SHARDS);
    expect(KEYS.map((key) => story.read<Game>(key)?.rings)).toContain(0);
  });
});

describe("an ordinary cluster", () => {
  /** Returns whether a shard or the leadership has moved. */
  function movesUnderFaults(): boolean {
    story = new WorkerStory();
    const { nodes } = story.cluster;
    let worker = story.addWorker();
    const before = [gainsOf(nodes), story.observer.tokens.length];
    for (const [round, leases] of [0, 0.1, 0.4, 0.7, 1, 1.3, 2, 30].entries()) {
      if (round % 3 === 0) worker.crash();
      else if (round % 3 === 1) story.value(worker.close());
      else worker.machine.pause();
      story.pass(leases * LEASE_MS);
      worker = story.addWorker(undefined, { home: nodes[round % nodes.length] });
      story.pass(0.45 * LEASE_MS);
    }
    return !Bun.deepEquals([gainsOf(nodes), story.observer.tokens.length], before);
  }

  test("the only worker crashes, stops and pauses, also for long: neither a shard nor the leadership moves", () => {
    expect(movesUnderFaults()).toBe(false);
  });

  test("control: nodes that believe a single heartbeat move shards", () => {
    const { markAsHome } = ShardHolder.prototype;
    using _ = spyOn(ShardHolder.prototype, "markAsHome").mockImplementation(function (
      this: ShardHolder,
      { onSessions, ...rest },
    ) {
      markAsHome.call(this, {
        ...rest,
        onSessions: (others) => {
          for (const heartbeatId of ["1", "2", "3"])
            onSessions(others.map((session) => ({ ...session, heartbeatId })));
        },
      });
    });
    expect(movesUnderFaults()).toBe(true);
  });

  test("the only worker dies together with its home: the other nodes keep their shards, and take the home's", () => {
    story = new WorkerStory();
    const [leader, home, other] = story.leaderFirst();
    const worker = story.addWorker(undefined, { home });
    worker.crash();
    story.cluster.crash(home);
    story.pass(5 * LEASE_MS);
    const lost = [leader, other].map(({ core }) => core.owners.shardHolder.stats.lost);
    expect([heldBy(leader, other), lost]).toEqual([SHARDS, [0, 0]]);
  });
});

describe("moving a service", () => {
  const SIDECAR = "10.0.0.1:8080";

  /** Moves from a sidecar to two shared nodes, and begins to move back. Returns when the last worker has closed. */
  function moveAndUndo(breakRule?: (shared: SimulatedNode) => void) {
    story = new WorkerStory({ workers: (at) => at !== SIDECAR, attach: () => true });
    const [sidecar, ...shared] = story.cluster.nodes as [SimulatedNode, ...SimulatedNode[]];
    for (const node of shared) breakRule?.(node);
    story.balancer.excluded.add(sidecar);
    const besideSidecar = { home: sidecar, via: sidecar };
    const process = story.addWorker(undefined, besideSidecar);
    story.pass(2 * LEASE_MS);
    expect([gainsOf(shared), heldBy(sidecar)]).toEqual([[0, 0], SHARDS]);

    const worker = story.addWorker();
    void process.close();
    expect(failuresOf("move", sidecar)).toEqual([]);
    story.pass(LEASE_MS);
    expect(heldBy(...shared)).toBe(SHARDS);

    story.addWorker(undefined, besideSidecar);
    story.pass(LEASE_MS);
    story.value(worker.close());
    return sidecar;
  }

  test("shared nodes own no key before the first worker, and hand all back at once after the last", () => {
    const sidecar = moveAndUndo();
    expect(failuresOf("move", sidecar, LEASE_MS / 4)).toEqual([]);
    story.pass(LEASE_MS);
    expect(heldBy(sidecar)).toBe(SHARDS);
  });

  test("control: shared nodes that stay in the placement fail the calls of their keys", () => {
    const sidecar = moveAndUndo(({ core: { owners } }) => {
      const setEndpoint = owners.setEndpoint.bind(owners);
      owners.setEndpoint = async (endpoint) =>
        endpoint === null ? undefined : setEndpoint(endpoint);
    });
    expect(failuresOf("move", sidecar, LEASE_MS / 4)).toContain("unavailable");
  });
});

describe("sidecars that must not share the cluster with workers", () => {
  const SIDECAR = "10.0.0.1:8080";
  const other = () =>
    stepRunnerOf({ keyStates: { "other/": { initial: {}, onMessage: () => "" } } });

  /** Returns the gaps that `doctor` gets, and those that the logs of the shared nodes have. The sidecar leads. */
  function gapsBeside(sidecar: Partial<NodeConfig>, ...workers: (() => StepsOfWorker)[]) {
    const handlers = new GameHandlers();
    const own = { stepRunner: handlers.runner, logger: silentLogger, ...sidecar };
    story = new WorkerStory(
      { workers: (at) => at !== SIDECAR, configure: (at) => (at === SIDECAR ? own : {}) },
      { statePrefixes: [PREFIX, "other/"] },
    );
    const [library, shared] = story.cluster.nodes as [SimulatedNode, SimulatedNode];
    story.balancer.excluded.add(library);
    story.until("the sidecar leads", 5 * LEASE_MS, () => library.core.isLeader);
    for (const steps of workers) story.addWorker(steps());
    story.pass(6_000);
    const { handlerGaps = [] } = story.value(shared.core.processReporter.report(true));
    const logged = new Set(story.warnings.flatMap(({ fields }) => fields?.problem ?? []));
    expect([...logged]).toEqual(handlerGaps.map(({ problem }) => problem));
    return handlerGaps.map(({ problem, fix }) => `${problem}: ${fix}`);
  }

  test("the workers of a second service are named", () => {
    expect(gapsBeside({}, () => story.handlers.runner, other)).toEqual([
      expect.stringMatching(
        /sidecars \(10.0.0.1:8080\).* has "other\/": stop the workers of a second/,
      ),
    ]);
  });

  test("a service with onKey is named", () => {
    expect(gapsBeside({ onKey: () => "" }, () => story.handlers.runner)).toEqual([
      expect.stringMatching(/^the keys of 10.0.0.1:8080 are not only actors.* --lock-name/),
    ]);
  });

  test("control: the move of a single service is no mistake", () => {
    expect(gapsBeside({}, () => story.handlers.runner)).toEqual([]);
  });
});

describe("a cut link between an owner and a service's only home", () => {
  /** The owner leads. The worker keeps its home. */
  function cutLink(beforeCut?: (owner: SimulatedNode) => void) {
    story = new WorkerStory({}, { statePrefixes: [PREFIX, "other/"] });
    const [owner, home, third] = story.leaderFirst();
    story.addWorker(undefined, { home, via: home });
    beforeCut?.(owner);
    expect(failuresOf("alarm:100", third)).toEqual([]);
    story.cluster.network.cut(owner.address, home.address);
    story.cluster.network.cut(home.address, owner.address);
    story.pass(4 * LEASE_MS);
    return { owner, home, third };
  }

  test("the owner leaves its keys and the leadership, so calls and alarms go on, and it returns with the link", () => {
    const { owner, home, third } = cutLink();
    expect(story.handlers.attempts).toHaveLength(KEYS.length);
    expect([failuresOf("move", third), failuresOf("move", home)]).toEqual([[], []]);
    expect(serverOf(owner).directory.unreachedHomes).toEqual([home.address]);
    story.cluster.network.healAll();
    story.until("the owner has keys again", 2 * LEASE_MS, () => heldBy(owner) > 0);
  });

  test("an owner that reaches another service's worker keeps its keys, and knows the link", () => {
    const { owner, home, third } = cutLink((node) => {
      const other = stepRunnerOf({ keyStates: { "other/": { initial: {}, onMessage: () => "" } } });
      story.addWorker(other, { home: node, via: node });
    });
    expect(failuresOf("move", third)).toContain("unavailable");
    expect(serverOf(owner).directory.unreachedHomes).toEqual([home.address]);
  });
});

describe("the flag's life", () => {
  test("nodes without shards get the flag and lose it, one by one: a state and its alarm stay", () => {
    const flagged = new Set<string>();
    story = new WorkerStory({
      workers: (at) => flagged.has(at),
      configure: (at) => (flagged.has(at) ? {} : { sharding: undefined, statePrefixes: [] }),
    });
    const rollOut = (hasFlag: boolean) => {
      for (const node of story.cluster.nodes) {
        story.cluster.stop(node);
        story.until("the node has stopped", 5 * LEASE_MS, () => !node.machine.alive);
        if (hasFlag) flagged.add(node.address);
        else flagged.delete(node.address);
        story.cluster.restart(node);
        story.settledLeader();
      }
    };
    const [key] = KEYS as [string];
    rollOut(true);
    const worker = story.addWorker();
    story.send(key, `move alarm:${LEASE_MS}`);
    story.value(worker.close());
    rollOut(false);
    story.pass(5 * LEASE_MS);
    expect(story.read<Game>(key)).toEqual({ moves: 1, rings: 0 });
    rollOut(true);
    story.addWorker();
    story.until("the alarm fires", 2 * LEASE_MS, () => story.handlers.attempts.length > 0);
    expect(story.send(key, "move")).toBe("2");
  });
});
