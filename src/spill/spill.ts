import { HedgerowError, usageError } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import { RateLimitedWarner } from "../observe/rate-limited-warner.ts";
import type { PeerRoute } from "../rpc/port.ts";
import { isAddress } from "../runtime/hosts.ts";
import { RecentMap } from "../runtime/recent-map.ts";
import type { ScratchFiles } from "../runtime/scratch.ts";
import type { Clock } from "../runtime/runtime.ts";
import { checkName } from "../limits.ts";
import type { SpillLimits, SpillStore } from "../api/spill.ts";
import { Budget } from "./budget.ts";
import { BufferPool } from "./buffer-pool.ts";
import { endedStoreError, type Ending, FIX_AFTER, stoppedError } from "./errors.ts";
import { HANDLE_PREFIX, isHandle, refuseHandle } from "../api/checks/spill-handle.ts";
import { completeLimits, type Compression, otherLimit } from "./limits.ts";
import { Overdraft } from "./overdraft.ts";
import { Relocations } from "./relocations.ts";
import { Departure } from "./remote/departure.ts";
import { SegmentServer } from "./remote/segment-server.ts";
import { RemoteLeases } from "./remote/remote-leases.ts";
import type { SpillPeers } from "./remote/wire.ts";
import { LocalSpillStore, type StoreOptions } from "./local-spill-store.ts";

const WHAT = "name of the spill store";
/** Maximum closed stores to remember, which explain the error for a missing one. */
const MAX_CLOSED = 1_000;
/** Maximum characters of a damaged handle in its error. */
const MAX_SHOWN = 200;

interface ClosedStore {
  readonly name: string;
  readonly how: Ending;
  readonly at: number;
}

export interface SpillOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Limits of this node in bytes, for its own stores and for other nodes' segments. */
  readonly memoryBytes: number;
  readonly diskBytes: number;
  /** null: no disk. */
  readonly files: ScratchFiles | null;
  /** Returns the id in a new store's handle, which names this node. Default: a number. */
  readonly newId?: (() => string) | undefined;
  /** The other nodes. Absent: none. */
  readonly cluster?: SpillPeers | undefined;
  /** Compression of segments for other nodes. Default none. */
  readonly compression?: Compression | undefined;
  /** Whether this node keeps no segments of other nodes. Default false. */
  readonly passive?: boolean | undefined;
}

/**
 * The spill stores of a node, by name and by handle.
 *
 * Each `LocalSpillStore` has its own limits within the node's budgets of memory and disk, and all share one
 * `BufferPool`. `RemoteLeases` keeps this node's segments alive on other nodes. The `SegmentServer` is its counterpart:
 * it stores the segments of other nodes, within the same budgets. When the node stops, its `Departure` asks the
 * `Relocations` of those nodes to move them.
 */
export class Spill {
  readonly memory: Budget;
  readonly disk: Budget;
  /** Stores segments for other nodes. */
  readonly host: SegmentServer;
  /** Serves the hosts of this node's segments. */
  readonly routes: readonly PeerRoute[];
  /** Options that all stores share. */
  readonly #shared: Omit<StoreOptions, "name" | "handle" | "limits" | "onEnded">;
  readonly #stores = new Map<string, LocalSpillStore>();
  readonly #byHandle = new Map<string, LocalSpillStore>();
  readonly #closed = new RecentMap<string, ClosedStore>(MAX_CLOSED);
  readonly #closedHandles = new RecentMap<string, ClosedStore>(MAX_CLOSED);
  #created = 0;
  #isLeaving = false;
  /** null unless other nodes had segments here when the node began to stop. */
  #departure: Departure | null = null;
  #stopped = false;

  constructor(private readonly options: SpillOptions) {
    this.memory = new Budget(options.memoryBytes);
    this.disk = new Budget(options.diskBytes);
    const { clock, logger, files, cluster, compression = "none" } = options;
    this.#shared = {
      clock,
      files,
      memory: this.memory,
      disk: this.disk,
      buffers: new BufferPool(clock, this.memory),
      overdraft: new Overdraft(),
      warner: new RateLimitedWarner(clock, logger),
      leases: cluster ? new RemoteLeases({ clock, logger, compression, ...cluster }) : null,
    };
    const noCapacity = options.passive === true && { memory: new Budget(0), disk: new Budget(0) };
    this.host = new SegmentServer({
      ...this.#shared,
      ...noCapacity,
      logger,
      cluster: cluster ?? null,
    });
    const relocators = () => [...this.#stores.values()].map(({ relocator }) => relocator);
    this.routes = [new Relocations({ clock, logger, relocators }).route];
  }

  /** Number of stores. */
  get size(): number {
    return this.#stores.size;
  }

