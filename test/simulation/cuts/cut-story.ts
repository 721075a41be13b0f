import { spyOn } from "bun:test";
import { AttachedCluster } from "../../../src/client/attach/attached-cluster.ts";
import { RemoteCluster } from "../../../src/client/cluster/remote-cluster.ts";
import type { Platform } from "../../../src/client/connect-options.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import * as web from "../../../src/runtime/web.ts";
import { MINUTE_MS } from "../scenarios/schedule-story.ts";
import { Story } from "../scenarios/world.ts";
import type { ClusterOptions, SimulatedNode } from "../world/cluster.ts";
import { Machine } from "../world/machine.ts";
import { ClientLink } from "./client-link.ts";

/** Name of the lock, semaphore or schedule that the caller and its rival want. */
export const NAME = "contested";
/** The simulated time by which a new leader has made its first reads and writes. They would count as steps of a call. */
const STARTED_AT_MS = 500;
/** The simulated time at which the wall clocks show a whole minute. */
export const MINUTE_AT_MS = 2_000;
/** Milliseconds after which a node that has ended starts again. */
const RESTART_MS = 1_000;
/** Milliseconds by which a client's timer may round a deadline up. */
const ROUNDING_MS = 1;
/** Most workloads name their calls by method, which a batch would hide. */
const CLIENT_OPTIONS = { logger: silentLogger, shareRequests: false };

/** The circumstances of a run. */
export interface Setting {
  /** Whether the caller's first node is the leader. */
  readonly isFirstLeader: boolean;
  /** Whether the database has PostgreSQL's rules. */
  readonly postgres: boolean;
  /** Whether the caller knows only its first node, and so retries there. */
  readonly hasOneAddress: boolean;
}

/** A process with the real TypeScript client. */
export interface Client<Api extends RemoteCluster = RemoteCluster> {
  readonly name: string;
  readonly machine: Machine;
  readonly link: ClientLink;
  readonly api: Api;
}

/** Two nodes, and clients that work under a lock, permit, attempt or grant. */
export class CutStory extends Story implements Disposable {
  /** The node that gets the caller's first request, and the fault. */
  readonly first: SimulatedNode;
  readonly second: SimulatedNode;
  /** Numbers of the clients' pieces of work that have begun, and that have ended. */
  readonly works = { begun: 0, ended: 0 };
  /** Set when the clients are done. Faults then end. */
  isEnding = false;
  readonly #links: ClientLink[] = [];
  readonly #conditions = new Set<() => void>();
  readonly #restarted = new WeakSet<Machine>();
  /** Shared requests would otherwise wait for the real event loop. */
  readonly #ticks = spyOn(web, "afterTick").mockImplementation((run) => this.after(0, run));

  constructor(
    readonly setting: Setting,
    options: Partial<ClusterOptions> = {},
  ) {
    super({ nodes: 2, postgres: setting.postgres, generations: true, ...options });
    const { nodes, databaseMachine } = this.cluster;
    const leapMs = MINUTE_MS - ((databaseMachine.wallMicros() / 1e3) % MINUTE_MS) - MINUTE_AT_MS;
    for (const machine of [databaseMachine, ...nodes.map((node) => node.machine)])
      machine.jump(leapMs);
    const [leader, follower] = this.leaderFirst();
    [this.first, this.second] = setting.isFirstLeader ? [leader, follower] : [follower, leader];
    const { scheduler } = this.cluster;
    scheduler.runUntil(STARTED_AT_MS);
    const check = scheduler.afterEach;
    scheduler.afterEach = () => {
      check();
      this.#restartIfEnded();
      for (const condition of this.#conditions) condition();
    };
  }

  /** The caller's nodes, in the order in which it tries them. */
  get callersNodes(): SimulatedNode[] {
    return this.setting.hasOneAddress ? [this.first] : [this.first, this.second];
  }

  /** Violations of the leases, as the clients' requests and responses show them. */
  get leaseViolations(): string[] {
    return this.#links.flatMap(({ leases }) => [...leases.violations]);
  }

  connect(name: string, nodes: readonly SimulatedNode[], shareRequests = false): Client {
    const options = { ...CLIENT_OPTIONS, addresses: nodes.map(urlOf), shareRequests };
    return this.#start(name, (on) => new RemoteCluster(options, on));
  }

  attach(name: string, node: SimulatedNode): Client<AttachedCluster> {
    const options = { ...CLIENT_OPTIONS, background: true };
    // In the background, `open` waits for nothing.
    const open = (on: Platform) => Bun.peek(AttachedCluster.open(urlOf(node), options, on));
    return this.#start(name, (platform) => open(platform) as AttachedCluster);
  }

  /** Works for `ms`, or until the signal aborts. Meanwhile the client counts as a holder of `what`. */
  async work({ name, machine, link }: Client, what: string, signal: AbortSignal, ms: number) {
    let isWorking = true;
    const claim = {
      get held() {
        return isWorking && !signal.aborted;
      },
    };
    this.works.begun++;
    this.cluster.trace.add(this.now, `${name} begins to work`);
    this.holders.add(what, { address: name, machine, claim, limit: 1 });
    const checkLease = (): void => {
      if (claim.held && this.now > (link.leases.deadlineOf(what) ?? Infinity) + ROUNDING_MS)
        link.leases.violations.add(`${name} holds ${what} beyond its lease`);
    };
    this.#conditions.add(checkLease);
    await new Promise((resolve) => {
      machine.schedule(signal.aborted ? 0 : ms, () => resolve(null));
      signal.addEventListener("abort", resolve);
    });
    isWorking = false;
    this.#conditions.delete(checkLease);
    this.works.ended++;
    this.cluster.trace.add(this.now, `${name} ends its work`);
  }

  /** Calls `run` once, after the first event that makes the condition true. */
  when(isTrue: () => boolean, run: () => void): void {
    const condition = () => {
      if (!isTrue()) return;
      this.#conditions.delete(condition);
      this.after(0, run);
    };
    this.#conditions.add(condition);
  }

  after(ms: number, run: () => void): void {
    this.cluster.scheduler.after(ms, run);
  }

  [Symbol.dispose](): void {
    this.#ticks.mockRestore();
  }

  #start<Api extends RemoteCluster>(name: string, open: (platform: Platform) => Api): Client<Api> {
    const machine = new Machine(this.cluster.scheduler);
    const link = new ClientLink(this.cluster, name);
    this.#links.push(link);
    const runtime = { clock: machine, random: this.cluster.prng.fork() };
    using _ = spyOn(web, "leaseRuntime").mockReturnValue(runtime);
    const openHttp = () => ({
      send: link.send,
      reconnect: () => void link.reconnects++,
      close() {},
    });
    return { name, machine, link, api: open({ worker: name, processZone: () => "UTC", openHttp }) };
  }

  #restartIfEnded(): void {
    const { machine } = this.first;
    if (machine.alive || this.#restarted.has(machine)) return;
    this.#restarted.add(machine);
    // The responses that the process has sent arrive first.
    this.after(1, () => {
      for (const link of this.#links) link.breakDead();
    });
    this.after(RESTART_MS, () => this.cluster.restart(this.first));
  }
}

function urlOf({ address }: SimulatedNode): string {
  return `http://${address}`;
}
