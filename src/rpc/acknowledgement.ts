import type { Message } from "@bufbuild/protobuf";
import { HedgerowError } from "../errors.ts";

/** For each type of reply, the field that every node sets. */
const FIELDS: Readonly<Record<string, string>> = {
  "hedgerow.v1.AppendResponse": "timestamp",
  "hedgerow.v1.AcquirePermitResponse": "outcome",
  "hedgerow.v1.PutResponse": "timestamp",
  "hedgerow.v1.TransactResponse": "timestamp",
  "hedgerow.v1.ListResponse": "cursor",
  "hedgerow.v1.AcquireSemaphoreResponse": "owner",
  "hedgerow.v1.StatusResponse": "node",
};

/** Throws `outcome_unknown` for a reply without this field, since any server may send an empty body. */
export function checkAcknowledgement<T extends Message>(reply: T): T {
  const field = FIELDS[reply.$typeName];
  if (field === undefined || (reply as Readonly<Record<string, unknown>>)[field]) return reply;
  throw new HedgerowError(
    "outcome_unknown",
    `the reply has no ${field}, so no Hedgerow node sent it: check the address`,
  );
}
