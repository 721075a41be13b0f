// Transactions through the client API, judged by the checkers of the simulation. Imports nothing of src.
import type { LatePromotion } from "../../kit/histories/log-model.ts";
import {
  type Attempt,
  type Outcome,
  type Seen,
  TableCalls,
  type WriteRecord,
  wrongSums,
} from "../../kit/histories/table-calls.ts";
import { compareRows, type MarkedRow, TableHistory } from "../../kit/histories/table-history.ts";
import { until } from "../../kit/wait.ts";
import type { Cluster, Entry, Node } from "../processes.ts";
import { CALL_TIMEOUT_MS, DEFECTS, failureOf, NOTHING_DONE } from "./failure.ts";
import { chance, pick } from "./random.ts";
import { microsOf, rowOf } from "./rows.ts";

export const BANK = "bank/";
/** A missing account has the balance 0. */
const ACCOUNTS = Array.from({ length: 5 }, (_, n) => `${BANK}${n}`);
const DIRECT_SHARE = 0.2;
/** Share of known outcomes after which a caller repeats its transfer, as if it had lost the response. */
const REPEATED_SHARE = 0.2;
const MAX_ATTEMPTS = 3;
const CLOSE_MS = 90_000;

/**
 * Transfers between accounts, each a transaction that puts or deletes two keys on condition of their versions. No account
 * is purged, so in the end the accounts' histories show all commits, and each result must fit them.
 */
export class Transfers {
  /** Empty until `readTable`. */
  readonly table = new TableHistory();
  readonly #calls = new TableCalls(this.table);
  readonly #defects: string[] = [];
  /** By a write's id: the called node, if that node did not lead and the write was not direct. */
  readonly #followers = new Map<string, string>();

  constructor(private readonly cluster: Pick<Cluster, "living">) {}

  /** Numbers of written transfers. Complete after `readTable`. */
  get figures() {
    const written = this.#calls.writes.filter((write) => this.#calls.versionsOf(write).length > 0);
    const isByFollower = (write: WriteRecord) =>
      this.#calls.versionsOf(write)[0]?.leader === this.#followers.get(write.id);
    return {
      transfers: written.length,
      "transfers repeated": written.filter(({ attempts }) => attempts.length > 1).length,
      "transfers without a leader": written.filter(isByFollower).length,
    };
  }

  /** Makes one transfer. After an unknown outcome, and sometimes without one, repeats it with its id through any node. */
  async transfer(node: Node): Promise<void> {
    const from = pick(ACCOUNTS);
    const conditions = await this.#read(node, [from, pick(ACCOUNTS.filter((key) => key !== from))]);
    if (conditions === null) return;
    const amount = pick([1, 2]);
    const changes = conditions.map((seen) => {
      const balance = balanceOf(seen) + (seen.key === from ? -amount : amount);
      return [seen.key, balance === 0 ? null : `${balance}`] as const;
    });
    const write = this.#calls.prepare({ changes: new Map(changes), conditions });
    const isDirect = chance(DIRECT_SHARE);
    const didFollow = !isDirect && (await follows(node));
    let outcome = await this.#send(node, write, isDirect);
    if (didFollow && "timestamp" in outcome && (await follows(node))) {
      this.#followers.set(write.id, node.address);
    }
    while (write.attempts.length < MAX_ATTEMPTS && (isUnknown(outcome) || chance(REPEATED_SHARE))) {
      outcome = await this.#send(pick(this.cluster.living), write, isDirect);
    }
  }

  /**
   * Writes all accounts with their balances. No transfer with an unknown outcome can take effect afterwards, since its
   * conditions fail. Returns the id of this last write.
   */
  async close(node: Node): Promise<string> {
    let outcome: Outcome | null = null;
    const writeAll = async () => {
      const conditions = await this.#read(node, ACCOUNTS);
      if (conditions === null) return null;
      const changes = new Map(conditions.map((seen) => [seen.key, `${balanceOf(seen)}`]));
      const write = this.#calls.prepare({ changes, conditions });
      outcome = await this.#send(node, write, false);
      return "timestamp" in outcome ? write.id : null;
    };
    return await until("the accounts are closed", writeAll, CLOSE_MS).catch((error: Error) => {
      throw new Error(`${error.message}; last outcome: ${JSON.stringify(outcome)}`);
    });
  }

