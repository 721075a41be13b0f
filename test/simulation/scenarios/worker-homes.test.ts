// The owner, the home and the node behind the balancer are different nodes here, and one of them has a fault.
import { create } from "@bufbuild/protobuf";
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import type { KeyStep } from "../../../src/api/key-states.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { HedgerowService } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { WorkerService } from "../../../src/gen/hedgerow/v1/workers_pb.ts";
import { ShardHolder } from "../../../src/owners/shard-holder.ts";
import { StepLeaseServer } from "../../../src/actors/workers/step-leases.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import * as broken from "../workers/broken-rules.ts";
import { serverOf, WorkerStory } from "../workers/worker-story.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { ALARM_TIMEOUT_MS, type Game, untilAborted } from "./step-story.ts";
import { LEASE_MS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** One worker, and a key of another node than its home. The leader sends the messages, and passes on the worker's calls. */
class HomeStory extends WorkerStory {
  readonly sender = this.leaderFirst()[0];
  readonly owner = this.leaderFirst()[1];
  readonly home = this.leaderFirst()[2];
  readonly worker = this.addWorker(undefined, { home: this.home, via: this.sender });
  readonly key = this.keyOf(this.owner);
  /** The times at which handlers have begun, and at which the first one has got its signal. */
  readonly times = { begun: [] as number[], signaled: Infinity };

  /** Sends a message whose first handler does `work`, and passes time until that has begun. */
  begin(work: (step: KeyStep<null>) => unknown, timeoutMs = 30_000): Promise<string> {
    const { times } = this;
    this.handlers.beforeMessage = (step) => {
      if (times.begun.push(this.now) > 1) return;
      step.signal.addEventListener("abort", () => (times.signaled = this.now));
      return work(step);
    };
    const reply = this.call(timeoutMs);
    reply.catch(() => {}); // some tests do not wait for it
    this.until("the handler begins", 1_000, () => times.begun.length > 0);
    return reply;
  }

  call(timeoutMs = 30_000): Promise<string> {
    return this.start(this.key, "move", { from: this.sender, timeoutMs });
  }

  /** Starts a second worker at the sender, and takes the first off the lists. */
  replaceWorker(): void {
    this.startWorker(undefined, { home: this.sender, via: this.sender });
    for (const worker of serverOf(this.home).home.all()) worker.phase = "draining";
  }

  /** Lets the worker open a new stream at this node. Its other calls go to its home. */
  routeStream(stream: SimulatedNode): void {
    Object.assign(this.worker.route, { via: this.home, stream });
    this.worker.link.breakStream();
    this.pass(500);
  }

  cutOffHome({ address }: SimulatedNode): void {
    this.cluster.network.cut(address, this.home.address);
    this.cluster.network.cut(this.home.address, address);
  }

  /** Drops the messages of one direction for a moment, which is too short for the nodes to lose each other. */
  dropBriefly(from: SimulatedNode, to: SimulatedNode): void {
    this.cluster.network.cut(from.address, to.address);
    this.cluster.scheduler.after(50, () => this.cluster.network.healAll());
  }
}

/** A handler ignores its signal for two leases. Returns the milliseconds from its start to that of the key's next one. */
function turnAfterSenderLeftMs(): number {
  const story = new HomeStory();
  const first = story.begin(() => story.sleep(2 * LEASE_MS), 200);
  story.replaceWorker();
  expect(story.outcome(first).error?.code).toBe("timeout");
  expect(story.value(story.call())).toBe("1");
  const [begun = 0, next = 0] = story.times.begun;
  expect(story.times.signaled - begun).toBeLessThan(250);
  return next - begun;
}

test("an owner keeps the key's turn until a handler has ended, although its sender has left", () => {
  expect(turnAfterSenderLeftMs()).toBeGreaterThanOrEqual(2 * LEASE_MS);
});

test("control: if the turn ends at the cancellation, the next step begins beside the handler", () => {
  using _ = broken.endTurnsAtCancellation();
  expect(turnAfterSenderLeftMs()).toBeLessThan(LEASE_MS);
});

/** Returns the milliseconds from the first handler's signal to the start of the second. */
function signalLeadMs(fault: (story: HomeStory) => void, leaseMs = LEASE_MS, seed = 1): number {
  const story = new HomeStory({ leaseMs }, {}, seed);
  void story.begin(untilAborted);
  story.replaceWorker();
  fault(story);
  story.call().catch(() => {});
  story.until("the next handler begins", 5 * leaseMs, () => story.times.begun.length > 1);
  return (story.times.begun[1] as number) - story.times.signaled;
}

const pauseHome = ({ cluster, home }: HomeStory) => cluster.pause(home);
const pauseOwner = (story: HomeStory) => {
  story.cluster.pause(story.owner);
  story.cluster.scheduler.after(1.5 * LEASE_MS, () => void story.call());
};

test.each([
  ["home pauses", pauseHome],
  ["home is killed", ({ cluster, home }: HomeStory) => cluster.crash(home)],
  ["owner pauses", pauseOwner],
  [
    "owner does not reach its home",
    (s: HomeStory) => s.cluster.network.cut(s.owner.address, s.home.address),
  ],
])("if a step's %s, its signal comes before the key's next step", (_, fault) => {
  expect(signalLeadMs(fault)).toBeGreaterThan(0);
});

/** Faults after which the key's next step may begin, although the first one has no result. */
const NEXT_STEP_FAULTS = {
  "its owner pauses": pauseOwner,
  "its owner is killed, and restarts at once"({ cluster, owner }: HomeStory) {
    cluster.crash(owner);
    cluster.restart(owner);
  },
  "its owner stops": ({ cluster, owner }: HomeStory) => cluster.stop(owner),
  "its key moves": ({ owner }: HomeStory) => void owner.core.owners.participate(false),
  "its owner gives up its session": ({ owner }: HomeStory) => {
    void owner.core.owners.participate(false);
    owner.core.owners.shardHolder.abandonShards();
  },
  "its owner loses its home": (story: HomeStory) => story.cutOffHome(story.owner),
};
const WORKER_LINK_FAULTS = {
  "a proxy holds back all streams"({ worker }: HomeStory) {
    worker.link.stallStreams(60_000);
  },
  "the worker is cut off"({ worker: { link } }: HomeStory) {
    link.responses = { ...link.responses, loss: 1 };
  },
  "the worker is cut off just before a cancellation"({ cluster, worker: { link } }: HomeStory) {
    cluster.scheduler.after(1_500, () => (link.responses = { ...link.responses, loss: 1 }));
  },
};

/** The minimum of `signalLeadMs` with both faults, over the phases of the renewals. The seed shifts those of the nodes. */
function minSignalLeadMs(
  fault: keyof typeof NEXT_STEP_FAULTS,
  linkFault: keyof typeof WORKER_LINK_FAULTS,
): number {
  const leads = [0, 0, 0, 0, 450, 1_100].map((phaseMs, index) =>
    signalLeadMs(
      (story) => {
        story.pass(phaseMs);
        WORKER_LINK_FAULTS[linkFault](story);
        NEXT_STEP_FAULTS[fault](story);
        for (let ms = 100; ms < 8_000; ms += 400)
          story.cluster.scheduler.after(ms, () => void story.call(600).catch(() => {}));
      },
      5_000,
      index + 1,
    ),
  );
  return Math.min(...leads);
}

for (const fault of Object.keys(NEXT_STEP_FAULTS) as (keyof typeof NEXT_STEP_FAULTS)[])
  test.each(Object.keys(WORKER_LINK_FAULTS) as (keyof typeof WORKER_LINK_FAULTS)[])(
    `if ${fault} while %s, a step gets its signal before the key's next step`,
    (linkFault) => expect(minSignalLeadMs(fault, linkFault)).toBeGreaterThan(0),
  );

test.each([
  [
    "only the stream carries a cancellation",
    broken.omitCancellationsInRenewals,
    "its owner pauses",
    "a proxy holds back all streams",
  ],
  [
    "an owner releases a shard before the signals",
    broken.releaseBeforeSignals,
    "its key moves",
    "the worker is cut off",
  ],
  [
    "a grant outlasts the leases of its steps",
    broken.grantBeyondStepLeases,
    "its owner pauses",
    "the worker is cut off just before a cancellation",
  ],
] as const)(
  "control: if %s, the next step comes before the signal",
  (_, breakRule, fault, linkFault) => {
    using _broken = breakRule();
    expect(minSignalLeadMs(fault, linkFault)).toBeLessThan(0);
  },
);

/** A new node asks the restarted owner for the shard, while the killed process's session lasts. */
function signalLeadAfterRestartMs(): number {
  return signalLeadMs((story) => {
    const { cluster, owner, sender, key } = story;
    WORKER_LINK_FAULTS["the worker is cut off"](story);
    cluster.crash(owner);
    cluster.restart(owner);
    for (const host of [8, 9, 10]) cluster.add(`10.0.0.${host}:8080`);
    const hasMoved = () => sender.core.owners.ownerOf(key)?.address !== owner.address;
    story.until("the placement moves the key", 5_000, hasMoved);
  }, 20_000);
}

test("if a killed owner restarts at once and its key moves to a new node, a cut-off worker's step gets its signal first", () => {
  expect(signalLeadAfterRestartMs()).toBeGreaterThan(0);
});

test("control: without the session's mark, the restarted owner releases the shard before the signal", () => {
  using _ = spyOn(ShardHolder.prototype, "markAsGranter").mockImplementation(() => {});
  expect(signalLeadAfterRestartMs()).toBeLessThan(0);
});

/** Milliseconds until a key has moved whose handler ignores its signal. */
function moveBesideHandlerMs(): number {
  const story = new HomeStory({ leaseMs: 30_000 });
  void story.begin(() => story.sleep(60_000));
  void story.owner.core.owners.participate(false);
  const hasMoved = () =>
    [story.home, story.sender].some(({ core }) => core.owners.messages.owned(story.key) !== null);
  return story.until("the key moves", 60_000, hasMoved);
}

test("if a healthy worker's handler ignores its signal, the wait for that signal delays no move", () => {
  const tookMs = moveBesideHandlerMs();
  using _ = broken.releaseBeforeSignals();
  expect(tookMs).toBeLessThan(moveBesideHandlerMs() + 50);
});

test("if an owner renews no leases, as in 0.11.0, its slow step runs once", () => {
  using _ = spyOn(StepLeaseServer.prototype, "renew").mockReturnValue(undefined as never);
  const story = new HomeStory();
  const reply = story.begin(() => story.sleep(3 * LEASE_MS));
  expect([story.value(reply), story.times.begun.length]).toEqual(["1", 1]);
});

test("if an owner loses its database, its step is signaled, and another owner's step in that worker goes on", () => {
  const story = new HomeStory({ leaseMs: 5_000 });
  const { cluster, handlers, home, owner, times } = story;
  void story.begin(untilAborted);
  let runs = 0;
  const other = story.keyOf(home);
  handlers.beforeMessage = ({ key }) => key === other && ++runs && story.sleep(10_000);
  const reply = story.start(other, "move", { from: home, timeoutMs: 30_000 });
  cluster.storeFaults.cutOff = new Set([owner.address]);
  expect([story.value(reply), runs, times.signaled < Infinity]).toEqual(["1", 1, true]);
});

test("a step whose request arrives after its owner has given it up never begins", () => {
  const story = new HomeStory();
  const { peers } = story.owner.core;
  const unary = peers.unary.bind(peers);
  let sendLate = (): Promise<unknown> => Promise.reject(new Error("no step was sent"));
  const delay = spyOn(peers, "unary").mockImplementation((to, method, request, options) => {
    if (method.name !== WorkerService.method.runStep.name)
      return unary(to, method, request, options);
    sendLate = () => unary(to, method, request, { timeoutMs: LEASE_MS });
    return new Promise((_, reject) => options?.signal?.addEventListener("abort", reject));
  });
  expect(story.outcome(story.call(500)).error?.code).toBe("timeout");
  story.pass(1.5 * LEASE_MS);
  delay.mockRestore();
  story.value(sendLate());
  expect(story.handlers.seen).toEqual([]);
});

test("if a home is cut off from the owner and from the node that passes on the stream, but gets the renewals, the signal still comes first", () => {
  const isolateHome = ({ cluster, home, sender, worker }: HomeStory) => {
    Object.assign(worker.route, { via: home, stream: sender });
    cluster.partition([home], true);
  };
  expect(signalLeadMs(isolateHome)).toBeGreaterThan(0);
});

test.each(["loses the node that passes on the stream", "pauses"])(
  "if a home is cut off from the owner, and %s just before it cancels the step, the signal still comes first",
  (fault) => {
    // The phases of the renewals and of the calls between nodes decide.
    for (const phaseMs of [0, 300, 700]) {
      const story = new HomeStory({ leaseMs: 5_000 });
      const { cluster, home, owner, sender, worker, times } = story;
      story.pass(phaseMs);
      void story.begin(untilAborted);
      story.replaceWorker();
      Object.assign(worker.route, { via: home, stream: sender });
      story.cutOffHome(owner);
      story.pass(1_650);
      if (fault === "pauses") cluster.pause(home);
      else story.cutOffHome(sender);
      story.until("the next handler begins", 10_000, () => times.begun.length > 1);
      expect(times.signaled).toBeLessThan(times.begun[1] as number);
    }
  },
);

test.each([
  ["pause", "directly"],
  ["pause", "through another node"],
  ["stop", "through another node"],
] as const)(
  "a handler that ignores its signal after its owner's %s does not cost the grant of a worker whose stream comes %s",
  (fault, way) => {
    const story = new HomeStory();
    const { cluster, home, owner, sender, handlers } = story;
    story.routeStream(way === "directly" ? home : sender);
    void story.begin(() => story.sleep(10 * LEASE_MS));
    handlers.beforeMessage = () => story.sleep(3 * LEASE_MS);
    const reply = story.start(story.keyOf(home), "move", { from: home, timeoutMs: 30_000 });
    story.pass(50);
    handlers.beforeMessage = () => {};
    cluster[fault](owner);
    const { value, tookMs } = story.outcome(reply);
    expect(value).toBe("1");
    expect(tookMs).toBeGreaterThan(2.9 * LEASE_MS);
  },
);

test("if a home pauses briefly and ends a stream that another node passes on, the worker opens the next in time to keep its step", () => {
  const story = new HomeStory();
  const { cluster, home, handlers } = story;
  story.routeStream(story.owner);
  handlers.beforeMessage = () => story.sleep(1.5 * LEASE_MS);
  const reply = story.start(story.keyOf(home), "move", { from: home, timeoutMs: 30_000 });
  story.pass(50);
  cluster.pause(home);
  cluster.scheduler.after(0.35 * LEASE_MS, () => cluster.resume(home));
  expect([story.value(reply), handlers.seen]).toEqual(["1", [0]]);
});

test("control: if an owner does not wait for the lease of a lost home, the next step comes before the signal", () => {
  using _ = broken.skipLeaseOfLostHome();
  expect(signalLeadMs(pauseHome)).toBeLessThan(0);
});

test("control: if a home does not cancel the steps of a silent owner, the next step comes before the signal", () => {
  using _ = broken.keepStepsOfSilentOwners();
  expect(signalLeadMs(pauseOwner)).toBeLessThan(0);
});

test("a home cancels the steps of an owner that has been silent for 0.4 leases, and not before", () => {
  const story = new HomeStory();
  void story.begin(untilAborted);
  story.cluster.pause(story.owner);
  story.pass(0.25 * LEASE_MS);
  story.cluster.resume(story.owner);
  story.pass(LEASE_MS);
  expect(story.times.signaled).toBe(Infinity);
  story.cluster.pause(story.owner);
  story.pass(0.55 * LEASE_MS);
  expect(story.times.signaled).toBeLessThan(Infinity);
});

test.each(["request", "response"])(
  "if a step's %s is lost while both nodes stay in reach, its key is free soon after the timeout",
  (lost) => {
    const story = new HomeStory();
    if (lost === "request") story.dropBriefly(story.owner, story.home);
    else story.handlers.beforeMessage = () => story.dropBriefly(story.home, story.owner);
    expect(story.outcome(story.call(500)).error?.code).toBe("timeout");
    story.handlers.beforeMessage = () => {};
    expect(story.value(story.call(1.5 * LEASE_MS))).toBe("1");
  },
);

test("if a step's call breaks and its home does not notice that, the handler gets its signal before it runs again", () => {
  const story = new HomeStory();
  const { peers } = story.owner.core;
  const unary = peers.unary.bind(peers);
  const broke = Promise.withResolvers<never>();
  spyOn(peers, "unary").mockImplementation((to, method, ...rest) => {
    const isFirstStep =
      method.name === WorkerService.method.runStep.name && story.times.begun.length === 0;
    return Promise.race([unary(to, method, ...rest), ...(isFirstStep ? [broke.promise] : [])]);
  });
  const reply = story.begin(untilAborted);
  story.replaceWorker();
  broke.reject(new HedgerowError("outcome_unknown", "the connection broke"));
  expect(story.value(reply)).toBe("1");
  expect(story.times.signaled).toBeLessThan(story.times.begun[1] as number);
});

test("a worker that renews but cannot open a stream loses its grant, since it would miss a cancellation", () => {
  const story = new HomeStory();
  const reply = story.begin(untilAborted);
  const { link } = story.worker;
  const watch = spyOn(link, "watchAttachment").mockImplementation(() => {
    throw new HedgerowError("unavailable", "the node does not reach the home");
  });
  link.breakStream();
  story.until("the signal", 0.75 * LEASE_MS, () => story.times.signaled < Infinity);
  watch.mockRestore();
  expect(story.value(reply)).toBe("1");
});

test("if a closing worker's detach overtakes the renewal that drops its role, the interrupted message runs again", () => {
  const story = new HomeStory();
  const reply = story.begin(untilAborted);
  spyOn(story.worker.link, "renewAttachment").mockReturnValue(new Promise(() => {}));
  story.startWorker();
  void story.worker.close();
  expect([story.value(reply), story.times.begun.length]).toEqual(["1", 2]);
});

test("a stopping home lets a quick step end, even if the worker renews after the home's session has ended", () => {
  const story = new HomeStory();
  const reply = story.begin(() => story.sleep(450));
  story.cluster.stop(story.home);
  story.pass(100);
  for (const { attachment } of serverOf(story.home).home.all()) attachment.requestRenewal();
  expect(story.value(reply)).toBe("1");
  expect([story.times.begun.length, story.times.signaled]).toEqual([1, Infinity]);
  story.until(
    "the worker has another home",
    500,
    () => (story.worker.home ?? story.home) !== story.home,
  );
  expect(story.value(story.call(500))).toBe("2");
});

test("if a stopping home no longer reaches its worker, the owner waits for the end of that worker's grant", () => {
  const stopHome = ({ cluster, home, worker }: HomeStory) => {
    worker.link.responses = { ...worker.link.responses, loss: 1 };
    cluster.stop(home);
  };
  expect(signalLeadMs(stopHome, 10_000)).toBeGreaterThan(0);
});

test("a stopping home ends a slow alarm, whose attempt does not count", () => {
  const story = new HomeStory();
  story.handlers.onAlarm = untilAborted;
  story.send(story.key, "alarm:0");
  story.until("the alarm fires", 1_000, () => story.handlers.attempts.length > 0);
  story.handlers.onAlarm = () => {};
  story.cluster.stop(story.home);
  expect(story.until("the home ends", LEASE_MS, () => !story.home.machine.alive)).toBeLessThan(700);
  story.pass(2 * LEASE_MS);
  expect(story.handlers.attempts).toEqual([1, 1]);
  expect(story.read<Game>(story.key)?.rings).toBe(1);
});

test("if a service's only home is cut off from the database, the other owners' steps go on", () => {
  const story = new HomeStory();
  story.cluster.storeFaults.cutOff = new Set([story.home.address]);
  story.pass(2 * LEASE_MS);
  expect(story.value(story.call(500))).toBe("1");
});

test("if a home is killed, its worker attaches to another node, and the message runs again", () => {
  const story = new HomeStory();
  const reply = story.begin(untilAborted);
  story.cluster.crash(story.home);
  const { value, tookMs } = story.outcome(reply);
  expect([value, story.times.begun.length]).toEqual(["1", 2]);
  expect(tookMs).toBeLessThan(1.2 * LEASE_MS);
  expect(story.worker.home).not.toBe(story.home);
});

test("while an owner waits for the lease of a killed home, the key's next message waits, and no handler is blamed", () => {
  const story = new HomeStory({ leaseMs: 10_000 });
  const first = story.begin(untilAborted, 200);
  story.cluster.crash(story.home);
  expect(story.outcome(first).error?.code).toBe("timeout");
  expect(story.value(story.call())).toBe("1");
  expect(story.warnings.filter(({ text }) => text.includes("still runs"))).toEqual([]);
});

test("no handler is blamed while a silent home has not confirmed its cancellation", () => {
  const story = new HomeStory({ leaseMs: 30_000 });
  const first = story.begin(untilAborted, 200);
  story.replaceWorker();
  story.cluster.pause(story.home);
  expect(story.outcome(first).error?.code).toBe("timeout");
  expect(story.value(story.call(60_000))).toBe("1");
  expect(story.warnings.filter(({ text }) => text.includes("still runs"))).toEqual([]);
});

test.each([
  ["its home pauses", ({ cluster, home }: HomeStory) => cluster.pause(home)],
  ["its worker is cut off", WORKER_LINK_FAULTS["the worker is cut off"]],
])(
  "a handler that ends soon after its signal is not blamed if %s after the cancellation",
  (_, fault) => {
    const story = new HomeStory({ leaseMs: 30_000 });
    const first = story.begin((step) => untilAborted(step).finally(() => story.sleep(500)), 200);
    story.replaceWorker();
    expect(story.outcome(first).error?.code).toBe("timeout");
    story.pass(200);
    expect(story.times.signaled).toBeLessThan(story.now);
    story.worker.link.requests = { ...story.worker.link.requests, loss: 1 };
    fault(story);
    story.pass(8_000);
    expect(story.warnings.filter(({ text }) => text.includes("still runs"))).toEqual([]);
  },
);

test("a handler that ignores its signal is blamed once a silent home has confirmed the cancellation", () => {
  const story = new HomeStory({ leaseMs: 30_000 });
  void story.begin(() => story.sleep(60_000), 200);
  story.cutOffHome(story.owner);
  story.cluster.scheduler.after(6_000, () => story.cluster.network.healAll());
  const isBlamed = () => story.warnings.some(({ text }) => text.includes("still runs"));
  story.pass(6_000);
  expect(isBlamed()).toBe(false);
  story.until("the log names the handler", 15_000, isBlamed);
});

test("if the node that passes on a worker's stream is killed, the step runs once, and the worker keeps its home", () => {
  const story = new HomeStory();
  story.worker.route.via = story.owner;
  story.worker.link.breakStream();
  story.pass(500);
  const key = story.keyOf(story.sender);
  story.handlers.beforeMessage = () => story.sleep(300);
  const reply = story.start(key, "move", { from: story.sender });
  story.pass(100);
  story.cluster.crash(story.owner);
  expect([story.value(reply), story.handlers.seen]).toEqual(["1", [0]]);
  expect(story.worker.home).toBe(story.home);
});

test("a node behind the balancer that reaches no other node ends no attachment, and no step", () => {
  const story = new HomeStory();
  const { attachmentId } = story.worker.member;
  const key = story.keyOf(story.home);
  story.worker.route.via = undefined;
  story.cluster.partition([story.owner], false);
  story.handlers.beforeMessage = () => story.sleep(10 * LEASE_MS);
  expect(story.value(story.start(key, "move", { from: story.home, timeoutMs: 30_000 }))).toBe("1");
  expect([story.worker.member.attachmentId, story.handlers.seen]).toEqual([attachmentId, [0]]);
});

test("no node calls the address of an attachment's id that names no member, and its worker must attach again in the end", () => {
  const story = new HomeStory();
  const stranger = "10.9.9.9:8080";
  const { peers } = story.sender.core;
  const calls = [spyOn(peers, "unary"), spyOn(peers, "stream")];
  const attachment = `1.abc@${stranger}`;
  const { renewAttachment, finishDeliveries, detach, watchAttachment } = HedgerowService.method;
  const endpoint = story.balancer.connect(story.sender);
  const codeOf = (call: unknown) => story.outcome(Promise.resolve(call)).error?.code;
  for (const method of [renewAttachment, finishDeliveries, detach])
    expect(codeOf(endpoint.serve(method, create(method.input, { attachment }), 1_000))).toBe(
      "unavailable",
    );
  const watch = create(watchAttachment.input, { attachment });
  expect(codeOf(Array.fromAsync(endpoint.watch(watch, new AbortController().signal)))).toBe(
    "unavailable",
  );
  const failing = create(renewAttachment.input, { attachment, applied: 5n, sequence: 17n });
  expect(codeOf(endpoint.serve(renewAttachment, failing, 1_000))).toBe("claim_lost");
  const called = calls.flatMap(({ mock }) => mock.calls.map(([address]) => address));
  expect(called).not.toContain(stranger);
});

/** Passes time until the first attempt of the key's alarm runs `work`. Later attempts succeed at once. */
function beginAlarm(story: HomeStory, work: (step: KeyStep<null>) => unknown): void {
  const { handlers } = story;
  handlers.onAlarm = (step) => (handlers.attempts.length === 1 ? work(step) : undefined);
  story.send(story.key, "alarm:0");
  story.until("the alarm fires", 1_000, () => handlers.attempts.length > 0);
}

test("if a home is killed shortly before an attempt's timeout, the wait for its lease does not fail the attempt", () => {
  const story = new HomeStory();
  beginAlarm(story, untilAborted);
  story.pass(ALARM_TIMEOUT_MS - 0.75 * LEASE_MS);
  story.cluster.crash(story.home);
  story.until("the next attempt", 10 * LEASE_MS, () => story.handlers.attempts.length > 1);
  expect(story.handlers.attempts).toEqual([1, 1]);
});

test("if a home pauses shortly before an attempt's timeout, the attempt's handler is not blamed", () => {
  const story = new HomeStory({ leaseMs: 30_000 });
  beginAlarm(story, untilAborted);
  story.replaceWorker();
  story.pass(ALARM_TIMEOUT_MS - 100);
  story.cluster.pause(story.home);
  story.pass(200);
  expect(story.value(story.call(60_000))).toBe("1");
  expect(story.warnings.filter(({ text }) => text.includes("still runs"))).toEqual([]);
});

test("if a worker's grant ends because its home is cut off from the database, the attempt does not count", () => {
  const story = new HomeStory();
  beginAlarm(story, untilAborted);
  story.cluster.storeFaults.cutOff = new Set([story.home.address]);
  story.until("the next attempt", 10 * LEASE_MS, () => story.handlers.attempts.length > 1);
  expect(story.handlers.attempts).toEqual([1, 1]);
});

test("if a worker's grant ends because its streams are refused, the attempt does not count", () => {
  const story = new HomeStory();
  story.routeStream(story.home);
  beginAlarm(story, untilAborted);
  story.cutOffHome(story.sender);
  story.routeStream(story.sender);
  story.pass(0.4 * LEASE_MS);
  story.cluster.network.healAll();
  story.until("the next attempt", 10 * LEASE_MS, () => story.handlers.attempts.length > 1);
  expect(story.handlers.attempts).toEqual([1, 1]);
});

/** Faults of the home that end its worker's grant, and pass. */
const GRANT_FAULTS = {
  "is cut off from the database"(story: HomeStory) {
    story.cluster.storeFaults.cutOff = new Set([story.home.address]);
  },
  "has withdrawn the grant of a worker without a stream"(story: HomeStory) {
    story.cutOffHome(story.sender);
    story.routeStream(story.sender);
    story.pass(0.4 * LEASE_MS);
    story.cluster.network.healAll();
  },
};

test.each(Object.keys(GRANT_FAULTS) as (keyof typeof GRANT_FAULTS)[])(
  "if a handler goes on for two leases after its home %s, the attempt does not count",
  (fault) => {
    const story = new HomeStory();
    story.routeStream(story.home);
    beginAlarm(story, (step) => untilAborted(step).finally(() => story.sleep(2 * LEASE_MS)));
    GRANT_FAULTS[fault](story);
    story.until("the next attempt", 10 * LEASE_MS, () => story.handlers.attempts.length > 1);
    expect(story.handlers.attempts).toEqual([1, 1]);
  },
);

test("if a worker's own silence ends its grant, the attempt counts although the home loses the database before the result", () => {
  const story = new HomeStory();
  const { cluster, home, worker } = story;
  story.routeStream(home);
  beginAlarm(story, (step) => untilAborted(step).finally(() => story.sleep(1.5 * LEASE_MS)));
  const { requests } = worker.link;
  worker.link.requests = { ...requests, loss: 1 };
  story.pass(0.6 * LEASE_MS);
  worker.link.requests = requests;
  story.pass(0.5 * LEASE_MS);
  cluster.storeFaults.cutOff = new Set([home.address]);
  story.until("the next attempt", 10 * LEASE_MS, () => story.handlers.attempts.length > 1);
  expect(story.handlers.attempts).toEqual([1, 2]);
});

test.each([0.8, 1.05, 3])(
  "if a home pauses for %d leases, the message for its own key runs again",
  (leases) => {
    const story = new HomeStory();
    const { cluster, handlers, home, sender } = story;
    handlers.beforeMessage = (step) =>
      handlers.seen.length === 1 ? untilAborted(step) : undefined;
    const reply = story.start(story.keyOf(home), "move", { from: sender, timeoutMs: 30_000 });
    story.until("the handler begins", 1_000, () => handlers.seen.length > 0);
    cluster.pause(home);
    cluster.scheduler.after(leases * LEASE_MS, () => cluster.resume(home));
    expect([story.value(reply), handlers.seen]).toEqual(["1", [0, 0]]);
  },
);

test("a worker that closes right after it has changed its home costs its alarm no attempt", () => {
  const story = new HomeStory();
  story.pass(5_000);
  story.cluster.stop(story.home);
  story.pass(500);
  story.handlers.onAlarm = untilAborted;
  story.send(story.key, "alarm:0");
  story.until("the alarm fires", 1_500, () => story.handlers.attempts.length > 0);
  void story.worker.close();
  story.pass(3 * LEASE_MS);
  expect(story.alarmOf(story.key)).toEqual({ at: expect.any(Number) });
});

test("a handler that ignores its signal for minutes is asked for less and less often", () => {
  const story = new HomeStory();
  void story.begin(() => story.sleep(600_000), 1_000);
  story.pass(30 * LEASE_MS);
  using calls = spyOn(story.owner.core.peers, "unary");
  story.pass(20 * LEASE_MS);
  const cancels = calls.mock.calls.filter(
    ([, method]) => method === WorkerService.method.cancelStep,
  );
  expect(cancels).toHaveLength(5);
});

test("an alarm whose timeout outlasts a call between nodes is refused", () => {
  const server = serverOf(new HomeStory().home);
  const attach = (handler: object) => () => {
    const stateHandlers = { handlers: [{ prefix: "games/", ...handler }] };
    server.attach(create(HedgerowService.method.attach.input, { stateHandlers }));
  };
  const named = (timeoutMs: number) => ({
    namedAlarms: { handlers: [{ name: "end", timeoutMs }] },
  });
  expect(attach({ alarmTimeoutMs: 3_000_001 })).toThrow("above 50 minutes");
  expect(attach(named(3_000_001))).toThrow("above 50 minutes");
  expect(attach({ alarmTimeoutMs: 3_000_000, ...named(3_000_000) })).not.toThrow();
});

test("a node that has left, and whose address then drops all packets, is not reported as out of reach", () => {
  const story = new HomeStory();
  const { cluster, sender, owner } = story;
  story.pass(LEASE_MS);
  cluster.stop(owner);
  story.until("it has left", LEASE_MS, () => sender.core.members().length === 2);
  cluster.network.cut(sender.address, owner.address);
  const { directory } = serverOf(sender);
  story.pass(0.35 * LEASE_MS + 30);
  story.value(directory.refresh(owner.address)); // fails by its timeout, between two ticks
  expect(directory.unreachedHomes).toEqual([]);
});

test("while a worker's home is paused, a step's timeout and that of the call behind it name the home", () => {
  const story = new HomeStory();
  const first = story.begin(untilAborted, 0.7 * LEASE_MS);
  story.cluster.pause(story.home);
  const errors = Promise.all([first, story.call(0.7 * LEASE_MS)].map((call) => call.catch(String)));
  const cause = `${story.home.address}, the node of the worker that runs the step of "${story.key}", is silent`;
  expect(story.value(errors)).toEqual([
    expect.stringContaining(`not done in time, ${cause}`),
    expect.stringContaining(`not started in time, ${cause}`),
  ]);
});

test("a call that finds no worker, since their only home is paused, names that home", () => {
  const story = new HomeStory();
  story.cluster.pause(story.home);
  story.pass(0.5 * LEASE_MS);
  expect(story.outcome(story.call(0.2 * LEASE_MS)).error).toMatchObject({
    code: "unavailable",
    message: expect.stringContaining(`${story.home.address} is silent`),
  });
});
