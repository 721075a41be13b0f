import type { MemberInfo } from "../api/members.ts";
import type { ClientMemory } from "../concurrency/client-memory.ts";
import type { Log } from "../keys/log.ts";
import type { Election } from "../leader/election.ts";
import type { LeaderRotation } from "../leader/leader-rotation.ts";
import type { UserHandlers } from "../messaging/user-handlers.ts";
import type { Logger } from "../observe/logger.ts";
import type { Owners } from "../owners/owners.ts";
import type { Sharding } from "../owners/sharding.ts";
import type { StreamLimits } from "../peers/link/limits.ts";
import type { Semaphores } from "../claims/permits/semaphores.ts";

/** The parts of a node that serve its attached processes. `Core` has them. */
export interface AttachNode {
  readonly config: {
    readonly logger: Logger;
    readonly address: string;
    readonly name: string;
    readonly incarnation: number;
    readonly lockName: string;
    readonly leaseMs: number;
    readonly protections: boolean;
    readonly maxCalls?: number | undefined;
    /** Absent: keys have no owners. */
    readonly sharding?: Sharding | undefined;
    readonly limits?: StreamLimits | undefined;
  };
  /** null without a store. */
  readonly election: Election | null;
  /** Its members throw `not_supported` without a store. */
  readonly rotation: Pick<LeaderRotation, "onTaskKeepsFailing">;
  readonly userHandlers: Pick<UserHandlers, "announce" | "isServed" | "spreading">;
  /** null without `--workers`. */
  readonly workers: object | null;
  readonly clientMemory: ClientMemory;
  /** Issues ids by which any member finds this node. */
  readonly forwarder: { newId(): string };
  /** Throws `not_supported` if keys have no owners. */
  readonly owners: Owners;
  /** Address of the known leader; null if none is known. */
  readonly leader: string | null;
  /** Its members throw `not_supported` without a store. */
  readonly log: Pick<Log, "expiry" | "statePrefixes">;
  /** Its members throw `not_supported` without a store. */
  readonly semaphores: Pick<Semaphores, "server">;
  readonly inboxAdmin: { addFunctions(prefixes: readonly string[]): Promise<void> };
  /** Announces to the members whether an attached process offers to lead here. */
  announceProcess(hasProcess: boolean): void;
  /** Releases the leadership and the shards for a stop, after the end of their grants. Idempotent. */
  resign(): Promise<void>;
  members(): MemberInfo[];
  observe(observer: (members: readonly MemberInfo[]) => void): () => void;
}
