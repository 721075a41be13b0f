import { expect, test } from "bun:test";
import { cli } from "../../../../kit/cli/cli-kit.ts";
import { inFolder, Process } from "../../../../kit/cli/process-kit.ts";
import { until } from "../../../../kit/wait.ts";
import { freePortRange } from "../../../../kit/ports.ts";
import { freshDatabase } from "../../../../kit/spanner/database.ts";
import { finish, GoContender } from "../../../../kit/spanner/go-contender.ts";
import { GO_ID, GO_LEASE_MS, insertGoRow, NAME } from "../../../../kit/spanner/go-kit.ts";
import { GoLog } from "../../../../kit/spanner/go-log.ts";
import { describeWithEmulator } from "../../../../kit/spanner/rule.ts";
import { Sql } from "../../../../kit/spanner/sql.ts";

const EXPIRED_MS = 60_000;

describeWithEmulator("a node on a database of the Go system", () => {
  test("takes over the lock, shares the history, and leaves the lock to a Go contender when it stops", async () => {
    await using database = await freshDatabase();
    await using sql = new Sql(database.host, database.path);
    const go = new GoLog(sql, GO_ID);
    await insertGoRow(sql, EXPIRED_MS);
    await go.put("k", "with spaces");

    await inFolder(async (folder) => {
      const port = freePortRange(2);
      const peer = `127.0.0.1:${port}`;
      const http = `127.0.0.1:${port + 1}`;
      const node = new Process(
        [
          ...["serve", "--store", `spanner:${database.path}`, "--lock-name", "demo"],
          ...["--lease", `${GO_LEASE_MS}ms`, "--peer-addr", peer, "--http-addr", http],
        ],
        folder,
        { SPANNER_EMULATOR_HOST: database.host },
      );
      const run = async (...argv: string[]) => {
        const { code, stdout, stderr } = await cli([...argv, "--server", `http://${http}`]);
        expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
        return stdout;
      };
      try {
        const contender = new GoContender(sql, { name: NAME, id: GO_ID, leaseMs: GO_LEASE_MS });
        await until("the node leads", async () => {
          if (node.child.exitCode !== null) throw new Error(`it ended: ${node.stderr}`);
          return (await contender.leader()).writer === peer;
        });
        await until("it says so", async () => {
          const answer = await fetch(`http://${http}/readyz`).catch(() => null);
          return answer?.status === 200;
        });
        expect(await run("get", "k")).toContain("with spaces");
        await run("put", "k", "d");
        expect((await go.get("k", 2)).map(({ value }) => value)).toEqual(["d", "with spaces"]);
        expect(await contender.locked()).toBe(true);

        node.child.kill("SIGTERM");
        expect(await node.ended()).toBe(0);
        expect(await finish(contender.attempt())).toBe(true);
        expect((await contender.leader()).writer).toBe(GO_ID);
      } finally {
        node.child.kill("SIGKILL");
        await node.ended();
      }
    });
  });
});
