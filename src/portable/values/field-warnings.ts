import type { Logger } from "../../observe/logger.ts";
import { placeOf } from "./dropped-fields.ts";
import { type Path, pathText } from "./faithful-json.ts";
import type { ChangedKind } from "./nested-kinds.ts";

/**
 * Maximum fields of one prefix that get each kind of warning. Without it, a map whose keys are data would flood the
 * log.
 */
const MAX_FIELDS = 100;

export const NIL_FIX =
  "send an empty value in place of Go's nil slice, map or pointer, or let the schema take null";

type Kind = "state" | "nested" | "call";

/** The warnings about the fields of one prefix's states, arguments and results. Each field gets one. */
export class FieldWarnings {
  readonly #warned: Record<Kind, Set<string>> = {
    state: new Set(),
    nested: new Set(),
    call: new Set(),
  };

  constructor(
    private readonly prefix: string,
    private readonly logger: Logger,
  ) {}

  warnOfUnknownField(key: string, field: string): void {
    if (!this.#isFirst("state", field)) return;
    const fix = "add it there, or to droppedFields if you have removed it";
    this.#warn(key, field, `a stored state has a field that the initial state lacks: ${fix}`);
  }

  /** Shares its record with `warnOfUnknownField`, so the next step does not warn again when it loads this field. */
  warnOfAddedField(key: string, field: string): void {
    if (!this.#isFirst("state", field)) return;
    const fix = "correct its name if that is a typo, or add it to the initial state";
    this.#warn(key, field, `a step stores a field that the initial state lacks: ${fix}`);
  }

  /** `whole` names the checked value in the message, such as "a stored state". */
  warnOfChangedKind(key: string, whole: string, changed: ChangedKind): void {
    if (!this.#isFirst("nested", changed.place)) return;
    const problem = `${whole} has ${changed.kind ?? "no field"} where the initial state has ${changed.initialKind}`;
    const fix =
      changed.kind === null
        ? "declare a version and migrate, or start an optional field as undefined"
        : "correct the value, or start the field as null";
    this.#warn(key, pathText(changed.path), `${problem}: ${fix}`);
  }

  /** `whole` names the checked value in the message, such as "argument 1 of bid". */
  warnOfDroppedField(key: string, whole: string, path: Path): void {
    if (!this.#isFirst("call", `${whole} ${pathText([placeOf(path)])}`)) return;
    const fix = "add the field to the schema, or correct its name";
    this.#warn(key, pathText(path), `${whole} has a field that its schema drops: ${fix}`);
  }

  /** All nulls of one method's result share a warning. */
  warnOfNull(key: string, whole: string, path: Path): void {
    if (!this.#isFirst("call", `null in ${whole}`)) return;
    this.#warn(key, pathText(path), `${whole} has a null that is read as empty: ${NIL_FIX}`);
  }

  #isFirst(kind: Kind, field: string): boolean {
    const warned = this.#warned[kind];
    if (warned.has(field) || warned.size >= MAX_FIELDS) return false;
    warned.add(field);
    return true;
  }

  #warn(key: string, field: string, message: string): void {
    this.logger.warn(message, { prefix: this.prefix, key, field });
  }
}
