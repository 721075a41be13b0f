import type { DescMessage, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { decode, encode } from "../rpc/codec.ts";
import { type CallMessage, LENT_BYTES, NO_BYTES } from "./link/frames.ts";
import { type MessageFields, PlainCodec } from "./plain-codec.ts";

// Encodes and decodes the requests and replies of calls, and avoids copies of large ones.

/** Maximum bytes beside a large `data` in its buffer, for the other fields of its message. */
const OTHER_FIELDS_BYTES = 1024;

/** Encodes a request or reply. A large field `data` is not copied, and must not change until the call has ended. */
export function encodeCallMessage<T extends DescMessage>(
  schema: T,
  given: MessageInitShape<T>,
): CallMessage {
  const { data } = given as MessageFields;
  const isLarge = data instanceof Uint8Array && data.length >= LENT_BYTES;
  const field = isLarge ? schema.field.data : undefined;
  if (!isLarge || field === undefined) {
    const body = PlainCodec.of(schema).encode(given as MessageFields) ?? encode(schema, given);
    return { prefix: NO_BYTES, body, length: body.length };
  }
  const prefix = new BinaryWriter()
    .raw(encode(schema, { ...given, data: NO_BYTES }))
    .tag(field.number, WireType.LengthDelimited)
    .uint32(data.length)
    .finish();
  return { prefix, body: data, length: prefix.length + data.length };
}

/**
 * Throws like `decode`. The field `data` reaches users, who may keep or transfer its buffer. So it is a copy, unless it
 * has its memory almost alone.
 */
export function decodeCallMessage<T extends DescMessage>(
  schema: T,
  bytes: Uint8Array,
): MessageShape<T> {
  const plain = PlainCodec.of(schema).decode(bytes);
  if (plain !== null) return plain as MessageShape<T>;
  const message = decode(schema, bytes);
  const { data } = message as MessageFields;
  if (data instanceof Uint8Array) (message as MessageFields).data = ownBytes(data);
  return message;
}

function ownBytes(view: Uint8Array): Uint8Array {
  const { buffer, byteOffset, length } = view;
  const isAlone = length >= LENT_BYTES && buffer.byteLength - length < OTHER_FIELDS_BYTES;
  return isAlone ? new Uint8Array(buffer, byteOffset, length) : new Uint8Array(view);
}
