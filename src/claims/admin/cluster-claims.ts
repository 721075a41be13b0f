import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Duration, durationFromMs, timestampFromMs } from "@bufbuild/protobuf/wkt";
import type { RevokeLockOptions } from "../../api/claim-admin.ts";
import { HedgerowError } from "../../errors.ts";
import { ClaimService } from "../../gen/hedgerow/v1/claims_pb.ts";
import type {
  ClaimantSchema,
  ClaimsResponseSchema,
  ClaimStatusSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { askLeader, type LeaderAccess } from "../../leader/call-leader.ts";
import type { Lease } from "../../lease/lease.ts";
import { fenceRowName, nameOfRow } from "../../lease/row-name.ts";
import { holderOf, leaseLeftMs, type LockHolder } from "../../lease/lock-holder.ts";
import type { LockQueueServer } from "../locks/lock-queue-server.ts";
import { type Address, type PeerRoute, serve } from "../../rpc/port.ts";
import { Operation } from "../../runtime/operation.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { SemaphoreServer } from "../permits/leader/semaphore-server.ts";
import { permitIdOf } from "../permits/lease-grants.ts";
import type { PermitHolder } from "../permits/leader/state.ts";
import { DEFAULT_TIMEOUT_MS } from "../../store/calls.ts";
import { isUsersRow } from "../../store/reserved-names.ts";
import type { ListedLock, LockRow, LockStore } from "../../store/ports.ts";

const { listClaims, forwardRevokePermit } = ClaimService.method;

/** Maximum locks in one response, and maximum semaphores. */
const MAX_LISTED = 100;
/** Maximum holders of a lock or semaphore in one response, and maximum waiters. */
const MAX_CLAIMANTS = 20;
/** Maximum held locks in one read. */
const MAX_READ = 1_000;
/** Minimum milliseconds between two reads of the locks. */
const LIST_INTERVAL_MS = 1_000;
/** Maximum share of the time in which this node reads the locks. */
const READ_SHARE = 1 / 20;

type Claims = MessageInitShape<typeof ClaimsResponseSchema>;
type Status = MessageInitShape<typeof ClaimStatusSchema> & { readonly waiting: number };
type Claimant = MessageInitShape<typeof ClaimantSchema>;

/** The fields of RevokeLockResponse and RevokePermitResponse. */
export interface Revoked {
  readonly holder?: Claimant | undefined;
  readonly freeIn?: Duration | undefined;
}

export interface ClusterClaimsOptions extends LeaderAccess {
  readonly store: LockStore;
  readonly lease: Pick<Lease, "heldLease" | "heldForMs">;
  readonly queues: Pick<LockQueueServer, "queues">;
  readonly semaphoreServer: Pick<SemaphoreServer, "semaphores" | "revoke">;
  /** Address of the known leader; null if no leader is known. */
  readonly leader: () => Address | null;
}

/**
 * Lists and revokes the locks and permits of the cluster. The store knows the holders of locks. The leader's memory has
 * the waiters and all semaphores.
 */
export class ClusterClaims {
  /** Handlers for requests from other nodes. */
  readonly routes: readonly PeerRoute[] = [
    serve(listClaims, async ({ name }, call) => ({ claims: await this.#serveList(name, call) })),
    serve(forwardRevokePermit, async ({ semaphore, owner, permitId }) => ({
      revoked: await this.#serveRevoke(semaphore, owner, permitId),
    })),
  ];
  /** The last read of the locks, and the time until which it is cached. */
  #locks: { readonly rows: Promise<ListedLock[]>; until: number } | null = null;

  constructor(private readonly options: ClusterClaimsOptions) {}

  /** Asks the leader for all claims, or those of one name. Throws `no_leader`, and the errors of the call. */
  async list(name: string, call: CallOptions): Promise<Claims> {
    const { leader, directory, self, runtime, shutdown } = this.options;
    const address = leader();
    if (address === null && directory.goLeader === null) {
      throw new HedgerowError("no_leader", "claims: no leader is known");
    }
    if (address === self) return this.#serveList(name, call);
    using operation = new Operation(runtime.clock, "claims", call, DEFAULT_TIMEOUT_MS, shutdown);
    const { reply } = await askLeader(this.options, operation, listClaims, () => ({ name }));
    return reply.claims ?? {};
  }

  /** Needs no leader. */
  async revokeLock(name: string, options: RevokeLockOptions): Promise<Revoked> {
    const { revokeLock } = await import("../locks/revoke-lock.ts");
    const { holder, freeInMs } = await revokeLock(this.options, name, options);
    this.#locks = null;
    return { holder: lockClaimant(holder), freeIn: durationFromMs(freeInMs) };
  }

  async revokePermit(
    semaphore: string,
    owner: string,
    call: CallOptions,
    permitId?: string,
  ): Promise<Revoked> {
    const { runtime, shutdown } = this.options;
    using operation = new Operation(runtime.clock, "revoke", call, DEFAULT_TIMEOUT_MS, shutdown);
    const request = () => ({ semaphore, owner, permitId });
    // A repeated request could hit the owner's next permit.
    const asked = askLeader(this.options, operation, forwardRevokePermit, request, { repeats: 0 });
    const { reply } = await asked;
    const { holder, freeIn } = reply.revoked ?? {};
    return { holder, freeIn };
  }

  async #serveRevoke(semaphore: string, owner: string, permitId?: string): Promise<Revoked> {
    const holder = await this.options.semaphoreServer.revoke(semaphore, owner, permitId);
    const leftMs = (holder.expiresAt ?? 0) - this.options.runtime.clock.now();
    const freeIn = durationFromMs(Math.max(0, Math.ceil(leftMs)));
    return { holder: this.#permitClaimant(holder), freeIn };
  }

  /** Throws `not_leader`, and the store's errors. */
  async #serveList(only: string, call: CallOptions): Promise<Claims> {
    const { runtime, lease, semaphoreServer } = this.options;
    using operation = new Operation(runtime.clock, "claims", call, DEFAULT_TIMEOUT_MS);
    const rows = await operation.race(only === "" ? this.#readLocks() : this.#readLock(only));
    if (lease.heldLease() === null) {
      throw new HedgerowError("not_leader", "claims: this node does not lead");
    }
    const isListed = (name: string) => only === "" || name === only;
    const locks = this.#lockStatuses(rows, isListed);
    const states = [...semaphoreServer.semaphores].filter(([name]) => isListed(name));
    const semaphores = states.map(([name, state]): Status => ({
      name,
      limit: state.limit ?? 0,
      holders: state.holders(MAX_CLAIMANTS).map((holder) => this.#permitClaimant(holder)),
      held: state.taken,
      waiters: state.waiters(MAX_CLAIMANTS).map(({ permit, since }) => ({
        owner: permit.owner,
        node: permit.holder,
        waited: this.#since(since),
      })),
      waiting: state.waiting,
    }));
    return {
      leaseLeft: durationFromMs(Math.floor(lease.heldForMs)),
      locks: withMostWaiters(locks),
      semaphores: withMostWaiters(semaphores),
      leftOut: Math.max(rows.length < MAX_READ ? 0 : 1, leftOut(locks) + leftOut(semaphores)),
    };
  }

  async #readLock(name: string): Promise<ListedLock[]> {
    const rowName = fenceRowName(name);
    const row = isUsersRow(rowName) ? await this.options.store.read(rowName) : null;
    return row === null ? [] : [{ name: rowName, row }];
  }

  /** Concurrent callers share one read. The read has its own deadline. */
  #readLocks(): Promise<ListedLock[]> {
    const { clock } = this.options.runtime;
    const startedAt = clock.now();
    if (this.#locks !== null && startedAt < this.#locks.until) return this.#locks.rows;
    const rows = this.#listHeld();
    const read = { rows, until: Infinity };
    this.#locks = read;
    const serveFor = (ms: number) => {
      read.until = clock.now() + Math.max(LIST_INTERVAL_MS, ms);
    };
    rows.then(
      () => serveFor((clock.now() - startedAt) / READ_SHARE),
      () => serveFor(0),
    );
    return rows;
  }

  /** The first held locks by name, and those with the most waiters. */
  async #listHeld(): Promise<ListedLock[]> {
    const { store, queues } = this.options;
    const rows = await store.listHeld(MAX_READ);
    if (rows.length < MAX_READ) return rows;
    const listed = new Set(rows.map(({ name }) => name));
    const wanted = [...queues.queues]
      .toSorted(([, a], [, b]) => b.callers - a.callers)
      .slice(0, MAX_LISTED)
      .map(([name]) => fenceRowName(name))
      .filter((name) => !listed.has(name));
    const others = await Promise.all(
      wanted.map(async (name) => ({ name, row: await store.read(name) })),
    );
    return [...rows, ...others.flatMap(({ name, row }) => (row === null ? [] : [{ name, row }]))];
  }

  #lockStatuses(rows: readonly ListedLock[], isListed: (name: string) => boolean): Status[] {
    const { queues } = this.options.queues;
    const wallMicros = this.options.runtime.clock.wallMicros();
    const held = new Map(
      rows
        .filter(({ row }) => leaseLeftMs(row, wallMicros) !== 0)
        .map(({ name, row }) => [nameOfRow(name), row] as const),
    );
    return [...new Set([...held.keys(), ...queues.keys()])].filter(isListed).map((name) => {
      const row = held.get(name);
      const queue = queues.get(name);
      const waiters = queue?.first(MAX_CLAIMANTS) ?? [];
      return {
        name,
        limit: 1,
        ...(row !== undefined && heldStatus(row, wallMicros)),
        waiters: waiters.map(({ member, since }) => ({ node: member, waited: this.#since(since) })),
        waiting: queue?.callers ?? 0,
      };
    });
  }

  #permitClaimant({ permit, since, isRevoked }: PermitHolder): Claimant {
    const { clock } = this.options.runtime;
    const wallMs = since === null ? null : clock.wallMicros() / 1e3 - (clock.now() - since);
    const time = wallMs === null ? undefined : timestampFromMs(Math.floor(wallMs));
    const { owner, holder: node } = permit;
    return { owner, node, since: time, revoked: isRevoked, permitId: permitIdOf(permit) };
  }

  #since(since: number) {
    return durationFromMs(Math.max(0, Math.floor(this.options.runtime.clock.now() - since)));
  }
}

/**
 * Status of a held lock. Shows the holder's token, never that of a revoked row: a release with that token would free
 * the lock too early.
 */
function heldStatus(row: LockRow, wallMicros: number) {
  const holder = holderOf(row);
  const leftMs = leaseLeftMs(row, wallMicros);
  const leaseLeft = leftMs === null ? undefined : durationFromMs(leftMs);
  return { holders: [lockClaimant(holder)], held: 1, token: String(holder.token), leaseLeft };
}

function lockClaimant({ node, label, token, isRevoked }: LockHolder): Claimant {
  return { node, label, since: timestampFromMs(Math.floor(token / 1e3)), revoked: isRevoked };
}

function withMostWaiters(statuses: readonly Status[]): Status[] {
  return statuses.toSorted((a, b) => b.waiting - a.waiting).slice(0, MAX_LISTED);
}

function leftOut({ length }: readonly Status[]): number {
  return Math.max(0, length - MAX_LISTED);
}
