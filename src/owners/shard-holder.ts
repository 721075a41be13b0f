import { type HedgerowError, messageOf } from "../errors.ts";
import { DRAIN_MS } from "../messaging/service-bounds.ts";
import { Operation, sleep } from "../runtime/operation.ts";
import type { CallOptions, Timer } from "../runtime/runtime.ts";
import type { ShardRow, ShardToken } from "../store/shard-ports.ts";
import { Announcements } from "./announcements.ts";
import {
  NodeSession,
  type NodeSessionOptions,
  Ownership,
  type SessionRenewal,
} from "./node-session.ts";
import {
  decodeParticipant,
  encodeParticipant,
  type Participant,
  Participants,
  type SeenSession,
} from "./participants.ts";
import type { ShardPlacement } from "./shard-placement.ts";
import { Reachability } from "./reachability.ts";
import { type ClaimEnd, WORK_GRACE_MS, ShardClaim } from "./shard-claim.ts";
import { storeUnavailableError } from "./store-errors.ts";

/** Milliseconds between checks for shards that this node should hold, but does not. */
const CHECK_EVERY_MS = 1_000;
/** Milliseconds until the next check if a take got only some of the requested shards. */
const CHECK_AGAIN_MS = 50;
const ASK_TIMEOUT_MS = 3_000;
/** Milliseconds for which a request for shards waits for their grants, after the work's grace period. */
const CONFIRM_MS = 1_000;
/** Milliseconds for which a stopping node waits until other nodes have taken its shards. */
const HAND_OVER_MS = 2_000;
/** Milliseconds for which a stopping node waits for each of its calls to the store. */
const STOP_CALL_MS = 2_000;
/** Number of nodes that notify all others of a silent session's end. Each node also finds that session by itself. */
const NOTIFIERS = 2;

/** Counts of a node's shards. */
export interface ShardStats {
  readonly held: number;
  readonly gained: number;
  readonly lost: number;
  /** Number of times that the node lost the session that holds its shards. */
  readonly sessionsLost: number;
}

/** The part of a node with `--workers` that decides when the node takes shards, and when it may release them. */
export interface WorkerSessions {
  /** Milliseconds between two renewals of the session. */
  readonly renewEveryMs: number;
  /** Called when claims have ended, before their shards can be released. It may keep a shard by `ShardClaim.grant`. */
  readonly onClaimsEnded: (claims: readonly ShardClaim[]) => void;
  /** Whether this node is the home of a worker. Each renewal writes that into the session. */
  readonly hasWorker: () => boolean;
  /** Called after each renewal with the sessions of the other nodes. */
  readonly onSessions: (others: readonly SeenSession[]) => void;
}

interface ShardHolderOptions extends Omit<
  NodeSessionOptions,
  "renewEveryMs" | "ownership" | "info" | "onRenewed" | "onLost" | "grantsEnded"
> {
  readonly shards: number;
  readonly placement: ShardPlacement;
  readonly self: Omit<Participant, "missing">;
  readonly reached: () => Iterable<string>;
  /**
   * Whether a member is passive. Passive members have no vote on which node is cut off. Default: no member is passive.
   */
  readonly isPassive?: ((address: string) => boolean) | undefined;
  /** Asks a node to release shards, and returns the shards that are free now. */
  readonly ask: (
    address: string,
    shards: readonly ShardToken[],
    options: CallOptions,
  ) => Promise<readonly ShardToken[]>;
  /** Notifies a node of a changed session. `info`: the data of this node's session; empty: another session has ended. */
  readonly notify: (address: string, info: string, options: CallOptions) => Promise<unknown>;
  /** Called after each change of the placement. */
  readonly onPlaced?: () => void;
  readonly onGained?: (claims: readonly ShardClaim[]) => void;
  readonly onLost?: (claims: readonly ShardClaim[]) => void;
}

/**
 * Takes the shards that the placement assigns to this node, holds them, and hands them over when the placement assigns
 * them to another node. Each shard is a lock with at most one holder.
 *
 * `NodeSession` renews the one row that holds all shards of this node, and reads the sessions of the other nodes.
 * `Announcements` adds the changes that these nodes have sent since, and `Participants` turns the result into the nodes
 * of the placement. `Ownership` knows which shards are held, and
 * until when. Each held shard has a `ShardClaim`. `Reachability` decides whether this node must leave its shards to
 * others.
 */
