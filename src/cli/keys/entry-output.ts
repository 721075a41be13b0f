import { durationMs } from "@bufbuild/protobuf/wkt";
import type { Entry, PutResponse } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { timeText } from "../../rpc/timestamp.ts";
import { oneLine } from "../../observe/format.ts";
import type { Output } from "../context.ts";
import { printJson } from "../output.ts";

/** An entry as `--json` prints it. The optional fields are those of the library's entries. */
export function entryJson({
  key,
  value,
  timestamp,
  id,
  leader,
  version,
  deleted,
  ttl,
  ephemeral,
}: Entry) {
  return {
    key,
    value,
    timestamp: timeText(timestamp),
    id,
    leader,
    version,
    ...(deleted && { deleted }),
    ...(ttl && { ttlMs: durationMs(ttl) }),
    ...(ephemeral && { ephemeral }),
  };
}

/** An entry for people: a deletion has a remark in place of its empty value. */
export function entryText(entry: Entry): ReturnType<typeof entryJson> {
  return { ...entryJson(entry), value: entry.deleted ? "(deleted)" : entry.value };
}

/** Prints the result of a write. `key` is absent for a transaction. */
export function printWritten(
  stdout: Output,
  json: boolean,
  {
    key,
    id,
    version,
    timestamp,
  }: Pick<PutResponse, "id" | "version" | "timestamp"> & { readonly key?: string },
): void {
  const time = timeText(timestamp);
  if (json) printJson(stdout, { key, id, timestamp: time, version });
  else stdout.write(`${time}  ${oneLine(version)}\n`);
}
