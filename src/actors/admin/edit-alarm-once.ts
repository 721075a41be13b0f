import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import {
  type ChangeAlarmRequest,
  ChangeAlarmRequestSchema,
  ChangeAlarmResponseSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { RecordedCall } from "../steps/call-records.ts";
import type { KeyRows } from "../steps/stored-keys.ts";
import type { ActorRows, ActorWriter } from "./actor-rows.ts";
import type { AlarmChangeResult, Edit } from "./alarm-edits.ts";

const RECORD_TTL_MS = 24 * 3_600_000;

/**
 * Stores the edit that `decide` gives. A request with an id is recorded in the same commit, like an actor's call with an
 * id. Otherwise its repetition would set an alarm that has fired since, or cancel the next one.
 */
export async function editAlarmOnce(
  actor: ActorRows,
  writer: ActorWriter,
  request: ChangeAlarmRequest,
  decide: (rows: KeyRows) => Edit<AlarmChangeResult>,
): Promise<AlarmChangeResult> {
  if (request.id === undefined) return await actor.edit(writer, decide);
  const id = { id: `changeAlarm ${request.id}`, ttlMs: RECORD_TTL_MS };
  const call = new RecordedCall(actor.key, id, toBinary(ChangeAlarmRequestSchema, request));
  const record = await actor.readCall(call.row);
  if (record !== null) {
    const verdict = call.verdictIn(record);
    if (verdict instanceof Uint8Array) return fromBinary(ChangeAlarmResponseSchema, verdict);
    throw verdict;
  }
  return await actor.edit(writer, (rows) => {
    const { change, result } = decide(rows);
    const response = toBinary(ChangeAlarmResponseSchema, create(ChangeAlarmResponseSchema, result));
    return { change: { ...change, calls: [call.recordOf(response) ?? []].flat() }, result };
  });
}
