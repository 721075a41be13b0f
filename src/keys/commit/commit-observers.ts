import type { Entry, StoredEntry } from "../../store/ports.ts";

interface CommitObserver {
  readonly prefix: string;
  readonly onRows: (rows: readonly StoredEntry[]) => void;
}

/** Passes the rows of this node's own commits to parts that would otherwise have to read them. */
export class CommitObservers {
  readonly #observers = new Set<CommitObserver>();

  /** Calls `onRows` with each commit's rows under the prefix, until the caller calls the returned function. */
  observe(prefix: string, onRows: CommitObserver["onRows"]): () => void {
    const observer = { prefix, onRows };
    this.#observers.add(observer);
    return () => void this.#observers.delete(observer);
  }

  /** Called after each commit that has succeeded. `timestamps` has one for each row. */
  committed(rows: readonly Entry[], timestamps: readonly number[]): void {
    for (const { prefix, onRows } of this.#observers) {
      const matching = rows.flatMap((row, i) =>
        row.key.startsWith(prefix) ? [{ ...row, timestamp: timestamps[i] as number }] : [],
      );
      if (matching.length > 0) onRows(matching);
    }
  }
}
