import type { DescField } from "@bufbuild/protobuf";
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { ByteBatchSchema } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { lengthOf } from "../runtime/join-bytes.ts";
import type { WireBatch } from "./byte-batch.ts";

/** Returns the encoding of a field with a `ByteBatch`, as parts to join. It does not copy the batch's bytes. */
export function batchEncodingOf(field: DescField, { values, offsets }: WireBatch): Uint8Array[] {
  const content = [
    headOf(ByteBatchSchema.field.values, values.length),
    values,
    headOf(ByteBatchSchema.field.offsets, offsets.length),
    offsets,
  ];
  return [headOf(field, lengthOf(content)), ...content];
}

/** The bytes before the value of a field that has a length. */
function headOf({ number }: DescField, length: number): Uint8Array {
  return new BinaryWriter().tag(number, WireType.LengthDelimited).uint32(length).finish();
}