export class ShardHolder {
  readonly #ownership: Ownership;
  readonly #session: NodeSession;
  readonly #participants: Participants;
  readonly #announcements = new Announcements();
  /** This node as of its last renewal; null before the first. */
  #renewedSelf: Participant | null = null;
  /** The last revision of this node that it has announced. */
  #announcedRevision = -1;
  /** Claims by shard, including ended claims whose work still runs. */
  readonly #claims = new Map<number, ShardClaim>();
  /** Shards that other nodes have released for this one. */
  #offered: ShardToken[] = [];
  /** Releases for other nodes that wait for their transaction. */
  #releases: { readonly shards: readonly ShardToken[]; readonly done: () => void }[] = [];
  /** The open requests for shards, by the asked node. `isOutdated`: this node now wants a further shard of that node. */
  readonly #asked = new Map<string, { readonly shards: Set<number>; isOutdated: boolean }>();
  readonly #reachability: Reachability;
  #self: Omit<Participant, "missing">;
  #workers: WorkerSessions | null = null;
  /** Whether more nodes fail to reach this node than it reaches. This node then leaves its shards to the others. */
  #isCutOff = false;
  /**
   * Whether an earlier node at this address still has a session whose shards it granted to attached processes, or
   * whose steps ran in workers; null before the first renewal.
   */
  #followsGranter: boolean | null = null;
  readonly #moved = { gained: 0, lost: 0 };
  #addresses: readonly string[] = [];
  #change = Promise.withResolvers<void>();
  #checkAt = 0;
  /** Earliest time for the next attempt after a failure. */
  #retryAt = 0;
  #timer: Timer | null = null;
  #working: Promise<void> | null = null;
  #isDue = false;
  #stopping = false;
  #stopped = false;

