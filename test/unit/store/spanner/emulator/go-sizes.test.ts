import { expect, test } from "bun:test";
import { connect } from "../../../../../src/client/index.ts";
import { cli } from "../../../../kit/cli/cli-kit.ts";
import { testFolder } from "../../../../kit/cli/process-kit.ts";
import { serve } from "../../../../kit/cli/serve-kit.ts";
import { expectCode } from "../../../../kit/errors.ts";
import { freshDatabase } from "../../../../kit/spanner/database.ts";
import { GO_ID } from "../../../../kit/spanner/go-kit.ts";
import { GoLog } from "../../../../kit/spanner/go-log.ts";
import { describeWithEmulator } from "../../../../kit/spanner/rule.ts";
import { Sql } from "../../../../kit/spanner/sql.ts";

const KEY = "k".repeat(8_000);
/** The longest value of a cell: 5 MiB, and so larger than a message. */
const VALUE = "é".repeat(2_621_440);

describeWithEmulator("keys and values beyond the limits of other stores", () => {
  test("a follower reads, lists, watches and writes them, and Spanner's own limits fail only their write", async () => {
    await using database = await freshDatabase();
    await using sql = new Sql(database.host, database.path);
    const go = new GoLog(sql, GO_ID);
    await go.put(KEY, "from Go");
    await go.put("large", VALUE);
    const folder = await testFolder();
    const flags = ["--store", `spanner:${database.path}`, "--lease", "30s"];
    const start = () => serve(folder, flags, undefined, { SPANNER_EMULATOR_HOST: database.host });
    await start();
    const { url } = await start();
    await using cluster = await connect([url]);

    const [first] = await cluster.get(KEY);
    expect(first?.value).toBe("from Go");
    const watch = cluster.watch(KEY, { fromId: first?.id });
    await cluster.put(KEY, "again", { ifVersion: first?.version });
    expect((await watch.next()).value?.value).toBe("again");
    await watch.return?.();
    const { nextPageToken } = await cluster.keys({ limit: 1 });
    const { keys } = await cluster.keys({ pageToken: nextPageToken ?? "" });
    expect(keys.map(({ key }) => key)).toEqual(["large"]);
    const page = await cluster.list({ limit: 1 });
    const { entries } = await cluster.list({ pageToken: page.nextPageToken ?? "" });
    expect(entries[0]?.value === VALUE).toBe(true);

    const put = await cli(["put", "copy", "-", "--server", url], {}, Buffer.from(VALUE));
    expect([put.code, put.stderr]).toEqual([0, ""]);
    expect((await go.get("copy"))[0]?.value === VALUE).toBe(true);

    await Promise.all([
      expectCode(cluster.put("k".repeat(8_190), "v"), "too_large"),
      expectCode(cluster.put("longer", "v".repeat(VALUE.length + 1)), "too_large"),
      cluster.put(`${KEY}2`, "beside them"),
    ]);
  });
});
