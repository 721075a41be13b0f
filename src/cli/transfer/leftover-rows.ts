import { HedgerowError } from "../../errors.ts";
import { CALL_ROWS, keyOfCompanionRow } from "../../keys/read/prefix-rules.ts";
import { microsOf } from "../../rpc/timestamp.ts";
import type { HedgerowClient } from "../client.ts";
import { markerIn } from "./imported-activity.ts";
import { KeySpool } from "./key-spool.ts";
import { listPages } from "./read-cluster-keys.ts";
import { quotedKey } from "./read-input.ts";

/** Maximum characters of the prefix that is listed. With its root it is far below the limit of a key. */
const MAX_PREFIX_LENGTH = 200;

/**
 * Finds the alarms and ids that an imported state has inherited from the key's former state. An import deletes none of
 * them, since its input may have only the state on purpose.
 */
export class LeftoverRows implements Disposable {
  /** The imported states. Their values are the timestamps of their writes. */
  readonly #states = new KeySpool();
  /** The characters with which all these states begin; null without states. */
  #prefix: string[] | null = null;

  constructor(
    private readonly client: HedgerowClient,
    private readonly input: KeySpool,
  ) {}

  addState(key: string, writtenAt: number): void {
    this.#states.add({ key, value: String(writtenAt), ttlMs: null });
    const characters = [...key];
    this.#prefix ??= characters.slice(0, MAX_PREFIX_LENGTH);
    const end = this.#prefix.findIndex((character, i) => character !== characters[i]);
    if (end >= 0) this.#prefix.length = end;
  }

  /** Yields a warning for each state with such rows under the root. */
  async *warnings(root: string): AsyncGenerator<string> {
    if (this.#prefix === null) return;
    using warned = new KeySpool();
    const prefix = root + this.#prefix.join("");
    try {
      for await (const rows of listPages(this.client, prefix, { renewSnapshot: true })) {
        for (const { key, value, timestamp } of rows) {
          const state = this.#states.get(keyOfCompanionRow(key) ?? "");
          if (state === undefined || microsOf(timestamp) >= Number(state.value)) continue;
          if (this.input.has(key) || warned.has(state.key)) continue;
          warned.add(state);
          yield leftoverWarning(state.key, key, value);
        }
      }
    } catch (error) {
      if (!HedgerowError.is(error, "expired")) throw error;
      yield `the list of ${quotedKey(prefix)} took too long, so imported actors may have rows there that the input lacks: compare the input with an export`;
    }
  }

  [Symbol.dispose](): void {
    this.#states[Symbol.dispose]();
  }
}

function leftoverWarning(state: string, row: string, value: string): string {
  const effect = markerIn(row, value)
    ? "the activities and alarms of its previous state will run"
    : "an alarm of its previous state will fire";
  const problem = row.startsWith(CALL_ROWS)
    ? `the ids of calls that the input lacks, such as ${quotedKey(row)}, so a retry of such a call has no effect`
    : `${quotedKey(row)}, which the input lacks, so ${effect}`;
  return `${quotedKey(state)} keeps ${problem}: delete such keys to prevent that`;
}
