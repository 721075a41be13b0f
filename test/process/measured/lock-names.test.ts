import { expect, test } from "bun:test";
import { LONG } from "../../kit/long.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import type { Node } from "../processes.ts";
import { CleaningTrial, judgeGrowth, type Load } from "./cleaning-trial.ts";

const TERM_SECONDS = 120;
const TERMS = 6;
/** The fourth term is the first to find tokens that are 5 minutes old. */
const LAST_TERMS = { fromSeconds: 4 * TERM_SECONDS, lengthSeconds: TERM_SECONDS };
const BEFORE_DELETION = { fromSeconds: 0, lengthSeconds: TERM_SECONDS };

const QUERY = `SELECT (SELECT count(*) FROM locktable) AS locks, (SELECT count(*) FROM locktable_last) AS tokens,
  pg_total_relation_size('locktable') + pg_total_relation_size('locktable_last') AS bytes`;

/** Lets the two processes lead in turns. Returns the number of terms that began with another leader. */
async function alternateLeaders({ processes, caller }: CleaningTrial): Promise<number> {
  const startedAt = performance.now();
  let changes = 0;
  for (let term = 1; term < TERMS; term++) {
    await Bun.sleep(startedAt + term * TERM_SECONDS * 1e3 - performance.now());
    const next = processes.find(({ address }) => address !== caller.leader) as Node;
    const response = await next.call<{ former: string; leader: string }>(
      "StepDown",
      { to: next.address },
      30_000,
    );
    console.log(`step-down: ${JSON.stringify(response)}`);
    if (response.ok && response.value.leader !== response.value.former) changes++;
  }
  return changes;
}

if (LONG) {
  describeWithPostgres("cleaning on PostgreSQL", () => {
    test(
      "1,000 new lock names a second, and another leader every 2 minutes: the lock table stops growing",
      async () => {
        await using trial = await CleaningTrial.start();
        const load: Load = {
          perSecond: 1_000,
          seconds: TERMS * TERM_SECONDS,
          sampleEverySeconds: 10,
          call: async () =>
            (await trial.caller.lock(crypto.randomUUID()).acquire({ timeoutMs: 30_000 })).release(),
        };
        const [samples, changes] = await Promise.all([
          trial.run<"locks" | "tokens">(load, QUERY),
          alternateLeaders(trial),
        ]);
        expect({
          changes,
          locks: judgeGrowth(samples, "locks", load, LAST_TERMS),
          tokens: judgeGrowth(samples, "tokens", load, LAST_TERMS),
          locksControl: judgeGrowth(samples, "locks", load, BEFORE_DELETION),
          tokensControl: judgeGrowth(samples, "tokens", load, BEFORE_DELETION),
        }).toEqual({
          changes: TERMS - 1,
          locks: "steady",
          tokens: "steady",
          locksControl: "grows",
          tokensControl: "grows",
        });
      },
      (TERMS * TERM_SECONDS + 180) * 1e3,
    );
  });
}
