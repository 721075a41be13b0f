import { checkWhole, notEnoughNodesError } from "./errors.ts";
import { computeDigest, digestHigh, digestLow, type ShardKey } from "./key.ts";
import { Roster, type ShardNode, type ShardView } from "./node.ts";
import { isSame, Picked, type Placement } from "./placement.ts";

/**
 * Computes which nodes own a key. The result depends only on the known nodes, not on their order or earlier changes.
 * Created by `ring`, `rendezvous`, `multiprobe`, `ringHash` and `maglev`.
 */
export class Sharder<T extends ShardNode = ShardNode> {
  #roster: Roster<T>;
  #read: Placement;
  #readWrite: Placement;
  #picked = new Picked(0);

  /** `keyOfNode` returns the text that is hashed for a node. */
  constructor(algorithm: Placement, keyOfNode: (node: ShardNode) => string) {
    this.#roster = new Roster(keyOfNode);
    this.#read = algorithm;
    this.#readWrite = algorithm;
  }

  /**
   * Replaces the nodes. Pass all nodes each time, including viewers, and after any change: lookups return the objects
   * that were passed. Changes that do not affect owners cost little. If it throws a ShardError, the sharder is
   * unchanged: `duplicate_node`, `invalid_node`, `too_large`.
   *
   * @example
   * sharder.update([
   *   { name: "a", state: "participant" },
   *   { name: "b", state: "participant", weight: 2 },
   * ]);
   */
  update(nodes: readonly T[]): void {
    const roster = this.#roster.with(nodes);
    const read = over(roster.seatsIn("read"), this.#readWrite, this.#read);
    const readWrite = over(roster.seatsIn("readWrite"), read, this.#readWrite);
    if (roster.nodes.length !== this.#roster.nodes.length)
      this.#picked = new Picked(roster.nodes.length);
    this.#roster = roster;
    this.#read = read;
    this.#readWrite = readWrite;
  }

  /**
   * Number of nodes that own keys.
   *
   * @example
   * const replicas = sharder.lookup("tenant-1", Math.min(3, sharder.size()));
   */
  size(view: ShardView = "readWrite"): number {
    return (view === "read" ? this.#read : this.#readWrite).seats.length;
  }

  /**
   * The owner of a key. Throws `not_enough_nodes` if there is none.
   *
   * @example
   * console.log(sharder.owner("tenant-1").name);
   */
  owner(key: string | ShardKey, view: ShardView = "readWrite"): T {
    const placement = view === "read" ? this.#read : this.#readWrite;
    let slot: number;
    if (typeof key === "string") {
      computeDigest(key);
      slot = placement.owner(digestHigh(), digestLow());
    } else {
      slot = placement.owner(key.high | 0, key.low | 0);
    }
    if (slot < 0) throw notEnoughNodesError(1, 0);
    return this.#roster.nodes[slot] as T;
  }

  /**
   * Returns `count` distinct owners of a key, in order of preference. Writes them to `into`, and sets its length to
   * `count`. Reuse that array for frequent lookups. Throws `not_enough_nodes` if the view has fewer nodes, and
   * `invalid_option` for an invalid count.
   *
   * @example
   * const [primary, backup] = sharder.lookup("tenant-1", 2);
   */
  lookup(
    key: string | ShardKey,
    count: number,
    view: ShardView = "readWrite",
    into: T[] = [],
  ): T[] {
    const placement = view === "read" ? this.#read : this.#readWrite;
    checkWhole("a number of owners", count, 0, Number.MAX_SAFE_INTEGER);
    if (count > placement.seats.length) throw notEnoughNodesError(count, placement.seats.length);
    const picked = this.#picked;
    picked.begin(count);
    if (typeof key === "string") {
      computeDigest(key);
      placement.pick(digestHigh(), digestLow(), picked);
    } else {
      placement.pick(key.high | 0, key.low | 0, picked);
    }
    const { nodes } = this.#roster;
    into.length = count;
    for (let place = 0; place < count; place++) {
      into[place] = nodes[picked.slots[place] as number] as T;
    }
    return into;
  }
}

/** Reuses the candidate that already has these seats. Otherwise derives a placement from the last candidate. */
function over(seats: Placement["seats"], ...candidates: [Placement, ...Placement[]]): Placement {
  const same = candidates.find((candidate) => isSame(candidate.seats, seats));
  return same ?? (candidates.at(-1) as Placement).over(seats);
}
