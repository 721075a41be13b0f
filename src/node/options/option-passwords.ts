import { HedgerowError, messageOf } from "../../errors.ts";
import type { LogFields, Logger } from "../../observe/logger.ts";
import { mayContainPassword, PasswordMask } from "../../runtime/passwords.ts";
import { mayHavePassword } from "../../store/open.ts";

/** Keeps a password that was given in the wrong option out of the errors of the start, and out of the log. */
export class OptionPasswords {
  /** null: no option has a password in the wrong place. */
  readonly #mask: PasswordMask | null;

  constructor(options: unknown) {
    const { store, ...others } = Object(options) as Record<string, unknown>;
    // A store that takes passwords hides them itself.
    const checked = typeof store === "string" && mayHavePassword(store) ? others : options;
    const texts = textsOf(checked, 2).filter(mayContainPassword);
    this.#mask = texts.length === 0 ? null : new PasswordMask(texts);
  }

  /** The error without passwords, and without its causes, whose messages and fields may repeat them. */
  maskError(error: unknown): unknown {
    if (this.#mask === null) return error;
    return new HedgerowError(HedgerowError.from(error).code, this.#mask.hide(messageOf(error)));
  }

  maskLogger(logger: Logger): Logger {
    const mask = this.#mask;
    if (mask === null) return logger;
    const logAt =
      (level: keyof Logger) =>
      (message: string, fields: LogFields = {}) => {
        const masked = Object.entries(fields).map(([name, value]) => [
          name,
          typeof value === "string" ? mask.hide(value) : value,
        ]);
        logger[level](mask.hide(message), Object.fromEntries(masked));
      };
    return {
      debug: logAt("debug"),
      info: logAt("info"),
      warn: logAt("warn"),
      error: logAt("error"),
    };
  }
}

function textsOf(value: unknown, depth: number): string[] {
  if (typeof value === "string") return [value];
  if (typeof value !== "object" || value === null || depth === 0) return [];
  return Object.values(value).flatMap((member) => textsOf(member, depth - 1));
}
