import { expect, test } from "bun:test";
import { join } from "node:path";
import { LONG } from "../../kit/long.ts";
import { Cluster } from "../processes.ts";
import { until } from "../../kit/wait.ts";
import { SQLITE } from "../stores.ts";
import { Figures } from "./figures.ts";
import { describeUnless } from "../../kit/root.ts";
import { MISSING_FOR_DISKS, SmallDisk } from "./small-disk.ts";
import { Trial } from "./trial.ts";

const LEASE_MS = 2_000;
const MEGABYTES = 32;
const FILLINGS = LONG ? 3 : 1;
/** Bytes of a value that does not fit into the free space of the database's files. */
const LARGE = 100_000;

describeUnless(MISSING_FOR_DISKS, "a full disk under SQLite", () => {
  test(
    `${FILLINGS} times: puts fail with the reason, no node ends, nothing is lost, and all continues once there is space`,
    async () => {
      await using disk = await SmallDisk.make(MEGABYTES);
      const store = { flags: ["--store", `sqlite:${join(disk.folder, "hedgerow.db")}`], env: {} };
      await using cluster = await Cluster.start({ store });
      let leader = await cluster.settled();
      await using trial = new Trial(SQLITE, cluster);
      const figures = new Figures();
      for (let i = 0; i < FILLINGS; i++) {
        const { acknowledged } = trial.recorder;
        await until("puts are written", () => {
          return trial.recorder.acknowledged > acknowledged + 50;
        });
        disk.fill();
        const full = performance.now();
        await until("a put is refused by the store", async () => {
          const put = { key: `large-${i}`, characters: LARGE };
          const result = await trial.recorder.put(leader, put);
          return result.kind === "refused" && result.code === "store_failed";
        });
        await Bun.sleep(Math.max(0, 1.5 * LEASE_MS - (performance.now() - full)));
        disk.free();
        figures.worst("ms at worst to recover", await trial.writable(cluster.nodes));
        leader = await trial.settled();
      }
      expect(await trial.finish()).toEqual([]);
      expect(cluster.living.length).toBe(cluster.nodes.length);
      figures.add({ fillings: FILLINGS, ...trial.figures });
      figures.print("a full disk");
    },
    FILLINGS * 240_000,
  );
});
