import { HedgerowError } from "../../../src/errors.ts";
import type { Operation } from "../../kit/histories/linearizable.ts";
import type { LogCall } from "../../kit/histories/log-model.ts";
import type { SimulatedCluster, SimulatedNode } from "./cluster.ts";
import { MAX_DRIFT } from "./machine.ts";
import type { Tempo } from "./tempo.ts";

/** A put, with its outcome for the caller. */
export interface PutRecord {
  readonly key: string;
  readonly value: string;
  readonly id: string;
  /** The version that the put must follow; undefined: any. */
  readonly ifVersion: string | undefined;
  readonly node: string;
  readonly startedAt: number;
  endedAt: number | null;
  /** "ok", the code of the put's error, or null while the call is open. */
  outcome: string | null;
  timestamp: number | null;
  /** The newest version, from the error of a conflict. */
  current: string | undefined;
}

/** A get with a response. */
interface GetRecord {
  readonly key: string;
  readonly call: LogCall;
  readonly startedAt: number;
  readonly endedAt: number;
}

/** Codes of errors after which nothing was written. */
const NOT_WRITTEN: ReadonlySet<string | null> = new Set([
  "conflict",
  "no_leader",
  "not_leader",
  "fenced",
  "overloaded",
]);

/** The keys of all puts but the last ones. */
export const KEYS = ["key-0", "key-1", "key-2", "key-3"];

/** Limits of gets, each with the number of versions that it allows. */
const LIMITS = [
  [0, 1],
  [0, 1],
  [3, 3],
  [-1, Number.POSITIVE_INFINITY],
] as const;

const TIMEOUT_MS = 4_000;

/** Whether the put certainly wrote nothing. */
export function isRefused({ outcome }: Pick<PutRecord, "outcome">): boolean {
  return NOT_WRITTEN.has(outcome);
}

/** Whether the put may have written, without an acknowledgement. */
export function isUnknown(put: PutRecord): boolean {
  return put.outcome !== "ok" && !isRefused(put);
}

/** Callers on all nodes that put, get, send and broadcast. */
export class Workload {
  readonly puts: PutRecord[] = [];
  readonly gets: GetRecord[] = [];
  /** Calls that ended after their deadline, or with an invalid error. */
  readonly wrong: string[] = [];
  #nextValue = 0;
  #stopped = false;

  constructor(private readonly cluster: SimulatedCluster) {}

  /** Starts no more calls. Pending ones continue. */
  stop(): void {
    this.#stopped = true;
  }

  start(untilMs: number, callers: number, tempo: Tempo): void {
    const prng = this.cluster.prng.fork();
    const { scheduler } = this.cluster;
    for (let i = 0; i < callers; i++) {
      const next = () => {
        if (this.#stopped || scheduler.now >= untilMs) return;
        this.#oneCall(prng.int(10), prng.pick(KEYS), prng.int(this.cluster.nodes.length));
        scheduler.after(tempo.pause(prng.between(20, 400)), next);
      };
      scheduler.after(prng.between(0, 500), next);
    }
  }

  /** Puts through one node, and records the call. Returns null if the node does not run. */
  put(key: string, nodeIndex: number, ifVersion?: string): PutRecord | null {
    const node = this.cluster.nodes[nodeIndex];
    if (node === undefined || !node.machine.alive || node.machine.paused) return null;
    const value = `v${this.#nextValue++}`;
    const record: PutRecord = {
      key,
      value,
      id: `id-${value}`,
      ifVersion,
      node: node.address,
      startedAt: this.cluster.scheduler.now,
      endedAt: null,
      outcome: null,
      timestamp: null,
      current: undefined,
    };
    this.puts.push(record);
    const end = (outcome: string, timestamp: number | null) => {
      record.outcome = outcome;
      record.timestamp = timestamp;
      record.endedAt = this.cluster.scheduler.now;
    };
    this.#watch(
      "put",
      nodeIndex,
      node.core.log.put(key, value, { id: record.id, ifVersion, timeoutMs: TIMEOUT_MS }).then(
        ({ timestamp }) => end("ok", timestamp),
        (error: unknown) => {
          const { code, current } = HedgerowError.from(error);
          record.current = current;
          end(code, null);
        },
      ),
    );
    return record;
  }

  #oneCall(kind: number, key: string, nodeIndex: number): void {
    const node = this.cluster.nodes[nodeIndex];
    if (node === undefined || !node.machine.alive || node.machine.paused) return;
    if (kind < 5) {
      this.put(key, nodeIndex);
      return;
    }
    if (kind < 7) {
      this.#replace(key, nodeIndex, node);
      return;
    }
    const { messaging } = node.core;
    const options = { timeoutMs: TIMEOUT_MS };
    if (kind < 9) this.#watch("send", nodeIndex, messaging.sendToLeader("hello", options));
    else
      this.#watch("broadcast", nodeIndex, Array.fromAsync(messaging.broadcast("hello", options)));
  }

  /** A get, then a put with `ifVersion` of the version that it returned. */
  #replace(key: string, nodeIndex: number, { core }: SimulatedNode): void {
    const { scheduler } = this.cluster;
    const startedAt = scheduler.now;
    const [limit, count] = LIMITS[this.gets.length % LIMITS.length] ?? LIMITS[0];
    const replaced = core.log.get(key, { limit, timeoutMs: TIMEOUT_MS }).then((entries) => {
      const ids = entries.map(({ id }) => id);
      const endedAt = scheduler.now;
      this.gets.push({ key, call: { kind: "get", ids, count }, startedAt, endedAt });
      this.put(key, nodeIndex, ids[0] ?? "");
    });
    this.#watch("get", nodeIndex, replaced);
  }

  /** The gets, conflicts and possible writes of each key. */
  histories(): Map<string, Operation<LogCall>[]> {
    const histories = new Map<string, Operation<LogCall>[]>();
    const add = (key: string, operation: Operation<LogCall>) => {
      const operations = histories.get(key) ?? [];
      histories.set(key, operations);
      operations.push(operation);
    };
    for (const { key, ...get } of this.gets) add(key, get);
    for (const put of this.puts) {
      const { key, id, ifVersion, startedAt, endedAt, outcome, current } = put;
      const call = { kind: "put", id, ifVersion } as const;
      if (outcome === "conflict") {
        add(key, { call: { ...call, conflictsWith: current ?? "" }, startedAt, endedAt });
      } else if (outcome === "ok" || isUnknown(put)) {
        add(key, { call, startedAt, endedAt: outcome === "ok" ? endedAt : null });
      }
    }
    return histories;
  }

  /** Under faults a call may fail, but not with an internal error, and not after its deadline. */
  #watch(what: string, nodeIndex: number, call: Promise<unknown>): void {
    const { scheduler, nodes } = this.cluster;
    const machine = nodes[nodeIndex]?.machine;
    const startedAt = scheduler.now;
    let ended = false;
    void call
      .catch((error: unknown) => {
        const { code, message } = HedgerowError.from(error);
        if (code === "internal") this.wrong.push(`internal error: ${message}`);
      })
      .finally(() => {
        ended = true;
      });
    // The deadline is by the caller's own clock, which may be slow.
    scheduler.after((TIMEOUT_MS + 1) / (1 - MAX_DRIFT), () => {
      if (ended || machine?.alive !== true || machine.paused) return;
      this.wrong.push(`${what} at ${startedAt.toFixed(0)} did not end by its deadline`);
    });
  }
}
