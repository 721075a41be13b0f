import { HedgerowError } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";
import { pollForChanges } from "../../runtime/poll-for-changes.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { readSecretFile } from "../../runtime/secret-file.ts";
import { contentLines, unquoted } from "../../runtime/text.ts";
import { FLAG_NAMES } from "../setting-names.ts";
import type { Permission, ClientTokens } from "./access.ts";

/** Minimum length, so tokens cannot be guessed. `openssl rand -hex 32` prints 64 characters. */
const MIN_TOKEN_CHARACTERS = 16;
const MAX_TOKENS = 256;

const LINE = /^(rw|ro)\s+(\S+)$/i;
const TOKEN = /^[\w.~+/-]+=*$/;
const PERMISSIONS: Readonly<Record<string, Permission>> = { rw: "write", ro: "read" };

/** A token with its permission. */
interface ListedToken {
  readonly token: string;
  readonly permission: Permission;
}

/**
 * Parses a token file: lines `rw TOKEN` and `ro TOKEN`, empty lines, and comments with `#`. `source` names the file
 * in errors. Throws `invalid_argument` with the number of the line, but without tokens.
 */
export function parseTokens(text: string, source: string, unit = "line"): ListedToken[] {
  const listed = new Map<string, Permission>();
  for (const line of contentLines(text)) {
    const refuse = (fix: string) =>
      new HedgerowError("invalid_argument", `${source} ${unit} ${line.number}: ${fix}`);
    const [, word = "", quoted = ""] = LINE.exec(line.text) ?? [];
    const token = unquoted(quoted);
    const permission = PERMISSIONS[word.toLowerCase()];
    if (permission === undefined || !TOKEN.test(token)) {
      throw refuse("give rw TOKEN or ro TOKEN, the token of letters, digits and - . _ ~ + /");
    }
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

/** Parses the value of a setting: the lines of a token file, which commas may separate too. Throws as `parseTokens`. */
export function parseTokenList(text: string, name: string): ListedToken[] {
  const lines = text.replace(/^(?!\s*#).+/gm, (line) => line.replaceAll(",", "\n"));
  return parseTokens(lines, `${name} ...`, "entry");
}

/** Checks tokens against a list. Compares the digests of all tokens, so the time of a check reveals nothing. */
export function tokensOf(listed: readonly ListedToken[]): ClientTokens {
  const known = listed.map(({ token, permission }) => ({ digest: digestOf(token), permission }));
  return {
    permissionOf(token) {
      const shown = digestOf(token);
      let found: Permission | null = null;
      for (const { digest, permission } of known) {
        if (crypto.timingSafeEqual(digest, shown)) found = permission;
      }
      return found;
    },
    onChange: () => () => {}, // the list never changes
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
): Promise<ClientTokens & { close(): void }> {
  let warned: string | null = null;
  const read = async () => {
    const { text, warning } = await readSecretFile(name, path);
    if (warning !== null && warning !== warned) logger.warn(warning);
    warned = warning;
    return parseTokens(text, `${name} ${path}`);
  };
  const first = await read();
  let current = tokensOf(first);
  const followers = new Set<() => void>();
  const close = pollForChanges({
    clock,
    everyMs: RELOAD_TOKENS_MS,
    first,
    read,
    textOf: (listed) => JSON.stringify(listed),
    onChange: (listed) => {
      current = tokensOf(listed);
      logger.info("new client tokens in use", { tokens: listed.length });
      for (const changed of followers) changed();
    },
    onProblem: (problem) => {
      logger.warn("invalid client tokens: the previous ones stay in use", { error: problem });
    },
  });
  return {
    permissionOf: (token) => current.permissionOf(token),
    onChange(changed) {
      followers.add(changed);
      return () => void followers.delete(changed);
    },
    close,
  };
}
