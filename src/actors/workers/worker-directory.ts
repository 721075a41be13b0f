import type { MemberInfo } from "../../api/members.ts";
import { ConditionVariable } from "../../concurrency/condition-variable.ts";
import {
  type SyncWorkersRequest,
  type SyncWorkersResponse,
  WorkerService,
} from "../../gen/hedgerow/v1/workers_pb.ts";
import { isUnknownMethod } from "../../rpc/errors.ts";
import { type PeerRoute, type Peers, serve } from "../../rpc/port.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { PrefixWorkers } from "./prefix-workers.ts";
import { StepLeaseRenewal, type StepLeaseServer } from "./step-leases.ts";
import type { OwnGroup, WorkerGroup } from "./worker-group.ts";
import { WorkerIndex } from "./worker-index.ts";
import { type NumberedGroups, OwnWorkerList, readWorkerList } from "./worker-lists.ts";
import type { WorkerTiming } from "./worker-timing.ts";

const { syncWorkers } = WorkerService.method;

/** Milliseconds between two publications of this node's list, so many workers that attach together cost few. */
const PUBLISH_EVERY_MS = 20;

interface ListVersion {
  readonly incarnation: number;
  readonly revision: number;
}

/** Another node with `--workers` that responds. */
export interface ReachedNode {
  /** When this node sent the newest request that has had a response. */
  readonly askedAt: number;
  /** Aborts when it has been silent for too long, or another process has replaced it. */
  readonly lost: AbortSignal;
}

interface Listing extends ReachedNode {
  askedAt: number;
  /** Of the response to that request. */
  stepLeases: StepLeaseRenewal | null;
  version: ListVersion;
  groups: NumberedGroups;
  readonly lose: () => void;
}

/** What this node knows of a member that it does not reach. "no-flag": it runs without `--workers`. */
interface Absence {
  readonly cause: "no-flag" | "silent" | "lost";
  readonly since: number;
  readonly incarnation: number | undefined;
}

interface WorkerDirectoryOptions {
  readonly clock: Clock;
  readonly peers: Peers;
  readonly self: string;
  readonly incarnation: number;
  readonly leaseMs: number;
  readonly timing: WorkerTiming;
  readonly stepLeases: Pick<StepLeaseServer, "renew">;
  readonly members: () => readonly MemberInfo[];
  readonly ownGroups: () => readonly OwnGroup[];
  /** Called when the node at this address may no longer wait for the steps that it has sent here. */
  readonly onOwnerLost: (address: string) => void;
}

/**
 * The workers that take steps now, on this node and on all that it reaches. Each node reads the others' lists, which are
 * sent only after a change. A list is a hint: the home decides.
 */
