import { checkTopicMessage } from "../api/checks/topics.ts";
import { HedgerowError, usageError } from "../errors.ts";
import { checkText, MAX_PUBLISH_BYTES, MAX_PUBLISH_MESSAGES } from "../limits.ts";
import type { PublishedMessage } from "./ring-wire.ts";

/** Maximum bytes of a publisher's id. A UUID has 36. */
const MAX_PUBLISHER_BYTES = 64;
const MAX_SEQUENCE = BigInt(Number.MAX_SAFE_INTEGER);

/** The fields of a PublishRequest. */
export interface PublishFields {
  readonly messages: readonly PublishedMessage[];
  readonly publisher: string;
  readonly sequence: bigint;
}

/** Throws `invalid_argument` or `too_large` if the request breaks a rule of hedgerow.proto. */
export function checkPublishRequest({ messages, publisher, sequence }: PublishFields): void {
  checkText("publisher", publisher, MAX_PUBLISHER_BYTES);
  if (publisher === "" && sequence !== 0n) {
    throw usageError("publish: sequence has no effect without publisher: give both, or neither");
  }
  if (publisher !== "" && (sequence < 1n || sequence > MAX_SEQUENCE)) {
    throw usageError(`publish: sequence is ${sequence}: count a publisher's requests from 1`);
  }
  if (messages.length > MAX_PUBLISH_MESSAGES) {
    throw requestTooLargeError(`${messages.length} messages`, MAX_PUBLISH_MESSAGES);
  }
  let bytes = 0;
  for (const { topic, data } of messages) {
    checkTopicMessage(topic, data);
    bytes += Buffer.byteLength(topic) + data.length;
  }
  if (bytes > MAX_PUBLISH_BYTES) throw requestTooLargeError(`${bytes} bytes`, MAX_PUBLISH_BYTES);
}

function requestTooLargeError(size: string, limit: number): HedgerowError {
  const message = `publish: the request has ${size}, the limit is ${limit}: split it`;
  return new HedgerowError("too_large", message);
}
