import type { MembersChange, PeerStateName, SharderOptions } from "../api/members.ts";
import type { KeyHandler } from "../api/owners.ts";
import type { StepRunner } from "../api/step-runner.ts";
import type { Logger } from "../observe/logger.ts";
import type { Retention } from "../keys/options.ts";
import type { GossipTiming } from "../members/timing.ts";
import type { Sharding } from "../owners/sharding.ts";
import type { Handlers } from "../messaging/messaging.ts";
import type { HostPort } from "../router/application.ts";
import type { KeySource } from "../router/key-source.ts";
import { DEFAULT_STREAM_LIMITS, type StreamLimits } from "../peers/link/limits.ts";
import type { SpillCapacity } from "./spill/spill-capacity.ts";

/** Default limits for clients, and for each other node. */
export const DEFAULT_LIMITS = { maxCalls: 10_000, maxStreams: DEFAULT_STREAM_LIMITS.maxStreams };

/** Route for HTTP requests to the application of their key's owner. */
export interface Route {
  readonly listen: HostPort;
  readonly to: HostPort;
  readonly keySources: readonly KeySource[];
  /** Path that must return 2xx; undefined: the application only has to accept connections. */
  readonly health?: string | undefined;
  /** Milliseconds that requests may continue after their key has moved; undefined: the default. */
  readonly drainMs?: number | undefined;
}

/** Complete and checked configuration of a node. options.ts makes it from the library's options. */
export interface NodeConfig extends Handlers {
  readonly name: string;
  /** `host:port` as others reach it. */
  readonly address: string;
  /**
   * Time of this process start, milliseconds since the epoch. Gossip raises it if an earlier start has a greater one.
   */
  readonly incarnation: number;
  readonly label: string;
  readonly lockName: string;
  /** Lease of the leader lock; 0 without a store. */
  readonly leaseMs: number;
  /** Lease to assume for a leader whose row has none. Default: `leaseMs`. */
  readonly assumedLeaseMs?: number | undefined;
  readonly gossip: GossipTiming;
  /** State of the node after its start. */
  readonly state: Exclude<PeerStateName, "terminating">;
  /** Whether the node never leads, owns no keys and gets no broadcasts. Default false. */
  readonly passive?: boolean | undefined;
  /** Names of the built-in demo handlers of `hedgerow serve`. Undefined in the library. */
  readonly demoHandlers?: readonly string[] | undefined;
  /** Whether those handlers also reply to messages that no demo route has sent. Default false. */
  readonly demoReplies?: boolean | undefined;
  /** Addresses to join through, in addition to the lock row's. */
  readonly join: readonly string[];
  /** undefined: ckit's ring, created at first use. */
  readonly sharder: SharderOptions | undefined;
  /** Versions to keep per key while this node leads; null: all. */
  readonly retention: Retention | null;
  /** Only in tests: bytes of the leader's memory for keys with a ttl, so few keys exceed it. */
  readonly ttlScheduleBytes?: number | undefined;
  /** The schedules that metrics name. Default: all. */
  readonly scheduleMetrics?: "all" | "problems" | undefined;
  readonly spill: SpillCapacity;
  /** Limits for messages and streams. The receiver's limits count, so nodes may have different ones. */
  readonly limits?: StreamLimits | undefined;
  /** Maximum running handlers of each kind of message; undefined: no limit. */
  readonly maxCalls?: number | undefined;
  /** Texts of the settings that all nodes should share, by name, as in `keepAge`; undefined: unknown. */
  readonly sharedSettings?: Readonly<Record<string, string>> | undefined;
  readonly logger: Logger;
  /** Sharding of keys, the same on all nodes; undefined: keys have no owners. */
  readonly sharding?: Sharding | undefined;
  /** State prefixes that the node adds to the cluster's at its start. Needs `sharding`. */
  readonly statePrefixes?: readonly string[] | undefined;
  /** The items of the flag `--inbox`. */
  readonly inbox?: readonly string[] | undefined;
  readonly onKey?: KeyHandler | undefined;
  /** The handlers of states, of the library or behind `--on-key`. Attached processes replace them. */
  readonly stepRunner?: StepRunner | undefined;
  readonly route?: Route | undefined;
  readonly onLeaderChange?: ((isLeader: boolean) => unknown) | undefined;
  readonly onEphemeralLost?: (() => unknown) | undefined;
  readonly onMembersChanged?: ((change: MembersChange) => unknown) | undefined;
  /** Called when the node has stopped because its settings differ from the cluster's. */
  readonly onFatal?: ((error: Error) => unknown) | undefined;
  /** false only in the tests' control binary: no deadline checks and no fencing. */
  readonly protections: boolean;
  /** The stored value of the `RestoreHold` at the start. Default: the database was never restored. */
  readonly restoreSetting?: string | null | undefined;
}