export class WorkerDirectory {
  readonly route: PeerRoute = serve(syncWorkers, async (request) => this.#respond(request));
  /** Wakes at each change of a list. */
  readonly changed: ConditionVariable;
  readonly #listings = new Map<string, Listing>();
  readonly #absences = new Map<string, Absence>();
  /** The requests in flight that `refresh` has sent, by node. `isOutdated`: another must follow. */
  readonly #refreshes = new Map<string, { readonly done: Promise<void>; isOutdated: boolean }>();
  readonly #observers = new Set<() => void>();
  readonly #index = new WorkerIndex();
  readonly #own: OwnWorkerList;
  #publishedAt = -Infinity;
  #publication: Timer | null = null;
  #tick: Timer | null;
  #tickedAt = Infinity;
  #resumedAt = -Infinity;

  constructor(private readonly options: WorkerDirectoryOptions) {
    this.changed = new ConditionVariable(options.clock);
    this.#own = new OwnWorkerList(options.self);
    this.#tick = options.clock.schedule(0, () => this.#onTick());
  }

  get groups(): readonly WorkerGroup[] {
    return this.#index.groups;
  }

  /** The number of all workers. */
  get count(): number {
    return this.#index.count;
  }

  /** The prefixes that have workers. */
  get prefixes(): readonly string[] {
    return this.#index.prefixes;
  }

  /** The members that may run with `--workers`, and have not responded to this node for some seconds. */
  get unreachedHomes(): string[] {
    const before = this.options.clock.now() - this.#silenceMs;
    // A request to a node that has left may fail much later.
    const members = new Set(this.options.members().map(({ address }) => address));
    const absent = [...this.#absences].filter(([at]) => members.has(at));
    return absent.flatMap(([at, { cause, since }]) =>
      cause !== "no-flag" && since <= before ? at : [],
    );
  }

  /** End of this node's last pause that was long enough to put it out of the other nodes' reach. */
  get resumedAt(): number {
    // After a pause the queued requests run before the tick.
    const now = this.options.clock.now();
    return now - this.#tickedAt >= this.#silenceMs ? now : this.#resumedAt;
  }

  groupsOf(prefix: string): readonly WorkerGroup[] {
    return this.workersOf(prefix).groups;
  }

  workersOf(prefix: string): PrefixWorkers {
    return this.#index.workersOf(prefix);
  }

  /** Returns undefined if the node at this address is out of reach, or runs without `--workers`. */
  reached(address: string): ReachedNode | undefined {
    return this.#listings.get(address);
  }

  /** Whether another node has missed the response to a read of its list, though it may still count as in reach. */
  isSilent(address: string): boolean {
    const { self, clock, timing } = this.options;
    const askedAt = this.#listings.get(address)?.askedAt ?? -Infinity;
    return address !== self && clock.now() - askedAt > 2 * timing.syncEveryMs;
  }

  /** Milliseconds that the lease of another node's step has left; 0 if its owner is out of reach, or no longer awaits it. */
  stepLeaseMs(owner: string, run: string): number {
    const endsAt = this.#listings.get(owner)?.stepLeases?.endOf(run) ?? -Infinity;
    return Math.max(0, endsAt - this.options.clock.now());
  }

  /** Calls `observer` after each change of a list, until the caller calls the returned function. */
  observe(observer: () => void): () => void {
    this.#observers.add(observer);
    return () => void this.#observers.delete(observer);
  }

  /** Call it when one of this node's workers may have begun or ceased to take steps. */
  publishSoon(): void {
    const { clock } = this.options;
    if (this.#publication !== null || this.#tick === null) return;
    const inMs = Math.max(0, this.#publishedAt + PUBLISH_EVERY_MS - clock.now());
    this.#publication = clock.schedule(inMs, () => this.#publish());
  }

  /** Reads the list of a node at once, as when it has joined. Resolves when a request to that node has ended. */
  refresh(address: string): Promise<void> {
    if (this.#tick === null || address === this.options.self) return Promise.resolve();
    const inFlight = this.#refreshes.get(address);
    if (inFlight !== undefined) {
      inFlight.isOutdated = true;
      return inFlight.done;
    }
    const done = this.#sync(address).then(() => {
      const isOutdated = this.#refreshes.get(address)?.isOutdated;
      this.#refreshes.delete(address);
      if (isOutdated) void this.refresh(address);
    });
    this.#refreshes.set(address, { done, isOutdated: false });
    return done;
  }

  stop(): void {
    this.#tick?.cancel();
    this.#publication?.cancel();
    this.#tick = null;
  }

  get #silenceMs(): number {
    return this.options.timing.silenceMs;
  }

  get #version(): ListVersion {
    return { incarnation: this.options.incarnation, revision: this.#own.revision };
  }

  #onTick(): void {
    const { clock, self, timing, members } = this.options;
    this.#tick = clock.schedule(timing.syncEveryMs, () => this.#onTick());
    const now = clock.now();
    this.#resumedAt = this.resumedAt;
    this.#tickedAt = now;
    for (const [address, { askedAt }] of this.#listings)
      if (now - askedAt >= this.#silenceMs) this.#lose(address);
    if (this.#index.expire(now)) this.#notify();
    this.#publish();

    const incarnations = new Map(members().map((each) => [each.address, each.incarnation]));
    for (const [address, { cause, incarnation }] of this.#absences) {
      const isReplaced = cause === "no-flag" && incarnation !== incarnations.get(address);
      if (isReplaced || !incarnations.has(address)) this.#absences.delete(address);
    }
    for (const address of new Set([...incarnations.keys(), ...this.#listings.keys()])) {
      if (address === self || this.#absences.get(address)?.cause === "no-flag") continue;
      void this.#sync(address, incarnations.get(address));
    }
  }

  #publish(): void {
    const { clock, ownGroups } = this.options;
    this.#publication?.cancel();
    this.#publication = null;
    const before = this.#own.groups;
    if (!this.#own.update(ownGroups())) return;
    this.#publishedAt = clock.now();
    this.#replace(before, this.#own.groups);
    for (const address of this.#listings.keys()) void this.refresh(address);
  }

  #respond({ node, own, known, keepsHandlers }: SyncWorkersRequest) {
    const listed = this.#listings.get(node)?.version;
    if (own !== undefined && (listed === undefined || isNewer(own, listed)))
      void this.refresh(node);
    const version = this.#version;
    const isKnown = known !== undefined && !isNewer(version, known);
    const kept = keepsHandlers && known?.incarnation === version.incarnation ? known.revision : 0;
    return {
      version,
      groups: isKnown ? [] : this.#own.listedAfter(kept),
      hasLostCaller: this.#absences.get(node)?.cause === "lost",
      stepLeases: this.options.stepLeases.renew(node),
    };
  }

  /** `incarnation` is that of the member at the address, if the caller knows it. Never rejects. */
  async #sync(address: string, incarnation?: number): Promise<void> {
    const { clock, peers, self: node } = this.options;
    const askedAt = clock.now();
    const asked = this.#listings.get(address);
    const request = {
      node,
      own: this.#version,
      ...(asked && { known: asked.version, keepsHandlers: true }),
    };
    try {
      const options = { timeoutMs: this.#silenceMs };
      const response = await peers.unary(address, syncWorkers, request, options);
      // After a loss in between, the response may lack the list that this node has forgotten.
      if (asked?.lost.aborted !== true) this.#apply(address, askedAt, response);
    } catch (error) {
      const cause = isUnknownMethod(error) ? "no-flag" : "silent";
      if (this.#listings.has(address) || (cause === "silent" && this.#absences.has(address)))
        return;
      this.#absences.set(address, { cause, since: askedAt, incarnation });
    }
  }

  #apply(address: string, askedAt: number, response: SyncWorkersResponse): void {
    const { version = { incarnation: 0, revision: 0 }, groups, hasLostCaller } = response;
    if (hasLostCaller) this.options.onOwnerLost(address);
    const before = this.#listings.get(address)?.version;
    if (before !== undefined && version.incarnation < before.incarnation) return;
    if (before !== undefined && version.incarnation > before.incarnation) this.#lose(address);
    const listing = this.#listings.get(address) ?? newListing();
    this.#listings.set(address, listing);
    this.#absences.delete(address);
    if (askedAt >= listing.askedAt) {
      listing.askedAt = askedAt;
      listing.stepLeases = new StepLeaseRenewal(response.stepLeases, askedAt, this.options.timing);
    }
    if (!isNewer(version, listing.version)) return;
    listing.version = { incarnation: version.incarnation, revision: version.revision };
    const known = listing.groups;
    listing.groups = readWorkerList(address, groups, known);
    this.#replace(known.values(), listing.groups.values());
  }

  #lose(address: string): void {
    const listing = this.#listings.get(address);
    if (listing === undefined) return;
    this.#listings.delete(address);
    this.#absences.set(address, { cause: "lost", since: listing.askedAt, incarnation: undefined });
    listing.lose();
    this.options.onOwnerLost(address);
    this.#replace(listing.groups.values(), []);
  }

  #replace(before: Iterable<WorkerGroup>, after: Iterable<WorkerGroup>): void {
    const { clock, leaseMs } = this.options;
    this.#index.replace(before, after, clock.now() + leaseMs);
    this.#notify();
  }

  #notify(): void {
    this.changed.wakeAll();
    for (const observer of this.#observers) observer();
  }
}

function newListing(): Listing {
  const end = new AbortController();
  return {
    askedAt: -Infinity,
    stepLeases: null,
    version: { incarnation: -1, revision: 0 },
    groups: new Map(),
    lost: end.signal,
    lose: () => end.abort(),
  };
}

function isNewer(version: ListVersion, than: ListVersion): boolean {
  if (version.incarnation !== than.incarnation) return version.incarnation > than.incarnation;
  return version.revision > than.revision;
}
