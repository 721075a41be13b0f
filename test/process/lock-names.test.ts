// `bun run bench client --store postgres --case "new lock"` measures the rate of such locks.
import { expect, test } from "bun:test";
import { describeWithPostgres } from "../kit/postgres/rule.ts";
import { CleaningTrial, makeCalls } from "./cleaning-trial.ts";
import type { Node } from "./processes.ts";

const BURST = { calls: 30_000, maxPerSecond: 1_000 };
/** The load of a term of 100 s. A leader sweeps early in its term only after 100 releases. */
const TERM = { calls: 1_000, maxPerSecond: 10 };
/** A sweep deletes only tokens that are 5 minutes old, and a minute later. Four terms are enough without stalls. */
const MAX_TERMS = 10;
/** Rows of the nodes themselves. */
const OWN_ROWS = 100;

const QUERY = `SELECT (SELECT count(*) FROM locktable) AS locks, (SELECT count(*) FROM locktable_last) AS tokens,
  pg_total_relation_size('locktable') + pg_total_relation_size('locktable_last') AS bytes`;

async function changeLeader({ processes, caller }: CleaningTrial): Promise<void> {
  const next = processes.find(({ address }) => address !== caller.leader) as Node;
  const response = await next.call<{ former: string; leader: string }>("StepDown", {
    to: next.address,
  });
  if (!response.ok) throw new Error(`${response.code}: ${response.message}`);
  expect(response.value.leader).not.toBe(response.value.former);
}

describeWithPostgres("cleaning on PostgreSQL", () => {
  test(`${BURST.calls} lock names are used once, and the leader changes every 100 s: their rows are deleted`, async () => {
    await using trial = await CleaningTrial.start();
    const useNewName = async () => {
      const lock = trial.caller.lock(crypto.randomUUID(), { leaseMs: 60_000 });
      await (await lock.acquire({ timeoutMs: 60_000 })).release();
    };
    const countRows = () => trial.count<"locks" | "tokens">(QUERY);
    await makeCalls(BURST, useNewName);
    const before = await countRows();
    expect(Math.min(before.locks, before.tokens)).toBeGreaterThanOrEqual(BURST.calls); // the control

    for (let terms = 1; ; terms++) {
      await changeLeader(trial);
      await makeCalls(TERM, useNewName);
      const { locks, tokens } = await countRows();
      if (Math.max(locks, tokens) <= terms * TERM.calls + OWN_ROWS) return;
      expect(terms, "terms until the rows are deleted").toBeLessThan(MAX_TERMS);
    }
  }, 1_500_000);
});
