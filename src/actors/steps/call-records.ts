// A caller can give an id to its call to an actor, which makes a retry safe: the retry gets the recorded result of
// the first call. Each record is a key with a ttl, and is committed together with the changes of the call's handler.
import { HedgerowError, Rejected, rejectedError } from "../../errors.ts";
import { CALL_ROWS } from "../../keys/read/prefix-rules.ts";
import { checkBytes, checkText, MAX_KEY_BYTES } from "../../limits.ts";
import { type CallId, isRecordedRejection } from "../../portable/actors/call-id.ts";
import { parseJsonObject } from "../../portable/values/faithful-json.ts";
import { formatCanonical, parseCanonical } from "./canonical-json.ts";

const MAX_REPLY_BYTES = 64 * 1024;
/** Hashes are cut to this many characters of base64, which keeps 132 bits. */
const HASH_LENGTH = 22;
export const MAX_CALLED_KEY_BYTES = MAX_KEY_BYTES - CALL_ROWS.length - "/".length - HASH_LENGTH;

/**
 * Matches a reply of two lines from a Python actor: the result, and a list of the fields that were never set in the
 * result's pydantic models. Only a call whose JSON has the field "unset" gets such a reply.
 */
const REPLY_WITH_UNSET = /^([^\n]+)\n\[\[\[[^\n]*$/;

/** The handler's reply, or its error, as when it has refused the call by throwing `Rejected`. */
export type Verdict = Uint8Array | HedgerowError;

export interface CallRecord {
  readonly key: string;
  readonly value: string;
  readonly ttl: number;
}

/** The hashes of a call's message. The record stores them to notice an id that is used again for another message. */
interface MessageHashes {
  readonly call: string;
  /**
   * The hash of the call's field "unset", which lists the fields that were never set in the arguments' pydantic
   * models. Only Python sends that field, so it is compared only if both calls have it.
   */
  readonly unset?: string;
}

/** One call with an id, at its key's owner. */
export class RecordedCall {
  /**
   * The key of the call's record, `__calls/KEY/HASH`. It has the actor's key, so an export by prefix finds the
   * record. A purge of the actor's key does not remove it.
   */
  readonly row: string;
  readonly #hashes: MessageHashes;

  /** Throws `too_large` if the actor's key is so long that the record's key would exceed the limit. */
  constructor(
    private readonly key: string,
    private readonly callId: CallId,
    data: Uint8Array,
  ) {
    checkText("the key of a call with an id", key, MAX_CALLED_KEY_BYTES);
    this.row = `${CALL_ROWS}${key}/${hashOf(callId.id)}`;
    this.#hashes = hashesOf(data);
  }

  /**
   * Returns the record to commit with the handler's changes, or undefined for an error after which the call may run
   * again. Throws `too_large`.
   */
  recordOf(verdict: Verdict): CallRecord | undefined {
    const isReply = verdict instanceof Uint8Array;
    if (isReply) checkBytes("the reply of a call with an id", verdict, MAX_REPLY_BYTES);
    else if (!isRecordedRejection(verdict)) return undefined;
    const result = isReply
      ? { reply: verdict.toBase64() }
      : { code: verdict.rejection?.code, text: verdict.rejection?.text };
    const value = JSON.stringify({ ...this.#hashes, ...result });
    return { key: this.row, value, ttl: this.callId.ttlMs };
  }

  /**
   * Returns the reply or rejection that a record has stored. Throws `conflict` if the id was used for a different
   * message.
   */
  verdictIn(record: string): Verdict {
    const { call, unset, reply, code, text } = parseJsonObject(record) ?? {};
    const { call: ownCall, unset: ownUnset = unset } = this.#hashes;
    if (call !== ownCall || (unset !== undefined && unset !== ownUnset)) {
      const problem = `${JSON.stringify(this.key)} has already handled a call with the id ${JSON.stringify(this.callId.id)} and other data`;
      const fix =
        "retry with that call's data for its result, since a new id would take effect too";
      throw new HedgerowError("conflict", `${problem}: ${fix}`);
    }
    if (typeof reply !== "string") return rejectedError(new Rejected(String(code), String(text)));
    const bytes = Uint8Array.fromBase64(reply);
    return unset !== undefined && this.#hashes.unset === undefined ? withoutUnset(bytes) : bytes;
  }
}

/** Hashes a message. JSON is hashed in its canonical form, so a retry from another language counts as the same call. */
function hashesOf(data: Uint8Array): MessageHashes {
  const json = parseCanonical(data);
  if (json === null) return { call: hashOf(data) };
  const isActorCall = json instanceof Map && json.has('"method"') && json.has('"args"');
  const unset = isActorCall ? json.get('"unset"') : undefined;
  if (isActorCall) json.delete('"unset"');
  const call = hashOf(formatCanonical(json));
  return unset === undefined ? { call } : { call, unset: hashOf(unset) };
}

/**
 * Cuts the second line, which lists unset fields, from a recorded reply. A sender that has not asked for it cannot
 * parse it.
 */
function withoutUnset(reply: Uint8Array): Uint8Array {
  const result = REPLY_WITH_UNSET.exec(Buffer.from(reply).toString("latin1"))?.[1];
  return reply.subarray(0, result?.length);
}

function hashOf(data: string | Uint8Array): string {
  return new Bun.CryptoHasher("sha256").update(data).digest("base64url").slice(0, HASH_LENGTH);
}
