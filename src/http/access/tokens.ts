import { HedgerowError, messageOf } from "../../errors.ts";
import type { TokenReport } from "../../node/token-report.ts";
import type { Logger } from "../../observe/logger.ts";
import { pollForChanges } from "../../runtime/poll-for-changes.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { readSecretFile } from "../../runtime/secret-file.ts";
import { contentLines, unquoted } from "../../runtime/text.ts";
import { FLAG_NAMES } from "../setting-names.ts";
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
const PERMISSIONS: Readonly<Record<string, Permission>> = { rw: "write", ro: "read" };

/** A token with its permission for all names, or with its scope. */
interface ListedToken {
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
    const parsed = SCOPE_LINE.test(line.text) ? parseScopeLine(line.text) : parseLine(line.text);
    if (typeof parsed === "string") throw refuse(parsed);
    const { token, permission } = parsed;
    if (token.length < MIN_TOKEN_CHARACTERS) {
      const fix = `the token has fewer than ${MIN_TOKEN_CHARACTERS} characters: openssl rand -hex 32 makes one`;
      throw refuse(fix);
    }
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

/** Interval at which the file is read again, in milliseconds. A removed token is valid for at most that time. */
export const RELOAD_TOKENS_MS = 1_000;

/**
 * Reads the tokens of a file. Its changes take effect until `close`. Throws `invalid_argument` for an invalid file, with
 * the setting's `name`.
 */
export async function openTokenFile(
  path: string,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  name = FLAG_NAMES.clientTokenFile,
): Promise<NodeTokens & { close(): void }> {
  let warned: string | null = null;
  const read = async () => {
    const { text, warning } = await readSecretFile(name, path);
    if (warning !== null && warning !== warned) logger.warn(warning);
    warned = warning;
    return parseTokens(text, `${name} ${path}`);
  };
  const first = await read();
  let current = tokensOf(first);
  for (const warning of scopeWarnings(first)) logger.warn(warning);
  let problem: string | null = null;
  const readAgain = async () => {
    try {
      const listed = await read();
      problem = null;
      return listed;
    } catch (error) {
      problem = messageOf(error);
      throw error;
    }
  };
  const followers = new Set<() => void>();
  const close = pollForChanges({
    clock,
    everyMs: RELOAD_TOKENS_MS,
    first,
    read: readAgain,
    textOf: (listed) => JSON.stringify(listed),
    onChange: (listed) => {
      current = tokensOf(listed, current.report);
      logger.info("new client tokens in use", { tokens: listed.length });
      for (const warning of scopeWarnings(listed)) logger.warn(warning);
      for (const changed of followers) changed();
    },
    onProblem: (error) => {
      logger.warn("invalid client tokens: the previous ones stay in use", { error });
    },
  });
  return {
    permissionOf: (token) => current.permissionOf(token),
    onChange(changed) {
      followers.add(changed);
      return () => void followers.delete(changed);
    },
    report: {
      get problem() {
        return problem;
      },
      get scopeRefusals() {
        return current.report.scopeRefusals;
      },
    },
    close,
  };
}
