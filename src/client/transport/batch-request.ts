import type { DescField, DescMessage, Message } from "@bufbuild/protobuf";
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import type { Serialization } from "@connectrpc/connect/protocol";
import { type ByteBatch, ByteBatchSchema } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { joinBytes, lengthOf } from "../../runtime/join-bytes.ts";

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
  const { values: valuesField, offsets: offsetsField } = ByteBatchSchema.field;
  return {
    parse: codec.parse,
    serialize(request) {
      const batch: ByteBatch | undefined = Reflect.get(request, field.localName);
      if (!isLarge(batch)) return codec.serialize(request);
      const { values, offsets } = batch;
      const content = [
        headOf(valuesField, values.length),
        values,
        headOf(offsetsField, offsets.length),
        offsets,
      ];
      const others = codec.serialize({ ...request, [field.localName]: undefined });
      return joinBytes([others, headOf(field, lengthOf(content)), ...content]);
    },
  };
}

function isLarge(batch: ByteBatch | undefined): batch is ByteBatch {
  return batch !== undefined && batch.values.length >= LARGE_BYTES;
}

function headOf({ number }: DescField, length: number): Uint8Array {
  return new BinaryWriter().tag(number, WireType.LengthDelimited).uint32(length).finish();
}
