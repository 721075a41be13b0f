import { expect, test } from "bun:test";
import { LONG } from "../../kit/long.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { CleaningTrial, judgeGrowth, type Load } from "./cleaning-trial.ts";

const PER_SECOND = 2_000;
const SECONDS = 180;
const TTL_SECONDS = 10;
const VALUE = "v".repeat(100);
/** Erasure begins a minute after the first expiry, and may then fall 10 s behind before it hurries. */
const LAST_PERIODS = { fromSeconds: 100, lengthSeconds: 40 };
const BEFORE_ERASURE = { fromSeconds: 10, lengthSeconds: 25 };
const BEFORE_EXPIRY = { fromSeconds: 0, lengthSeconds: 5 };
/** Maximum seconds by which expiry may be late at the end. */
const MAX_LATE_SECONDS = 5;

/** A key is alive while its value is its newest version. */
const QUERY = `SELECT count(*) FILTER (WHERE newest = timestamp) AS alive, count(*) AS unerased,
    count(*) FILTER (WHERE newest = timestamp AND timestamp < (extract(epoch FROM now()) - ${TTL_SECONDS}) * 1e6) AS overdue,
    (SELECT count(*) FROM logtable) AS rows,
    pg_total_relation_size('logtable') + pg_total_relation_size('logtable_keys') AS bytes
  FROM logtable JOIN logtable_keys USING (hash) WHERE value = '${VALUE}'`;

if (LONG) {
  describeWithPostgres("cleaning on PostgreSQL", () => {
    test(
      "2,000 new keys a second with a ttl of 10 s: expiry and erasure keep up",
      async () => {
        await using trial = await CleaningTrial.start();
        const load: Load = {
          perSecond: PER_SECOND,
          seconds: SECONDS,
          sampleEverySeconds: 5,
          call: () => trial.caller.put(crypto.randomUUID(), VALUE, { ttl: TTL_SECONDS * 1e3 }),
        };
        const samples = await trial.run<"alive" | "unerased" | "overdue">(load, QUERY);
        expect({
          expiry: judgeGrowth(samples, "alive", load, LAST_PERIODS),
          erasure: judgeGrowth(samples, "unerased", load, LAST_PERIODS),
          expiryControl: judgeGrowth(samples, "alive", load, BEFORE_EXPIRY),
          erasureControl: judgeGrowth(samples, "unerased", load, BEFORE_ERASURE),
        }).toEqual({
          expiry: "steady",
          erasure: "steady",
          expiryControl: "grows",
          erasureControl: "grows",
        });
        expect(samples.at(-1)?.overdue).toBeLessThan(MAX_LATE_SECONDS * PER_SECOND);
      },
      (SECONDS + 180) * 1e3,
    );
  });
}