  /**
   * Returns the store of this name, and creates it if necessary. Throws `other_limit` if it exists with limits other
   * than the given ones, `invalid_argument`, `stopped`.
   */
  store(name: string, limits: SpillLimits = {}): LocalSpillStore {
    if (this.#stopped) throw stoppedError();
    const known = this.#stores.get(name);
    if (known !== undefined) {
      checkSame(known, limits);
      return known;
    }
    refuseHandle(name, "give it to findSpill");
    checkName(name, WHAT);
    const handle = `${HANDLE_PREFIX}${this.options.newId?.() ?? ++this.#created}`;
    const store = new LocalSpillStore({
      ...this.#shared,
      name,
      handle,
      limits: completeLimits(limits, this.options),
      onEnded: (how) => {
        this.#stores.delete(name);
        this.#byHandle.delete(handle);
        const closed = { name, how, at: this.options.clock.now() };
        this.#closed.set(name, closed);
        this.#closedHandles.set(handle, closed);
      },
    });
    this.#stores.set(name, store);
    this.#byHandle.set(handle, store);
    return store;
  }

  /**
   * Returns the store of this name or handle. Throws `not_found` if it does not exist on this node, `invalid_argument` for
   * an invalid name, `stopped`.
   */
  find(nameOrHandle: string): LocalSpillStore {
    if (this.#stopped) throw stoppedError();
    const store = this.#byHandle.get(nameOrHandle) ?? this.#stores.get(nameOrHandle);
    if (store !== undefined) return store;
    if (this.#isDamagedHandle(nameOrHandle)) {
      const problem = `the handle ${JSON.stringify(nameOrHandle.slice(0, MAX_SHOWN))} is damaged`;
      throw usageError(`${problem}: pass the store's handle unchanged, without spaces or newlines`);
    }
    throw isHandle(nameOrHandle)
      ? this.#unknownHandleError(nameOrHandle)
      : this.#unknownNameError(nameOrHandle);
  }

  /** In a cluster each handle ends with an address. */
  #isDamagedHandle(text: string): boolean {
    if (this.options.cluster === undefined || !text.includes(HANDLE_PREFIX)) return false;
    return !isHandle(text) || !isAddress(text.slice(text.indexOf("@") + 1));
  }

  #unknownNameError(name: string): HedgerowError {
    checkName(name, WHAT);
    const closed = this.#closed.get(name);
    const detail = closed
      ? `it ${this.#endOf(closed)}: ${FIX_AFTER[closed.how]}`
      : "use the node that created it, or its handle";
    return new HedgerowError("not_found", `no spill store ${name} on this node: ${detail}`);
  }

  #unknownHandleError(handle: string): HedgerowError {
    const closed = this.#closedHandles.get(handle);
    if (closed !== undefined) return endedStoreError(closed.name, closed.how, this.#endOf(closed));
    const self = this.options.cluster?.self;
    const message =
      self === undefined || handle.endsWith(`@${self}`)
        ? "the spill store of this handle was closed, has expired, or has ended with its node: open a new one"
        : "this handle names no spill store of this node: use it at the store's node, or through a client";
    return new HedgerowError("not_found", message);
  }

  /** Such as "was closed 3 s ago". */
  #endOf({ how, at }: ClosedStore): string {
    return `${how} ${Math.round((this.options.clock.now() - at) / 1e3)} s ago`;
  }

  /** Returns all stores, sorted by name. Throws `stopped`. */
  all(): SpillStore[] {
    if (this.#stopped) throw stoppedError();
    return [...this.#stores.values()].sort((one, other) => (one.name < other.name ? -1 : 1));
  }

  /** Publishes this node's capacity to the members from now on. */
  start(): void {
    this.host.capacity.start();
  }

  /** Handles another node's capacity, as received from the members. */
  receiveCapacity(address: string, body: Uint8Array, stamp: number): void {
    this.#shared.leases?.capacities.receiveNotice(address, body, stamp);
  }

  /**
   * Called when a process has joined at the address. Frees its predecessor's segments here, and renews the leases of
   * this node's segments there.
   */
  memberJoined(address: string): void {
    this.host.memberJoined(address);
    this.#shared.leases?.memberJoined(address);
  }

  /**
   * Called when the process at the address has ended or was replaced, by the member list. The stores check whether
   * their segments there are lost.
   */
  addressVacated(address: string): void {
    this.#shared.leases?.addressVacated(address);
  }

  /** Called when the node begins to stop. Takes no more segments of other nodes, and has theirs moved away. Idempotent. */
  leave(): void {
    if (this.#isLeaving) return;
    this.#isLeaving = true;
    this.host.leave();
    const { clock, logger, cluster } = this.options;
    if (cluster === undefined || this.host.stores === 0) return;
    this.#departure = new Departure({
      ...cluster,
      clock,
      logger,
      owners: () => this.host.owners(),
    });
  }

  /** Resolves when the moves that `leave` has asked for have ended, or their time is over. null if there are none. */
  finishLeaving(): Promise<void> | null {
    return this.#departure?.finish() ?? null;
  }

  /** Throws `unavailable` after `leave`, so a client creates its store at another node. */
  checkStaying(): void {
    if (!this.#isLeaving) return;
    const problem = "the node is stopping, and a new spill store would end with it";
    throw new HedgerowError("unavailable", `${problem}: create the store at another node`);
  }

  /** Frees all stores, and all segments of other nodes. Idempotent. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all([...this.#stores.values()].map((store) => store.stop()));
    await this.#shared.leases?.stop();
    this.host.stop();
    this.#shared.buffers.stop();
  }
}

function checkSame({ name, limits }: LocalSpillStore, given: SpillLimits): void {
  const other = otherLimit(limits, given);
  if (other === null) return;
  throw new HedgerowError(
    "other_limit",
    `spill store ${name} exists with ${other} ${limits[other]}, not ${given[other]}: close it first or omit ${other}`,
  );
}
