// Decodes whole texts. A stream needs a TextDecoder of its own, and a file that people save needs decode-text.ts.

const LENIENT = new TextDecoder();
const LENIENT_WITH_BOM = new TextDecoder("utf-8", { ignoreBOM: true });
const STRICT = new TextDecoder("utf-8", { fatal: true });
const STRICT_WITH_BOM = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Drops a leading byte order mark. Invalid bytes become U+FFFD. */
export function decodeUtf8(bytes: Uint8Array): string {
  return LENIENT.decode(bytes);
}

/** Keeps a leading byte order mark, which may belong to a key or message. Invalid bytes become U+FFFD. */
export function decodeUtf8WithBom(bytes: Uint8Array): string {
  return LENIENT_WITH_BOM.decode(bytes);
}

/** Drops a leading byte order mark. Throws a TypeError for invalid bytes. */
export function decodeStrictUtf8(bytes: Uint8Array): string {
  return STRICT.decode(bytes);
}

/** Keeps a leading byte order mark, so the text encodes to the same bytes. Throws a TypeError for invalid bytes. */
export function decodeStrictUtf8WithBom(bytes: Uint8Array): string {
  return STRICT_WITH_BOM.decode(bytes);
}
