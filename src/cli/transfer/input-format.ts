import { strictText } from "../output.ts";

/** An entry of the input, before the checks of Hedgerow's limits. */
export interface InputEntry {
  /** Position for messages, such as `line 7`. */
  readonly position: string;
  readonly key: string;
  readonly value: string;
  /** Remaining lifetime in whole milliseconds; null: the key stays. */
  readonly ttlMs: number | null;
  /** Time from which the lifetime counts, in milliseconds since the epoch. Default: the key's import. */
  readonly exportedAt?: number | undefined;
  /** The reason why the entry cannot be imported, with its fix. */
  readonly problem?: string | undefined;
  /** Whether the entry has Consul's flags, which no key can keep. */
  readonly hasFlags?: boolean | undefined;
}

/** null if the value is no text in base64. */
export function base64Bytes(value: unknown): Uint8Array | null {
  try {
    return typeof value === "string" ? Uint8Array.fromBase64(value) : null;
  } catch {
    return null;
  }
}

/** Converts an entry of a system whose keys and values are bytes. */
export function entryOfBytes(
  position: string,
  key: string | Uint8Array,
  valueBytes: Uint8Array,
): InputEntry {
  const keyText = typeof key === "string" ? key : strictText(key);
  const value = strictText(valueBytes);
  if (keyText !== null && value !== null) return { position, key: keyText, value, ttlMs: null };
  const problem = `${keyText === null ? "key" : "value"} is binary: store it as text, such as base64`;
  return { position, key: keyText ?? Buffer.from(key).toString(), value: "", ttlMs: null, problem };
}
