import { messageOf } from "../errors.ts";

/** Additional facts of a log line, such as addresses, tokens and durations. Never users' values or messages. */
export type LogFields = Readonly<Record<string, string | number | boolean | null | undefined>>;

/** The logging interface of all of Hedgerow. */
export interface Logger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
}

/** Logs nothing, not even errors. */
export const silentLogger: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
};

/**
 * Wraps the program's logger. If that throws or rejects, the line goes to `fallback`. The caller's work goes on, and never
 * waits for a promise of the logger.
 */
export function guardedLogger(logger: Logger, fallback: Logger): Logger {
  const logAt =
    (level: keyof Logger) =>
    (...line: Parameters<Logger["error"]>) => {
      const fallBack = (error: unknown) => {
        const [message, fields] = line;
        fallback[level](message, { ...fields, loggerError: messageOf(error) });
      };
      try {
        const returned: unknown = logger[level](...line);
        // An unhandled rejection would end the process.
        if (returned !== undefined) Promise.resolve(returned).catch(fallBack);
      } catch (error) {
        fallBack(error);
      }
    };
  return { debug: logAt("debug"), info: logAt("info"), warn: logAt("warn"), error: logAt("error") };
}
