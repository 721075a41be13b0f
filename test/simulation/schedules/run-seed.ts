import type { RunInfo, ScheduledRun } from "../../../src/api/schedules.ts";
import { MINUTE_MS, ScheduleStory } from "../scenarios/schedule-story.ts";
import type { ClusterOptions, SimulatedNode } from "../world/cluster.ts";
import type { Machine } from "../world/machine.ts";
import { Prng } from "../world/prng.ts";
import { NO_STORE_FAULTS } from "../world/store.ts";

/** The expression of a "changing" schedule alternates with the starts of nodes. Even minutes are due in both. */
const NAMES = ["plain", "retried", "changing", "changing without catchUp"];
const FAULT_MINUTES = 10;
const MAX_JUMP_MS = 150_000;
const FAULTS = ["kill", "stop", "stop", "pause", "outage", "lost replies", "jump"] as const;

/** One call of a job. Times are simulated milliseconds. */
export interface SeenCall {
  readonly schedule: string;
  readonly node: string;
  readonly machine: Machine;
  readonly run: ScheduledRun;
  abortedAt: number | null;
  /** null while the job runs. "aborted": it ended after its signal. */
  result: "returned" | "threw" | "aborted" | null;
  /** Whether a fault may have kept its process from holding the lock, or from recording the end. */
  isDisturbed: boolean;
}

export interface SeenSchedule {
  readonly name: string;
  readonly calls: readonly SeenCall[];
  /** Oldest first. */
  readonly history: readonly RunInfo[];
  /** Times that were due under every expression, in milliseconds since the epoch. */
  readonly dueTimes: readonly number[];
}

export interface SeedOptions extends Partial<ClusterOptions> {
  /** Called before each fault. Controls break a rule here. */
  readonly sabotage?: (story: ScheduleStory) => void;
  /** The faults to choose from. Default: all. */
  readonly faults?: readonly (typeof FAULTS)[number][];
  /** Minimum duration of a pause or outage. Default 200. */
  readonly shortestFaultMs?: number;
}

/** Four schedules on three nodes through random kills, stops, pauses, outages, clock jumps and changed expressions. */
export class ScheduleSeed {
  /** Calls that began while another held the schedule. */
  readonly overlaps: string[] = [];
  readonly #story: ScheduleStory;
  readonly #prng: Prng;
  readonly #calls: SeenCall[] = [];
  readonly #declared = new WeakSet<Machine>();
  /** End of the last fault that affects all nodes. */
  #disturbedUntil = 0;

