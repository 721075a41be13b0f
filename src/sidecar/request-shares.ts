import { CallLimiter } from "../concurrency/call-limiter.ts";
import { SERVICE_BOUNDS } from "../messaging/service-bounds.ts";
import type { Operation } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";

/** A queue holds at most this many requests for each free request. So one prefix's messages get 192 of 256, like its alarms. */
const HELD_PER_FREE = { messages: 3, alarms: 6 } as const;

/** Bytes of the messages that may wait in a queue even while the other queues have taken the URL's limit. */
const MIN_WAITING_BYTES = 1024 * 1024;

/** The queue in which a request waits. */
export interface RequestKind {
  /** The state prefix; empty for keys without a state, and for messages without a key. */
  readonly prefix: string;
  /** The number of handlers that led to the message, or "alarm". Those handlers may hold requests while they await it. */
  readonly depth: number | "alarm";
}

interface Queue extends RequestKind {
  readonly calls: CallLimiter;
  held: number;
}

/** Limits the open requests to one URL. If several prefixes use it, the hanging requests of one leave some to the others. */
export class RequestShares {
  /** In the order of their last starts, so waiting queues take turns. */
  readonly #queues = new Map<string, Queue>();
  #held = 0;
  #hasStatelessKeys = false;

  constructor(
    private readonly clock: Clock,
    private readonly concurrency: number,
    private readonly statePrefixes: () => readonly string[],
  ) {}

  /** Runs `work` when its queue may open a request. Throws like `CallLimiter.run`. */
  run<T>(
    kind: RequestKind,
    operation: Operation,
    bytes: number,
    work: () => Promise<T>,
  ): Promise<T> {
    this.#hasStatelessKeys ||= kind.prefix === "";
    const name = nameOf(kind);
    const queue = this.#queues.get(name) ?? this.#addQueue(kind);
    return queue.calls.run(operation, bytes, async () => {
      this.#queues.delete(name);
      this.#queues.set(name, queue);
      queue.held++;
      this.#held++;
      try {
        return await work();
      } finally {
        queue.held--;
        this.#held--;
        this.#startWaiting();
      }
    });
  }

  /** Says why a request of this kind waits. Names no other prefix, which the caller's scope may hide. */
  describeWait({ prefix }: RequestKind): string {
    const own = this.#queues
      .values()
      .reduce((sum, each) => sum + (each.prefix === prefix ? each.held : 0), 0);
    const keys = prefix === "" ? "keys without a state" : JSON.stringify(prefix);
    const share = this.#isShared ? `, ${own} of them for ${keys}` : "";
    return `${this.#held} requests to the service are open already${share}`;
  }

  get #isShared(): boolean {
    return this.statePrefixes().length + Number(this.#hasStatelessKeys) > 1;
  }

  #addQueue(kind: RequestKind): Queue {
    const maxWaitingBytes = (): number => this.#maxWaitingBytes(queue);
    const bounds = {
      ...SERVICE_BOUNDS,
      running: this.concurrency,
      get waitingBytes() {
        return maxWaitingBytes();
      },
    };
    const mayStart = (): boolean => this.#mayStart(queue);
    const calls = new CallLimiter(this.clock, new AbortController().signal, bounds, mayStart);
    const queue: Queue = { ...kind, calls, held: 0 };
    this.#queues.set(nameOf(kind), queue);
    return queue;
  }

  /** All queues share one limit, so the node's memory does not grow with the number of prefixes. */
  #maxWaitingBytes(queue: Queue): number {
    const others = this.#queues.values().filter((each) => each !== queue);
    const otherBytes = others.reduce((sum, { calls }) => sum + calls.waitingBytes, 0);
    return Math.max(MIN_WAITING_BYTES, SERVICE_BOUNDS.waitingBytes - otherBytes);
  }

  #mayStart({ prefix, depth, held }: Queue): boolean {
    const free = this.concurrency - this.#held;
    if (free === 0 || !this.#isShared) return free > 0;
    if (held >= free * HELD_PER_FREE[depth === "alarm" ? "alarms" : "messages"]) return false;
    if (free > 1 || (depth !== 0 && depth !== "alarm")) return true;
    // The last request is for another prefix, or for a message that a handler may await.
    return (this.#queues.get(nameOf({ prefix, depth: 0 }))?.held ?? 0) === 0;
  }

  /** The queue with the fewest open requests comes first. */
  #startWaiting(): void {
    const waiting = [...this.#queues.values()].filter(({ calls }) => calls.hasWaiting);
    for (const { calls } of waiting.sort((a, b) => a.held - b.held)) calls.startWaiting();
  }
}

function nameOf({ prefix, depth }: RequestKind): string {
  return `${depth} ${prefix}`;
}
