import { ChangeCollector, type TableChange } from "./change-collector.ts";
import {
  checkTransition,
  isAccused,
  isPresent,
  type LeaveFields,
  Liveness,
  MAX_INCARNATION,
  MAX_VERSION,
  type MemberRecord,
  type PeerState,
  supersedes,
} from "./member.ts";
import { GossipQueue } from "./gossip-queue.ts";
import { SortedNames } from "./peer-selection.ts";
import { type GossipTiming, MAX_MEMBERS, retransmits, suspicionMs } from "./timing.ts";

interface Known {
  readonly record: MemberRecord;
  /** Time of the last change of liveness, by this node's clock in milliseconds. */
  since: number;
  /** Whether another node has already waited the full time for this suspect. Only the minimum time is left then. */
  readonly confirmed: boolean;
  /** Hash of the fields on which lists must agree; 0 for gone members. */
  readonly hash: number;
}

export interface LivenessSince
  extends Pick<MemberRecord, "liveness">, Readonly<Pick<Known, "since">> {}

/** Source of a record: an update, a comparison of lists, or the list for a new node. */
export type RecordSource = "update" | "list" | "welcome";

/**
 * All records that a node has, including its own, and which ones must still be sent. Pure.
 *
 * `GossipQueue` has the records to pass on, and `ChangeCollector` the changes to report to observers. `SortedNames`
 * keeps the order in which peers are selected.
 */
export class MemberTable {
  readonly #known = new Map<string, Known>();
  readonly #names = new SortedNames();
  readonly #suspects = new Map<string, Known>();
  /** Dead and left members without this node, the longest gone first. */
  readonly #gone = new Set<string>();
  readonly #updates = new GossipQueue();
  #self: MemberRecord;
  #digest = 0;
  #respondedAt = Number.NEGATIVE_INFINITY;
  #present: MemberRecord[] | null = null;
  readonly #changes = new ChangeCollector();

  constructor(
    self: MemberRecord,
    private readonly timing: GossipTiming,
    now: number,
  ) {
    this.#self = self;
    this.#store(self, now);
  }

  get self(): MemberRecord {
    return this.#self;
  }

  /** Names of the present members, including this node. */
  get names(): SortedNames {
    return this.#names;
  }

  /** Equal for equal lists of present members. Ignores suspicions, since they are temporary. */
  get digest(): number {
    return this.#digest >>> 0;
  }

  get hasUpdates(): boolean {
    return this.#updates.size > 0;
  }

  /** Number of records that must still be sent. */
  get queuedUpdates(): number {
    return this.#updates.size;
  }

  /** Number of gone members that are remembered. */
  get goneSize(): number {
    return this.#gone.size;
  }

  /** Whether this member's newest record must still be sent. */
  isUpdate(name: string): boolean {
    return this.#updates.has(name);
  }

  /** Present members, sorted by address. */
  present(): readonly MemberRecord[] {
    this.#present ??= [...this.#names]
      .map((name) => this.find(name) as MemberRecord)
      .sort((a, b) => (a.address < b.address ? -1 : 1));
    return this.#present;
  }

