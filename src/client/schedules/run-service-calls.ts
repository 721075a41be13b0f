import type {
  DescMessage,
  DescMethodUnary,
  MessageInitShape,
  MessageShape,
} from "@bufbuild/protobuf";
import { errorFields, HedgerowError } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";
import { lacksRoute } from "../../rpc/proxy-error.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { Calls, UnaryCallOptions } from "../transport/calls.ts";

/** Milliseconds for which the client does not call RunService after a node or proxy has refused it. */
const REFUSED_FOR_MS = 60_000;

const REFUSED = "the requests that schedules share are refused, so each schedule makes its own";

export interface RunServiceCallsOptions {
  readonly clock: Clock;
  readonly calls: Calls;
  readonly logger: Logger;
}

/**
 * Calls RunService, whose requests each serve many schedules. A refusal may concern only one of them, or only the
 * request's size, so each schedule then makes its own requests.
 */
export class RunServiceCalls {
  #refusedUntil = -Infinity;
  /** Whether a refusal has been logged since the last successful call. */
  #hasWarned = false;

  constructor(private readonly options: RunServiceCallsOptions) {}

  /** Whether the address has refused RunService within the last minute. */
  get isRefused(): boolean {
    return this.options.clock.now() < this.#refusedUntil;
  }

  /** Returns null if the request is refused. Each of its schedules must then make its own request. */
  async call<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    options: UnaryCallOptions,
  ): Promise<MessageShape<O> | null> {
    try {
      const response = await this.options.calls.unary(method, request, options);
      this.#hasWarned = false;
      return response;
    } catch (thrown) {
      const error = HedgerowError.from(thrown);
      if (!isRefusal(error)) throw error;
      // An error with a `key` only says that the client's access token does not allow that schedule. Other requests can
      // still be shared.
      if (error.key === undefined) this.#refuse(error);
      return null;
    }
  }

  #refuse(error: HedgerowError): void {
    this.#refusedUntil = this.options.clock.now() + REFUSED_FOR_MS;
    if (!this.#hasWarned) this.options.logger.warn(REFUSED, errorFields(error));
    this.#hasWarned = true;
  }
}

/**
 * Whether the error is a refusal that no outage explains. A proxy's 404 may come from an outage, since Traefik sends it
 * while no pod is ready.
 */
function isRefusal(error: HedgerowError): boolean {
  const codes = ["not_supported", "not_found", "forbidden", "too_large", "invalid_argument"];
  return codes.includes(error.code) && !lacksRoute(error);
}
