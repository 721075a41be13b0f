import { Database } from "bun:sqlite";
import { beforeEach, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { append, commitOf } from "../../kit/append.ts";
import { expectCode } from "../../kit/errors.ts";
import { entry as entryOf } from "../../contract/world.ts";
import { RecordingLogger } from "../../kit/rpc/nodes.ts";
import { expectWithin, realTimeTests, Stopwatch } from "../../kit/real-time.ts";
import { type Child, startChild } from "./children.ts";
import { newPath, openFile } from "./sqlite/kit.ts";

const testInRealTime = realTimeTests(120_000);

describe("one SQLite file and several processes", () => {
  let path: string;
  beforeEach(() => {
    path = newPath();
  });
  const entry = (id: string) => entryOf("k", id, "v");

  test("all can create it at once", async () => {
    const children = Array.from({ length: 4 }, () => startChild("open", path));
    for (const child of children) expect(JSON.parse(await child.line())).toEqual({ code: "ok" });
    await Promise.all(children.map((child) => child.done()));
    const { log } = await openFile(path);
    expect((await log.read("k", -1)).length).toBe(4);
  });

  testInRealTime(
    "contenders lose nothing, never get a busy error, and no token writes after a later one",
    async () => {
      const path = newPath();
      const stopwatch = new Stopwatch();
      const names = ["a", "b", "c"];
      const children = names.map((name) => startChild("contend", path, name, "150"));
      const reports: { acknowledged: string[]; tokens: number[]; elapsedMs: number[] }[] = [];
      for (const child of children) reports.push(JSON.parse(await child.line()));
      await Promise.all(children.map((child) => child.done()));

      const { log } = await openFile(path);
      const acknowledged = reports.flatMap((report) => report.acknowledged);
      const history = (await log.read("history", -1)).toReversed();
      expect(history.map((version) => version.id).toSorted()).toEqual(acknowledged.toSorted());
      for (const [i, name] of names.entries()) {
        const mine = (await log.read(`${name}/7`, -1)).toReversed().map((version) => version.id);
        expect(mine).toEqual(reports[i]?.acknowledged as string[]);
        expect(mine.length).toBeGreaterThan(10);
      }
      const tokens = reports.flatMap((report) => report.tokens);
      expect(new Set(tokens).size).toBe(tokens.length);
      const writtenUnder = history.map((version) => Number(version.value));
      expect(writtenUnder).toEqual(writtenUnder.toSorted((a, b) => a - b));

      // A writer that the others starve commits about once a second.
      for (const { elapsedMs } of reports) {
        const median = elapsedMs.toSorted((a, b) => a - b)[Math.floor(elapsedMs.length / 2)];
        expectWithin("the median commit", { ...stopwatch.read(), ms: median ?? 0 }, 500);
      }
    },
  );

  test("kill -9 under load loses no acknowledged entry and damages nothing", async () => {
    const { log } = await openFile(path);
    for (let round = 0; round < 4; round++) {
      const child = startChild("write", path, `key-${round}`);
      let last = -1;
      while (last < 30 + round * 17) last = Number(await child.line());
      await child.kill();
      const ids = new Set((await log.read(`key-${round}`, -1)).map((version) => version.id));
      for (let n = 0; n <= last; n++) expect(ids.has(`id-${n}`)).toBe(true);
      await append(log, [entry(`after-${round}`)]);
    }
    using database = new Database(path);
    expect(database.query("PRAGMA integrity_check").all()).toEqual([{ integrity_check: "ok" }]);
  });

  describe("while another process has the write lock", () => {
    const name = ({ pid }: Child) =>
      `process ${pid} (${readFileSync(`/proc/${pid}/comm`, "utf8").trim()})`;
    const HELD_MS = 3_000;

    testInRealTime("the event loop continues, reads work, and the write follows", async () => {
      const path = newPath();
      const { log, lock } = await openFile(path);
      await using holder = startChild("hold", path, "600000");
      await holder.line();
      const stopwatch = new Stopwatch();
      let previous = performance.now();
      let longestGapMs = 0;
      const ticks = setInterval(() => {
        longestGapMs = Math.max(longestGapMs, performance.now() - previous);
        previous = performance.now();
      }, 5);
      let done = false;
      const writing = log.commit(commitOf([entry("1")]), null, { timeoutMs: 60_000 }).then(() => {
        done = true;
      });
      expect(await log.read("k", -1)).toEqual([]);
      expect(await lock.read("demo")).toBeNull();
      await Bun.sleep(HELD_MS);
      expect(done).toBe(false);
      await holder.kill();
      await writing;
      clearInterval(ticks);
      expect((await log.read("k", -1)).length).toBe(1);
      // If SQLite waited for the lock, no timer would run meanwhile.
      expectWithin("the next timer", { ...stopwatch.read(), ms: longestGapMs }, 0.8 * HELD_MS);
    });

    test("a call ends by its timeout or its signal, and has written nothing", async () => {
      const { log, lock } = await openFile(path);
      await using holder = startChild("hold", path, "600000");
      await holder.line();

      const commit = log.commit(commitOf([entry("1")]), null, { timeoutMs: 50 });
      const late = await expectCode(commit, "unavailable");
      if (process.platform === "linux") {
        expect(late.message).toContain(`locked for 50 ms by ${name(holder)}: let`);
      }
      const controller = new AbortController();
      const canceled = lock.renew("demo", 1, { signal: controller.signal, timeoutMs: 600_000 });
      controller.abort();
      await expectCode(canceled, "canceled");

      await holder.kill();
      expect(await log.read("k", -1)).toEqual([]);
      await append(log, [entry("2")]);
    });

    test.skipIf(process.platform !== "linux")(
      "the log names that process, and says that it is stopped",
      async () => {
        const logger = new RecordingLogger();
        const { log } = await openFile(path, { logger });
        await using holder = startChild("hold", path, "600000");
        await holder.line();
        process.kill(holder.pid, "SIGSTOP");
        const writes = ["1", "2"].map((id) =>
          log.commit(commitOf([entry(id)]), null, { timeoutMs: 1_200 }),
        );
        for (const write of writes) await expectCode(write, "unavailable");
        const stopped = `"holder":"${name(holder)}, which is stopped"`;
        expect(logger.lines).toEqual([expect.stringContaining(stopped)]);
      },
    );

    test("closing ends waiting calls", async () => {
      const store = await openFile(path);
      await using holder = startChild("hold", path, "600000");
      await holder.line();
      const waiting = append(store.log, [entry("1")]);
      await store.close();
      await expectCode(waiting, "stopped");
    });
  });
});
