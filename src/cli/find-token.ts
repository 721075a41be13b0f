import { usageError } from "../errors.ts";
import { contentLines, settingText, unquoted } from "../runtime/text.ts";
import type { Environment } from "./flag.ts";
import { isOnlyListener, localListenerUrl } from "./local-listener.ts";

const TOKEN_VARIABLE = "HEDGEROW_TOKEN";
const NODE_FILE_VARIABLE = "HEDGEROW_CLIENT_TOKEN_FILE";
const NODE_LIST_VARIABLE = "HEDGEROW_CLIENT_TOKENS";
/** A line of the node's tokens with a scope. The group is its token. */
const SCOPE_LINE = /^scope\s+\S+\s+(\S+)\s+\S/i;

export interface TokenChoice {
  /** URLs, at least one. They are tried in order, repeatedly. */
  readonly server: readonly string[];
  readonly tokenFile?: string | null;
  /** The token to send if there is no file; null: none. Default: from the environment. */
  readonly token?: string | null;
}

type Token = string | (() => Promise<string>) | undefined;

/**
 * Finds a command's token: in `--token-file`, in HEDGEROW_TOKEN, or among the local node's own tokens, which no other
 * server gets. Throws `invalid_argument` for an unreadable or invalid source.
 */
export async function findToken(
  environment: Environment,
  { server, tokenFile = null, token }: TokenChoice,
): Promise<Token> {
  if (tokenFile !== null) return followToken(() => readToken(tokenFile));
  if (token !== undefined) return token ?? undefined;
  const text = settingText(environment[TOKEN_VARIABLE] ?? "");
  if (text !== "") return parseToken(text, TOKEN_VARIABLE);
  return isOnlyListener(server, localListenerUrl(environment))
    ? findNodeToken(environment)
    : undefined;
}

/** The local node's first token that may write, or else its first one without a scope, or else its first one. */
async function findNodeToken(environment: Environment): Promise<Token> {
  const path = settingText(environment[NODE_FILE_VARIABLE] ?? "");
  const list = settingText(environment[NODE_LIST_VARIABLE] ?? "");
  if (path === "" && list === "") return undefined;
  const { parseTokenList, parseTokens } = await import("../http/access/tokens.ts");
  return followToken(async () => {
    const listed =
      path === ""
        ? parseTokenList(list, NODE_LIST_VARIABLE)
        : parseTokens(await readText(NODE_FILE_VARIABLE, path), `${NODE_FILE_VARIABLE} ${path}`);
    const firstWith = (wanted: string) => listed.find(({ permission }) => permission === wanted);
    return (firstWith("write") ?? firstWith("read") ?? listed[0])?.token ?? "";
  });
}

/** Reads the token for each call, since tokens can change while a command runs. A pipe can be read only once. */
async function followToken(read: () => Promise<string>): Promise<() => Promise<string>> {
  let token = await read();
  return async () => (token = await read().catch(() => token));
}

async function readText(setting: string, path: string): Promise<string> {
  const { readSecretFile } = await import("../runtime/secret-file.ts");
  return (await readSecretFile(setting, path)).text;
}

/** Reads the file's first token, but prefers one without a scope. Throws `invalid_argument` if the file has none. */
async function readToken(path: string): Promise<string> {
  const lines = contentLines(await readText("--token-file", path));
  const first = lines.find(({ text }) => !SCOPE_LINE.test(text)) ?? lines[0];
  if (first === undefined) {
    throw usageError(`--token-file ${path} holds no token: give one`);
  }
  return parseToken(first.text, `--token-file ${path} line ${first.number}`);
}

/** Parses a token, or a line of the node's tokens. Throws `invalid_argument` with the `source`, but without the text. */
function parseToken(text: string, source: string): string {
  const token = unquoted(SCOPE_LINE.exec(text)?.[1] ?? text.replace(/^r[wo]\s+/i, ""));
  if (/^[\w.~+/-]+=*$/.test(token)) return token;
  const fix = "give one token of letters, digits and - . _ ~ + /";
  throw usageError(`${source}: ${fix}`);
}
