import { messageOf } from "../errors.ts";
import { BroadcastService } from "../gen/hedgerow/v1/broadcasts_pb.ts";
import { type Address, type PeerRoute, serve } from "../rpc/port.ts";
import { onAbort } from "../runtime/abort.ts";
import type { Timer } from "../runtime/runtime.ts";
import type { LockRow } from "../store/ports.ts";
import type { LeaderAccess } from "./call-leader.ts";
import type { StoredYieldRequest } from "./yield-requests.ts";

/** Milliseconds between the reports of a partition, as between the gaps for an unreachable member. */
const REPORT_INTERVAL_MS = 5_000;
/** Leases without a read after which the database counts as lost. A follower reads the lock's row about once per lease. */
const UNREAD_LEASES = 2;

const { reportPartition } = BroadcastService.method;

export interface PartitionDetectorOptions extends Pick<
  LeaderAccess,
  "runtime" | "logger" | "peers" | "self" | "shutdown"
> {
  readonly leaseMs: number;
  /** Addresses of all members, including this node. */
  readonly members: () => readonly Address[];
  readonly isLeader: () => boolean;
  /** Called every 5 s while a node may be running that is not a member. Its messages do not arrive. */
  readonly onPartition: () => void;
}

interface UnlistedNode {
  readonly heartbeatId: string;
  /** Time of the last read that showed a new heartbeat; -Infinity after the first read. */
  readonly renewedAt: number;
}

/** Finds running nodes that are not members, in the rows that the election reads anyway: DESIGN.md. */
export class PartitionDetector {
  readonly routes: readonly PeerRoute[] = [
    serve(reportPartition, async () => {
      this.options.onPartition();
      return {};
    }),
  ];
  /** The nodes of the last read that were not members. */
  #unlisted: ReadonlyMap<Address, UnlistedNode> = new Map();
  /** Unlisted nodes that have counted as running since the last report. */
  #running = new Set<Address>();
  /** Members that were declared dead since the last read. */
  readonly #lost = new Set<Address>();
  #readAt = Number.NEGATIVE_INFINITY;
  #timer: Timer | null = null;

  constructor(private readonly options: PartitionDetectorOptions) {
    onAbort(options.shutdown, () => this.#timer?.cancel());
  }

  /** Called on a follower with each read of the lock's row. */
  onRow({ writer, heartbeatId, ageMs, isGoTerm = false }: LockRow): void {
    this.#onRead(isGoTerm || ageMs === Infinity ? [] : [[writer, heartbeatId]]);
  }

  /** Called on the leader with each read of the requests to yield. */
  onRequests(requests: readonly StoredYieldRequest[]): void {
    this.#onRead(requests.map(({ asker, heartbeatId }) => [asker, heartbeatId]));
  }

  /** Called when a member is declared dead. */
  onMemberLost(address: Address): void {
    this.#lost.add(address);
    this.#scheduleReport(REPORT_INTERVAL_MS);
  }

  #onRead(heartbeats: readonly (readonly [Address, string])[]): void {
    const now = this.options.runtime.clock.now();
    const members = this.options.members();
    const unlisted = new Map<Address, UnlistedNode>();
    for (const [address, heartbeatId] of heartbeats) {
      if (members.includes(address)) continue;
      const last = this.#unlisted.get(address) ?? { heartbeatId, renewedAt: -Infinity };
      unlisted.set(
        address,
        last.heartbeatId === heartbeatId ? last : { heartbeatId, renewedAt: now },
      );
    }
    this.#unlisted = unlisted;
    this.#readAt = now;
    this.#lost.clear();
    this.#running = this.#running.union(this.#renewing());
    if (this.#running.size > 0) this.#scheduleReport(0);
  }

  /** Judges as of the last read, so an outage of the database ends no partition. */
  #renewing(): Set<Address> {
    const since = this.#readAt - this.options.leaseMs;
    const nodes = [...this.#unlisted].filter(([, { renewedAt }]) => renewedAt >= since);
    return new Set(nodes.map(([address]) => address));
  }

  #scheduleReport(ms: number): void {
    const { runtime, shutdown } = this.options;
    if (!shutdown.aborted) this.#timer ??= runtime.clock.schedule(ms, () => this.#report());
  }

  #report(): void {
    const { runtime, leaseMs, isLeader, onPartition } = this.options;
    const members = new Set(this.options.members());
    const isProven = !this.#running.isSubsetOf(members);
    const hasLostMember = !this.#lost.isSubsetOf(members);
    const hasLostStore = runtime.clock.now() - this.#readAt > UNREAD_LEASES * leaseMs;
    this.#running = this.#renewing().difference(members);
    this.#timer = null;
    if (isProven || hasLostMember) this.#scheduleReport(REPORT_INTERVAL_MS);
    if (isProven && isLeader()) this.#notify(members);
    if (isProven || (hasLostMember && hasLostStore)) onPartition();
  }

  #notify(members: Iterable<Address>): void {
    const { peers, self, logger, shutdown } = this.options;
    const call = { timeoutMs: REPORT_INTERVAL_MS, signal: shutdown };
    for (const member of members) {
      if (member === self) continue;
      peers
        .unary(member, reportPartition, {}, call)
        .catch((error: unknown) =>
          logger.debug("partition not reported", { member, error: messageOf(error) }),
        );
    }
  }
}
