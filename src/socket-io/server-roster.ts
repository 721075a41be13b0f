import { ConditionVariable } from "../concurrency/condition-variable.ts";
import type { Clock, Timer } from "../runtime/runtime.ts";
import { HEARTBEAT_INTERVAL_MS } from "./heartbeats.ts";
import { MESSAGE_TYPE, type ServerMessage, WHOLE_SERVER } from "./server-messages.ts";

const SWEEP_INTERVAL_MS = 1_000;
/** Silence is counted in sweeps. By the clock, a process that was blocked would forget all servers before it reads their heartbeats. */
const MAX_SILENT_SWEEPS = 10;
/** After this many sweeps a heartbeat is overdue. */
const OVERDUE_SWEEPS = HEARTBEAT_INTERVAL_MS / SWEEP_INTERVAL_MS + 1;
/** Time for the responses to a greeting. A server may hold its heartbeat back for 250 ms. */
const ROLL_CALL_MS = 500;
/** If no node has taken the greeting by then, requests no longer wait for the roll call. */
const MAX_ROLL_CALL_MS = 5_000;
/** A roll call counts its time in steps. By the clock, a process that was blocked would end it before it reads the heartbeats. */
const ROLL_CALL_STEP_MS = 100;

interface RosterEntry {
  /** The server may have missed earlier requests. */
  readonly listensSince: number;
  silentSweeps: number;
}

/** The other servers that run, and the namespaces that they have. */
export class ServerRoster {
  /** The servers by namespace. */
  readonly #servers = new Map<string, Map<string, RosterEntry>>();
  readonly #rollCallEnded: ConditionVariable;
  /** null after the roll call. */
  #rollCall: Timer | null = null;
  #sweep: Timer;
  #hasGreeted = false;
  /** Sweeps since the topic's last message, also one of this server. */
  #topicSilentSweeps = 0;
  /** Whether heartbeats were missing since the last roll call began. */
  #hasMissedHeartbeats = false;

  /** `onRemoved` is called when a server has left a namespace, or has ended. */
  constructor(
    private readonly clock: Clock,
    private readonly onRemoved: (server: string) => void,
  ) {
    this.#rollCallEnded = new ConditionVariable(clock);
    this.#endRollCallAfter(MAX_ROLL_CALL_MS);
    this.#sweep = this.#scheduleSweep();
  }

  /** Whether the roster may lack servers, since this server's own greeting or heartbeats have not returned from the topic. */
  get isCutOff(): boolean {
    return !this.#hasGreeted || this.#topicSilentSweeps > OVERDUE_SWEEPS;
  }

  onEcho(): void {
    this.#onTopicHeard();
    if (!this.#hasGreeted) this.#endRollCallAfter(ROLL_CALL_MS);
    this.#hasGreeted = true;
  }

  /** Begins another roll call if heartbeats were missing, since the gap may have hidden them. */
  onGreetingAfterGap(): void {
    if (!this.#hasMissedHeartbeats) return;
    this.#hasMissedHeartbeats = false;
    this.#hasGreeted = false;
    this.#endRollCallAfter(MAX_ROLL_CALL_MS);
  }

  /** Each message is a sign of life. */
  onMessage(server: string, { nsp, type }: ServerMessage): void {
    this.#onTopicHeard();
    const entry = this.#servers.get(nsp)?.get(server);
    if (type === MESSAGE_TYPE.closeNotice) this.#remove(nsp, server);
    else if (entry !== undefined) entry.silentSweeps = 0;
    else {
      const listensSince = type === MESSAGE_TYPE.greeting ? this.clock.now() : -Infinity;
      const entries = this.#servers.get(nsp) ?? new Map<string, RosterEntry>();
      this.#servers.set(nsp, entries.set(server, { listensSince, silentSweeps: 0 }));
    }
  }

  /** Number of the other servers that have this namespace. */
  countIn(nsp: string): number {
    return this.#servers.get(nsp)?.size ?? 0;
  }

  has(nsp: string, server: string): boolean {
    return this.#servers.get(nsp)?.has(server) === true;
  }

  /** Returns the servers that will respond to a request that is sent now. It waits at most `maxWaitMs` for the roll call. */
  async respondersIn(nsp: string, maxWaitMs: number): Promise<string[]> {
    const askedAt = this.clock.now();
    if (this.#rollCall !== null) await this.#rollCallEnded.wait(maxWaitMs);
    const entries = [nsp, WHOLE_SERVER].flatMap((name) => [...(this.#servers.get(name) ?? [])]);
    return [...new Map(entries)]
      .filter(([, { listensSince }]) => listensSince <= askedAt)
      .map(([server]) => server);
  }

  stop(): void {
    this.#sweep.cancel();
    this.#rollCall?.cancel();
  }

  /** After an outage, each server gets the whole time for its next heartbeat. */
  #onTopicHeard(): void {
    if (this.#topicSilentSweeps > OVERDUE_SWEEPS) {
      for (const entries of this.#servers.values())
        for (const entry of entries.values()) entry.silentSweeps = 0;
    }
    this.#topicSilentSweeps = 0;
  }

  #endRollCallAfter(ms: number): void {
    this.#rollCall?.cancel();
    this.#rollCall = this.clock.schedule(ROLL_CALL_STEP_MS, () => {
      if (ms > ROLL_CALL_STEP_MS) return this.#endRollCallAfter(ms - ROLL_CALL_STEP_MS);
      this.#rollCall = null;
      this.#rollCallEnded.wakeAll();
    });
  }

  #scheduleSweep(): Timer {
    return this.clock.schedule(SWEEP_INTERVAL_MS, () => {
      this.#sweep = this.#scheduleSweep();
      if (++this.#topicSilentSweeps > OVERDUE_SWEEPS) this.#hasMissedHeartbeats = true;
      for (const [nsp, entries] of this.#servers) {
        for (const [server, entry] of entries) {
          if (++entry.silentSweeps <= MAX_SILENT_SWEEPS) continue;
          // The server may still run, unless the topic has carried a message after that server's heartbeat was due.
          if (entry.silentSweeps - this.#topicSilentSweeps < OVERDUE_SWEEPS) continue;
          this.#hasMissedHeartbeats = true;
          this.#remove(nsp, server);
        }
      }
    });
  }

  #remove(nsp: string, server: string): void {
    const entries = this.#servers.get(nsp);
    if (entries?.delete(server) !== true) return;
    if (entries.size === 0) this.#servers.delete(nsp);
    this.onRemoved(server);
  }
}
