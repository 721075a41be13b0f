import type { Fence } from "../store/ports.ts";
import type { Mark } from "./marks.ts";

/** A new version of a key. */
export interface Change {
  readonly key: string;
  readonly value: string;
  readonly mark: Mark;
}

export interface Condition {
  readonly key: string;
  /** The key's newest version, see `versionOf`. Empty: the key has none, or is deleted. `-`: any `-` row. */
  readonly version: string;
}

/** The one kind of write. A put, a delete, a purge and a transaction differ only in their changes. */
export interface Write {
  /** Id of all new versions. */
  readonly id: string;
  /** Minimum one, and at most one for each key. */
  readonly changes: readonly Change[];
  readonly conditions: readonly Condition[];
  /** A lock that must have this token. The write's ephemeral versions belong to it. */
  readonly fence: Fence | null;
}