  /** All records, including those of gone members, for a comparison of lists. */
  all(): MemberRecord[] {
    return [...this.#known.values()].map(({ record }) => record);
  }

  find(name: string): MemberRecord | undefined {
    return this.#known.get(name)?.record;
  }

  /** Whether a member of this name is present. */
  has(name: string): boolean {
    const record = this.find(name);
    return record !== undefined && isPresent(record);
  }

  /** Whether a later process has the member's address. Responses from there come from that process. */
  isReplaced({ address, incarnation }: MemberRecord): boolean {
    return this.#known
      .values()
      .some(
        ({ record }) =>
          record.address === address && record.incarnation > incarnation && isPresent(record),
      );
  }

  /** Whether the latest process at this address has said good-bye, and no member is there. */
  hasLeft(address: string): boolean {
    return this.livenessAt(address)?.liveness === Liveness.LEFT;
  }

  /** The liveness of the member at this address, or else of the latest process there. null if none is remembered. */
  livenessAt(address: string): LivenessSince | null {
    const known = [...this.#known.values()]
      .filter(({ record }) => record.address === address)
      .sort((a, b) => b.record.incarnation - a.record.incarnation);
    const latest = known.find(({ record }) => isPresent(record)) ?? known[0];
    return latest ? { liveness: latest.record.liveness, since: latest.since } : null;
  }

  /** Merges a record. Returns whether it was new. Refutes a wrong record about this node. */
  merge(received: MemberRecord, now: number, source: RecordSource = "update"): boolean {
    if (received.name === this.#self.name) return this.#mergeOwn(received, now, source);
    const known = this.find(received.name);
    if (known !== undefined && this.#addsNothing(received, known)) return false;
    if (known !== undefined && isNamesake(received, known)) return false;
    // Only a new node needs records of members that left before it knew them. Otherwise replayed messages could bring
    // them back.
    const matters = known !== undefined || isPresent(received) || source === "welcome";
    if (!matters || (known === undefined && !this.#hasCapacity())) return false;
    const heard = this.#recordToStore(received, now);
    const confirmed = received.liveness === Liveness.DEAD && source === "update";
    if (known !== undefined && !supersedes(heard, known)) {
      return this.#mergeKnown(heard, confirmed, now);
    }
    this.#store(heard, now, { isUpdate: source !== "welcome", confirmed });
    return true;
  }

  /** Marks a member as suspect, since neither this node nor the `accusers` could reach it. */
  suspect(name: string, accusers: readonly string[], now: number): boolean {
    const record = this.find(name);
    if (record === undefined || !isPresent(record) || record === this.#self) return false;
    return this.merge({ ...record, liveness: Liveness.SUSPECT, accusers }, now);
  }

  /** Time at which the next suspect is declared dead; null if there is none. */
  nextDeath(): number | null {
    let next: number | null = null;
    const leastMs = this.#suspicionMs(Infinity);
    for (const suspect of this.#suspects.values()) {
      if (next !== null && suspect.since + leastMs >= next) continue;
      const at = this.#deadAt(suspect);
      if (next === null || at < next) next = at;
    }
    return next;
  }

  /** Declares suspects dead whose time is over. Returns their number. */
  expire(now: number): number {
    const leastMs = this.#suspicionMs(Infinity);
    const due: Known[] = [];
    for (const suspect of this.#suspects.values()) {
      if (now >= suspect.since + leastMs && now >= this.#deadAt(suspect)) due.push(suspect);
    }
    for (const { record } of due) this.#store({ ...record, liveness: Liveness.DEAD }, now);
    return due.length;
  }

  /**
   * Keeps suspicions among the updates: this node's own, whose messages may all be lost, and others during their last
   * probe interval. If this node has missed a refutation, it gets it in a response.
   */
  repeatSuspicions(now: number): void {
    for (const [name, suspect] of this.#suspects) {
      if (this.#updates.has(name)) continue;
      const isOwn = suspect.record.accusers?.includes(this.#self.name) === true;
      const isEnding = this.#dueAt(suspect) - now <= this.timing.probeIntervalMs;
      if (isOwn || isEnding) this.#updates.add(name);
    }
  }

  /** Records that a member has responded to a ping. */
  noteResponse(now: number): void {
    this.#respondedAt = now;
  }

  /** Gives suspects more time, because this node was suspended for `ms` and could not receive refutations. */
  extendSuspicions(ms: number): void {
    for (const suspect of this.#suspects.values()) suspect.since += ms;
  }

  /**
   * Forgets members whose tombstones have expired. Returns the remaining dead members, which may be reachable again.
   */
  lost(now: number): MemberRecord[] {
    const lost: MemberRecord[] = [];
    for (const name of this.#gone) {
      const { record, since } = this.#known.get(name) as Known;
      if (now - since >= this.timing.tombstoneMs) this.#forget(name);
      else if (record.liveness === Liveness.DEAD) lost.push(record);
    }
    return lost;
  }

  /** Members that left recently, for new nodes: within half of the time that they are remembered. */
  recentlyGone(now: number): MemberRecord[] {
    return [...this.#gone]
      .map((name) => this.#known.get(name) as Known)
      .filter(({ since }) => now - since < this.timing.tombstoneMs / 2)
      .map(({ record }) => record);
  }

  /** Changes this node's own state. Throws `invalid_argument` for an invalid transition. */
  changeState(state: PeerState, now: number): void {
    checkTransition(this.#self.state, state);
    this.#updateSelf({ state }, now);
  }

  /** Sets whether an attached process offers to lead at this node. */
  setHasProcess(hasProcess: boolean, now: number): void {
    this.#updateSelf({ lacksProcess: hasProcess ? undefined : true }, now);
  }

  /** Adds bits to this node's `handlers`. Returns whether any is new. */
  addHandlers(bits: number, now: number): boolean {
    const { handlers = 0 } = this.#self;
    if ((handlers & bits) === bits) return false;
    this.#updateSelf({ handlers: (handlers | bits) >>> 0 }, now);
    return true;
  }

  leave(now: number, fields: LeaveFields = {}): void {
    this.#updateSelf({ ...fields, liveness: Liveness.LEFT }, now);
  }

  nextUpdates(max: number): MemberRecord[] {
    if (this.#updates.size === 0) return [];
    const names = this.#updates.take(max, retransmits(this.timing, this.#names.size));
    return names.map((name) => this.find(name) as MemberRecord);
  }

  /** Records for a response: refutations of those just `heard`, then other updates. They do not count as sent. */
  responseUpdates(max: number, heard: readonly MemberRecord[]): MemberRecord[] {
    const refuted = heard.filter((record) => this.#isRefuted(record)).map(({ name }) => name);
    if (refuted.length === 0 && this.#updates.size === 0) return [];
    const receivedByName = new Map(heard.map((record) => [record.name, record]));
    return [...new Set([...refuted, ...this.#updates.peek(max)])]
      .slice(0, max)
      .map((name) => this.find(name) as MemberRecord)
      .filter((record) => {
        const received = receivedByName.get(record.name);
        return received === undefined || supersedes(record, received);
      });
  }

  /**
   * Returns and resets the change since the last call; null if there is none. A member that came and went is in both
   * lists.
   */
  takeChange(): TableChange | null {
    return this.#changes.take(() => this.all());
  }

  #isRefuted(received: MemberRecord): boolean {
    if (!isAccused(received)) return false;
    const known = this.find(received.name);
    return known !== undefined && isPresent(known) && supersedes(known, received);
  }

  /** Whether a record is known or older, and names no new accuser of a suspect. This is the usual case. */
  #addsNothing(received: MemberRecord, known: MemberRecord): boolean {
    if (supersedes(received, known)) return false;
    const { SUSPECT } = Liveness;
    const bothSuspect = received.liveness === SUSPECT && known.liveness === SUSPECT;
    if (!bothSuspect || supersedes(known, received)) return true;
    const { accusers = [] } = known;
    const enough = accusers.length > this.timing.confirmations;
    return enough || received.accusers?.every((name) => accusers.includes(name)) === true;
  }

  /**
   * Returns the record to store for a received one. This node does not declare a member dead only because others do. It
   * first suspects the member for the minimum time, since the member may be about to refute, or be on this node's side
   * of a partition that ends.
   */
  #recordToStore(received: MemberRecord, now: number): MemberRecord {
    const accusers = received.accusers
      ?.filter((name) => name !== received.name && this.has(name))
      .slice(0, this.timing.confirmations + 1);
    const known = this.#known.get(received.name);
    const heard = accusers === undefined ? received : { ...received, accusers };
    if (received.liveness !== Liveness.DEAD || known === undefined || !isPresent(known.record)) {
      return heard;
    }
    const leastMs = this.#suspicionMs(Infinity);
    const waited = known.record.liveness === Liveness.SUSPECT && now - known.since >= leastMs;
    return waited ? heard : { ...heard, liveness: Liveness.SUSPECT };
  }

  /** Handles a record that replaces nothing. It may still add accusers to a suspect. */
  #mergeKnown(heard: MemberRecord, confirmed: boolean, now: number): boolean {
    const { record, confirmed: was } = this.#known.get(heard.name) as Known;
    const bothSuspect = record.liveness === Liveness.SUSPECT && heard.liveness === Liveness.SUSPECT;
    if (!bothSuspect || supersedes(record, heard)) return false;
    const before = record.accusers ?? [];
    const more = (heard.accusers ?? []).filter((name) => !before.includes(name));
    const accusers = [...before, ...more].slice(0, this.timing.confirmations + 1);
    if (accusers.length === before.length && (was || !confirmed)) return false;
    this.#store({ ...record, accusers }, now, { isUpdate: true, confirmed: was || confirmed });
    return true;
  }

  #mergeOwn(received: MemberRecord, now: number, source: RecordSource): boolean {
    const own = this.#self;
    // Two present nodes of one name would refute each other forever. This node refutes a gone one only if it comes
    // from a list.
    const another = received.address !== own.address;
    if (another && (isPresent(received) || source === "update")) return false;
    const same = received.incarnation === own.incarnation && received.version === own.version;
    const agrees = received.liveness === own.liveness && received.state === own.state;
    if (
      own.liveness === Liveness.LEFT ||
      (same && agrees) ||
      (!same && !supersedes(received, own))
    ) {
      return false;
    }
    if (received.incarnation === own.incarnation) {
      this.#updateSelf({ version: Math.max(received.version, own.version) }, now);
    } else if (received.incarnation < MAX_INCARNATION) {
      // An earlier process of this node had its wall clock ahead: use a greater incarnation.
      this.#updateSelf({ incarnation: received.incarnation + 1, version: 0 }, now);
    }
    return true;
  }

  /** Milliseconds for a suspect to refute. Infinity accusers give the minimum. */
  #suspicionMs(accusers: number): number {
    return suspicionMs(this.timing, this.#names.size, accusers);
  }

  /** While no other member responds, this node may be cut off. It then waits for the minimum time once more. */
  #deadAt(suspect: Known): number {
    const dueAt = this.#dueAt(suspect);
    const hasOthers = this.#names.size > this.#suspects.size + 1;
    const mayBeCutOff = hasOthers && this.#respondedAt < dueAt - this.timing.probeTimeoutMs;
    return mayBeCutOff ? dueAt + this.#suspicionMs(Infinity) : dueAt;
  }

  /** End of a suspect's time to refute. */
  #dueAt({ record, since, confirmed }: Known): number {
    const accusers = confirmed ? Infinity : (record.accusers?.length ?? 0);
    return since + this.#suspicionMs(accusers);
  }

  #updateSelf(change: Partial<MemberRecord>, now: number): void {
    const next = { ...this.#self, ...change };
    // Other nodes reject greater versions. Only forged records bring a node near the maximum.
    this.#self =
      next.version < MAX_VERSION
        ? { ...next, version: next.version + 1 }
        : { ...next, incarnation: next.incarnation + 1, version: 0 };
    this.#store(this.#self, now);
  }

  #store(
    record: MemberRecord,
    now: number,
    { isUpdate, confirmed } = { isUpdate: true, confirmed: false },
  ): void {
    const { name } = record;
    const before = this.#known.get(name);
    const is = isPresent(record);
    const isUnchanged = before !== undefined && isContinued(before.record, record);
    const hash = is ? hashOf(record) : 0;
    // A node that learns of a gone member from others forgets it about when they do, and does not gossip it.
    const isReportedGone = !is && before === undefined && record !== this.#self;
    const startedAt = isReportedGone ? now - this.timing.tombstoneMs / 2 : now;
    const since = isUnchanged ? before.since : startedAt;
    const known = { record, since, confirmed, hash };
    this.#known.set(name, known);
    this.#digest ^= (before?.hash ?? 0) ^ hash;
    this.#present = null;
    if (isUpdate) this.#updates.add(name);
    if (record.liveness === Liveness.SUSPECT) this.#suspects.set(name, known);
    else this.#suspects.delete(name);
    const was = before !== undefined && isPresent(before.record);
    if (is && !was) this.#names.add(name);
    if (was && !is) this.#names.delete(name);
    if (is || record === this.#self) this.#gone.delete(name);
    else this.#gone.add(name);
    this.#changes.note(was ? before.record : null, record);
  }

  /** Whether a new member fits. If the table is full, evicts the member that has been gone longest. */
  #hasCapacity(): boolean {
    if (this.#known.size < MAX_MEMBERS) return true;
    for (const longestGone of this.#gone) {
      this.#forget(longestGone);
      return true;
    }
    return false;
  }

  #forget(name: string): void {
    this.#known.delete(name);
    this.#gone.delete(name);
    this.#updates.delete(name);
  }
}

/** Whether a record comes from another node than the present member of this name. */
function isNamesake(received: MemberRecord, holder: MemberRecord): boolean {
  return received.address !== holder.address && isPresent(holder);
}

/** Whether a record continues the previous liveness. A newer version of a suspicion is a new suspicion. */
function isContinued(was: MemberRecord, is: MemberRecord): boolean {
  if (was.liveness !== is.liveness || was.incarnation !== is.incarnation) return false;
  return was.liveness !== Liveness.SUSPECT || was.version === is.version;
}

function hashOf({ name, address, incarnation, version, state }: MemberRecord): number {
  return Bun.hash.xxHash32(`${name}\n${address}\n${incarnation}\n${version}\n${state}`);
}
