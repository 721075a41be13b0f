import type { DescMethodUnary, Message } from "@bufbuild/protobuf";
import { CallLimiter } from "../../concurrency/call-limiter.ts";
import { KeyLimiter } from "../../concurrency/key-limiter.ts";
import { HedgerowService, type SendToOwnerRequest } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { inCurrentContext } from "../../runtime/async-context.ts";
import type { Operation } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";

const { method } = HedgerowService;

const TO_OWNERS: ReadonlySet<DescMethodUnary> = new Set([
  method.sendToOwner,
  method.sendToOwnerOnce,
]);
/**
 * Methods with a limit on concurrent calls, since programs call them thousands of times at once. Lock and permit
 * methods have no limit: a renewal must not queue behind callers that wait for a permit.
 */
const LIMITED: ReadonlySet<DescMethodUnary> = new Set([
  method.put,
  method.transact,
  method.delete,
  method.purge,
  method.get,
  method.keys,
  method.list,
  method.send,
  ...TO_OWNERS,
]);
/** A key's first part, such as `orders/`. It stands for the key's service, since a client knows no state prefixes. */
const FIRST_PART = /^[^/:]{0,200}[/:]/;
/** Maximum first parts with limits of their own. Further ones share a limit, or keys that begin with an id would have none. */
const MAX_FIRST_PARTS = 16;

/** Limits a client's concurrent calls. Its messages to a service that is down do not hold up those to another. */
export class CallLimiters {
  /** By the method's name, and for messages to owners by the key's first part. */
  readonly #limiters = new Map<string, CallLimiter>();
  readonly #firstParts = new Set<string>();
  /** Never aborts. A queued call notices the client's shutdown when it gets a slot. */
  readonly #signal = new AbortController().signal;

  readonly #keys: KeyLimiter;

  constructor(private readonly clock: Clock) {
    this.#keys = new KeyLimiter(clock);
  }

  /** Runs the call within its limits. A token function or interceptor may read the caller's context, which a waiting call keeps. */
  run<T>(
    called: DescMethodUnary,
    request: Message,
    operation: Operation,
    call: () => Promise<T>,
  ): Promise<T> {
    const limiter = this.#limiterOf(called, request);
    if (limiter === undefined) return call();
    const limited = () => limiter.run(operation, 0, call, inCurrentContext);
    if (!TO_OWNERS.has(called)) return limited();
    const { key } = request as SendToOwnerRequest;
    const ifRefused = called === method.sendToOwnerOnce ? call : undefined;
    return this.#keys.run(key, operation, 0, limited, { bind: inCurrentContext, ifRefused });
  }

  /** Returns undefined if the call has no limit. */
  #limiterOf(called: DescMethodUnary, request: Message): CallLimiter | undefined {
    if (!LIMITED.has(called)) return undefined;
    let { name } = called;
    if (TO_OWNERS.has(called)) {
      const { key, callers } = request as SendToOwnerRequest;
      // A handler's message must not queue behind calls that may be waiting for that handler.
      if (callers) return undefined;
      name += ` ${this.#firstPartOf(key)}`;
    }
    const limiter = this.#limiters.get(name) ?? new CallLimiter(this.clock, this.#signal);
    this.#limiters.set(name, limiter);
    return limiter;
  }

  #firstPartOf(key: string): string {
    const [part = ""] = FIRST_PART.exec(key) ?? [];
    if (this.#firstParts.size < MAX_FIRST_PARTS) this.#firstParts.add(part);
    return this.#firstParts.has(part) ? part : "";
  }
}
