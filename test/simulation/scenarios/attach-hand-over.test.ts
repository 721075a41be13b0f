// Each way in which a node's leadership or shards become available before their lease has run out.
import { describe, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { lockRowName } from "../../../src/lease/row-name.ts";
import { ShardHolder } from "../../../src/owners/shard-holder.ts";
import { ShardRowNames } from "../../../src/store/shard-rows.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { AttachedProcess, Granted } from "../world/attached-process.ts";
import { AttachStory } from "./attach-kit.ts";
import { LEASE_MS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

interface Path {
  readonly name: string;
  /** Whether the path moves the leadership, and shards. */
  readonly moves: readonly ("leader" | "shard")[];
  readonly begin: (story: AttachStory, process: AttachedProcess) => void;
}

const PATHS: readonly Path[] = [
  {
    name: "a stop",
    moves: ["leader", "shard"],
    begin: (story, { node }) => story.cluster.stop(node),
  },
  {
    name: "a step-down",
    moves: ["leader"],
    begin: (_, { node }) => void node.core.handover.stepDown(),
  },
  {
    name: "the state terminating",
    moves: ["shard"],
    begin: (_, { node }) => void node.core.changeState("terminating"),
  },
  {
    name: "new nodes",
    moves: ["shard"],
    begin(story) {
      for (const host of [4, 5, 6]) story.attach(story.cluster.add(`10.0.0.${host}:8080`));
    },
  },
];

function kinds(grants: Iterable<Granted>): string[] {
  return [...new Set([...grants].map((what) => (what === "leader" ? what : "shard")))].toSorted();
}

function fenceOf(process: AttachedProcess, what: Granted) {
  const name =
    what === "leader" ? lockRowName("simulated") : new ShardRowNames("simulated").shard(what);
  return { name, token: process.token(what) as string };
}

/** What the other processes have gained of these grants. */
function takenOver(story: AttachStory, from: AttachedProcess, grants: readonly Granted[]) {
  const used = story.except(from).flatMap(({ uses }) => uses);
  return kinds(grants.filter((what) => used.includes(what)));
}

describe.each([...PATHS])("$name", ({ moves, begin }) => {
  test("waits for the work of the process, whose fenced writes succeed, and no longer", () => {
    const story = new AttachStory({ leaseMs: 10_000 });
    const process = story.attachAll({ workMs: 1_000 });
    const fences = new Map(process.uses.map((what) => [what, fenceOf(process, what)]));
    const lost = () => [...fences.keys()].filter((what) => process.token(what) === null);
    begin(story, process);
    story.until("the loss", 1_000, () => kinds(lost()).length === moves.length);
    const ended = lost();
    story.pass(700);
    const { log } = process.node.core;
    story.value(Promise.all(ended.map((what) => log.put("k", "v", { fence: fences.get(what) }))));
    story.until("the next", 600, () => takenOver(story, process, ended).length === moves.length);
    expect([...story.overlaps, ...story.wrong]).toEqual([]);
  });

  function withSilentProcess(protections: boolean): string[] {
    const story = new AttachStory({ protections, leaseMs: 5_000 });
    const process = story.attachAll({ rate: 0.95 });
    const grants = process.uses;
    process.isCutOff = true;
    begin(story, process);
    story.until("the next", 7_000, () => {
      const taken = takenOver(story, process, grants);
      return moves.every((kind) => taken.includes(kind));
    });
    return kinds(story.overlaps);
  }

  test("waits for the granted time of a silent process", () => {
    expect(withSilentProcess(true)).toEqual([]);
  });

  test("control: without the wait, two processes hold one grant", () => {
    expect(withSilentProcess(false)).toEqual([...moves]);
  });
});

describe.each(PATHS.filter(({ moves }) => moves.includes("leader")))(
  "$name while the process handles a message to the leader",
  ({ begin }) => {
    function handling() {
      const story = new AttachStory({ leaseMs: 1_000 }); // renews twice during the drain
      const process = story.attachAll({ roles: { leads: true, handlesSend: true, owns: true } });
      const sender = (story.except(process)[0] as AttachedProcess).node.core.messaging;
      const reply = sender.send("running");
      story.until("the delivery", 100, () => process.deliveries.length === 1);
      begin(story, process);
      story.pass(400);
      expect(process.token("leader")).not.toBeNull();
      return { story, process, sender, reply };
    }

    test("withdraws the grant after the reply, and leaves later messages to the next leader", () => {
      const { story, process, sender, reply } = handling();
      void sender.send("later");
      story.pass(20);
      process.reply();
      story.until("the loss", 20, () => process.token("leader") === null);
      expect(story.value(reply)).toHaveLength(0);
      story.until(
        "the next leader's delivery",
        2_000,
        () => story.leading?.deliveries.length === 1,
      );
      expect(process.deliveries).toHaveLength(1);
      expect([...story.overlaps, ...story.wrong]).toEqual([]);
    });

    test("withdraws the grant after half a second without a reply", () => {
      const { story, process } = handling();
      story.until("the loss", 150, () => process.token("leader") === null);
    });
  },
);

describe("a node that no other node reaches", () => {
  function cutOff(protections: boolean): string[] {
    const story = new AttachStory({ protections, leaseMs: 10_000 });
    // The process never confirms in time, so each grant ends by its time.
    const process = story.attachAll({ workMs: 60_000 });
    story.cluster.partition([process.node], false);
    story.untilServed(story.except(process), 60_000);
    return kinds(story.overlaps);
  }

  test("yields and replaces its session only after the granted time", () => {
    expect(cutOff(true)).toEqual([]);
  });

  test("control: without the wait, two processes hold one grant", () => {
    expect(cutOff(false)).toEqual(["leader", "shard"]);
  });
});

describe("a node that is killed, and restarts at once at its address", () => {
  function restart(attach: boolean): string[] {
    let hasRestarted = false;
    const story = new AttachStory({ leaseMs: 5_000, attach: () => attach || !hasRestarted });
    const process = story.attachAll();
    process.isCutOff = true;
    story.cluster.crash(process.node);
    hasRestarted = true;
    story.cluster.restart(process.node);
    // The others ask for shards only while the placement gives them those of the killed node.
    for (const host of [4, 5, 6]) story.attach(story.cluster.add(`10.0.0.${host}:8080`));
    story.pass(10_000);
    return kinds(story.overlaps);
  }

  test.each([true, false])("leaves the old shards to their process, with --attach %p", (attach) => {
    expect(restart(attach)).toEqual([]);
  });

  test("control: without the session's mark it releases them", () => {
    using _ = spyOn(ShardHolder.prototype, "markAsGranter").mockImplementation(() => {});
    expect(restart(true)).toEqual(["shard"]);
  });
});

describe("a token that the database has rejected", () => {
  function reject(protections: boolean): string[] {
    const story = new AttachStory({ protections, leaseMs: 5_000 });
    const process = story.attachAll();
    const { node } = process;
    process.isCutOff = true;
    const [shard] = process.shards as [number];
    node.core.owners.shardHolder.invalidate({ shard, token: Number(process.token(shard)) });
    // The node finds no row, so it takes the lock again at once.
    story.cluster.database.locks.rows.delete(lockRowName("simulated"));
    node.core.election?.lease.invalidate(Number(process.token("leader")));
    story.pass(100);
    expect(node.core.isLeader).toBe(true);
    story.cluster.stop(node);
    story.untilServed(story.except(process), 7_000);
    return kinds(story.overlaps);
  }

  test("still delays the release of the node's next token", () => {
    expect(reject(true)).toEqual([]);
  });

  test("control: without the wait, two processes hold one grant", () => {
    expect(reject(false)).toEqual(["leader", "shard"]);
  });
});

test("a node that wakes up after its deadline takes no shard again while a slow clock still counts on it", () => {
  for (let pauseMs = 1_000; pauseMs <= 2_000; pauseMs += 50) {
    const story = new AttachStory({ nodes: 1 });
    const process = story.attachAll({ rate: 0.91 });
    const { node } = process;
    const { shardHolder } = node.core.owners;
    const token = shardHolder.claim(0)?.token as number;
    process.isCutOff = true;
    story.cluster.pause(node);
    story.attach(node);
    story.pass(pauseMs);
    story.cluster.resume(node);
    story.until("a new token", 2 * LEASE_MS, () => (shardHolder.claim(0)?.token ?? 0) > token);
    expect(process.token(0)).toBeNull();
  }
});

test("the only node stops after the work of its process, whose fenced writes succeed", () => {
  const story = new AttachStory({ nodes: 1, leaseMs: 10_000 });
  const process = story.attachAll({ workMs: 1_000 });
  const { node } = process;
  const fences = [fenceOf(process, "leader"), fenceOf(process, 0)];
  story.cluster.stop(node);
  story.pass(900);
  expect([process.token("leader"), process.shards]).toEqual([null, []]);
  for (const fence of fences) story.value(node.core.log.put("key", "value", { fence }));
  story.until("the node has stopped", 400, () => !node.machine.alive);
  expect(process.uses).toEqual([]);
});

test.each(["crash", "pause"] as const)(
  "after a %s of the node, its process ends first",
  (fault) => {
    for (let seed = 1; seed <= 5; seed++) {
      const story = new AttachStory({ drift: true }, seed);
      const process = story.attachAll({ rate: 0.95 });
      story.pass(seed * 130);
      story.cluster[fault](process.node);
      story.untilServed(story.except(process), 3 * LEASE_MS);
      expect([...story.overlaps]).toEqual([]);
    }
  },
);
