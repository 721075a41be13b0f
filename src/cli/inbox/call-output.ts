import type { QueuedCallCounts, QueuedCallStatus } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { table } from "../output.ts";
import { timeCell, timeJson } from "../schedules/run-output.ts";
import { truncate } from "../../runtime/truncate.ts";

/** Characters of a message that a table shows. `--json` prints all. */
const SHOWN_CHARACTERS = 50;

export const CALL_COLUMNS = {
  id: "ID",
  phase: "PHASE",
  queued: "QUEUED",
  attempts: "ATTEMPTS",
  message: "MESSAGE",
  error: "ERROR",
} as const;

export function callCells(call: QueuedCallStatus): Record<keyof typeof CALL_COLUMNS, string> {
  const { id, phase, queued, attempts, message, error } = call;
  const start = truncate(message, SHOWN_CHARACTERS);
  return {
    id,
    phase,
    queued: timeCell(queued),
    attempts: `${attempts}`,
    message: start === message ? message : `${start}…`,
    error: error || "-",
  };
}

export function callJson(call: QueuedCallStatus): object {
  const { id, key, phase, queued, attempts, message, error } = call;
  return { id, key, phase, queued: timeJson(queued), attempts, message, error: error || null };
}

export function countsJson(counts: QueuedCallCounts): object {
  const { prefix, waiting, failed, stopped, rejected, oldestSeconds, oldestKey, estimated } =
    counts;
  return {
    prefix,
    waiting,
    failed,
    stopped,
    rejected,
    oldestSeconds,
    oldestKey: oldestKey || null,
    estimated,
  };
}

export function countsTable(all: readonly QueuedCallCounts[]): string {
  const rows = all.map((counts) => [
    counts.prefix || "(unserved)",
    waitingText(counts),
    `${counts.failed}`,
    `${counts.stopped}`,
    `${counts.rejected}`,
    counts.waiting === 0 ? "-" : oldestText(counts),
  ]);
  return table([["PREFIX", "WAITING", "FAILED", "STOPPED", "REJECTED", "OLDEST"], ...rows]);
}

export function waitingText({ waiting, estimated }: QueuedCallCounts): string {
  return `${estimated ? "about " : ""}${waiting}`;
}

export function oldestText({ oldestSeconds, oldestKey }: QueuedCallCounts): string {
  return `${Math.floor(oldestSeconds)}s for ${JSON.stringify(oldestKey)}`;
}

export function callCount(count: number): string {
  return `${count} queued ${count === 1 ? "call" : "calls"}`;
}
