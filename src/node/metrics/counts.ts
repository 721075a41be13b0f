import { CallCounts } from "../../observe/call-counts.ts";
import { traceWithin } from "../../observe/trace-context.ts";
import type { Tracer } from "../../observe/tracer.ts";
import { Traffic } from "../../rpc/traffic.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { STORE_CALLS, type StoreCounts } from "../../store/counted.ts";

const NODE_CALLS = [
  "put",
  "delete",
  "purge",
  "transaction",
  "get",
  "send",
  "send_to_owner",
  "broadcast",
  "publish",
  "subscribe",
  "lock",
  "semaphore",
  "run_schedule",
  "revoke",
  "step_down",
  "join",
  "change_state",
] as const;

export type NodeCall = (typeof NODE_CALLS)[number];

/** Counters for a node's calls and traffic. Each part also has its own counters. */
export class NodeCounts {
  readonly traffic = new Traffic();
  readonly calls: CallCounts<NodeCall>;
  readonly store: StoreCounts;

  /** With a tracer the calls are also traced. */
  constructor(clock: Clock, tracer: Tracer | null = null) {
    this.calls = new CallCounts(clock, NODE_CALLS, tracer?.traceCall);
    this.store = new CallCounts(clock, STORE_CALLS, tracer === null ? undefined : traceStoreCall);
  }
}

/** Traces a call only as part of another trace, since a node also calls the store without a caller. */
function traceStoreCall<T>(name: string, run: () => Promise<T>): Promise<T> {
  return traceWithin(`store ${name}`, run);
}
