import { leaseTiming } from "../../../src/lease/timing.ts";
import { LOCK_ROW_PREFIX } from "../../../src/store/reserved-names.ts";
import type { Commit, Fence, StoredEntry, Takeover } from "../../../src/store/ports.ts";
import { CALLER_PREFIX } from "../../../src/store/semaphore-rows.ts";
import type { SimulatedCluster } from "./cluster.ts";
import { MAX_DRIFT } from "./machine.ts";
import type { CommitObserver } from "./store.ts";
import { isRefused, type PutRecord } from "./workload.ts";

/** Checks each commit of the database. */
export class CommitChecker implements CommitObserver {
  readonly violations: string[] = [];
  /** Tokens of Hedgerow's takeovers of the leader lock. */
  readonly tokens: number[] = [];
  /** Tokens of users' locks, by name, in the order of their commits. */
  readonly named = new Map<string, number[]>();
  /** Takeovers by Go contenders, and by Hedgerow nodes despite a Go contender's marker. */
  goTakeovers = 0;
  markersOvercome = 0;
  /** Promotions of a replica, and the ids of the versions that were lost, by key. */
  promotions = 0;
  readonly lostVersions = new Map<string, Set<string>>();
  /** The times at which the rows of permits were lost, by grant. */
  readonly lostGrants = new Map<string, number>();
  /** Latest writer of the leader lock's row, and the time of the write. */
  holder: string | null = null;
  heldSince = 0;
  /** The row's token. A late Go contender may write one that is older than the newest. */
  #token: number | null = null;
  #newestToken = 0;
  /** The times at which Go contenders inserted the existing markers, by the token that each marks. */
  readonly #marked = new Map<number | null, number>();

  acquired(token: number, takeover: Takeover, at: number): void {
    const { name, writer, expectedToken, minAgeMs } = takeover;
    if (!name.startsWith(LOCK_ROW_PREFIX)) {
      this.#acquiredNamed(token, name);
      return;
    }
    if (token <= this.#newestToken) {
      this.violations.push(`token ${token} follows ${this.#newestToken}`);
    }
    const markedAt = this.#marked.get(expectedToken);
    if (markedAt !== undefined) this.markersOvercome++;
    // The contender waited by its own clock, which may be fast.
    if (markedAt !== undefined && at - markedAt < minAgeMs / (1 + MAX_DRIFT)) {
      this.violations.push(`${writer} took over ${at - markedAt} ms after a Go contender's marker`);
    }
    this.tokens.push(token);
    this.#write(token, writer, at);
  }

  /** A promotion ends all claims, so earlier writers are now former leaders. */
  promoted(lost: readonly StoredEntry[] | null, at: number): void {
    this.promotions++;
    if (lost !== null) {
      // The database may issue lost tokens a second time.
      this.#newestToken = 0;
      this.named.clear();
    }
    for (const { key, id, value } of lost ?? []) {
      if (key.startsWith(CALLER_PREFIX)) this.lostGrants.set(JSON.parse(value).grant, at);
      this.lostVersions.set(key, (this.lostVersions.get(key) ?? new Set()).add(id));
    }
    this.#token = null;
    this.holder = null;
    this.heldSince = at;
  }

  marked(judged: number | null, at: number): void {
    this.#marked.set(judged, at);
  }

  unmarked(): void {
    this.#marked.clear();
  }

  overwritten(token: number, writer: string, at: number): void {
    this.goTakeovers++;
    this.#write(token, writer, at);
  }

  /** Any node may commit without a fence. */
  committed({ rows: [first] }: Commit, fence: Fence | null): void {
    if (first === undefined || fence === null) return;
    const current = this.#token;
    if (fence.token !== current) {
      this.violations.push(
        `a write under token ${fence.token} committed after takeover ${current}`,
      );
    }
    const [writer] = first.leader.split(" ");
    if (writer !== this.holder) {
      this.violations.push(
        `${writer} wrote as a former leader: ${this.holder} has token ${current}`,
      );
    }
  }

  #acquiredNamed(token: number, name: string): void {
    const tokens = this.named.get(name) ?? [];
    this.named.set(name, tokens);
    const last = tokens.at(-1) ?? 0;
    if (token <= last) this.violations.push(`token ${token} of lock ${name} follows ${last}`);
    tokens.push(token);
  }

  #write(token: number, writer: string, at: number): void {
    this.#token = token;
    this.#newestToken = Math.max(this.#newestToken, token);
    this.holder = writer;
    this.heldSince = at;
  }
}

