// A case gives a `ByteBatch` as words with spaces between them. "a:5" is the item "a", padded with spaces to 5 bytes.
import type { DescMessage, JsonObject, JsonValue } from "@bufbuild/protobuf";
import { ByteBatchSchema } from "../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { BatchBuilder, BatchItems } from "../../src/rpc/byte-batch.ts";

export function itemOf(word: string): Buffer {
  const [text = "", size = text.length] = word.split(":");
  const item = Buffer.alloc(Number(size), " ");
  item.write(text);
  return item;
}

export function wordOf(item: Uint8Array): string {
  const padding = item.indexOf(" ".charCodeAt(0));
  const text = Buffer.from(padding < 0 ? item : item.subarray(0, padding)).toString();
  return padding < 0 ? text : `${text}:${item.length}`;
}

/** Replaces each batch of a request by its words. An absent batch is "". */
export function withWords(schema: DescMessage, json: JsonObject): JsonObject {
  return mapBatches(schema, json, (batch) => {
    const { values = "", offsets = "" } = (batch ?? {}) as Record<string, string>;
    const wire = { values: Buffer.from(values, "base64"), offsets: Buffer.from(offsets, "base64") };
    return Array.from(new BatchItems(wire), wordOf).join(" ");
  });
}

/** Replaces words in a response by their batch. A case gives an invalid batch by its fields. */
export function withBatches(schema: DescMessage, json: JsonObject): JsonObject {
  return mapBatches(schema, json, (words = null) => {
    if (typeof words !== "string") return words;
    const builder = new BatchBuilder();
    for (const word of words.split(" ")) if (word !== "") builder.add(itemOf(word));
    const { values, offsets } = builder.toWire();
    return { values: values.toBase64(), offsets: offsets.toBase64() };
  });
}

/** A batch is a field of a message, or of the messages in one of its lists. */
function mapBatches(
  { fields }: DescMessage,
  json: JsonObject,
  convert: (batch: JsonValue | undefined) => JsonValue,
): JsonObject {
  const mapped = { ...json };
  for (const { jsonName, message } of fields) {
    const value = json[jsonName];
    if (message === ByteBatchSchema) mapped[jsonName] = convert(value);
    else if (message?.fields.some((field) => field.message === ByteBatchSchema) && value)
      mapped[jsonName] = (value as JsonObject[]).map((each) => mapBatches(message, each, convert));
  }
  return mapped;
}
