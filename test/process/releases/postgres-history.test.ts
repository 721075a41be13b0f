// One version continues the kept history and the view that the other version has left in PostgreSQL.
import { expect, test } from "bun:test";
import { temporaryFolder } from "../../kit/at-end.ts";
import { PROGRAM } from "../../kit/cli/process-kit.ts";
import { serve, startProcess } from "../../kit/cli/serve-kit.ts";
import { LONG } from "../../kit/long.ts";
import { viewDatabase } from "../../kit/postgres/view-database.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import { until } from "../../kit/wait.ts";
import { POSTGRES } from "../stores.ts";
import { DIRECTIONS, type Version } from "./pod.ts";

POSTGRES.describe(`${LAST_RELEASE.name} on PostgreSQL`, () => {
  test.each([...DIRECTIONS])(
    "the %s command keeps a history and creates a view: the %s node keeps that history, and its writes reach the view",
    async (writing, reading) => {
      const folder = await temporaryFolder();
      const programs = { released: [await LAST_RELEASE.binary()], current: PROGRAM };
      const { url, owner, read, grant } = await viewDatabase();
      const run = async (version: Version, words: string) => {
        const command = startProcess(words.split(" "), folder, {}, programs[version]);
        expect(await command.ended(), command.stderr).toBe(0);
        return command.stdout;
      };
      const start = async (version: Version) => {
        const node = await serve(folder, ["--store", url, "--shards", "3"], programs[version]);
        return { ...node, run: (words: string) => run(version, `${words} --server ${node.url}`) };
      };
      const storedOf = async (key: string) => {
        const query = "SELECT value FROM hedgerow.logtable WHERE key = $1 ORDER BY timestamp";
        return (await owner(query, [key])).map(({ value }) => value);
      };

      const writer = await start(writing);
      await writer.run("states add subs/ --keep-history 30d");
      await writer.run("states add games/");
      for (const key of ["subs/1", "games/1"])
        for (const value of ['{"n":1}', '{"n":2}']) await writer.run(`put ${key} ${value}`);
      await owner(await run(writing, `schema view subs/ subscriptions --store ${url}`));
      await grant("hedgerow.subscriptions");
      writer.process.child.kill("SIGTERM");
      await writer.process.ended();

      const reader = await start(reading);
      expect(await reader.run("states")).toBe("PREFIX  HISTORY\ngames/  1m\nsubs/   30d\n");
      await reader.run('put subs/1 {"n":3}');
      expect(await read("SELECT id, state->>'n' AS n FROM hedgerow.subscriptions")).toEqual([
        { id: "1", n: "3" },
      ]);
      if (LONG) {
        const isTrimmed = async () => (await storedOf("games/1")).length === 1;
        await until("the prefix without a history is trimmed", isTrimmed, 150_000);
      }
      expect(await storedOf("subs/1")).toEqual(['{"n":1}', '{"n":2}', '{"n":3}']);
    },
    300_000,
  );
});
