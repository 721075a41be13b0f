// Messages quote what the user typed, and a database's URL may have been typed anywhere.
import { shellEscaped } from "./printed-command.ts";

/** The name of a flag and the scheme of a URL, as in `--store=jdbc:postgresql://`. Both are optional. */
const PREFIX = /^(?:--[\w-]+=)?(?:[^:]*(?::[a-z]+)?:\/\/)?/i;
const PASSWORD_SETTING = /(?:password|passwd|pwd)["']?\s*[=:].+/is;
/** Maximum separators at which a part is also cut. An operand may be a large value with thousands of them. */
const MAX_CUTS = 8;

/** The parts of a text that may contain a password, each with its replacement. */
function secretParts(typed: string): [part: string, shown: string][] {
  const parts: [string, string][] = [];
  const text = typed.replace(PREFIX, "");
  const [setting] = PASSWORD_SETTING.exec(typed) ?? [];
  if (setting !== undefined) parts.push([setting.replace(/["'\s]+$/, ""), "password=..."]);
  const rest = text.replace(PASSWORD_SETTING, "");
  const credentials = rest.slice(0, rest.lastIndexOf("@") + 1);
  const isImageDigest = text.includes("@sha256:");
  if (credentials.includes(":") && !isImageDigest) parts.push([credentials, "...@"]);
  return parts.flatMap(([part, shown]) =>
    withBeginnings(part).map((each): [string, string] => [each, shown]),
  );
}

/** The part and its beginnings before each `/` or `=`, since an error may name a file's directory or a pair's first half. */
function withBeginnings(part: string): string[] {
  const cuts = [/\//g, /=/g].flatMap((separator) =>
    [...part.matchAll(separator)].slice(0, MAX_CUTS),
  );
  const beginnings = cuts.map(({ index }) => part.slice(0, index));
  return [part, ...beginnings.filter((beginning) => /[:=][^/]/.test(beginning))];
}

/** A message may have the part in a printed command, and in JSON's quotes. A log in JSON quotes that message again. */
function printedForms(part: string): string[] {
  const escaped = (text: string) => JSON.stringify(text).slice(1, -1);
  const bare = new Set([part, shellEscaped(part)]);
  return [...bare].flatMap((form) => [form, escaped(form), escaped(escaped(form))]);
}

export function mayContainPassword(text: string): boolean {
  return secretParts(text).length > 0;
}

/**
 * Hides the passwords of typed texts in messages. It replaces a password only together with its separators, since a
 * password such as `postgres` is also a word of messages.
 */
export class PasswordMask {
  readonly #parts: readonly [part: string, shown: string][];

  constructor(typed: readonly string[]) {
    this.#parts = typed
      .flatMap(secretParts)
      .flatMap(([part, shown]) => printedForms(part).map((form): [string, string] => [form, shown]))
      .sort(([a], [b]) => b.length - a.length);
  }

  hide(message: string): string {
    return this.#parts.reduce((text, [part, shown]) => text.replaceAll(part, shown), message);
  }
}
