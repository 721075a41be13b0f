import { HedgerowError } from "../../errors.ts";
import type { TokenReport } from "../../node/reports/token-report.ts";
import { contentLines, unquoted } from "../../runtime/text.ts";
import type { ClientTokens } from "./access.ts";
import {
  type ListedScope,
  needlessEntryWarnings,
  parseEntry,
  type Permission,
  Scope,
} from "./scope.ts";

/** Minimum length, so tokens cannot be guessed. `openssl rand -hex 32` prints 64 characters. */
const MIN_TOKEN_CHARACTERS = 16;
const MAX_TOKENS = 256;

const LINE = /^(rw|ro)\s+(\S+)$/i;
/** A keyword of its own, since `rw TOKEN $RIGHTS` would give full access if the variable were empty. */
const SCOPE_LINE = /^scope(\s|$)/i;
/** Errors show the name. It is shorter than any token, so the two cannot change places. */
const SCOPE_NAME = new RegExp(`^[\\w-]{1,${MIN_TOKEN_CHARACTERS - 1}}$`);
const TOKEN = /^[\w.~+/-]+=*$/;
const TOKEN_WORDS = /[\w.~+/-]+=*/g;
const PERMISSIONS: Readonly<Record<string, Permission>> = { rw: "write", ro: "read" };

/** A token with its permission for all names, or with its scope. */
export interface ListedToken {
  readonly token: string;
  readonly permission: Permission | ListedScope;
}

/** The tokens of a node's listeners. */
export interface NodeTokens extends ClientTokens {
  readonly report: TokenReport;
}

/**
 * Parses a token file: lines `rw TOKEN`, `ro TOKEN` and `scope NAME TOKEN RIGHTS`, empty lines, and comments with `#`.
 * `source` names the file in errors. Throws `invalid_argument` with the number of the line, but without tokens.
 */
export function parseTokens(text: string, source: string, unit = "line"): ListedToken[] {
  const listed = new Map<string, ListedToken["permission"]>();
  for (const line of contentLines(text)) {
    const refuse = (fix: string) =>
      new HedgerowError("invalid_argument", `${source} ${unit} ${line.number}: ${fix}`);
    const parsed = parseAnyLine(line.text);
    if (typeof parsed === "string") throw refuse(parsed);
    const { token, permission } = parsed;
    if (listed.has(token)) throw refuse("the token is a duplicate: list it once");
    listed.set(token, permission);
  }
  if (listed.size === 0) {
    throw new HedgerowError("invalid_argument", `${source} lists no token: give rw TOKEN`);
  }
  if (listed.size > MAX_TOKENS) {
    const message = `${source} lists ${listed.size} tokens: maximum ${MAX_TOKENS}`;
    throw new HedgerowError("invalid_argument", message);
  }
  return [...listed].map(([token, permission]) => ({ token, permission }));
}

/**
 * The tokens to use while a file is invalid: those of its valid lines. A token in an invalid or duplicate line keeps its
 * `previous` rights, since a typo must not lock its service out.
 */
export function remainingTokens(text: string, previous: readonly ListedToken[]): ListedToken[] {
  const lines = contentLines(text).map((line) => line.text);
  const valid = lines.map(parseAnyLine).filter((parsed) => typeof parsed !== "string");
  const linesByToken = Map.groupBy(valid, ({ token }) => token);
  const isClear = ({ token }: ListedToken): boolean => linesByToken.get(token)?.length === 1;
  const words = new Set(lines.flatMap((line) => line.replace(/#.*/, "").match(TOKEN_WORDS) ?? []));
  const kept = previous.filter((listed) => words.has(listed.token) && !isClear(listed));
  return [...kept, ...valid.filter(isClear)].slice(0, MAX_TOKENS);
}

/** Returns the fix for an invalid line. */
function parseAnyLine(line: string): ListedToken | string {
  const parsed = SCOPE_LINE.test(line) ? parseScopeLine(line) : parseLine(line);
  if (typeof parsed === "string" || parsed.token.length >= MIN_TOKEN_CHARACTERS) return parsed;
  return `the token has fewer than ${MIN_TOKEN_CHARACTERS} characters: openssl rand -hex 32 makes one`;
}

/** Returns the fix for an invalid line. */
function parseLine(line: string): ListedToken | string {
  const [, word = "", quoted = ""] = LINE.exec(line) ?? [];
  const token = unquoted(quoted);
  const permission = PERMISSIONS[word.toLowerCase()];
  if (permission !== undefined && TOKEN.test(token)) return { token, permission };
  return /(^|\s)(rw|ro|call):/i.test(line)
    ? "rights need a line of the form scope NAME TOKEN rw:shop/* ro:flags/*, with spaces between them"
    : "give rw TOKEN or ro TOKEN, the token of letters, digits and - . _ ~ + /";
}

/** Returns the fix for an invalid line. */
function parseScopeLine(line: string): ListedToken | string {
  const [, name = "", quoted = "", ...rights] = line.split(/\s+/);
  const token = unquoted(quoted);
  if (rights.length === 0 || !TOKEN.test(token))
    return "give scope NAME TOKEN rw:shop/*, the token of letters, digits and - . _ ~ + /";
  if (!SCOPE_NAME.test(name))
    return `give the scope a name of up to ${MIN_TOKEN_CHARACTERS - 1} letters, digits, - and _, before its token`;
  const entries = [];
  for (const [i, word] of rights.entries()) {
    const entry = parseEntry(word);
    if (typeof entry === "string") return `right ${i + 1} ${entry}`;
    entries.push(entry);
  }
  return { token, permission: { name, entries } };
}

/** Parses the value of a setting: the lines of a token file, which commas may separate too. Throws as `parseTokens`. */
export function parseTokenList(text: string, name: string): ListedToken[] {
  const lines = text.replace(/^(?!\s*#).+/gm, (line) => line.replaceAll(",", "\n"));
  return parseTokens(lines, `${name} ...`, "entry");
}

/** Warnings of rights without an effect. Each comes once, though a scope may have several tokens. */
export function scopeWarnings(listed: readonly ListedToken[]): string[] {
  const warnings = listed.flatMap(({ permission }) =>
    typeof permission === "string" ? [] : needlessEntryWarnings(permission),
  );
  return [...new Set(warnings)];
}

/**
 * Checks tokens against a list. Compares the digests of all tokens, so the time of a check reveals nothing. The counts of
 * refusals continue those of the `previous` list.
 */
export function tokensOf(listed: readonly ListedToken[], previous?: TokenReport): NodeTokens {
  const scopeRefusals = new Map<string, number>();
  const scopeOf = (scope: ListedScope): Scope => {
    const { name } = scope;
    scopeRefusals.set(name, previous?.scopeRefusals.get(name) ?? 0);
    return new Scope(scope, () => scopeRefusals.set(name, (scopeRefusals.get(name) ?? 0) + 1));
  };
  const known = listed.map(({ token, permission }) => ({
    digest: digestOf(token),
    permission: typeof permission === "string" ? permission : scopeOf(permission),
  }));
  return {
    permissionOf(token) {
      const shown = digestOf(token);
      let found: Permission | Scope | null = null;
      for (const { digest, permission } of known) {
        if (crypto.timingSafeEqual(digest, shown)) found = permission;
      }
      return found;
    },
    onChange: () => () => {}, // the list never changes
    report: { problem: null, scopeRefusals },
  };
}

function digestOf(token: string): Uint8Array {
  return new Bun.CryptoHasher("sha256").update(token).digest();
}
