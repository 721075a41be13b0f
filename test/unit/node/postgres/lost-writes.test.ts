import { expect, test } from "bun:test";
import type { LogEntry } from "../../../../src/api/keys.ts";
import { connect } from "../../../../src/client/index.ts";
import { HedgerowError } from "../../../../src/errors.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { hasPgBouncer, PgBouncer } from "../../../kit/postgres/pooler.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { findFakeTime, PostgresServer } from "../../../kit/postgres/server.ts";
import { until } from "../../../kit/wait.ts";
import { SHORT_LEASE, startLeader, startNode, urlOf } from "./kit.ts";

const NODE = { ...SHORT_LEASE, http: "127.0.0.1:0" } as const;
/** Longer than the test, so the replica's clock never catches up. */
const CLOCK_LAG_SECONDS = 300;

/** The values of a watch so far, and then the code of its error. */
function follow(watch: AsyncIterable<LogEntry>): string[] {
  const seen: string[] = [];
  Array.fromAsync(watch, ({ value }) => seen.push(value)).catch((error: unknown) =>
    seen.push(HedgerowError.from(error).code),
  );
  return seen;
}

describeWithPostgres("a promoted replica lacks the last writes, and its clock is behind", () => {
  test.skipIf(!hasPgBouncer || findFakeTime() === null).each(["directly", "through a pooler"])(
    "lost positions expire, mirrors reload, and other watches go on (%s)",
    async (route) => {
      await using primary = await PostgresServer.start();
      const settings = { server_login_retry: "0.1" };
      await using pooler =
        route === "directly" ? null : await PgBouncer.start(primary, { settings });
      await using replica = await PostgresServer.replica(primary);
      const url = urlOf(pooler ?? [primary, replica]);
      const { node, log } = await startLeader(url, NODE);
      const { node: leaving } = await startNode(url, NODE);
      await using staying = connect(node.httpUrl ?? "", { logger: silentLogger });
      await using moving = connect([leaving.httpUrl ?? "", node.httpUrl ?? ""], {
        logger: silentLogger,
      });
      const readers = [node, staying, moving];
      for (const key of ["p/lost", "p/kept"]) await node.put(key, "old");
      const followAll = (key: string) =>
        readers.map((each) => follow(each.watch(key, { fromId: "" })));
      const [ofLost, ofKept] = [followAll("p/lost"), followAll("p/kept")];
      const mirrors = await Promise.all(readers.map((each) => each.mirror("p/")));
      const untilMirrored = (value: string | undefined) =>
        until(`the mirrors have ${value}`, () =>
          mirrors.every((each) => each.get("p/gone")?.value === value),
        );
      const kept = await node.list({ prefix: "p/" });
      const [{ lsn } = {}] = await primary.sql("SELECT pg_current_wal_lsn()::text AS lsn");
      const replayed = `SELECT WHERE pg_last_wal_replay_lsn() >= '${lsn}'`;
      await until("the replica has all", async () => (await replica.sql(replayed)).length > 0);

      await replica.stop("SIGINT");
      for (const key of ["p/lost", "p/gone"]) await node.put(key, "lost");
      const lost = await node.list({ prefix: "p/" });
      await untilMirrored("lost");
      await until("all have seen the put", () => ofLost.every((seen) => seen.includes("lost")));
      await primary.stop();
      await leaving.stop();
      await replica.restart(CLOCK_LAG_SECONDS);
      await replica.promote();
      pooler?.switchTo(replica);
      const [{ now } = {}] = await replica.sql("SELECT now()");
      expect(Number(now)).toBeLessThan(Number(kept.cursor) / 1e3);

      const first = await node.put("p/lost", "new", { timeoutMs: 60_000 });
      await node.put("p/kept", "new");
      await until(
        "all watches have reacted",
        () => ofLost.every(({ length }) => length > 2) && ofKept.every(({ length }) => length > 1),
      );
      expect(ofLost).toEqual(readers.map(() => ["old", "lost", "expired"]));
      expect(ofKept).toEqual(readers.map(() => ["old", "new"]));
      await untilMirrored(undefined);
      expect(first.timestamp).toBeGreaterThan(Number(lost.cursor));
      expect(log()).toMatch(/was promoted.*lacks the last writes/s);

      const { node: added } = await startNode(url, NODE);
      const resume = (cursor: string) => added.watch({ prefix: "p/", cursor }).next();
      await expect(resume(lost.cursor)).rejects.toMatchObject({ code: "expired" });
      expect((await resume(kept.cursor)).value.entries).toMatchObject([
        { value: "new" },
        { value: "new" },
      ]);
      await Promise.all([added.stop(), node.stop()]);
    },
  );
});
