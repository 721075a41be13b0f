import { durationMs, type Timestamp } from "@bufbuild/protobuf/wkt";
import type { KeyHistory, LogEntry, PutResult } from "../../api/keys.ts";
import type { MemberInfo, PeerStateName } from "../../api/members.ts";
import type { BroadcastReply } from "../../api/messages.ts";
import { HedgerowError, isErrorCode } from "../../errors.ts";
import type * as wire from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { microsOf } from "../../rpc/timestamp.ts";
import type { WatchBatch } from "../../api/watches.ts";
import type { RunInfo, RunOutcome, ScheduleInfo } from "../../api/schedules.ts";

// Converts the messages of the client API into the library's results.

export function entryFromWire(entry: wire.Entry): LogEntry {
  const { key, id, value, leader, version, deleted, ttl, ephemeral } = entry;
  const plain = { key, id, value, leader, timestamp: microsOf(entry.timestamp), version };
  if (!deleted && !ttl && !ephemeral) return plain;
  return {
    ...plain,
    ...(deleted && { deleted }),
    ...(ttl && { ttlMs: durationMs(ttl) }),
    ...(ephemeral && { ephemeral }),
  };
}

export function resultFromWire(response: Omit<wire.PutResponse, "$typeName">): PutResult {
  const { id, version, timestamp } = response;
  return { id, version, timestamp: microsOf(timestamp) };
}

export function keyFromWire({ key, oldest, newest }: wire.KeyInfo): KeyHistory {
  return { key, oldest: microsOf(oldest), newest: microsOf(newest) };
}

export function batchFromWire(response: wire.WatchPrefixResponse): WatchBatch {
  const { entries, cursor, synced, outage } = response;
  const batch = { entries: entries.map(entryFromWire), cursor, synced };
  if (outage === undefined) return batch;
  const code = isErrorCode(outage.code) ? outage.code : "unavailable";
  return { ...batch, error: new HedgerowError(code, outage.message) };
}

export function replyFromWire({
  node,
  outcome,
  errorCode = "",
}: wire.BroadcastResponse): BroadcastReply {
  if (outcome.case !== "error") return { node, data: outcome.value ?? new Uint8Array() };
  return { node, error: failureFromWire({ code: errorCode, message: outcome.value }) };
}

/** Without a known code the outcome is unknown. */
export function failureFromWire({
  code,
  message,
}: Omit<wire.StreamFailure, "$typeName">): HedgerowError {
  return new HedgerowError(isErrorCode(code) ? code : "outcome_unknown", message);
}

/** The API has no state for a suspect member, which counts as a participant. */
export function memberFromWire(member: wire.MemberStatus): MemberInfo {
  const { name, address, incarnation, release } = member;
  const suspect = member.state === "suspect";
  const state = suspect ? "participant" : (member.state as PeerStateName);
  const known = { name, address, incarnation: Number(incarnation), state, suspect };
  return { ...known, release: release || undefined, ...(member.passive && { passive: true }) };
}

export function scheduleFromWire(schedule: wire.ScheduleStatus): ScheduleInfo {
  const { name, cron, timeZone, next, pausedAt, lastSuccess, runs } = schedule;
  const times = {
    next: dateOf(next),
    pausedAt: dateOf(pausedAt),
    lastSuccess: dateOf(lastSuccess),
  };
  const history = { runs: runs.map(runFromWire) };
  return { name, cron, timeZone, ...times, ...history };
}

export function runFromWire(run: wire.RunStatus): RunInfo {
  const { attempt, node, manual } = run;
  return {
    time: new Date(microsOf(run.time) / 1_000),
    attempt,
    node,
    began: dateOf(run.began),
    ended: dateOf(run.ended),
    outcome: (run.outcome || null) as RunOutcome | null,
    error: run.error || null,
    manual,
    ...(run.superseded && { superseded: true }),
  };
}

function dateOf(timestamp: Timestamp | undefined): Date | null {
  return timestamp === undefined ? null : new Date(microsOf(timestamp) / 1_000);
}
