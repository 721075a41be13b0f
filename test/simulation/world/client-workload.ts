import { LogTime } from "../../../src/client/transport/log-time.ts";
import {
  errorAfterUnknownOutcome,
  isOutcomeUnknownToClient,
  mayRepeat,
} from "../../../src/client/transport/retry-rules.ts";
import { HedgerowError } from "../../../src/errors.ts";
import type { PutOptions, PutResult } from "../../../src/api/keys.ts";
import { VALID_UNTIL, type Validity } from "../../../src/keys/commit/log-clock.ts";
import { type Attempt, TableCalls } from "../../kit/histories/table-calls.ts";
import type { SimulatedCluster, SimulatedNode } from "./cluster.ts";
import { Machine, MAX_DRIFT } from "./machine.ts";
import { ObservedTable } from "./observed-table.ts";
import type { Prng } from "./prng.ts";
import { isRefusal } from "./recorded-calls.ts";

const KEYS = ["remote/0", "remote/1"];
const ATTEMPT_MS = 2_500;
const MAX_ATTEMPTS = 4;

/** Controls change what a node makes of a request, and the errors that nodes and clients report. */
export interface ClientChanges {
  readonly options?: (options: PutOptions & Validity) => PutOptions;
  readonly nodeError?: (error: HedgerowError) => HedgerowError;
  readonly clientError?: (error: HedgerowError) => HedgerowError;
}

interface Request {
  readonly key: string;
  /** null: a purge. */
  readonly value: string | null;
  readonly id: string;
  readonly ifVersion: string | undefined;
}

/**
 * Clients that create, put and purge keys, with the real client's rules for retries and a fast clock. Their requests
 * wait in the sockets of paused nodes. The history has one result for each call, as the client's user sees it.
 */
export class ClientWorkload {
  readonly table: ObservedTable;
  readonly calls: TableCalls;
  readonly #prng: Prng;
  readonly #logTime: LogTime;

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly changes: ClientChanges = {},
  ) {
    this.#prng = cluster.prng.fork();
    this.#logTime = new LogTime(new Machine(cluster.scheduler, 1 + MAX_DRIFT));
    this.table = new ObservedTable(cluster, KEYS);
    this.calls = new TableCalls(this.table);
  }

  start(untilMs: number): void {
    const { scheduler } = this.cluster;
    if (scheduler.now >= untilMs) return;
    void this.#write();
    scheduler.after(this.#prng.between(0, 600), () => this.start(untilMs));
  }

  check(): string[] {
    return [...this.calls.check(), ...this.table.violations];
  }

  async #write(): Promise<void> {
    const { scheduler } = this.cluster;
    const key = this.#prng.pick(KEYS);
    const value = this.#prng.chance(0.3) ? null : "v";
    const isCreation = value !== null && this.#prng.chance(0.7);
    const conditions = isCreation ? [{ key, entry: null }] : [];
    const { id, attempts } = this.calls.prepare({ changes: new Map([[key, value]]), conditions });
    const call: Attempt = { startedAt: scheduler.now, end: null };
    attempts.push(call);
    const result = await this.#repeat({ key, value, id, ifVersion: isCreation ? "" : undefined });
    if (HedgerowError.is(result)) {
      const error = this.changes.clientError?.(result) ?? result;
      const outcome = { ...error, message: error.message, isRefusal: isRefusal(error) };
      call.end = { at: scheduler.now, outcome };
    } else {
      this.#logTime.update(result.timestamp);
      call.end = { at: scheduler.now, outcome: result };
    }
  }

  async #repeat(request: Request): Promise<PutResult | HedgerowError> {
    while (this.#logTime.validUntil() === null) {
      const time = await this.#ask(({ core }) => core.logTime());
      if (typeof time === "number") this.#logTime.update(time);
    }
    const { key, value, id, ifVersion } = request;
    const sent = { id, ifVersion, [VALID_UNTIL]: this.#logTime.validUntil() as number };
    const options = { ...(this.changes.options?.(sent) ?? sent), timeoutMs: ATTEMPT_MS };
    let isOutcomeUnknown = false;
    for (let attempt = 1; ; attempt++) {
      const result = await this.#ask(({ core: { log } }) =>
        value === null ? log.writer.remove("purge", key, options) : log.put(key, value, options),
      );
      if (!HedgerowError.is(result)) return result;
      if (attempt === MAX_ATTEMPTS || !mayRepeat(result, "idempotent"))
        return isOutcomeUnknown ? errorAfterUnknownOutcome(result, request) : result;
      isOutcomeUnknown ||= isOutcomeUnknownToClient(result);
    }
  }

  /** One request to any node. The node runs it when it reads it, also after the client has left. */
  #ask<T>(handle: (node: SimulatedNode) => Promise<T>): Promise<T | HedgerowError> {
    const { scheduler, nodes } = this.cluster;
    const { nodeError = (same) => same } = this.changes;
    const node = this.#prng.pick(nodes);
    return new Promise((resolve) => {
      scheduler.after(ATTEMPT_MS, () => resolve(new HedgerowError("timeout", "no response")));
      node.machine.arrive(() => {
        handle(node).then(resolve, (error) => resolve(nodeError(HedgerowError.from(error))));
      });
    });
  }
}
