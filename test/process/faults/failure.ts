// Reads the error detail of a failed call. Imports nothing of src.
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import type { Answer } from "../processes.ts";

export interface Failure {
  /** Hedgerow's own code. Without an error detail: Connect's code or "unreachable". */
  readonly code: string;
  /** After a failed condition: id of the key's newest version; "" if there is none. */
  readonly current?: string;
}

/** Fields of hedgerow.v1.ErrorDetail. */
const CODE = 1;
const CURRENT = 6;

export function failureOf(answer: Extract<Answer<unknown>, { ok: false }>): Failure {
  const detail = answer.details?.find(({ type }) => type === "hedgerow.v1.ErrorDetail");
  if (detail === undefined) return { code: answer.code };
  const reader = new BinaryReader(Buffer.from(detail.value, "base64"));
  let failure: Failure = { code: answer.code };
  while (reader.pos < reader.len) {
    const [field, wireType] = reader.tag();
    if (field === CODE && wireType === WireType.LengthDelimited) {
      failure = { ...failure, code: reader.string() };
    } else if (field === CURRENT && wireType === WireType.LengthDelimited) {
      failure = { ...failure, current: reader.string() };
    } else {
      reader.skip(wireType, field);
    }
  }
  return failure;
}
