// The log's format on the tables of Go's hedge: "Marks and the format" in src/keys/DESIGN.md.
import { expect, test } from "bun:test";
import { atEnd } from "../../../kit/at-end.ts";
import { LAST_RELEASE } from "../../../kit/released.ts";
import { GoLog } from "../../../kit/spanner/go-log.ts";
import { Sql } from "../../../kit/spanner/sql.ts";
import { cliOn } from "../../../kit/spanner/with-host.ts";
import { until } from "../../../kit/wait.ts";
import { SPANNER } from "../../stores.ts";
import { leaderOf, podStarter, versionsOf } from "../pod.ts";

const TIMEOUT_MS = 240_000;

SPANNER.describe("Go's query", () => {
  test(
    "returns the newest version of a hot key and an empty value of a deleted one, until Go readers are excluded",
    async () => {
      const database = await SPANNER.make();
      atEnd(() => database[Symbol.asyncDispose]());
      const [store = "", host = ""] = [database.flags[1], database.served?.host];
      const start = await podStarter(database.env, LAST_RELEASE);
      const upgrade = async (...flags: string[]): Promise<void> =>
        expect((await cliOn(host, "schema", "upgrade", "--store", store, ...flags)).code).toBe(0);
      await upgrade();
      await using sql = new Sql(host, store.slice("spanner:".length));
      const go = new GoLog(sql, "10.0.0.8:8080");
      const pod = await start("current", { store });
      await leaderOf([pod]);
      /** Returns whether two of the puts share a timestamp. */
      const putAtOnce = async (key: string) => {
        const values = Array.from({ length: 20 }, (_, n) => String(n));
        const results = await Promise.all(values.map((value) => pod.call("put", key, value)));
        return new Set(results.map(({ timestamp }) => timestamp)).size < values.length;
      };
      expect(await putAtOnce("hot")).toBe(false);
      const history = (await pod.call("history", "hot")).map(({ value }) => value);
      expect((await go.get("hot", -1)).map(({ value }) => value)).toEqual(history);
      expect(await go.get("hot")).toMatchObject([{ value: history[0] }]);
      await pod.call("delete", "hot");
      expect(await go.get("hot")).toMatchObject([{ value: "" }]);

      await upgrade("--no-go-readers");
      await until("versions of a key share a commit", () => putAtOnce("shared"));
      expect(await pod.call("get", "shared")).toMatchObject([{ value: "19" }]);
      const released = await start("released", { store });
      expect(await versionsOf(released, "shared")).toEqual(await versionsOf(pod, "shared"));
    },
    TIMEOUT_MS,
  );
});
