import type { CallOptions } from "../runtime/runtime.ts";

/** Maximum bytes of a value, as stored, that a read with `omitsLargeValue` returns. */
export const SMALL_VALUE_BYTES = 64 * 1024;

/** Stands for a larger value. No stored value equals it, since UTF-8 has no half of a surrogate pair. */
export const OMITTED_VALUE = "\ud800";

export interface ReadOptions extends CallOptions {
  /**
   * Whether a large value stays in the database, which bounds the memory of many concurrent reads. Only for a read of
   * the newest version.
   */
  readonly omitsLargeValue?: boolean | undefined;
}
