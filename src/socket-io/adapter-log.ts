import { errorFields } from "../errors.ts";
import type { LogFields } from "../observe/logger.ts";
import type { AdapterSettings } from "./adapter-options.ts";

/** Minimum time between two equal warnings. Otherwise an outage would log a line for each event. */
const WARNING_INTERVAL_MS = 10_000;

export class AdapterLog {
  readonly #warnedAt = new Map<string, number>();

  constructor(private readonly settings: AdapterSettings) {}

  warn(message: string, fields: LogFields = {}): void {
    const { clock, logger, prefix } = this.settings;
    const kind = `${message} ${fields.code ?? fields.cause}`;
    if (clock.now() - (this.#warnedAt.get(kind) ?? -Infinity) < WARNING_INTERVAL_MS) return;
    this.#warnedAt.set(kind, clock.now());
    logger.warn(`Socket.IO adapter: ${message}`, { prefix, ...fields });
  }

  error(message: string, error: unknown): void {
    const { logger, prefix } = this.settings;
    const stack = error instanceof Error ? error.stack : undefined;
    logger.error(`Socket.IO adapter: ${message}`, { prefix, ...errorFields(error), stack });
  }
}
