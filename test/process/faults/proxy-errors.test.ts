// A cluster behind a proxy that sends its own errors in place of PostgreSQL's responses.
import { expect, test } from "bun:test";
import { LONG } from "../../kit/long.ts";
import { isWrite, PostgresProxy, type ProxyError } from "../../kit/postgres/proxy.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { PostgresServer } from "../../kit/postgres/server.ts";
import { until } from "../../kit/wait.ts";
import { Cluster } from "../processes.ts";
import { POSTGRES, postgresSettings } from "../stores.ts";
import { Figures } from "./figures.ts";
import { chance, pick } from "./random.ts";
import { Trial } from "./trial.ts";

const ROUNDS = LONG ? 5 : 1;
/** Failed writes of each phase, and refused connections of each round. */
const FAILURES = 30;
/** Shares of statements that fail. */
const SHARES = { writes: 0.2, others: 0.01 };
const ERRORS: readonly ProxyError[] = [
  { state: "XX000", text: "the handler exited" },
  { state: "XX000", text: "the backend is gone", severity: "ERROR" },
  { state: "58000", text: "no response from the server" },
  { state: "57014", text: "query timeout", severity: "ERROR" },
  { state: "08P01", text: "server conn crashed?" },
];

describeWithPostgres("PostgreSQL behind a failing proxy", () => {
  test(
    "errors before and after commits, and at connecting: nothing is lost, twice, done though refused, or held by too many",
    async () => {
      const figures = new Figures();
      await using server = await PostgresServer.start();
      await using proxy = await PostgresProxy.listen(server, "drop");
      await using cluster = await Cluster.start({ store: postgresSettings(proxy.host) });
      await cluster.settled();
      await using trial = new Trial(POSTGRES, cluster);
      await trial.settled();
      for (let round = 1; round <= ROUNDS; round++) {
        for (const when of ["before", "after"] as const) {
          let writes = 0;
          proxy.failsAt = (sent) => {
            if (!chance(isWrite(sent) ? SHARES.writes : SHARES.others)) return null;
            if (isWrite(sent)) writes++;
            return { when, error: pick(ERRORS) };
          };
          await until(`writes fail ${when} their commits`, () => writes >= FAILURES, 120_000);
          figures.add({ [`errors ${when} a commit`]: writes });
        }
        proxy.failsAt = null;
        proxy.refusal = pick(ERRORS);
        proxy.switchTo(server);
        await until("connections are refused", () => proxy.refused >= round * FAILURES);
        proxy.refusal = null;
        await trial.writable(cluster.nodes);
        await trial.settled();
      }
      expect(await trial.finish()).toEqual([]);
      figures.add({ "refused connections": proxy.refused, ...trial.figures });
      figures.print("PostgreSQL, a proxy's errors");
    },
    ROUNDS * 600_000,
  );
});
