import type { DescMethod } from "@bufbuild/protobuf";
import { isContact } from "../../../src/peers/contacts.ts";
import { IdleConnections } from "../../../src/peers/idle-connections.ts";
import type { Clock } from "../../../src/runtime/runtime.ts";
import { countedStore } from "../../../src/store/counted.ts";
import type { Store } from "../../../src/store/ports.ts";
import type { Network, NetworkObserver } from "../world/network.ts";
import { Costs } from "./costs.ts";

/** One node's connections of one kind: the function that closes each, by the peer's address. */
interface OpenConnections {
  readonly idle: IdleConnections;
  readonly byPeer: Map<string, () => void>;
}

/** Counts what the nodes of a simulated cluster send and query. */
export class CostMeter {
  costs = new Costs();

  wrapStore(store: Store, address: string): Store {
    return countedStore(store, {
      track: async (name, call) => {
        const result = await call();
        if (name === "log_abilities") return result; // the stores remember them
        this.costs.add(address, "queries", name);
        this.costs.add(address, "rows", name, rowsOf(result));
        return result;
      },
    });
  }

  observe(network: Network, clock: Clock): void {
    network.observer = new TrafficCounter(this, clock);
  }
}

/**
 * Simulated calls have no connections. So this class keeps those that a real node would: one for contacts and one for
 * other calls to each peer, until `IdleConnections` closes them. Concurrent contacts with one peer count as one.
 */
class TrafficCounter implements NetworkObserver {
  readonly #open = {
    contacts: new Map<string, OpenConnections>(),
    calls: new Map<string, OpenConnections>(),
  };

  constructor(
    private readonly meter: CostMeter,
    private readonly clock: Clock,
  ) {}

  onCall(from: string, to: string, method: DescMethod): void {
    const { costs } = this.meter;
    costs.add(from, "calls", method.name);
    const kind = isContact(method) ? "contacts" : "calls";
    const { idle, byPeer } = this.#open[kind].getOrInsertComputed(from, () => ({
      idle: new IdleConnections(this.clock),
      byPeer: new Map(),
    }));
    if (!byPeer.has(to)) costs.add(from, "connections", kind);
    const close = byPeer.getOrInsert(to, () => void byPeer.delete(to));
    idle.delete(close);
    idle.add(close);
  }

  onLink(from: string): void {
    this.meter.costs.add(from, "connections", "bulk");
  }

  onLinkWrite(from: string): void {
    this.meter.costs.add(from, "linkWrites", "bulk");
  }

  onClose(address: string): void {
    for (const byNode of Object.values(this.#open)) {
      byNode.delete(address);
      for (const { idle, byPeer } of byNode.values()) {
        const close = byPeer.get(address);
        if (close === undefined) continue;
        idle.delete(close);
        close();
      }
    }
  }
}

/** A result is a list of rows, an object with such lists, one row, or nothing. */
function rowsOf(result: unknown): number {
  if (result === null || result === undefined) return 0;
  if (Array.isArray(result)) return result.length;
  const lists = Object.values(result).filter(Array.isArray);
  return lists.length === 0 ? 1 : lists.flat().length;
}
