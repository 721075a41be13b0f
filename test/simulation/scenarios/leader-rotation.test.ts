// A `whileLeader` task that keeps failing, in the library and in attached processes.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import type { MemberHandlers } from "../../../src/client/attach/delivery-runner.ts";
import { AttachedMember } from "../../../src/client/attach/attached-member.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { NodeLink } from "../attach/node-link.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { AttachedProcess } from "../world/attached-process.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { Machine } from "../world/machine.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Time for five failures, with their back-off. */
const FAILING_MS = 35_000;
const FIVE_MINUTES = 300_000;

interface Worker {
  /** Start of each attempt, and its token. */
  readonly attempts: { readonly at: number; readonly token: string }[];
}

/** Nodes whose services have one `whileLeader` task each. A long lease keeps the minutes cheap. */
class TaskStory extends Story {
  readonly warnings: string[];

  constructor(
    private readonly service: "library" | "attached",
    nodes: number,
  ) {
    const warnings: string[] = [];
    const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
    super({
      nodes,
      leaseMs: 15_000,
      attach: () => service === "attached",
      configure: () => ({ logger }),
    });
    this.warnings = warnings;
    this.settledLeader(60_000);
  }

  /** Attaches a process that leads only for the sake of its handler. */
  addHandler(node: SimulatedNode): AttachedMember {
    const member = this.#attach(node, { onSend: () => "" });
    this.pass(1_000);
    return member;
  }

  addWorker(node: SimulatedNode, outcome: "works" | "fails"): Worker {
    const worker: Worker = { attempts: [] };
    const host = this.service === "library" ? node.core.tasks : this.#attach(node);
    host.whileLeader(({ token }) => {
      worker.attempts.push({ at: this.now, token });
      if (outcome === "fails") throw new Error("no disk");
    });
    this.pass(1_000);
    return worker;
  }

  untilItWorks({ attempts }: Worker, withinMs = FAILING_MS): void {
    this.until("the task runs", withinMs, () => attempts.length > 0);
  }

  #attach(node: SimulatedNode, handlers: MemberHandlers = {}): AttachedMember {
    const { cluster } = this;
    const process = { name: "worker", machine: new Machine(cluster.scheduler) };
    const member = new AttachedMember({
      runtime: { clock: process.machine, random: cluster.prng.fork() },
      logger: silentLogger,
      calls: new NodeLink(cluster, node, process, cluster.prng.fork()),
      handlers,
      process: process.name,
    });
    this.value(member.start());
    return member;
  }
}

const tokensOf = ({ attempts }: Worker) => [...new Set(attempts.map(({ token }) => token))];

describe.each(["library", "attached"] as const)("%s", (service) => {
  test("after five failures the leadership goes to the node that has the task, past those without it", () => {
    const story = new TaskStory(service, 4);
    const [leader, , healthy] = story.leaderFirst();
    const failing = story.addWorker(leader, "fails");
    const next = story.addWorker(healthy, "works");
    story.untilItWorks(next);
    story.pass(FAILING_MS);
    expect([failing.attempts.length, next.attempts.length, story.wrong]).toEqual([5, 1, []]);
  });

  test("if no other process offers to lead, the term goes on until one does", () => {
    const story = new TaskStory(service, 2);
    const [leader, other] = story.leaderFirst();
    const failing = story.addWorker(leader, "fails");
    story.pass(3 * FAILING_MS);
    expect([tokensOf(failing).length, leader.core.isLeader]).toEqual([1, true]);
    story.untilItWorks(story.addWorker(other, "works"), 80_000);
  });

  test("if the task fails everywhere, each node gets its turn, with five minutes between the hand-overs", () => {
    const story = new TaskStory(service, 3);
    const workers = story.leaderFirst().map((node) => story.addWorker(node, "fails"));
    for (const worker of workers) story.untilItWorks(worker, 2 * FIVE_MINUTES);
    const starts = workers.map(({ attempts }) => attempts[0]?.at ?? 0).toSorted((a, b) => a - b);
    expect(workers.map((worker) => tokensOf(worker).length)).toEqual([1, 1, 1]);
    expect((starts[2] ?? 0) - (starts[1] ?? 0)).toBeWithin(
      FIVE_MINUTES - 100,
      FIVE_MINUTES + 80_000,
    );
    expect(story.warnings).toContainEqual(expect.stringContaining("less than five minutes ago"));
  });
});

test("on a single node, the next attached process gets its turn under a new token", () => {
  const story = new TaskStory("attached", 1);
  const [node] = story.leaderFirst();
  const failing = story.addWorker(node, "fails");
  const next = story.addWorker(node, "works");
  story.untilItWorks(next);
  story.pass(FAILING_MS);
  expect([failing.attempts.length, next.attempts.length, story.wrong]).toEqual([5, 1, []]);
  expect(Number(tokensOf(next)[0])).toBeGreaterThan(Number(tokensOf(failing)[0]));
});

test.each([
  ["its node", 1],
  ["another node", 2],
])("a process with onSend at %s gets no turn until it has a task", (_, nodes) => {
  const story = new TaskStory("attached", nodes);
  const [leader, other = leader] = story.leaderFirst();
  const failing = story.addWorker(leader, "fails");
  const handler = story.addHandler(other);
  story.pass(2 * FAILING_MS);
  expect([tokensOf(failing).length, handler.isLeader]).toEqual([1, false]);
  handler.whileLeader(() => {});
  story.until("it leads", 30_000, () => handler.isLeader);
});

test.each([true, false])(
  "a process that reports no task at another node gets a turn only without onSend: onSend %p",
  (handlesSend) => {
    const story = new TaskStory("attached", 2);
    const [leader, other] = story.leaderFirst();
    story.addWorker(leader, "fails");
    const roles = { leads: true, handlesSend };
    const older = new AttachedProcess(story.cluster.scheduler, other, "older", { roles });
    story.pass(2 * FAILING_MS);
    expect(older.token("leader") === null).toBe(handlesSend);
  },
);

test("a process that leads only for its onStream gets no turn", () => {
  const story = new TaskStory("attached", 2);
  const [leader, other] = story.leaderFirst();
  story.addWorker(leader, "fails");
  const roles = { leads: true, handlesStream: true };
  const handler = new AttachedProcess(story.cluster.scheduler, other, "handler", { roles });
  story.pass(2 * FAILING_MS);
  expect(handler.token("leader")).toBeNull();
});

test("a restart of the node that has handed over does not shorten the five minutes", () => {
  const story = new TaskStory("library", 2);
  const [first, second] = story.leaderFirst();
  story.addWorker(first, "fails");
  story.untilItWorks(story.addWorker(second, "fails"));
  story.cluster.crash(first);
  story.cluster.restart(first);
  story.pass(5_000);
  const restarted = story.addWorker(first, "works");
  story.pass(FIVE_MINUTES - 10_000);
  expect(restarted.attempts).toEqual([]);
  story.untilItWorks(restarted, 80_000);
});
