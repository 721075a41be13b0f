import { HedgerowError, usageError } from "../../errors.ts";
import { checkName, MAX_TOPIC_MESSAGE_BYTES } from "../../limits.ts";
import { copyBytes } from "../../runtime/copy-bytes.ts";
import type { Bytes } from "../messages.ts";
import { checkArguments, OPTIONS_OF } from "./arguments.ts";

const utf8 = new TextEncoder();

/** The fix in the error of a message that is too large. */
export const LARGE_MESSAGE_FIX = "store it, and publish its key";

/** Checks the name of a topic. Throws `invalid_argument` or `too_large`. */
export function checkTopic(topic: string): void {
  checkName(topic, "topic");
}

/** Checks the topic and the size of a message. Throws `invalid_argument` or `too_large`. */
export function checkTopicMessage(topic: string, data: Uint8Array): void {
  checkTopic(topic);
  if (data.length <= MAX_TOPIC_MESSAGE_BYTES) return;
  const problem = `message is ${data.length} bytes, the limit is ${MAX_TOPIC_MESSAGE_BYTES}`;
  throw new HedgerowError("too_large", `${problem}: ${LARGE_MESSAGE_FIX}`);
}

/** Checks the arguments of `publish`. Returns a copy of the data, so the caller may reuse its buffer. */
export function checkPublish(topic: string, data: Bytes, options?: unknown): Uint8Array {
  checkArguments("publish", { topic, data }, options, OPTIONS_OF.call);
  const bytes = typeof data === "string" ? utf8.encode(data) : data;
  checkTopicMessage(topic, bytes);
  return bytes === data ? copyBytes("message", bytes) : bytes;
}

/** Checks the arguments of `subscribe`. */
export function checkSubscribe(topic: string, options?: unknown): void {
  checkArguments("subscribe", { topic }, options, OPTIONS_OF.call);
  checkTopic(topic);
}

/** Checks that a loop may begin. Throws `invalid_argument`, unless the subscription's signal ends the loop quietly. */
export function checkLoopStart(isClosed: boolean, signal: AbortSignal | undefined): void {
  if (!isClosed || signal?.aborted) return;
  throw usageError("the subscription is closed, as after leaving its loop: subscribe again");
}
