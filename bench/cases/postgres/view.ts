// The time of a report over many actors, in the view of `hedgerow schema view`.
import { join } from "node:path";
import { $ } from "bun";
import { hashOf } from "../../../test/kit/postgres/released-tables.ts";
import { blockWith } from "../../../test/repo/docs/shell.ts";
import type { Benchmark, Contender } from "../../harness/harness.ts";
import { repository } from "../../harness/processes.ts";
import { alwaysAtMost } from "../../harness/targets.ts";
import { startPostgres } from "./server.ts";

const OURS = "the guide's query";
const STATES = 100_000;
const BOUND_MS = 2_000;

/** Each actor has two versions of its state, a row of alarms and an id. The newer state of each tenth actor is suspended. */
const FILL = `WITH versions AS MATERIALIZED (SELECT ${hashOf("key")} AS hash, md5(key || round) AS id, key,
    1700000000000000 + row_number() OVER (ORDER BY round, n) AS timestamp,
    json_build_object('status', CASE WHEN round = 2 AND n % 10 > 0 THEN 'active' ELSE 'suspended' END,
      'monthly_cents', 900, 'revision', round, 'referrer', md5(key), 'address', repeat('x', 100))::text AS value
    FROM generate_series(1, ${STATES}) AS n,
      (VALUES ('', 1), ('', 2), ('__timers/', 2), ('__calls/', 2)) AS kinds (root, round),
      concat(root, 'subscriptions/', md5(n::text)) AS key),
  added AS (INSERT INTO hedgerow.logtable (hash, id, timestamp, key, value, leader)
    SELECT hash, id, timestamp, key, value, '10.0.0.1:8080' FROM versions ORDER BY timestamp)
  INSERT INTO hedgerow.logtable_keys (hash, key, newest, newest_id, expected)
    SELECT DISTINCT ON (hash) hash, key, timestamp, id, 'limit=' FROM versions ORDER BY hash, timestamp DESC`;

/** Each active subscription pays 9 a month. */
const REVENUE = 0.9 * STATES * 9;

const report: Contender = {
  name: OURS,
  role: "ours",
  async start() {
    await using stack = new AsyncDisposableStack();
    const server = stack.use(await startPostgres());
    const schema = [process.execPath, join(repository, "src/main.ts"), "schema"];
    const store = ["--store", `${server.url}?schema=hedgerow`];
    await server.sql(await $`${schema} print ${store}`.text());
    await server.sql(FILL);
    await server.sql("VACUUM ANALYZE hedgerow.logtable, hedgerow.logtable_keys");
    await server.sql(await $`${schema} view subscriptions/ subscriptions ${store}`.text());
    const query = blockWith("docs/guide/your-tables.md", "AS monthly_revenue");
    const running = stack.move();
    return {
      async measure() {
        const startedAt = performance.now();
        const [row] = await server.sql(query);
        if (Number(row?.monthly_revenue) !== REVENUE || Number(row?.not_counted) !== 0)
          throw new Error(`the sum is ${JSON.stringify(row)}, but must be ${REVENUE}`);
        return { ms: performance.now() - startedAt };
      },
      [Symbol.asyncDispose]: () => running.disposeAsync(),
    };
  },
};

export const benchmark: Benchmark = {
  summary: "a report in SQL over the states of many actors",
  cases: [
    {
      title: "the sum of 100,000 states",
      metrics: [{ key: "ms", title: "ms", digits: 0 }],
      warmUpSeconds: 0,
      contenders: [report],
      targets: [alwaysAtMost(OURS, BOUND_MS, "ms")],
    },
  ],
};
