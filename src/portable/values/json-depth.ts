// The limit on the nesting of a state, an argument and a result. The clients for Python and Go have the same number.

/** Maximum levels of objects and arrays in one value. `{"a":[1]}` has two. */
export const MAX_LEVELS = 100;

/** The levels of a call around each argument: its object, and the array `args`. */
export const CALL_LEVELS = 2;

/** Follows the name of a value in an error. */
export const TOO_DEEP = `is nested too deeply, the limit is ${MAX_LEVELS} levels: use fewer levels`;

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
/** `[` and `]` become `{` and `}` with this bit. */
const CURLY = 0x20;
const OPENING = 0x7b;
const CLOSING = 0x7d;

/**
 * Whether a JSON text exceeds the limit. `outerLevels` is the number of levels around the values, as in the message of
 * a call. Ask before parsing: a parser takes seconds for millions of levels, and this stops at the first one too many.
 */
export function isTooDeep(text: string, outerLevels = 0): boolean {
  const limit = MAX_LEVELS + outerLevels;
  if (text.length <= limit || countUpTo(text, "[", limit) + countUpTo(text, "{", limit) <= limit)
    return false;
  let levels = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) at = endOfString(text, at);
    else if ((code | CURLY) === CLOSING) levels--;
    else if ((code | CURLY) === OPENING && ++levels > limit) return true;
  }
  return false;
}

/** Whether a state is exempt from the limit: the last release has stored it with more levels, and its actor must go on. */
export function isDeepAlready(stored: string | null): boolean {
  return stored !== null && isTooDeep(stored);
}

/** Counts the character, and stops as soon as the count is above `limit`. */
function countUpTo(text: string, character: string, limit: number): number {
  let count = 0;
  let at = text.indexOf(character);
  for (; at >= 0 && count <= limit; at = text.indexOf(character, at + 1)) count++;
  return count;
}

function endOfString(text: string, start: number): number {
  let at = start + 1;
  while (at < text.length && text.charCodeAt(at) !== QUOTE)
    at += text.charCodeAt(at) === BACKSLASH ? 2 : 1;
  return at;
}