  constructor(private readonly options: ShardHolderOptions) {
    const { runtime, logger, store, timing, self, reached, agree, onFatal } = options;
    this.#self = self;
    this.#ownership = new Ownership(timing);
    this.#reachability = new Reachability(self.address, runtime.clock, timing.leaseMs, reached);
    this.#participants = new Participants(runtime.clock, (participants) => {
      options.placement.update(participants);
      options.onPlaced?.();
      this.#signalChange();
      this.#checkNow();
    });
    this.#session = new NodeSession({
      runtime,
      logger,
      store,
      timing,
      agree,
      onFatal,
      renewEveryMs: () => (this.#workers ?? timing).renewEveryMs,
      ownership: this.#ownership,
      info: () => encodeParticipant(this.#participant),
      onRenewed: (renewal) => this.#onRenewed(renewal),
      onLost: (shards) => {
        this.#endClaims(shards);
        this.#checkNow();
      },
      grantsEnded: () => {
        const open = [...this.#claims.values()].flatMap(({ granted }) => granted ?? []);
        return open.length === 0 ? null : Promise.all(open);
      },
    });
  }

  /** Lets this node own shards under an endpoint; null: hands all shards over. The first call opens the session. */
  async participate(endpoint: string | null): Promise<void> {
    const next = this.#stopping ? null : endpoint;
    const revision = (this.#self.revision ?? 0) + Number(next !== this.#self.endpoint);
    this.#self = { ...this.#self, endpoint: next, revision };
    await this.#session.refresh();
    // After a short time without an endpoint the placement may not have changed, although shards were dropped.
    if (endpoint !== null) this.#checkNow();
  }

  /** Records in the session that attached processes get this node's shards or steps. Call it before `participate`. */
  markAsGranter(): void {
    this.#self = { ...this.#self, grants: true };
  }

  /** Records in the session that this node runs with `--workers`. Call it before `participate`. */
  markAsHome(workers: WorkerSessions): void {
    this.#workers = workers;
  }

  /** Frees all shards at once, for nodes that cannot ask this one for them. Leave the placement first. */
  abandonShards(): void {
    this.#session.replace();
  }

  get stats(): ShardStats {
    const { clock } = this.options.runtime;
    const held = clock.now() < this.#ownership.deadline ? [...this.#ownership.shards].length : 0;
    return { ...this.#moved, held, sessionsLost: this.#session.losses };
  }

  /** This node's claim to a shard; null if it does not hold the shard. */
  claim(shard: number): ShardClaim | null {
    const { clock } = this.options.runtime;
    return this.#ownership.holds(shard, clock.now()) ? (this.#claims.get(shard) ?? null) : null;
  }

  /** All claims that this node holds. */
  claims(): ShardClaim[] {
    return [...this.#ownership.shards].flatMap((shard) => this.claim(shard) ?? []);
  }

  /** This node's claim to a shard. Waits for it if this node should hold the shard; null if it should not. */
  async ownClaim(shard: number, operation: Operation): Promise<ShardClaim | null> {
    for (;;) {
      const changed = this.changed();
      const claim = this.claim(shard);
      if (claim !== null || !this.isOwn(shard)) return claim;
      await operation.race(changed);
    }
  }

  /** See `NodeSession.outageAt`. */
  get outageAt(): number {
    return this.#session.outageAt;
  }

  /** The error for the call `what` while the database keeps this node from holding shards; else null. */
  storeError(what: string, retryDelayMs = 0): HedgerowError | null {
    const { storeProblem } = this.#session;
    if (storeProblem === null) return null;
    const problem = `${this.#self.address} cannot renew its lease on keys in the database (${storeProblem})`;
    return storeUnavailableError(`${what}: ${problem}`, retryDelayMs);
  }

  /** Milliseconds until a claim expires without a renewal; 0 after the end of the claim. */
  heldForMs(claim: ShardClaim): number {
    return this.claim(claim.shard) === claim ? this.sessionHeldForMs : 0;
  }

  /** Milliseconds until all claims expire without a renewal. */
  get sessionHeldForMs(): number {
    return Math.max(0, this.#ownership.deadline - this.options.runtime.clock.now());
  }

  ownerOf(shard: number): Participant | null {
    return this.options.placement.ownerOf(shard);
  }

  /** Whether this node should hold a shard. */
  isOwn(shard: number): boolean {
    const { endpoint, incarnation } = this.#self;
    const owner = this.ownerOf(shard);
    return owner !== null && owner.endpoint === endpoint && owner.incarnation === incarnation;
  }

  /** Resolves at the next change of this node's claims, or of the placement. */
  changed(): Promise<void> {
    return this.#change.promise;
  }

  /** Ends the claim with this token, which the shard's row no longer has. The node then takes the shard again. */
  invalidate(token: ShardToken): void {
    this.replaceTokens([token]);
  }

  /** Ends the claims with these tokens. The node takes their shards again when their grants and work have ended. */
  replaceTokens(tokens: readonly ShardToken[]): void {
    const held = tokens.filter(({ shard, token }) => this.claim(shard)?.token === token);
    if (held.length === 0) return;
    this.#endClaims(held.map(({ shard }) => shard).filter((each) => this.#ownership.drop(each)));
    this.#checkNow();
  }

  /** Handles another node's notice of a changed session. Reads all sessions unless `info` describes that node. */
  onNotice(info: string): void {
    const participant = decodeParticipant(info);
    if (participant === null) return void this.#session.refresh();
    this.#announcements.add(participant, this.options.runtime.clock.now());
    if (!this.#stopped) this.#updateParticipants();
  }

  /** Handles another node's request for shards that it should hold. Returns the shards that are free now. */
  async release(shards: readonly ShardToken[]): Promise<readonly ShardToken[]> {
    const hasOwn = () => shards.some(({ shard }) => this.isOwn(shard));
    if (hasOwn()) await this.#participants.settled();
    if (hasOwn()) {
      // The other node knows a session that this node has not seen yet.
      await this.#session.refresh();
      await this.#participants.settled();
    }
    if (this.#followsGranter === null) await this.#session.refresh();
    const isGiven = (each: ShardToken) => !this.isOwn(each.shard) && this.#mayRelease(each);
    using drains = new DisposableStack();
    if (this.#self.grants) await this.#drain(shards.filter(isGiven), drains);
    const given = shards.filter(isGiven);
    const dropped = given.map(({ shard }) => shard).filter((each) => this.#ownership.drop(each));
    this.#endClaims(dropped, "handed-over");
    // A row has the token of this node's last claim, if that claim is newer than the other node's request.
    const released = (await this.#idleShards(given)).map(({ shard, token }) => ({
      shard,
      token: Math.max(token, this.#claims.get(shard)?.token ?? 0),
    }));
    // A session that has ended frees all of its shards.
    if (released.length === 0 || this.#stopped) return released;
    await new Promise<void>((done) => {
      this.#releases.push({ shards: released, done });
      this.#workNow();
    });
    return released.filter(({ shard }) => this.#isUnused(shard));
  }

  /** Hands all shards over to other nodes, and ends the session. Without the store the session expires instead. */
  async stop(): Promise<void> {
    if (this.#stopping) return;
    this.#stopping = true;
    const isAnnounced = await this.#endsInTime(this.participate(null));
    // No node asks for the shards before it has read the session, so their work must end without a request.
    if (!isAnnounced) this.replaceTokens(this.claims());
    if (this.#addresses.length > 0) await this.#handedOver();
    const isStoreUp = isAnnounced && (await this.#endsInTime(this.#working)); // includes the last releases
    this.#stopped = true;
    this.#timer?.cancel();
    this.#participants.stop();
    const renewed = this.#session.stopRenewals();
    if (isStoreUp) await this.#endsInTime(Promise.all([this.#working, renewed]));
    await this.#session.close(Math.min(STOP_CALL_MS, this.options.timing.leaseMs));
    for (const { done } of this.#releases.splice(0)) done();
  }

  /** Waits for calls to the store that never reject. Returns whether they have ended within STOP_CALL_MS. */
  async #endsInTime(calls: Promise<unknown> | null): Promise<boolean> {
    if (calls === null) return true;
    using wait = new Operation(this.options.runtime.clock, "stop", {}, STOP_CALL_MS);
    return await wait.race(calls).then(
      () => true,
      () => false,
    );
  }

  get #participant(): Participant {
    const endpoint = this.#isCutOff ? null : this.#self.endpoint;
    const hasWorker = this.#workers?.hasWorker();
    return { ...this.#self, endpoint, missing: this.#reachability.missing, hasWorker };
  }

  /** The shards of an earlier node at this address stay until its session ends, if its processes may still hold them. */
  #mayRelease({ shard, token }: ShardToken): boolean {
    return this.#followsGranter === false || token <= (this.#claims.get(shard)?.token ?? -1);
  }

  /** Whether neither this node nor an attached process holds the shard. */
  #isUnused(shard: number): boolean {
    return this.claim(shard) === null && !this.#claims.get(shard)?.granted;
  }

  #onRenewed({ sessions, info: written, sentAt }: SessionRenewal): void {
    const { sessionId } = this.#ownership;
    const others = sessions
      .filter(({ id }) => id !== sessionId)
      .flatMap(({ info, heartbeatId }) => {
        const participant = decodeParticipant(info);
        return participant === null ? [] : { ...participant, heartbeatId };
      });
    this.#announcements.onRead(others, sentAt);
    const { self, isPassive = () => false } = this.options;
    this.#followsGranter = others.some(({ address, grants }) => grants && address === self.address);
    const voters = isPassive(self.address)
      ? []
      : others.filter(({ address }) => !isPassive(address));
    const isCutOff = this.#reachability.update(voters);
    if (isCutOff && !this.#isCutOff) {
      this.options.logger.warn(
        "more nodes fail to reach this one than it reaches: it owns no keys",
      );
      // The other nodes cannot ask this one for its shards.
      this.#session.replace();
    }
    this.#isCutOff = isCutOff;
    this.#renewedSelf = this.#participant;
    this.#updateParticipants();
    this.#schedule();
    const { revision = 0 } = decodeParticipant(written) ?? {};
    if (revision > this.#announcedRevision) this.#notifyOthers(written);
    this.#announcedRevision = revision;
    this.#workers?.onSessions(others);
  }

  #updateParticipants(): void {
    if (this.#renewedSelf === null) return;
    const { others } = this.#announcements;
    this.#addresses = others.map(({ address }) => address);
    const all = [this.#renewedSelf, ...others];
    this.#participants.update(all.filter(({ endpoint }) => endpoint !== null));
  }

  #endClaims(shards: readonly number[], by: ClaimEnd = "lost"): void {
    this.#moved.lost += shards.length;
    const claims = shards.flatMap((shard) => this.#claims.get(shard) ?? []);
    const now = this.options.runtime.clock.now();
    for (const claim of claims) claim.end(now, this.#stopping ? "handed-over" : by);
    if (claims.length === 0) return;
    this.#workers?.onClaimsEnded(claims);
    this.#signalChange();
    this.options.onLost?.(claims);
  }

  /** Lets the handlers of an attached process finish before their signals abort, which would fail their messages. */
  async #drain(shards: readonly ShardToken[], drains: DisposableStack): Promise<void> {
    const claims = shards.flatMap(({ shard }) => this.claim(shard) ?? []);
    for (const claim of claims) drains.use(claim.drain());
    const ends = claims.filter(({ isBusy }) => isBusy).map((claim) => claim.workEnded());
    if (ends.length === 0) return;
    await Promise.race([sleep(this.options.runtime.clock, DRAIN_MS), Promise.all(ends)]);
  }

  /** Waits until one of the shards has no running work. Returns all shards without running work. */
  async #idleShards(shards: readonly ShardToken[]): Promise<ShardToken[]> {
    const idle = shards.filter(({ shard }) => this.#isOver(shard));
    if (idle.length > 0 || shards.length === 0) return idle;
    const { clock } = this.options.runtime;
    const ends = shards.map(({ shard }) => this.#claims.get(shard)?.idle());
    await Promise.race([sleep(clock, WORK_GRACE_MS), ...ends]);
    // The confirmation of a process whose work took its whole second is about to arrive.
    const grants = shards.flatMap(({ shard }) => this.#claims.get(shard)?.granted ?? []);
    if (grants.length === shards.length) await Promise.race([sleep(clock, CONFIRM_MS), ...grants]);
    return shards.filter(({ shard }) => this.#isOver(shard));
  }

  /** Whether the work of the shard's previous claim has ended. */
  #isOver(shard: number): boolean {
    return this.#claims.get(shard)?.isOver(this.options.runtime.clock.now()) ?? true;
  }

  #signalChange(): void {
    this.#change.resolve();
    this.#change = Promise.withResolvers();
  }

  #checkNow(): void {
    this.#checkAt = 0;
    this.#workNow();
  }

  #workNow(): void {
    this.#isDue = true;
    if (!this.#stopped) this.#working ??= this.#work();
  }

  #schedule(): void {
    const { clock } = this.options.runtime;
    this.#timer?.cancel();
    const at = Math.max(this.#retryAt, Math.min(this.#checkAt, this.#ownership.nextSilentAt));
    if (this.#stopped || at === Infinity) return;
    this.#timer = clock.schedule(Math.max(0, at - clock.now()), () => this.#workNow());
  }

  /** Runs one transaction at a time, so no release overtakes the response to a take. */
  async #work(): Promise<void> {
    const { timing, runtime, logger } = this.options;
    while (this.#isDue && !this.#stopped) {
      this.#isDue = false;
      try {
        await this.#endSilentSessions();
        await this.#releaseShards();
        await this.#takeShards();
      } catch (error) {
        // The next read of the rows shows the outcome.
        this.#retryAt = this.#checkAt = runtime.clock.now() + timing.retryMs;
        if (!this.#stopped) logger.warn("cannot move shards", { error: messageOf(error) });
      }
    }
    // No `await` or `finally` may come between the loop's last check and this line, or a `#workNow` in between is lost.
    this.#working = null;
    this.#schedule();
  }

  async #endSilentSessions(): Promise<void> {
    const { store, runtime, timing } = this.options;
    const silent = this.#ownership.silent(runtime.clock.now());
    if (silent.length === 0) return;
    await store.end(silent, { timeoutMs: timing.leaseMs });
    await this.#session.refresh();
    const rank = this.#addresses.filter((address) => address < this.#self.address).length;
    if (rank < NOTIFIERS) this.#notifyOthers("");
  }

  async #releaseShards(): Promise<void> {
    const releases = this.#releases.splice(0);
    // A take may have completed since the other node's request.
    const shards = releases
      .flatMap((release) => release.shards)
      .filter(({ shard }) => this.#isUnused(shard));
    try {
      if (shards.length > 0) await this.options.store.release(shards);
    } finally {
      for (const { done } of releases) done();
    }
  }

  async #takeShards(): Promise<void> {
    const { store, runtime, shards } = this.options;
    const { clock } = runtime;
    this.#session.expire();
    const isMissing = (shard: number) => this.isOwn(shard) && this.claim(shard) === null;
    const offered = this.#offered
      .splice(0)
      .filter(({ shard }) => isMissing(shard) && this.#isOver(shard));
    await this.#take(offered);
    if (clock.now() < this.#checkAt) return;
    const missing = Array.from({ length: shards }, (_, shard) => shard).filter(isMissing);
    this.#checkAt = missing.length === 0 ? Infinity : clock.now() + CHECK_EVERY_MS;
    // A shard that has come back is taken after the work of its former claim.
    const idle = missing.filter((shard) => this.#isOver(shard));
    if (idle.length < missing.length) this.#checkAt = clock.now() + CHECK_AGAIN_MS;
    if (idle.length === 0) return;
    const rows = await store.read(idle);
    const isFree = ({ holder }: ShardRow) =>
      holder === null || holder.id === this.#ownership.sessionId;
    await this.#take(rows.filter(isFree));
    const held = Map.groupBy(
      rows.filter((row) => !isFree(row)),
      ({ holder }) => decodeParticipant(holder?.info ?? "")?.address ?? "",
    );
    for (const [address, wanted] of held) void this.#ask(address, wanted);
  }

  async #take(shards: readonly ShardToken[]): Promise<void> {
    const { store, runtime, timing, onGained } = this.options;
    const { sessionId } = this.#ownership;
    if (shards.length === 0 || sessionId === null) return;
    const reply = await store.take(sessionId, shards, { timeoutMs: timing.leaseMs });
    this.#session.expire();
    const now = runtime.clock.now();
    if (reply.length < shards.length) this.#checkAt = Math.min(this.#checkAt, now + CHECK_AGAIN_MS);
    const claims = this.#ownership
      .taken(sessionId, reply, now)
      .map(({ shard, token }) => new ShardClaim(shard, token, () => this.#session.expire()));
    for (const claim of claims) this.#claims.set(claim.shard, claim);
    this.#moved.gained += claims.length;
    if (claims.length === 0) return;
    this.#signalChange();
    onGained?.(claims);
  }

  /**
   * Asks a node for shards that it holds although this node should. If the node keeps some, this node asks again
   * later.
   */
  async #ask(address: string, shards: readonly ShardToken[]): Promise<void> {
    const open = this.#asked.get(address);
    if (open !== undefined) open.isOutdated ||= shards.some(({ shard }) => !open.shards.has(shard));
    if (address === "" || open !== undefined) return;
    const request = { shards: new Set(shards.map(({ shard }) => shard)), isOutdated: false };
    this.#asked.set(address, request);
    try {
      const released = await this.options.ask(address, shards, { timeoutMs: ASK_TIMEOUT_MS });
      this.#offered.push(...released);
      if (released.length > 0 && released.length < shards.length) this.#checkAt = 0;
      if (released.length > 0) this.#workNow();
    } catch (error) {
      const problem = { holder: address, error: messageOf(error) };
      this.options.logger.debug("cannot get shards from another node", problem);
    } finally {
      this.#asked.delete(address);
      if (request.isOutdated) this.#checkNow();
    }
  }

  /** Notifies other nodes of a changed session, which they would otherwise notice at their next renewals. */
  #notifyOthers(info: string): void {
    for (const address of this.#addresses) {
      this.options.notify(address, info, { timeoutMs: ASK_TIMEOUT_MS }).catch(() => {}); // the next renewal has the change
    }
  }

  /**
   * Resolves when this node neither holds a shard nor runs work for one, or when other nodes had enough time to take
   * its shards.
   */
  async #handedOver(): Promise<void> {
    const { clock } = this.options.runtime;
    const end = clock.now() + HAND_OVER_MS;
    const isBusy = () =>
      [...this.#ownership.shards].length > 0 ||
      [...this.#claims.keys()].some((shard) => !this.#isOver(shard));
    while (isBusy() && clock.now() < end) await sleep(clock, 5);
  }
}
