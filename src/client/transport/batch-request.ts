import type { DescMessage, Message } from "@bufbuild/protobuf";
import type { Serialization } from "@connectrpc/connect/protocol";
import { type ByteBatch, ByteBatchSchema } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { batchEncodingOf } from "../../rpc/batch-encoding.ts";
import { joinBytes } from "../../runtime/join-bytes.ts";

/** Bytes of values from which the copies cost more than the separate parts. */
const LARGE_BYTES = 16 * 1024;

/**
 * Encodes a request that has a `ByteBatch` with one copy of its bytes. protobuf-es makes three or four, in buffers of
 * twice the size. The batch comes last, since the fields of a message may have any order.
 */
export function withOneCopy(
  schema: DescMessage,
  codec: Serialization<Message>,
): Serialization<Message> {
  const field = schema.fields.find(({ message }) => message === ByteBatchSchema);
  if (field === undefined) return codec;
  return {
    parse: codec.parse,
    serialize(request) {
      const batch: ByteBatch | undefined = Reflect.get(request, field.localName);
      if (!isLarge(batch)) return codec.serialize(request);
      const others = codec.serialize({ ...request, [field.localName]: undefined });
      return joinBytes([others, ...batchEncodingOf(field, batch)]);
    },
  };
}

function isLarge(batch: ByteBatch | undefined): batch is ByteBatch {
  return batch !== undefined && batch.values.length >= LARGE_BYTES;
}
