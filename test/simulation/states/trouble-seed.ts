import { HedgerowError } from "../../../src/errors.ts";
import {
  ALARM_ROWS,
  parseAlarm,
  type StoredAlarm,
} from "../../../src/actors/alarms/stored-alarm.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import { Story } from "../scenarios/world.ts";
import { Balancer } from "../workers/balancer.ts";
import { type Ledger, LedgerQueue } from "../workers/ledger-queue.ts";
import { SimulatedWorker } from "../workers/simulated-worker.ts";
import { isUp, type SimulatedNode } from "../world/cluster.ts";
import type { InboxRow } from "../world/inbox-table.ts";
import { Machine } from "../world/machine.ts";
import { PlainProcess } from "./plain-process.ts";
import {
  ALARM_LIMITS,
  type Manner,
  mannerOf,
  TroubledService,
  type TroubleOrder,
} from "./troubled-service.ts";

const OTHER_PREFIX = "other/";
const HEALTHY: readonly Manner[] = ["ticks", "slow", "once"];
/** Milliseconds within which a key without an alarm must reply while other alarms block. */
const REPLY_MS = 1_000;
/** Milliseconds within which alarms must have failed that crash their process at once. Ten attempts take longer. */
const CRASHES_MS = 300_000;
/** Milliseconds after the trouble within which all queued calls must have run. */
const DRAIN_MS = 300_000;

export interface TroubleRun {
  readonly seed: number;
  readonly violations: readonly string[];
  readonly counts: Readonly<Record<"crashes" | "alarmsFirst" | "queued", number>>;
}

/**
 * Runs healthy alarms on one node beside one kind of trouble. In odd seeds the node runs the handlers, and in even seeds an
 * attached process. By the seed's remainder of 3, alarms block and hang, other keys crash the process, or planned stops follow each other.
 */
export function runTroubleSeed(seed: number): TroubleRun {
  return runTrouble(new TroubleStory(seed, seed % 2 === 0 ? "process" : "node"), seed);
}

/**
 * Like `runTroubleSeed`, but three owners share one worker. A worker of another service stays attached all the time, and in
 * even seeds a second worker of the troubled service runs too. Queued calls share the trouble, and one of them crashes its worker.
 */
export function runTroubleSeedOnWorkers(seed: number): TroubleRun {
  return runTrouble(new TroubleStory(seed, "workers"), seed);
}

function runTrouble(story: TroubleStory, seed: number): TroubleRun {
  [() => story.block(), () => story.crash(), () => story.stop()][seed % 3]?.();
  story.pass(15_000);
  const { alarmsFirst } = story.service;
  const violations = [...story.drainQueue(), ...story.service.violations, ...story.wrong];
  const queued = story.queue?.count ?? 0;
  return { seed, violations, counts: { crashes: story.crashes, alarmsFirst, queued } };
}

