import type { Logger } from "../observe/logger.ts";

/** Maximum fields of one prefix that get a warning. A state may be a map with any names. */
const MAX_FIELDS = 100;

/** The warnings about the fields of one prefix's states. Each field gets one. */
export class FieldWarnings {
  readonly #warned = new Set<string>();

  constructor(
    private readonly prefix: string,
    private readonly logger: Logger,
  ) {}

  warnOfUnknownField(key: string, field: string): void {
    const fix = "add it there, or after a rename or removal declare a version and migrate";
    this.#warn(key, field, `a stored state has a field that the initial state lacks: ${fix}`);
  }

  /** For `list[name] = value`, where `name` is no index. All names of one array count as one field. */
  warnOfLostProperty(key: string, field: string): void {
    const problem = "a step has given an array a named property, which is not stored";
    this.#warn(key, field, `${problem}: use an object for this field`);
  }

  #warn(key: string, field: string, message: string): void {
    if (this.#warned.has(field) || this.#warned.size >= MAX_FIELDS) return;
    this.#warned.add(field);
    this.logger.warn(message, { prefix: this.prefix, key, field });
  }
}
