import { errorFields, type HedgerowError } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";
import { mayRepeat } from "../transport/retry-rules.ts";

/** Logs the failures of an attached process's calls: each outage once, and each kind of refusal within it. */
export class OutageLog {
  /** The methods whose last call has failed. */
  readonly #failing = new Set<string>();
  readonly #logged = new Set<string>();

  constructor(private readonly logger: Logger) {}

  failed(method: string, error: HedgerowError): void {
    const isOutage = mayRepeat(error, "none");
    const kind = isOutage ? "outage" : error.code;
    this.#failing.add(method);
    if (this.#logged.has(kind)) return;
    this.#logged.add(kind);
    const problem = isOutage ? "the node is unavailable" : "the node has refused the attachment";
    this.logger.warn(`${problem}: trying again`, { method, ...errorFields(error) });
  }

  succeeded(method: string): void {
    if (!this.#failing.delete(method) || this.#failing.size > 0) return;
    this.#logged.clear();
    this.logger.info("the node serves this process again");
  }

  /** Forgets the calls of a lost attachment. The outage lasts until the next attachment has a stream. */
  awaitStream(): void {
    this.#failing.clear();
    this.#failing.add("watchAttachment");
  }
}
