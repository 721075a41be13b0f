import { HedgerowError, messageOf } from "../../errors.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import type { ArrowSegment } from "../arrow-segment.ts";
import type { RemoteLocation, RemoteSegments } from "../catalog.ts";
import {
  type PeerCapacities,
  type PeerCapacity,
  readReport,
  type RemoteTier,
} from "./peer-capacities.ts";
import { goneFrom, SegmentHosts, type SegmentHostsOptions } from "./segment-hosts.ts";
import {
  chunksOf,
  FETCH,
  isConnectionRefused,
  KEEP,
  OPEN_MS,
  type OwnerId,
  type SpillPeers,
  TRANSFER_MS,
} from "./wire.ts";

interface PeerSegmentsOptions extends SegmentHostsOptions, Pick<SpillPeers, "peers" | "others"> {
  readonly capacities: PeerCapacities;
  readonly owner: OwnerId;
  readonly onFreed: () => void;
}

const PUT_ATTEMPTS = 2;

/** Memory and disks of other nodes, for one store. */
export class PeerSegments implements RemoteSegments {
  readonly hosts: SegmentHosts;
  /** Bytes of the store's segments, also of those that are being sent, by tier and host. */
  readonly #used = new Map<string, number>();
  /** The former locations of segments that have moved. */
  readonly #forgotten = new WeakSet<RemoteLocation>();
  #nextId = 0;
  #freed = false;

  constructor(readonly options: PeerSegmentsOptions) {
    this.hosts = new SegmentHosts(options);
  }

  async put(
    encoded: ArrowSegment,
    signal: AbortSignal,
    onFailed?: () => void,
  ): Promise<RemoteLocation> {
    for (let attempt = 1; ; attempt++) {
      const tried = await this.#tryAll(encoded, signal, onFailed);
      if ("location" in tried) {
        if (this.#freed) this.free(); // the store was freed while this segment was acknowledged
        return tried.location;
      }
      if (!tried.isBroken || attempt === PUT_ATTEMPTS) {
        this.options.capacities.askAgain();
        throw new HedgerowError("no_space", tried.why);
      }
    }
  }

  /**
   * Fetches a segment. Waits if its node does not respond, since the node may be busy or suspended for a while.
   */
  async fetch(
    location: RemoteLocation,
    into: Uint8Array,
    signal?: AbortSignal,
    onBytes?: (end: number) => void,
  ): Promise<void> {
    const { clock, others } = this.options;
    const { hosts } = this;
    const { host } = location;
    hosts.checkOutage(host);
    for (;;) {
      const openMs = Math.min(OPEN_MS, hosts.tryForMs(host));
      try {
        await this.#receive(location, into, openMs, signal, onBytes);
        hosts.endOutage(host);
        return;
      } catch (error) {
        if (signal?.aborted) throw error;
        const isGone = isConnectionRefused(error) && !others().includes(host);
        if (isGone || this.#forgotten.has(location) || !isOutage(error)) {
          hosts.endOutage(host);
          const { code, why } = goneFrom(host, messageOf(error));
          throw new HedgerowError(code, why, { cause: error });
        }
        await sleep(clock, hosts.pauseMs(host, messageOf(error)), signal);
      }
    }
  }

  forget(location: RemoteLocation): void {
    const { host, tier, packed, layout } = location;
    this.#forgotten.add(location);
    this.#countBytes(host, tier === "remoteMemory" ? "memory" : "disk", -(packed ?? layout).bytes);
    if (this.#usedAt(host, "memory") + this.#usedAt(host, "disk") === 0) this.hosts.remove(host);
  }

  free(): void {
    this.#freed = true;
    this.options.onFreed(); // ends the renewals, even if all hosts were lost
  }

  /** Tries all nodes with capacity. `isBroken`: a host failed for another reason than lack of capacity. */
  async #tryAll(
    encoded: ArrowSegment,
    signal: AbortSignal,
    onFailed?: () => void,
  ): Promise<{ location: RemoteLocation } | { why: string; isBroken: boolean }> {
    const { clock, capacities } = this.options;
    const { bytes } = encoded.layout;
    using asking = new Operation(clock, "spill", { signal }, Number.POSITIVE_INFINITY);
    let why = "no other node has capacity";
    let isBroken = false;
    for (const tier of ["memory", "disk"] as const) {
      const isAllowed = (host: string) => this.#allows(host, tier, bytes);
      for (const found of await asking.race(capacities.membersWith(bytes, tier, isAllowed))) {
        signal.throwIfAborted();
        const capacity = capacities.latest(found);
        if (capacity[tier] < bytes) continue; // another segment has taken the capacity meanwhile
        const { address } = capacity;
        if (!isAllowed(address)) {
          why = "its limits allow no more on other nodes";
          continue;
        }
        this.#countBytes(address, tier, bytes);
        capacity[tier] -= bytes;
        try {
          return { location: await this.#send(encoded, capacity, tier, signal) };
        } catch (error) {
          this.#countBytes(address, tier, -bytes);
          if (signal.aborted) {
            capacity[tier] += bytes;
            throw error;
          }
          onFailed?.();
          capacity[tier] = 0; // until its next report
          why = `${address}: ${messageOf(error)}`;
          if (HedgerowError.is(error, "no_space")) continue;
          // Only the connection may have failed, so the host is asked again if no other node has capacity.
          isBroken = true;
          capacities.forget(address);
        }
      }
    }
    return { why, isBroken };
  }

  /** Whether the store's limits allow the segment. They apply per node. */
  #allows(host: string, tier: RemoteTier, bytes: number): boolean {
    const { memoryBytes, diskBytes } = this.options.limits;
    const limit = tier === "memory" ? memoryBytes : diskBytes;
    return this.#usedAt(host, tier) + bytes <= limit;
  }

  #usedAt(host: string, tier: RemoteTier): number {
    return this.#used.get(`${tier} ${host}`) ?? 0;
  }

