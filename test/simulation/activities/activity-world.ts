import { spyOn } from "bun:test";
import { activityNameOf, parseActivity } from "../../../src/actors/activities/stored-activity.ts";
import { SEES_ALL } from "../../../src/actors/admin/cluster-steps.ts";
import type { Activity } from "../../../src/api/activities.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { ActivityAction } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { OwnerService } from "../../../src/gen/hedgerow/v1/owners_pb.ts";
import { WorkerService } from "../../../src/gen/hedgerow/v1/workers_pb.ts";
import { ACTIVITY_ROWS } from "../../../src/keys/read/prefix-rules.ts";
import type { Core } from "../../../src/node/core.ts";
import { type LogFields, type Logger, silentLogger } from "../../../src/observe/logger.ts";
import * as web from "../../../src/runtime/web.ts";
import { exists, type Version } from "../../kit/histories/table-history.ts";
import { restartFailedNodes } from "../attach/restart-failed-nodes.ts";
import { LEASE_MS } from "../scenarios/world.ts";
import type { Fleet } from "../workers/faults.ts";
import { SHARDS } from "../workers/worker-story.ts";
import { CommitChecker } from "../world/checkers.ts";
import { type ClusterOptions, isUp, SimulatedCluster } from "../world/cluster.ts";
import type { Prng } from "../world/prng.ts";
import { ActivityWorker } from "./activity-worker.ts";
import { activityViolations } from "./checks/activity-checks.ts";
import { isStopped } from "./checks/activity-index.ts";
import { isLeftover } from "./checks/row-checks.ts";
import { type Conditions, EFFECTS, PREFIX } from "./history.ts";
import { LibraryCluster } from "./library-cluster.ts";
import { messageOf, type Order } from "./order-actor.ts";
import { Recorder } from "./recorder.ts";

/** Milliseconds between two reads of the rows in a quiet period. */
const POLL_MS = 500;
/** Milliseconds without a commit after which a quiet period ends. A lost request costs a step its timeout of 30 s. */
const STALL_MS = 45_000;
/** Maximum milliseconds of a quiet period. */
const QUIET_MS = 300_000;
/** A retry that is further ahead was stored by a node whose wall clock had jumped. */
const FAR_AHEAD_MS = 20_000;
/** The time of an alarm or a retry in its row. That of a marker has more digits. */
const DUE_TIME = /"at":(\d{13})\b/g;

export type WorldOptions = Pick<ClusterOptions, "nodes" | "postgres" | "drift" | "keepLines"> & {
  /** Whether the nodes run the handlers themselves. Default: workers do. */
  readonly isLibrary?: boolean;
  /** Default true. */
  readonly hasBalancer?: boolean;
};

