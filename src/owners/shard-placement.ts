import { maglev, rendezvous } from "../hashing/algorithms.ts";
import { computeDigest, digestHigh, digestLow } from "../hashing/key.ts";
import type { Sharder } from "../hashing/sharder.ts";
import { Modulus } from "../hashing/uint64.ts";
import type { Participant } from "./participants.ts";
import type { PlacementName } from "./sharding.ts";

/** Maps keys to shards: the remainder of the key's XXH64, as in Envoy's Maglev. */
export class KeyShards {
  readonly #modulus: Modulus;

  constructor(count: number) {
    this.#modulus = new Modulus(count);
  }

  shardOf(key: string): number {
    computeDigest(key);
    return this.#modulus.remainder(digestHigh(), digestLow());
  }
}

interface Candidate {
  readonly name: string;
  readonly state: "participant";
  readonly participant: Participant;
}

/** Assigns shards to nodes. Nodes that know the same participants get the same result. */
export class ShardPlacement {
  readonly #sharder: Sharder<Candidate>;
  /** Owners by shard. */
  #owners: readonly Participant[] = [];
  #participants: readonly Participant[] = [];
  /** Placement by a gateway's Maglev for the same participants, created at first use. */
  #maglev: ShardPlacement | null = null;
  /** Grows with each update. */
  revision = 0;

  constructor(
    private readonly shards: number,
    private readonly name: PlacementName,
  ) {
    this.#sharder = name === "maglev" ? maglev({ tableSize: shards }) : rendezvous();
  }

  /**
   * Sets the participants. Those without an endpoint get no shards. Of two with one endpoint the later process
   * counts.
   */
  update(participants: readonly Participant[]): void {
    this.revision++;
    this.#participants = participants;
    this.#maglev = null;
    const candidates = new Map<string, Candidate>();
    for (const participant of participants.toSorted((a, b) => a.incarnation - b.incarnation)) {
      const { endpoint: name } = participant;
      if (name !== null) candidates.set(name, { name, state: "participant", participant });
    }
    this.#sharder.update([...candidates.values()]);
    const length = candidates.size === 0 ? 0 : this.shards;
    this.#owners = Array.from({ length }, (_, shard) => this.#ownerOf(shard));
  }

  get participants(): readonly Participant[] {
    return this.#participants;
  }

  /** The node that should hold a shard; null without participants. */
  ownerOf(shard: number): Participant | null {
    return this.#owners[shard] ?? null;
  }

  /** The node that Maglev chooses, even if this placement is another one. */
  maglevOwnerOf(shard: number): Participant | null {
    if (this.name === "maglev") return this.ownerOf(shard);
    if (this.#maglev === null) {
      this.#maglev = new ShardPlacement(this.shards, "maglev");
      this.#maglev.update(this.#participants);
    }
    return this.#maglev.ownerOf(shard);
  }

  /** Maglev's table has one entry per shard. */
  #ownerOf(shard: number): Participant {
    const key = this.name === "maglev" ? { high: 0, low: shard } : `shard ${shard}`;
    return this.#sharder.owner(key).participant;
  }
}
