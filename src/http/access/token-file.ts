import { stat } from "node:fs/promises";
import { messageOf } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";
import { pollForChanges } from "../../runtime/poll-for-changes.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { readSecretFile } from "../../runtime/secret-file.ts";
import { FLAG_NAMES } from "../setting-names.ts";
import {
  type ListedToken,
  type NodeTokens,
  parseTokens,
  remainingTokens,
  scopeWarnings,
  tokensOf,
} from "./tokens.ts";

/** Milliseconds in which a valid file takes effect. Two reads must agree, since the first may find half a file. */
export const RELOAD_TOKENS_MS = 1_000;
/** Milliseconds for which a file may look unfinished, as while a command writes it, before it takes effect. */
const UNFINISHED_MS = 5_000;
/** Failures of a read that say nothing about the file. Clients can use up the file descriptors. */
const SYSTEM_FAILURES = /\b(EMFILE|ENFILE|ENOMEM|EIO|ESTALE)\b/;

interface TokenFileContext {
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Reads the tokens of a file. Its changes take effect until `close`. Throws `invalid_argument` for an invalid file, with
 * the setting's `name`.
 */
export async function openTokenFile(
  path: string,
  context: TokenFileContext,
  name = FLAG_NAMES.clientTokenFile,
): Promise<NodeTokens & { close(): void }> {
  const { clock, logger } = context;
  const file = new TokenFileReader(path, name, context);
  const first = await file.readFirst();
  let current = tokensOf(first);
  for (const warning of scopeWarnings(first)) logger.warn(warning);
  const followers = new Set<() => void>();
  const follow = (): (() => void) =>
    pollForChanges({
      clock,
      everyMs: RELOAD_TOKENS_MS / 2,
      first,
      read: () => file.readAgain(),
      textOf: (listed) => JSON.stringify(listed),
      onChange: (listed) => {
        current = tokensOf(listed, current.report);
        logger.info("new client tokens in use", { tokens: listed.length });
        for (const warning of scopeWarnings(listed)) logger.warn(warning);
        for (const changed of followers) changed();
      },
      onProblem: (error) => logger.warn("cannot check the client tokens for changes", { error }),
    });
  // A pipe is empty at its second read.
  const isPipe = (await stat(path).catch(() => null))?.isFile() === false;
  return {
    permissionOf: (token) => current.permissionOf(token),
    onChange(changed) {
      followers.add(changed);
      return () => void followers.delete(changed);
    },
    report: {
      get problem() {
        return file.problem;
      },
      get scopeRefusals() {
        return current.report.scopeRefusals;
      },
    },
    close: isPipe ? () => {} : follow(),
  };
}

/** Decides from successive reads of a file which tokens are in use. */
class TokenFileReader {
  /** Why the file was invalid; null since a valid one took effect. */
  problem: string | null = null;
  #inUse: ListedToken[] = [];
  #textInUse = "";
  #lastText = "";
  #unfinishedSince: number | null = null;
  #modeWarning: string | null = null;

  constructor(
    private readonly path: string,
    private readonly name: string,
    private readonly context: TokenFileContext,
  ) {}

  /** Throws `invalid_argument` for an invalid file. */
  async readFirst(): Promise<ListedToken[]> {
    this.#textInUse = this.#lastText = await this.#readText();
    this.#inUse = this.#parse(this.#lastText);
    return this.#inUse;
  }

  /** Returns the tokens to use now. An unreadable file counts as empty. Throws only for a failure of the system. */
  async readAgain(): Promise<ListedToken[]> {
    let text: string | null = null;
    let listed: ListedToken[];
    let isValid = true;
    try {
      text = await this.#readText();
      listed = this.#parse(text);
    } catch (error) {
      if (text === null && SYSTEM_FAILURES.test(messageOf(error))) throw error;
      isValid = false;
      this.#reportProblem(messageOf(error));
      listed = remainingTokens(text ?? "", this.#inUse);
    }
    const now = this.context.clock.now();
    // An invalid file that has taken effect must not use up the time of its correction.
    const isNew = (text ?? "") !== this.#textInUse;
    const looksUnfinished = isNew && (!isValid || this.#endsWithinToken(listed));
    this.#unfinishedSince = looksUnfinished ? (this.#unfinishedSince ?? now) : null;
    const mustWait = this.#unfinishedSince !== null && now - this.#unfinishedSince < UNFINISHED_MS;
    if (!mustWait && (text ?? "") === this.#lastText) {
      this.#inUse = listed;
      this.#textInUse = this.#lastText;
      this.#unfinishedSince = null;
      if (isValid) this.problem = null;
    }
    this.#lastText = text ?? "";
    return this.#inUse;
  }

  /** Whether the last token is only the beginning of a token in use. */
  #endsWithinToken(listed: readonly ListedToken[]): boolean {
    const last = listed.at(-1)?.token ?? "";
    const matches = this.#inUse.filter(({ token }) => token.startsWith(last));
    return matches.length > 0 && matches.every(({ token }) => token !== last);
  }

  #reportProblem(error: string): void {
    const message = "invalid client tokens: only those that the file still has stay in use";
    if (error !== this.problem) this.context.logger.warn(message, { error });
    this.problem = error;
  }

  #parse(text: string): ListedToken[] {
    return parseTokens(text, `${this.name} ${this.path}`);
  }

  async #readText(): Promise<string> {
    const { text, warning } = await readSecretFile(this.name, this.path);
    if (warning !== null && warning !== this.#modeWarning) this.context.logger.warn(warning);
    this.#modeWarning = warning;
    return text;
  }
}
