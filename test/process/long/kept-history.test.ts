// A prefix's time of history on PostgreSQL. The test waits for the leader's trimming, which takes over two minutes.
import { expect, test } from "bun:test";
import { silentLogger } from "../../../src/index.ts";
import { cli } from "../../kit/cli/cli-kit.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { PostgresServer } from "../../kit/postgres/server.ts";
import { STALL_PROOF, start } from "../../kit/started.ts";
import { until } from "../../kit/wait.ts";

const OLD = '{"old":true}';
/** Longer than the default minute with the leader's pauses, and than the first cleaning for `keepVersions`. */
const KEEP_MS = 150_000;
const TRIMMED_MS = 240_000;

describeWithPostgres("on PostgreSQL", () => {
  test(
    "beside keepVersions, a prefix keeps replaced and deleted states for its time, and no longer",
    async () => {
      await using server = await PostgresServer.start();
      await using node = await start({
        ...STALL_PROOF,
        store: server.url,
        address: "127.0.0.1:0",
        http: { listen: "127.0.0.1:0" },
        shards: 7,
        keepVersions: 1,
        logger: silentLogger,
      });
      const addPrefix = async (...words: string[]) =>
        expect((await cli(["states", "add", ...words, "--server", node.httpUrl ?? ""])).code).toBe(
          0,
        );
      await addPrefix("games/");
      await addPrefix("subs/", "--keep-history", `${KEEP_MS / 1e3}s`);
      await addPrefix("users/", "--keep-history", "30d");
      const keys = ["plain", "games/1", "subs/replaced", "subs/deleted", "users/1"];
      for (const key of keys) await node.put(key, OLD);
      const replacedAt = performance.now();
      for (const key of keys)
        await (key === "subs/deleted" ? node.delete(key) : node.put(key, "{}"));

      /** Milliseconds from the replacement until the old value is gone. */
      const keptMs = async (key: string) => {
        const isTrimmed = async () => {
          await Bun.sleep(1_000);
          return !(await node.get(key, { limit: 5 })).some(({ value }) => value === OLD);
        };
        await until(`${key} is trimmed`, isTrimmed, TRIMMED_MS);
        return performance.now() - replacedAt;
      };
      const times = await Promise.all(keys.slice(0, -1).map(keptMs));
      expect(times.map((ms) => ms >= KEEP_MS)).toEqual([false, false, true, true]);
      expect(await node.get("users/1", { limit: 5 })).toHaveLength(2);
    },
    2 * TRIMMED_MS,
  );
});
