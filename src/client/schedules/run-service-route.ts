import type {
  DescMessage,
  DescMethodUnary,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import { errorFields, HedgerowError } from "../../errors.ts";
import { HedgerowService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Logger } from "../../observe/logger.ts";
import { lacksRoute } from "../../rpc/proxy-error.ts";
import { anySignal } from "../../runtime/abort.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { Calls, UnaryCallOptions } from "../transport/calls.ts";

/** Milliseconds for which the client does not call RunService after a node or proxy has refused it. */
const REFUSED_FOR_MS = 60_000;
/**
 * Milliseconds between a failed request and the check whether the proxy has a route to RunService. The delay keeps the
 * client from checking without a pause during an outage.
 */
const CHECK_DELAY_MS = 500;
/** Timeout in milliseconds of each probe, an empty request that shows whether a node or only the proxy responds. */
const PROBE_TIMEOUT_MS = 2_000;
/**
 * The order of the probes that check a route: true goes to RunService, and false to HedgerowService. The order is
 * mixed, so an outage that ends, or a proxy that alternates with a dead node, is unlikely to fail just those for
 * RunService.
 */
const PROBES = [false, true, true, false, false, true, true, false];

const REFUSED = "a proxy refuses the requests that schedules share, so each schedule makes its own";
const NO_ROUTE = new HedgerowError("canceled", "the proxy has no route to RunService");

export interface RunServiceRouteOptions {
  readonly clock: Clock;
  readonly calls: Calls;
  readonly logger: Logger;
}

/**
 * Calls RunService, whose requests each serve many schedules, and finds out whether the client's address serves it. A
 * node before 0.9.0 refuses it with a clear error. But a proxy that routes only HedgerowService may send the same error
 * page as in an outage, so this class probes both services. If it took an outage for a refusal, thousands of schedules
 * would each send their own requests.
 */
export class RunServiceRoute {
  #refusedUntil = -Infinity;
  /** Aborts when a check finds no route. The calls in flight would otherwise be retried until their timeouts. */
  #missing = new AbortController();
  /** The check in progress, or null. */
  #check: Promise<void> | null = null;
  /** Whether a proxy's refusal has been logged since the last successful call. */
  #hasWarned = false;

  constructor(private readonly options: RunServiceRouteOptions) {}

  /** Whether the address has refused RunService within the last minute. Each schedule then makes its own requests. */
  get isRefused(): boolean {
    return this.options.clock.now() < this.#refusedUntil;
  }

  /** Returns null if the request is refused. Each of its schedules must then make its own request. */
  async call<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    options: UnaryCallOptions,
  ): Promise<MessageShape<O> | null> {
    const missing = this.#missing.signal;
    const { signal, leave } = anySignal(options.signal ?? missing, missing);
    let isFromProxy = false;
    const onFailedAttempt = (error: HedgerowError, isFromNode: boolean) => {
      isFromProxy = !isFromNode && mayLackRoute(error) && !signal.aborted;
      if (isFromProxy && !isRefusal(error)) this.#check ??= this.#checkRoute(method, error);
    };
    try {
      const call = { ...options, signal, onFailedAttempt };
      const response = await this.options.calls.unary(method, request, call);
      this.#hasWarned = false;
      return response;
    } catch (thrown) {
      const error = HedgerowError.from(thrown);
      if (isRefusal(error)) {
        // An error with a `key` only says that the client's access token does not allow that schedule. Other requests
        // can still be shared.
        if (error.key === undefined) this.#refuse(isFromProxy ? error : null);
        return null;
      }
      if (isFromProxy) await this.#check;
      if (missing.aborted) return null;
      throw error;
    } finally {
      leave();
    }
  }

  async #checkRoute(method: DescMethodUnary, failure: HedgerowError): Promise<void> {
    await sleep(this.options.clock, CHECK_DELAY_MS);
    const isMissing = await this.#isMissing(method);
    this.#check = null;
    if (!isMissing) return;
    this.#refuse(failure);
    this.#missing.abort(NO_ROUTE);
    this.#missing = new AbortController();
  }

  /**
   * Whether the route is missing: a node responds to each probe of HedgerowService's `RenewRun`, and only the proxy to
   * each probe of `method`.
   */
  async #isMissing(method: DescMethodUnary): Promise<boolean> {
    const { calls } = this.options;
    const once = calls.with({ urls: [calls.currentUrl], retries: 0 });
    for (const isShared of PROBES) {
      const responder = await probe(once, isShared ? method : HedgerowService.method.renewRun);
      if (responder !== (isShared ? "proxy" : "node")) return false;
    }
    return true;
  }

  /**
   * Stops sharing requests for a minute, and warns once if a proxy is the cause. `proxyError` is null if an older
   * node has refused, which is normal during an update.
   */
  #refuse(proxyError: HedgerowError | null): void {
    this.#refusedUntil = this.options.clock.now() + REFUSED_FOR_MS;
    if (proxyError === null || this.#hasWarned) return;
    this.#hasWarned = true;
    this.options.logger.warn(REFUSED, errorFields(proxyError));
  }
}

/** Sends an empty request, which a node rejects without reading its database. Returns who has responded. */
async function probe(calls: Calls, method: DescMethodUnary): Promise<"node" | "proxy" | "unknown"> {
  let responder: "node" | "proxy" | "unknown" = "unknown";
  const onFailedAttempt = (error: HedgerowError, isFromNode: boolean) => {
    if (isFromNode) responder = "node";
    else if (mayLackRoute(error)) responder = "proxy";
  };
  return await calls.unary(method, {}, { timeoutMs: PROBE_TIMEOUT_MS, onFailedAttempt }).then(
    () => "node",
    () => responder,
  );
}

/**
 * Whether the error is a refusal that no outage explains. A proxy's 404 may come from an outage, since Traefik sends it
 * while no pod is ready.
 */
function isRefusal(error: HedgerowError): boolean {
  const codes = ["not_supported", "not_found", "forbidden", "too_large", "invalid_argument"];
  return codes.includes(error.code) && !lacksRoute(error);
}

/**
 * Whether a proxy's error may mean a missing route. Timeouts and rate limits do not count, since probes would worsen
 * them.
 */
function mayLackRoute({ code }: HedgerowError): boolean {
  return !["timeout", "overloaded", "canceled", "stopped"].includes(code);
}
