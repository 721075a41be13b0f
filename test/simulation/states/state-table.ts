import { ALARM_ROWS } from "../../../src/actors/alarms/stored-alarm.ts";
import type { StoredEntry } from "../../../src/store/ports.ts";
import type { KeyCommit } from "../../kit/histories/step-history.ts";
import type { SimulatedCluster } from "../world/cluster.ts";
import { MAX_DRIFT } from "../world/machine.ts";
import { PREFIX } from "./handlers.ts";
import { DIRECT_ID } from "./workload.ts";

/** A replaced version stays for a minute, by the clock of a leader. */
const KEPT_MS = 60_000 / (1 + MAX_DRIFT);

export interface RowVersion {
  readonly id: string;
  readonly at: number;
  /** Infinity: the version still exists. */
  trimmedAt: number;
}

/** Records what the simulated database does to states and alarms, below all faults and controls. */
export class StateTable {
  readonly commits: KeyCommit[] = [];
  /** Versions that were trimmed too early. */
  readonly violations: string[] = [];
  trimmed = 0;
  readonly #versions = new Map<string, RowVersion[]>();

  /** `onInserted` gets all new rows, since the database has only one observer. */
  constructor(
    private readonly cluster: SimulatedCluster,
    onInserted: (rows: readonly StoredEntry[]) => void = () => {},
  ) {
    const { database, scheduler } = cluster;
    database.observe({
      inserted: (rows) => {
        this.#onInserted(rows.filter(isRecorded), scheduler.now);
        onInserted(rows);
      },
      erased: (row) => {
        if (isRecorded(row)) this.#onTrimmed(row, scheduler.now);
      },
    });
  }

  /** All versions that a row has ever had, oldest first. */
  versionsOf(row: string): readonly RowVersion[] {
    return this.#versions.get(row) ?? [];
  }

  /** The rows of one transaction have its id. A commit may have several transactions. */
  #onInserted(rows: readonly StoredEntry[], at: number): void {
    for (const { key, id } of rows)
      this.#versions.set(key, [...this.versionsOf(key), { id, at, trimmedAt: Infinity }]);
    for (const written of Map.groupBy(rows, (row) => `${row.id} ${keyOf(row)}`).values()) {
      const first = written[0] as StoredEntry;
      const key = keyOf(first);
      const state = written.find((row) => row.key === key);
      const alarm = written.find((row) => row.key !== key);
      this.commits.push({
        ...{ key, at, seenAt: at, isDirect: first.id.startsWith(DIRECT_ID) },
        writer: state && writerOf(state.value),
        alarm: alarm && JSON.parse(alarm.value || "null"),
      });
    }
  }

  #onTrimmed({ key, id, value }: StoredEntry, now: number): void {
    const versions = this.versionsOf(key);
    const index = versions.findIndex((version) => version.id === id);
    (versions[index] as RowVersion).trimmedAt = now;
    this.trimmed++;
    const replacedAt = versions[index + 1]?.at ?? Infinity;
    // A tombstone is erased after an hour, even if the key has just been written again. A jump of the database's clock shortens that.
    const { at } = versions[index] as RowVersion;
    const hasJumped = this.cluster.databaseJumpedForwardAt >= at;
    if (value === "" && hasJumped && (replacedAt === Infinity || now - at >= KEPT_MS)) return;
    if (now - replacedAt < KEPT_MS)
      this.violations.push(`43 trimmed early: ${key}: ${id} at ${now}, replaced at ${replacedAt}`);
  }
}

/** The writer in a stored state; "" for a tombstone. */
export function writerOf(value: string): string {
  return value === "" ? "" : JSON.parse(value).writer;
}

function keyOf({ key }: StoredEntry): string {
  return key.startsWith(ALARM_ROWS) ? key.slice(ALARM_ROWS.length) : key;
}

function isRecorded(row: StoredEntry): boolean {
  return keyOf(row).startsWith(PREFIX);
}