  constructor(
    seed: number,
    private readonly options: SeedOptions = {},
  ) {
    this.#story = new ScheduleStory(
      { postgres: seed % 2 === 0, generations: true, ...options },
      seed,
    );
    this.#prng = new Prng(seed);
  }

  run(): SeenSchedule[] {
    const story = this.#story;
    const from = this.#wallTimes()[0] ?? 0;
    this.#pass(2_000);
    while (story.now < FAULT_MINUTES * MINUTE_MS) {
      this.options.sabotage?.(story);
      this.#fault();
      this.#pass(this.#pauseMs());
    }
    story.cluster.heal();
    const until = Math.max(...this.#wallTimes());
    this.#pass(2 * MINUTE_MS);
    const minutes = (until - from) / MINUTE_MS;
    const times = Array.from(
      { length: minutes },
      (_, i) => (Math.ceil(from / MINUTE_MS) + i) * MINUTE_MS,
    );
    return NAMES.map((name) => {
      const calls = this.#calls.filter(
        ({ schedule, run }) => schedule === name && +run.time <= until,
      );
      const history = story.value(story.anyNode.core.schedules.admin.runs(name));
      const everyMs = name.startsWith("changing") ? 2 * MINUTE_MS : MINUTE_MS;
      const dueTimes = times.filter((time) => time % everyMs === 0);
      return {
        name,
        calls,
        history: history.filter(({ time }) => +time <= until).reverse(),
        dueTimes,
      };
    });
  }

  /** Half of the faults hit the moment in which a run is recorded and begun. */
  #pauseMs(): number {
    const toDueMs = MINUTE_MS - (Math.max(...this.#wallTimes()) % MINUTE_MS);
    const isAimed = toDueMs < 30_000 && this.#prng.chance(0.7);
    return isAimed ? toDueMs + this.#prng.between(0, 60) : this.#prng.between(500, 15_000);
  }

  #fault(): void {
    const { cluster } = this.#story;
    const { storeFaults } = cluster;
    const { faults = FAULTS, shortestFaultMs = 200 } = this.options;
    const prng = this.#prng;
    const node = prng.pick(cluster.nodes);
    const later = (run: () => void) =>
      cluster.scheduler.after(prng.between(shortestFaultMs, 15_000), run);
    const { machine } = node;
    if (!machine.alive) cluster.restart(node);
    if (!machine.alive || machine.paused || !node.core.running) return;
    const kind = prng.pick(faults);
    if (kind === "jump") cluster.jump(machine, prng.between(-MAX_JUMP_MS, MAX_JUMP_MS));
    else if (kind === "stop") cluster.stop(node);
    else this.#disturb();
    if (kind === "kill") cluster.crash(node);
    if (kind === "pause") {
      cluster.pause(node);
      later(() => machine.resume());
    }
    if (kind === "outage") {
      storeFaults.cutOff = new Set([node.address]);
      later(() => Object.assign(storeFaults, NO_STORE_FAULTS));
    }
    if (kind === "lost replies") {
      storeFaults.lostReply = 0.2;
      later(() => Object.assign(storeFaults, NO_STORE_FAULTS));
    }
  }

  /** Any node may have been the leader, without which no end is recorded. */
  #disturb(): void {
    this.#disturbedUntil = this.#story.now + 20_000;
    const newest = NAMES.map((name) => this.#calls.findLast(({ schedule }) => schedule === name));
    for (const call of newest) if (call !== undefined) call.isDisturbed = true;
  }

  /** Passes time, and declares the schedules on each node that has started. */
  #pass(ms: number): void {
    const story = this.#story;
    for (const end = story.now + ms; story.now < end; story.pass(Math.min(500, end - story.now))) {
      for (const node of story.cluster.nodes) {
        const isStarted = node.machine.alive && node.core.running;
        if (isStarted && !this.#declared.has(node.machine)) this.#declare(node);
      }
    }
  }

  #declare(node: SimulatedNode): void {
    this.#declared.add(node.machine);
    for (const name of NAMES) {
      const isOther = name.startsWith("changing") && this.#prng.chance(0.5);
      node.core.schedules.add(
        name,
        isOther ? "*/2 * * * *" : "* * * * *",
        (run) => this.#job(name, node, run),
        {
          timeZone: "UTC",
          catchUp: !name.endsWith("catchUp"),
          ...(name === "retried" && { retries: 1, timeoutMs: 15_000, graceMs: 2_000, attempts: 2 }),
        },
      );
    }
  }

  async #job(schedule: string, { address: node, machine }: SimulatedNode, run: ScheduledRun) {
    const story = this.#story;
    const isDisturbed = story.now < this.#disturbedUntil;
    const call: SeenCall = {
      schedule,
      node,
      machine,
      run,
      abortedAt: null,
      result: null,
      isDisturbed,
    };
    for (const other of this.#calls) {
      if (other.schedule === schedule && holds(other, story.now))
        this.overlaps.push(`${describe(call)} began beside ${describe(other)}`);
    }
    this.#calls.push(call);
    await new Promise<void>((resolve) => {
      machine.schedule(this.#prng.chance(0.3) ? 0 : this.#prng.between(0, 20_000), resolve);
      run.signal.addEventListener("abort", () => {
        if (call.result !== null) return;
        call.abortedAt = story.now;
        machine.schedule(this.#prng.between(0, 7_000), resolve);
      });
    });
    const throws = this.#prng.chance(0.25);
    call.result = call.abortedAt !== null ? "aborted" : throws ? "threw" : "returned";
    if (throws) throw new Error("no paper");
  }

  #wallTimes(): number[] {
    return this.#story.cluster.nodes.map(({ machine }) => machine.wallMicros() / 1e3);
  }
}

/** Whether the job may rely on being the only one: until its signal aborts, and for 5 s after a stop or timeout. */
function holds(call: SeenCall, now: number): boolean {
  if (call.result !== null || !call.machine.alive) return false;
  if (!call.run.signal.aborted) return true;
  return !call.isDisturbed && now - (call.abortedAt ?? now) < 5_000;
}

export function describe({
  schedule,
  run,
  node,
}: Pick<SeenCall, "schedule" | "node"> & {
  readonly run: Pick<RunInfo, "time" | "attempt">;
}): string {
  return `${schedule} ${run.time.toISOString()} #${run.attempt} on ${node}`;
}
