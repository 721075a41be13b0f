// `bun run bench client --store postgres --case "new key"` measures the rate of such puts.
import { expect, test } from "bun:test";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { CleaningTrial, makeCalls } from "../cleaning-trial.ts";

/** The puts take at least 3 minutes. Erasure begins after 70 s. */
const LOAD = { calls: 360_000, maxPerSecond: 2_000 };
const TTL_SECONDS = 10;
const ERASED_AFTER_SECONDS = TTL_SECONDS + 60;
const VALUE = "v".repeat(100);
/** Maximum backlogs at the end, in seconds of the load. Erasure may fall 10 s behind before it hurries. */
const MAX_BACKLOG_SECONDS = { expiry: 5, erasure: 20 };

const olderThan = (seconds: number) => `timestamp < (extract(epoch FROM now()) - ${seconds}) * 1e6`;

/** A key is alive while its value is its newest version. */
const QUERY = `SELECT count(*) FILTER (WHERE newest = timestamp) AS alive, count(*) AS unerased,
    count(*) FILTER (WHERE newest = timestamp AND ${olderThan(TTL_SECONDS)}) AS expirable,
    count(*) FILTER (WHERE ${olderThan(ERASED_AFTER_SECONDS)}) AS erasable,
    (SELECT count(*) FROM logtable) AS rows,
    pg_total_relation_size('logtable') + pg_total_relation_size('logtable_keys') AS bytes
  FROM logtable JOIN logtable_keys USING (hash) WHERE value = '${VALUE}'`;

describeWithPostgres("cleaning on PostgreSQL", () => {
  test(`${LOAD.calls} new keys with a ttl of 10 s: expiry and erasure keep up with the puts`, async () => {
    await using trial = await CleaningTrial.start();
    const options = { ttl: TTL_SECONDS * 1e3, timeoutMs: 60_000 };
    const perSecond = await makeCalls(LOAD, () =>
      trial.caller.put(crypto.randomUUID(), VALUE, options),
    );
    const counts = await trial.count<"alive" | "unerased" | "expirable" | "erasable">(QUERY);
    expect(counts.expirable / perSecond).toBeLessThan(MAX_BACKLOG_SECONDS.expiry);
    expect(counts.erasable / perSecond).toBeLessThan(MAX_BACKLOG_SECONDS.erasure);
    // Controls: the query finds the keys that are not yet due.
    expect(counts.alive / perSecond).toBeGreaterThan(MAX_BACKLOG_SECONDS.expiry / 2);
    expect(counts.unerased / perSecond).toBeGreaterThan(MAX_BACKLOG_SECONDS.erasure);
  }, 900_000);
});