/** Nodes and workers with the actor of the simulation. */
export class ActivityWorld implements Fleet, Disposable {
  readonly cluster: SimulatedCluster;
  readonly recorder: Recorder;
  /** All workers that were ever started. */
  readonly workers: ActivityWorker[] = [];
  /** Number of the effects that the database has refused for their fence. */
  fenced = 0;
  readonly #observer = new CommitChecker();
  readonly #errors: string[] = [];
  readonly #prng: Prng;
  readonly #hasBalancer: boolean;
  /** Shared requests would otherwise wait for the real event loop. */
  readonly #ticks = spyOn(web, "afterTick").mockImplementation((run) =>
    this.cluster.scheduler.after(0, run),
  );

  constructor(
    seed: number,
    { nodes, isLibrary = false, hasBalancer = true, ...given }: WorldOptions,
  ) {
    const logger = this.loggerOf("a node");
    const options: ClusterOptions = {
      ...{ ...given, nodes: 0, leaseMs: LEASE_MS, generations: true, observer: this.#observer },
      workers: () => !isLibrary,
      configure: () => ({
        sharding: { shards: SHARDS, placement: "rendezvous" },
        statePrefixes: [PREFIX],
        logger,
      }),
    };
    this.cluster = isLibrary
      ? new LibraryCluster(seed, options, this)
      : new SimulatedCluster(seed, options);
    // The promises assume that no proxy delivers a message twice.
    this.cluster.network.neverRepeated.add(OwnerService.method.deliverToOwner.name);
    this.cluster.network.neverRepeated.add(WorkerService.method.runStep.name);
    this.recorder = new Recorder(this.cluster);
    this.#hasBalancer = hasBalancer;
    this.#prng = this.cluster.prng.fork();
    for (let number = 1; number <= nodes; number++) this.cluster.add(`10.0.0.${number}:8080`);
    restartFailedNodes(this.cluster);
  }

  get now(): number {
    return this.cluster.scheduler.now;
  }

  get running(): ActivityWorker[] {
    return this.workers.filter(({ isRunning }) => isRunning);
  }

  /** A random node that runs; undefined if none does. */
  get anyCore(): Core | undefined {
    return this.#prng.pick(this.cluster.nodes.filter((node) => isUp(node) && node.core.running))
      ?.core;
  }

  /** Starts a worker. By default it knows the nodes' addresses, or with `hasBalancer` every second one only the balancer's. */
  start(addresses = this.#nextAddresses()): ActivityWorker {
    const name = `worker ${this.workers.length + 1}`;
    const worker = new ActivityWorker(this, name, addresses, this.loggerOf(name));
    this.workers.push(worker);
    return worker;
  }

  pass(ms: number): void {
    this.cluster.scheduler.runUntil(this.now + ms);
  }

  /** Calls the actor, and does not wait for its reply. */
  place(key: string, order: Order, core = this.anyCore): void {
    if (core === undefined) return;
    const call = { key, sentAt: this.now, endedAt: Infinity };
    this.recorder.calls.push(call);
    void this.tolerate(core.owners.messages.send(key, messageOf(order), { timeoutMs: 5_000 })).then(
      () => (call.endedAt = this.now),
    );
  }

  /** The write may reach its node long after its attempt has ended. */
  writeEffect(id: string, fence: Activity["fence"]): void {
    const prng = this.#prng;
    const write = async () => {
      const written = this.anyCore?.log.put(EFFECTS + id, fence.token, { fence });
      if ((await this.tolerate(written))?.code === "fenced") this.fenced++;
    };
    this.cluster.scheduler.after(
      prng.between(0, prng.chance(0.2) ? 3 * LEASE_MS : 5),
      () => void write(),
    );
  }

  /** Returns the call's error. Faults fail many calls, but none with an error that shows a bug. */
  async tolerate(call: Promise<unknown> | undefined): Promise<HedgerowError | null> {
    try {
      await call;
      return null;
    } catch (thrown) {
      const error = HedgerowError.from(thrown);
      if (error.code === "internal" || error.code === "invalid_argument")
        this.#errors.push(`a call has failed: ${error}`);
      return error;
    }
  }

  /** Passes time until nothing is left of any activity, or nothing happens any more. */
  settle(): void {
    const { table } = this.recorder;
    const endsAt = this.now + QUIET_MS;
    while (this.now < Math.min(endsAt, (table.versions.at(-1)?.at ?? 0) + STALL_MS)) {
      this.pass(POLL_MS);
      const rows = table.newest().filter(exists);
      const times = rows.flatMap(({ value }) =>
        [...value.matchAll(DUE_TIME)].map(([, at]) => Number(at)),
      );
      if (times.length === 0 && !rows.some(isLeftover) && this.recorder.heldLocks.length === 0)
        return;
      for (const row of rows) if (row.key.startsWith(ACTIVITY_ROWS)) this.#resolveIfStopped(row);
      this.#skipTo(Math.max(...times));
    }
  }

  violations(conditions: Conditions): string[] {
    return [
      ...activityViolations(this.recorder.history(conditions)),
      ...this.#observer.violations,
      ...this.#errors,
      ...this.workers.flatMap(({ link }) => link.bugs),
    ];
  }

  [Symbol.dispose](): void {
    this.#ticks.mockRestore();
  }

  /** Cancels an activity that waits for an operator, or retries its `done` or `failed`. The checkers judge why it has stopped. */
  #resolveIfStopped({ key, value }: Version): void {
    const name = activityNameOf(key);
    const activity = parseActivity(value);
    if (name === null || !isStopped(activity)) return;
    if (activity.outcome === undefined) this.place(name.key, { cancel: [name.id] });
    else
      void this.tolerate(
        this.anyCore?.activityAdmin.change({ ...name, action: ActivityAction.RETRY }, SEES_ALL, {}),
      );
  }

  #nextAddresses(): string[] {
    if (this.#hasBalancer && this.workers.length % 2 === 0) return ["balancer"];
    return this.cluster.nodes.map(({ address }) => address);
  }

  /** Sets each node's wall clock that is far behind this time. */
  #skipTo(wallMs: number): void {
    for (const { machine } of this.cluster.nodes) {
      const behindMs = wallMs - machine.wallMicros() / 1e3;
      if (behindMs > FAR_AHEAD_MS) this.cluster.jump(machine, behindMs);
    }
  }

  loggerOf(name: string): Logger {
    const note = (text: string, fields?: LogFields) =>
      `${name}: ${text} ${JSON.stringify({ ...fields, stack: undefined })}`;
    return {
      ...silentLogger,
      warn: (text, fields) =>
        void (
          this.cluster.trace.keepLines && this.cluster.trace.lines.push(`  ${note(text, fields)}`)
        ),
      error: (text, fields) => void this.#errors.push(note(text, fields)),
    };
  }
}