/** Checks that at most one node leads. Called after every event. */
export function checkSingleLeader(
  cluster: SimulatedCluster,
  violations: string[],
  leaders = cluster.leaders(),
): void {
  if (leaders.length > 1 && violations.length < 10) {
    const names = leaders.map((node) => node.address).join(" and ");
    violations.push(`${cluster.scheduler.now.toFixed(1)}: ${names} lead at once`);
  }
}

/**
 * Checks that a node whose token was overwritten in the row stops leading when its last renewal expires. Called after
 * every event.
 */
export function checkLostToken(
  cluster: SimulatedCluster,
  { holder, heldSince }: CommitChecker,
  violations: string[],
  leaders = cluster.leaders(),
): void {
  const { scheduler, options } = cluster;
  // The former leader's own clock may be slow.
  const holdMs = leaseTiming(options.leaseMs).holdMs / (1 - MAX_DRIFT);
  if (scheduler.now - heldSince < holdMs) return;
  for (const { address } of leaders) {
    if (address === holder || violations.length >= 10) continue;
    const at = scheduler.now.toFixed(1);
    violations.push(`${at}: ${address} leads, though ${holder} wrote the row at ${heldSince}`);
  }
}

/**
 * Checks that the log has each acknowledged put once, with its value and time, and only entries that a caller put.
 * `isKept` returns false for a put that a promotion lost.
 */
export function checkLog(
  puts: readonly PutRecord[],
  stored: ReadonlyMap<string, readonly StoredEntry[]>,
  isKept: (put: PutRecord) => boolean = () => true,
): string[] {
  const violations: string[] = [];
  const known = new Map(puts.map((put) => [`${put.key} ${put.id}`, put]));
  for (const [key, entries] of stored) {
    const ids = new Set<string>();
    for (const entry of entries) {
      if (ids.has(entry.id)) violations.push(`${key} ${entry.id} is there twice`);
      ids.add(entry.id);
      const put = known.get(`${key} ${entry.id}`);
      if (put?.value !== entry.value) violations.push(`${key} ${entry.id} was never put so`);
    }
  }
  for (const put of puts) {
    if (put.outcome !== "ok" || !isKept(put)) continue;
    const entry = stored.get(put.key)?.find((candidate) => candidate.id === put.id);
    if (entry === undefined) violations.push(`acknowledged ${put.key} ${put.id} is lost`);
    else if (entry.timestamp !== put.timestamp) violations.push(`${put.id} has another time`);
  }
  return violations;
}

/** Checks that a put has a greater timestamp than all puts to its key that were acknowledged before its start. */
export function checkRealTimeOrder(puts: readonly PutRecord[]): string[] {
  const violations: string[] = [];
  const acknowledged = puts.filter((put) => put.outcome === "ok");
  for (const key of new Set(acknowledged.map((put) => put.key))) {
    const ofKey = acknowledged.filter((put) => put.key === key);
    ofKey.sort((a, b) => (a.endedAt ?? 0) - (b.endedAt ?? 0));
    let newestEnded = 0;
    let next = 0;
    for (const put of [...ofKey].sort((a, b) => a.startedAt - b.startedAt)) {
      for (
        let done = ofKey[next];
        done && (done.endedAt ?? 0) < put.startedAt;
        done = ofKey[++next]
      ) {
        newestEnded = Math.max(newestEnded, done.timestamp ?? 0);
      }
      if ((put.timestamp ?? 0) <= newestEnded) {
        violations.push(`${key} ${put.id} is older than one acknowledged before it began`);
      }
    }
  }
  return violations;
}

/** Checks that a conditional put follows the version that it names, and that the log has no rejected put. */
export function checkConditions(
  puts: readonly PutRecord[],
  stored: ReadonlyMap<string, readonly StoredEntry[]>,
): string[] {
  const violations: string[] = [];
  for (const put of puts) {
    const { key, id, ifVersion, outcome } = put;
    const newestFirst = stored.get(key) ?? [];
    const at = newestFirst.findIndex((entry) => entry.id === id);
    if (at >= 0 && isRefused(put)) {
      violations.push(`${key} ${id} ended with ${outcome}, and is there`);
    }
    if (ifVersion === undefined || at < 0) continue;
    const before = newestFirst[at + 1]?.id ?? "";
    if (before !== ifVersion) {
      violations.push(`${key} ${id} follows ${before || "nothing"}, not ${ifVersion || "nothing"}`);
    }
  }
  return violations;
}
