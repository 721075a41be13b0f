import { isPurge, nameOf, TableHistory, type Version } from "../../kit/histories/table-history.ts";
import type { SimulatedCluster } from "./cluster.ts";

/** Records what the simulated database does to the keys with some prefixes, below all faults and controls. */
export class ObservedTable extends TableHistory {
  /** Erasures of versions that no purge had hidden. */
  readonly violations: string[] = [];
  /** Whether the leader has announced the erasure of a tombstone. */
  hasFloor = false;

  constructor({ database, scheduler }: SimulatedCluster, prefixes: readonly string[]) {
    super();
    database.observe({
      inserted: (rows) => {
        this.hasFloor ||= rows.some(({ key }) => key === "__hedgerow/floor");
        const marked = rows
          .filter(({ key }) => prefixes.some((prefix) => key.startsWith(prefix)))
          .map((row) => ({ ...row, mark: row.leader.split(" ")[1] ?? "" }));
        this.add(marked, { notBefore: scheduler.now, at: scheduler.now });
      },
      erased: (row) => {
        const version = this.find(row);
        if (version !== undefined) this.#checkErasure(version, scheduler.now);
      },
    });
  }

  #checkErasure(version: Version, at: number): void {
    if (isPurge(version) || this.after(version).some(isPurge)) return;
    this.violations.push(`${at.toFixed(0)}: ${nameOf(version)} is erased, though not purged`);
  }
}
