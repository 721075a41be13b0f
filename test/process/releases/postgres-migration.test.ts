import { expect, test } from "bun:test";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../kit/postgres/server.ts";
import { LAST_RELEASE, THIRD_RELEASE } from "../../kit/released.ts";
import {
  ChangeReader,
  openAt,
  ReleasedDatabase,
  runLoops,
  untilOrdered,
} from "../../unit/store/postgres/released-kit.ts";
import { leaderOf, podStarter } from "./pod.ts";

describeWithPostgres("released nodes during the migration of their tables", () => {
  for (const release of [LAST_RELEASE, THIRD_RELEASE]) {
    test(`${release.name}, without rights to change tables: no put fails, and changes miss none`, async () => {
      const database = await ReleasedDatabase.create(await sharedPostgres(), 1_000);
      const start = await podStarter({}, release);
      const options = { store: database.url(database.user) };
      const pods = [await start("released", options), await start("current", options)];
      await leaderOf(pods);
      let puts = 0;
      const loops = runLoops(4, async (loop, n) => {
        await pods[loop % 2]?.call("put", `new/${n % 3}`, "v", { directWrite: loop < 2 });
        puts++;
      });
      await loops.untilMore(50);
      const store = await openAt(database.url(database.owner), { migrates: true });
      await untilOrdered(store);
      const reader = new ChangeReader(store.log, "new/");
      const reading = runLoops(1, () => reader.read());
      await loops.untilMore(400);
      await Promise.all([loops.stop(), reading.stop()]);
      expect(await reader.missed(database)).toEqual([]);
      expect(reader.entries).toHaveLength(puts);
    });
  }
});
