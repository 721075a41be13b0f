import type { MessageInitShape } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { HedgerowError } from "../../errors.ts";
import { ClaimService } from "../../gen/hedgerow/v1/claims_pb.ts";
import type { ClaimsResponseSchema, ClaimStatusSchema } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Lease } from "../../lease/lease.ts";
import type { LockQueueServer } from "../../lock/lock-queue-server.ts";
import { fenceRowName, nameOfRow } from "../../lease/row-name.ts";
import { leaseTiming } from "../../lease/timing.ts";
import {
  type Address,
  type PeerRoute,
  type Peers,
  serve,
  type ServedCall,
} from "../../rpc/port.ts";
import { Operation } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { SemaphoreServer } from "../../semaphore/leader/semaphore-server.ts";
import { DEFAULT_TIMEOUT_MS } from "../../store/calls.ts";
import type { ListedLock, LockStore } from "../../store/ports.ts";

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
type Call = Pick<ServedCall, "timeoutMs" | "signal">;

export interface ClaimListOptions {
  readonly clock: Clock;
  readonly peers: Peers;
  readonly store: Pick<LockStore, "listHeld" | "read">;
  readonly lease: Pick<Lease, "heldLease" | "heldForMs">;
  readonly queues: Pick<LockQueueServer, "queues">;
  readonly semaphoreServer: Pick<SemaphoreServer, "semaphores">;
  /** Address of the known leader; null if no leader is known. */
  readonly leader: () => Address | null;
  readonly self: Address;
}

/**
 * Lists all locks and semaphores of the cluster. The store knows the holders of locks. The leader's memory has the
 * waiters and all semaphores.
 */
export class ClaimList {
  /** Handlers for requests from other nodes. */
  readonly routes: readonly PeerRoute[] = [
    serve(ClaimService.method.listClaims, async (_, call) => ({ claims: await this.serve(call) })),
  ];
  /** The last read, and the time until which its rows are used. */
  #locks: { readonly rows: Promise<ListedLock[]>; until: number } | null = null;

  constructor(private readonly options: ClaimListOptions) {}

  /** Asks the leader. Throws `no_leader`, the errors of the call, and `not_supported` for a leader of the first release. */
  async list(call: Call): Promise<Claims> {
    const { leader, self, peers } = this.options;
    const address = leader();
    if (address === null) throw new HedgerowError("no_leader", "claims: no leader is known");
    if (address === self) return this.serve(call);
    const { claims = {} } = await peers.unary(address, ClaimService.method.listClaims, {}, call);
    return claims;
  }

  /** Throws `not_leader`, and the store's errors. */
  async serve(call: Call): Promise<Claims> {
    const { clock, lease, semaphoreServer } = this.options;
    using operation = new Operation(clock, "claims", call, DEFAULT_TIMEOUT_MS);
    const rows = await operation.race(this.#readLocks());
    if (lease.heldLease() === null) {
      throw new HedgerowError("not_leader", "claims: this node does not lead");
    }
    const locks = this.#lockStatuses(rows);
    const semaphores = [...semaphoreServer.semaphores].map(([name, state]): Status => ({
      name,
      limit: state.limit ?? 0,
      holders: state.holders(MAX_CLAIMANTS).map(({ owner, holder: node }) => ({ owner, node })),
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
      locks: mostWanted(locks),
      semaphores: mostWanted(semaphores),
      leftOut: Math.max(rows.length < MAX_READ ? 0 : 1, leftOut(locks) + leftOut(semaphores)),
    };
  }

  /** Concurrent callers share one read. The read has its own deadline. */
  #readLocks(): Promise<ListedLock[]> {
    const { clock } = this.options;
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
      .toSorted(([, a], [, b]) => b.length - a.length)
      .slice(0, MAX_LISTED)
      .map(([name]) => fenceRowName(name))
      .filter((name) => !listed.has(name));
    const others = await Promise.all(
      wanted.map(async (name) => ({ name, row: await store.read(name) })),
    );
    return [...rows, ...others.flatMap(({ name, row }) => (row === null ? [] : [{ name, row }]))];
  }

  #lockStatuses(rows: readonly ListedLock[]): Status[] {
    const { queues } = this.options.queues;
    const held = new Map(
      rows
        .filter(({ row }) => leftMs(row) !== 0)
        .map(({ name, row }) => [nameOfRow(name), row] as const),
    );
    return [...new Set([...held.keys(), ...queues.keys()])].map((name) => {
      const row = held.get(name);
      const queue = queues.get(name);
      const waiters = queue?.first(MAX_CLAIMANTS) ?? [];
      return {
        name,
        limit: 1,
        ...(row !== undefined && {
          holders: [{ node: row.writer }],
          held: 1,
          token: String(row.token),
          leaseLeft: leaseLeft(row),
        }),
        waiters: waiters.map(({ member, since }) => ({ node: member, waited: this.#since(since) })),
        waiting: queue?.length ?? 0,
      };
    });
  }

  #since(since: number) {
    return durationFromMs(Math.max(0, Math.floor(this.options.clock.now() - since)));
  }
}

/** Milliseconds until another node may take the lock; null if the row does not tell. */
function leftMs({ ageMs, leaseMs }: ListedLock["row"]): number | null {
  if (ageMs === Infinity) return 0;
  if (ageMs === null || leaseMs === null) return null;
  return Math.max(0, Math.floor(leaseTiming(leaseMs).takeOverAgeMs - ageMs));
}

function leaseLeft(row: ListedLock["row"]) {
  const ms = leftMs(row);
  return ms === null ? undefined : durationFromMs(ms);
}

function mostWanted(statuses: readonly Status[]): Status[] {
  return statuses.toSorted((a, b) => b.waiting - a.waiting).slice(0, MAX_LISTED);
}

function leftOut({ length }: readonly Status[]): number {
  return Math.max(0, length - MAX_LISTED);
}