  #countBytes(host: string, tier: RemoteTier, bytes: number): void {
    this.#used.set(`${tier} ${host}`, this.#usedAt(host, tier) + bytes);
  }

  async #send(
    { pieces, layout }: ArrowSegment,
    capacity: PeerCapacity,
    tier: RemoteTier,
    signal: AbortSignal,
  ): Promise<RemoteLocation> {
    const { peers, clock, capacities, owner, limits } = this.options;
    const { bytes } = layout;
    const { address } = capacity;
    const id = this.#nextId++;
    const sentAt = clock.now();
    using operation = new Operation(clock, "spill", { signal }, TRANSFER_MS);
    const inMemory = tier === "memory";
    const { expiryMs } = limits;
    const opening = { owner, segment: id, bytes: BigInt(bytes), inMemory, expiryMs };
    const replies = await peers.stream(address, KEEP, opening, chunksOf(pieces), {
      signal: operation.signal,
      timeoutMs: OPEN_MS,
    });
    let answer: Uint8Array | null = null;
    for await (const reply of replies) answer = reply; // one, when the host has the whole segment
    if (answer === null) {
      throw new HedgerowError("outcome_unknown", "the segment's end was not acknowledged");
    }
    const report = readReport(answer);
    if (report !== null) capacities.receiveReport(capacity, report);
    this.hosts.add(address, sentAt, report?.incarnation || null);
    return { tier: inMemory ? "remoteMemory" : "remoteDisk", host: address, id, layout };
  }

  async #receive(
    location: RemoteLocation,
    into: Uint8Array,
    timeoutMs: number,
    signal?: AbortSignal,
    onBytes?: (end: number) => void,
  ): Promise<void> {
    const { peers, clock, owner } = this.options;
    using operation = new Operation(clock, "spill", { signal }, TRANSFER_MS);
    const opening = { owner, segment: location.id };
    const chunks = await peers.stream(location.host, FETCH, opening, [], {
      signal: operation.signal,
      timeoutMs,
    });
    let at = 0;
    onBytes?.(at);
    await chunks.each((chunk) => {
      if (at + chunk.length > into.length) throw wrongLengthError();
      into.set(chunk, at);
      at += chunk.length;
      onBytes?.(at);
    });
    if (at < into.length) throw wrongLengthError();
  }
}

/** Whether the error means that a host did not respond, or not completely, rather than refused. */
function isOutage(error: unknown): boolean {
  return HedgerowError.is(
    error,
    "unavailable",
    "outcome_unknown",
    "timeout",
    "overloaded",
    "stopped",
    "canceled",
  );
}

function wrongLengthError(): HedgerowError {
  return new HedgerowError("data_lost", "the segment has another length than what was written");
}
