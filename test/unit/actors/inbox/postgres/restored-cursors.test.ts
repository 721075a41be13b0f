// A watcher that has seen writes which a restored backup lacks.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { runProgram } from "../../../../../src/cli/program.ts";
import type { Hedgerow } from "../../../../../src/hedgerow.ts";
import { cliKit } from "../../../../kit/cli/cli-kit.ts";
import { PROGRAM, testFolder } from "../../../../kit/cli/process-kit.ts";
import { describeWithPostgres } from "../../../../kit/postgres/rule.ts";
import { PostgresServer } from "../../../../kit/postgres/server.ts";
import { restoreDump } from "../../../../kit/postgres/services.ts";
import { SHORT_LEASE, startNode, urlOf } from "../../../node/postgres/kit.ts";
import { outlivingNodes } from "./kit.ts";

const PREFIX = { prefix: "flags/" };

async function keysAfter(node: Hedgerow, cursor: string): Promise<string[]> {
  const keys: string[] = [];
  for await (const { entries, synced } of node.watch({ ...PREFIX, cursor })) {
    keys.push(...entries.map(({ key }) => key));
    if (synced) break;
  }
  return keys;
}

/** `backUp` copies the database `original`, and returns the copy's URL. */
async function checkCursors(original: string, backUp: () => Promise<string>): Promise<void> {
  const { node } = await startNode(original, SHORT_LEASE);
  await node.put("flags/kept", "");
  const kept = (await node.list(PREFIX)).cursor;
  const restored = await backUp();
  await node.put("flags/lost", "");
  const lost = (await node.list(PREFIX)).cursor;
  await node.stop();

  const { node: first } = await startNode(restored, SHORT_LEASE);
  await first.put("flags/new", "");
  const later = (await first.list(PREFIX)).cursor;
  await first.put("flags/newer", "");
  const { node: second } = await startNode(restored, SHORT_LEASE);
  for (const each of [first, second]) {
    await expect(keysAfter(each, lost)).rejects.toMatchObject({ code: "expired" });
    expect(await keysAfter(each, kept)).toEqual(["flags/new", "flags/newer"]);
    expect(await keysAfter(each, later)).toEqual(["flags/newer"]);
  }
}

describeWithPostgres(
  "a cursor from after the backup expires in spite of newer writes, and others stay valid",
  () => {
    test("on a restored dump", async () => {
      const original = await outlivingNodes(PostgresServer.start());
      const restored = await outlivingNodes(PostgresServer.start());
      await checkCursors(urlOf(original), () =>
        restoreDump(original, restored).then(() => urlOf(restored)),
      );
    });

    test("on a backup of SQLite", async () => {
      const folder = await testFolder();
      const [store, copy] = [`sqlite:${join(folder, "live.db")}`, join(folder, "copy.db")];
      await checkCursors(store, async () => {
        const { context } = cliKit(["backup", copy, "--store", store]);
        expect(await runProgram({ ...context, program: PROGRAM })).toBe(0);
        return `sqlite:${copy}`;
      });
    });
  },
);