  /** Fills `table` from the closed accounts. Consecutive rows with one id count as a commit. */
  async readTable(node: Node): Promise<void> {
    const entries: Entry[] = [];
    for (const key of ACCOUNTS) entries.push(...(await node.entries(key)));
    const commits: MarkedRow[][] = [];
    for (const row of entries.map(rowOf).sort(compareRows)) {
      if (commits.at(-1)?.[0]?.id !== row.id) commits.push([]);
      commits.at(-1)?.push({ ...row, mark: row.deleted ? "deleted" : "" });
    }
    const attemptsById = new Map(this.#calls.writes.map(({ id, attempts }) => [id, attempts]));
    for (const rows of commits) {
      const { id } = rows[0] as MarkedRow;
      const attempts = attemptsById.get(id) ?? [];
      if (attempts.length === 0) this.#defects.push(`write ${id} was never sent`);
      const acknowledged = attempts.find(({ end }) => end !== null && "timestamp" in end.outcome);
      this.table.add(rows, {
        notBefore: attempts[0]?.startedAt ?? 0,
        at: acknowledged?.end?.at ?? Infinity,
      });
    }
  }

  /** Call after `readTable`. Gets and conflicts may show versions that a late promotion has lost. */
  violations(promotion: LatePromotion | null): string[] {
    const isExempt = (from: number, to: number) =>
      promotion !== null && from < promotion.primaryStoppedAt && to > promotion.replicaLostAt;
    return [...this.#defects, ...this.#calls.check(isExempt), ...wrongSums(this.table, BANK)];
  }

  /** The calls and commits, for the diagnosis of a violation. */
  toJSON(): object {
    const writes = this.#calls.writes.map((write) => ({ ...write, changes: [...write.changes] }));
    return { writes, gets: this.#calls.gets, versions: this.table.versions };
  }

  /** null if a get fails. */
  async #read(node: Node, keys: readonly string[]): Promise<Seen[] | null> {
    const seen: Seen[] = [];
    for (const key of keys) {
      const startedAt = performance.now();
      const answer = await node.call<{ entries?: Entry[] }>("Get", { key }, CALL_TIMEOUT_MS);
      if (!answer.ok) {
        const { code } = failureOf(answer);
        if (DEFECTS.has(code)) this.#defects.push(`get ${key}: ${code}: ${answer.message}`);
        return null;
      }
      const entries = (answer.value.entries ?? []).map(rowOf);
      this.#calls.gets.push({
        key,
        isHistory: false,
        entries,
        startedAt,
        endedAt: performance.now(),
      });
      seen.push({ key, entry: entries[0] ?? null });
    }
    return seen;
  }

  async #send(node: Node, write: WriteRecord, directWrite: boolean): Promise<Outcome> {
    const { id, changes, conditions = [] } = write;
    const attempt: Attempt = { startedAt: performance.now(), end: null };
    write.attempts.push(attempt);
    const request = {
      id,
      conditions: conditions.map(({ key, entry }) => ({ key, version: entry?.version ?? "" })),
      puts: [...changes].flatMap(([key, value]) => (value === null ? [] : { key, value })),
      deletes: [...changes.keys()].filter((key) => changes.get(key) === null),
      directWrite,
    };
    const answer = await node.call<{ timestamp: string }>("Transact", request, CALL_TIMEOUT_MS);
    let outcome: Outcome;
    if (answer.ok) {
      outcome = { timestamp: microsOf(answer.value.timestamp) };
    } else {
      const { code, key, current } = failureOf(answer);
      const { message } = answer;
      if (DEFECTS.has(code)) this.#defects.push(`write ${id}: ${code}: ${message}`);
      outcome = {
        code,
        message,
        key,
        current,
        isRefusal: NOTHING_DONE.has(code),
      };
    }
    attempt.end = { at: performance.now(), outcome };
    return outcome;
  }
}

function balanceOf({ entry }: Seen): number {
  return Number(entry?.value ?? 0);
}

function isUnknown(outcome: Outcome): boolean {
  return "code" in outcome && !outcome.isRefusal;
}

/** Whether the node says that it does not lead. */
async function follows(node: Node): Promise<boolean> {
  const status = await node.status();
  return status !== null && status.isLeader !== true;
}