function keysOf(prefix: string, manner: Manner | "plain", count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${manner}/${i}`);
}

class TroubleStory extends Story {
  readonly service: TroubledService;
  /** null without workers. */
  readonly queue: LedgerQueue | null;
  crashes = 0;
  /** The keys whose alarms were ever stored as failed. */
  readonly #failed = new Set<string>();
  #process: PlainProcess | SimulatedWorker | null = null;
  /** null without workers. */
  readonly #balancer: Balancer | null;

  constructor(seed: number, handlersIn: "node" | "process" | "workers") {
    const isAttached = handlersIn !== "node";
    const hasWorkers = handlersIn === "workers";
    const self = { story: null as TroubleStory | null };
    const configure = () => ({
      sharding: { shards: hasWorkers ? 13 : 3, placement: "rendezvous" as const },
      statePrefixes: [...Object.keys(ALARM_LIMITS), ...(hasWorkers ? [OTHER_PREFIX] : [])],
      stepRunner: isAttached ? undefined : (self.story as TroubleStory).#libraryRunner(),
    });
    const flags = { attach: () => isAttached, workers: () => hasWorkers, hasInbox: hasWorkers };
    super({ nodes: 0, leaseMs: 2_000, ...flags, configure }, seed);
    self.story = this;
    this.service = new TroubledService(this.cluster.prng.fork());
    this.queue = hasWorkers ? new LedgerQueue(this.cluster) : null;
    this.cluster.inbox.onChanged.add((row) => this.#onCallChanged(row));
    this.cluster.database.observe({
      erased: () => {},
      inserted: (rows) => {
        for (const { key, value } of rows)
          if (key.startsWith(ALARM_ROWS) && value !== "")
            this.#onStored(key.slice(ALARM_ROWS.length), parseAlarm(value));
      },
    });
    for (const number of hasWorkers ? [1, 2, 3] : [1]) this.cluster.add(`10.0.0.${number}:8080`);
    this.settledLeader();
    this.#balancer = hasWorkers ? new Balancer(this.cluster) : null;
    if (isAttached) this.#startProcess();
    if (this.#balancer !== null) {
      const keyStates = { [OTHER_PREFIX]: { initial: {}, onMessage() {} } };
      new SimulatedWorker(this.cluster, this.#balancer, "other", stepRunnerOf({ keyStates }));
      if (seed % 2 === 0) this.#startProcess();
      this.pass(1_500); // the shards settle
    }
    this.#setAlarms(keysOf("a/", "ticks", 6), 300);
  }

  /** More alarms block than the process has threads. Messages go to keys with and without a due alarm meanwhile. */
  block(): void {
    const limited = keysOf("few/", "once", 30);
    this.#setAlarms([...keysOf("few/", "blocks", 1), ...keysOf("a/", "hangs", 20)], 0);
    this.#setAlarms([...keysOf("a/", "blocks", 120), ...keysOf("b/", "blocks", 140)], 500);
    this.#setAlarms(limited, 1_000);
    const plain = Object.keys(ALARM_LIMITS).flatMap((prefix) => keysOf(prefix, "plain", 2));
    for (let i = 0; i < 60; i++) {
      this.#sendAnyway(this.cluster.prng.pick(limited));
      this.#queue(this.cluster.prng.pick(limited), { workMs: 100 });
      const key = this.cluster.prng.pick(plain);
      const { error } = this.outcome(this.#send(key, {}, REPLY_MS));
      if (error !== null) this.service.violations.push(`48 no room: ${key}: ${error.message}`);
      this.pass(250);
    }
  }

  /** New alarms and a retried message crash the process again and again. */
  crash(): void {
    const crashing = keysOf("b/", "crashes", 3);
    const { scheduler, prng } = this.cluster;
    for (const [i, key] of crashing.entries()) this.#setAlarms([key], 2_000 + i * prng.int(12_000));
    const end = scheduler.now + CRASHES_MS;
    // The healthy call behind the crashing one must wait for the operator.
    const call = this.#queue("b/plain/1", { crashes: true });
    this.#queue("b/plain/1");
    const running = () => crashing.filter((key) => !this.#failed.has(key));
    while ((running().length > 0 || call?.state === "waiting") && scheduler.now < end) {
      if (this.crashes < 6) this.#sendAnyway("b/plain/0", { crashes: true });
      this.#sendAnyway(`a/ticks/${prng.int(6)}`);
      if (prng.chance(0.3)) this.#queue(`a/plain/${prng.int(6)}`, { workMs: 600 });
      this.pass(prng.between(100, 900));
    }
    for (const key of running()) this.service.violations.push(`48 not failed: ${key}`);
    if (call?.state === "waiting") this.service.violations.push(`51 not stopped: ${call.key}`);
    if (call) this.cluster.inbox.discard(call.id);
  }

  /** Each stop of the node or of the service interrupts the slow alarms, and a slow queued call. */
  stop(): void {
    const { cluster } = this;
    this.#setAlarms(keysOf("b/", "slow", 2), 0);
    for (let i = 0; i < 5; i++) {
      this.#queue("b/plain/0", { workMs: 9_000 });
      const since = this.#wallMs;
      const hasBegun = () => (this.service.alarmRanAt.get("b/slow/0") ?? 0) >= since;
      cluster.scheduler.runUntilDone(cluster.scheduler.now + 30_000, hasBegun);
      this.pass(cluster.prng.between(3_000, 4_000));
      const process = this.#process;
      if (process !== null && cluster.prng.chance(0.8)) {
        if (cluster.prng.chance(0.5)) this.#startProcess(); // a standby
        this.value(process.close());
        process.crash();
        if (this.#process === process) this.#startProcess();
      } else {
        cluster.stop(this.#node);
        this.until("the node stops", 30_000, () => !this.#node.machine.alive);
        cluster.restart(this.#node);
      }
    }
  }

  /** Passes time until no queued call waits. Returns the violations of promise 51. */
  drainQueue(): string[] {
    if (this.queue === null) return [];
    const { scheduler, inbox } = this.cluster;
    scheduler.runUntilDone(this.now + DRAIN_MS, () => inbox.waiting.length === 0);
    return this.queue.violations((key) => {
      const [entry] = this.value(this.#node.core.log.get(key));
      return entry === undefined ? null : (JSON.parse(entry.value) as Ledger);
    });
  }

  get #node(): SimulatedNode {
    return this.cluster.nodes[0] as SimulatedNode;
  }

  get #wallMs(): number {
    return this.#node.machine.wallMicros() / 1e3;
  }

  #libraryRunner() {
    const crash = () => {
      this.cluster.crash(this.#node);
      this.#afterCrash(() => this.cluster.restart(this.#node));
    };
    return this.service.runnerAt({ machine: () => this.#node.machine, crash });
  }

  #startProcess(): void {
    if (this.#balancer === null) this.#startBesideNode();
    else this.#startWorker(this.#balancer);
  }

  #startBesideNode(): void {
    const machine = new Machine(this.cluster.scheduler);
    const crash = () => {
      process.crash();
      this.#afterCrash(() => this.#startProcess());
    };
    const steps = this.service.runnerAt({ machine: () => machine, crash });
    const process = new PlainProcess(this.cluster, this.#node, { steps }, machine);
    this.#process = process;
    void process.member.start({ timeoutMs: CRASHES_MS });
  }

  #startWorker(balancer: Balancer): void {
    this.#process = new SimulatedWorker(this.cluster, balancer, "worker", (worker) => {
      const crash = () => {
        worker.crash();
        this.#afterCrash(() => this.#startProcess());
      };
      return this.service.runnerAt({ machine: () => worker.machine, crash });
    });
  }

  /** A long pause makes all retries due at once. */
  #afterCrash(restart: () => void): void {
    this.crashes++;
    this.cluster.scheduler.after(this.cluster.prng.pick([500, 7_000]), restart);
  }

  #setAlarms(keys: readonly string[], alarmInMs: number): void {
    this.value(Promise.all(keys.map((key) => this.#send(key, { alarmInMs }))));
  }

  #send(key: string, order: Partial<TroubleOrder>, timeoutMs = 15_000): Promise<Uint8Array> {
    const data = JSON.stringify({ ...order, sentAt: this.#wallMs });
    return this.#node.core.owners.messages.send(key, data, { timeoutMs });
  }

  /** The trouble may fail this message. Only its order is checked. */
  #sendAnyway(key: string, order: Partial<TroubleOrder> = {}): void {
    if (!isUp(this.#node) || !this.#node.core.running) return;
    this.#send(key, order).catch((error: unknown) => {
      if (HedgerowError.from(error).code === "internal") this.service.violations.push(`${error}`);
    });
  }

  #queue(key: string, order: Partial<TroubleOrder> = {}): Readonly<InboxRow> | undefined {
    return this.queue?.queue(
      key,
      { ...order, sentAt: this.#wallMs },
      order.crashes ? "crash" : "write",
    );
  }

  #onCallChanged({ key, message, state, error }: Readonly<InboxRow>): void {
    if (state === "stopped" && !(JSON.parse(message) as TroubleOrder).crashes)
      this.service.violations.push(`51 charged: a call of ${key} has stopped: ${error}`);
  }

  #onStored(key: string, alarm: StoredAlarm): void {
    if (alarm.at !== undefined) return;
    this.#failed.add(key);
    if (HEALTHY.includes(mannerOf(key)))
      this.service.violations.push(`48 charged: the alarm of ${key} has failed: ${alarm.error}`);
  }
}
