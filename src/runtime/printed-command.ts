// Commands that a message prints for its reader to paste. A name may come from a service's customers, so it must stay text.

const PLAIN_WORD = /^(?!=)[\p{L}\p{N}_@%+=:,./-]+$/u;
/** A terminal does not show these characters, or they would end the quotes. */
const ESCAPED = /[\p{C}\p{Zl}\p{Zp}'\\]/gu;

/** Returns the text as one word of a shell. `$'…'` needs no quote within it, so it also stays text if it is copied from a JSON log. */
export function shellWord(text: string): string {
  if (PLAIN_WORD.test(text)) return text;
  const escaped = shellEscaped(text);
  return escaped === text ? `'${text}'` : `$'${escaped}'`;
}

/** Returns the text as it stands between the quotes of a `shellWord`. */
export function shellEscaped(text: string): string {
  return text.toWellFormed().replace(ESCAPED, hexEscapes);
}

/**
 * Returns a command of Hedgerow with its operands and flags. `name` and `flags` are ours, and are not quoted.
 *
 * @example
 * printedCommand("spill read", ["my store"], "--from 3"); // hedgerow spill read 'my store' --from 3
 */
export function printedCommand(
  name: string,
  operands: readonly string[],
  ...flags: string[]
): string {
  const words = operands.map(shellWord);
  const looksLikeFlag = operands.some((operand) => operand.startsWith("-"));
  return [
    "hedgerow",
    name,
    ...(looksLikeFlag ? [...flags, "--", ...words] : [...words, ...flags]),
  ].join(" ");
}

function hexEscapes(character: string): string {
  const bytes = new TextEncoder().encode(character);
  return Array.from(bytes, (byte) => `\\x${byte.toString(16).padStart(2, "0")}`).join("");
}
