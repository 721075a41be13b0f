import type { StoreCall } from "../../../src/store/counted.ts";

/** The names by which each kind of cost is counted. */
interface CostNames {
  /** Calls to other nodes, by their method, such as "AwaitCommits". */
  readonly calls: string;
  /** Writes to the links that carry streams, heartbeats included. */
  readonly linkWrites: "bulk";
  /** New connections, by what they carry. */
  readonly connections: "contacts" | "calls" | "bulk";
  readonly queries: StoreCall;
  /** Rows that queries returned. */
  readonly rows: StoreCall;
}

export type CostKind = keyof CostNames;

/** Counts by the node's address, the kind of cost, and its name. */
type Counts = Map<string, Map<CostKind, Map<string, number>>>;

/** What the nodes of a cluster have sent and queried in a period. */
export class Costs {
  constructor(private readonly counts: Counts = new Map()) {}

  add<K extends CostKind>(address: string, kind: K, name: CostNames[K], count = 1): void {
    const kinds = this.counts.getOrInsertComputed(address, () => new Map());
    const names = kinds.getOrInsertComputed(kind, () => new Map());
    names.set(name, (names.get(name) ?? 0) + count);
  }

  /** Returns the costs of these nodes alone. */
  of(...nodes: readonly { readonly address: string }[]): Costs {
    const addresses = new Set(nodes.map(({ address }) => address));
    return new Costs(new Map(this.counts.entries().filter(([address]) => addresses.has(address))));
  }

  /** Returns the sum of all nodes for these names. Default: for all names. */
  total<K extends CostKind>(kind: K, ...names: readonly CostNames[K][]): number {
    const byName = this.byName(kind);
    const counted: readonly string[] = names.length > 0 ? names : Object.keys(byName);
    return counted.reduce((sum, name) => sum + (byName[name] ?? 0), 0);
  }

  /** Returns the sum of all nodes for each name. */
  byName(kind: CostKind): Record<string, number> {
    const sums: Record<string, number> = {};
    for (const kinds of this.counts.values()) {
      for (const [name, count] of kinds.get(kind) ?? []) sums[name] = (sums[name] ?? 0) + count;
    }
    return sums;
  }
}
