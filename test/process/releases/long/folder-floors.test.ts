// Old cursors beside nodes of 0.6.0, and through a rollback. Each leader erases a minute into its term.
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { join } from "node:path";
import { connect } from "../../../../src/client/node.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { PROGRAM } from "../../../kit/cli/process-kit.ts";
import { serve, type ServedNode, startProcess } from "../../../kit/cli/serve-kit.ts";
import { RELEASE_DD91C41B } from "../../../kit/released.ts";
import { until } from "../../../kit/wait.ts";

const TWO_HOURS_MICROS = 7_200_000_000;
const ERASED_MS = 300_000;
const ALARM = "__alarms/games/1";
const SHARDS = ["--shards", "7"];

/** The keys that a watch gets after the cursor, or its error. */
async function resume({ url }: ServedNode, prefix: string, cursor: string): Promise<string> {
  await using cluster = connect(url, { timeoutMs: 60_000 });
  const keys: string[] = [];
  try {
    for await (const { entries, synced } of cluster.watch({ prefix, cursor })) {
      keys.push(...entries.map(({ key, deleted }) => (deleted ? `${key} deleted` : key)));
      if (synced) break;
    }
  } catch (error) {
    return (error as { code: string }).code;
  }
  return keys.join();
}

async function stop({ process }: ServedNode): Promise<void> {
  process.child.kill("SIGTERM");
  expect(await process.ended()).toBe(0);
}

test("a fired alarm spares a cursor only at a current node, and no longer after 0.6.0 has erased below the floor", async () => {
  const folder = await temporaryFolder();
  const released = [process.execPath, await RELEASE_DD91C41B.extract(join(folder, "released"))];
  const first = await serve(folder, SHARDS, released);
  await using writer = connect(first.url, { timeoutMs: 60_000 });
  await writer.put("audit/1", "a");
  const cursor = String(Number((await writer.list()).cursor) - TWO_HOURS_MICROS);
  for (const key of ["audit/2", ALARM]) {
    await writer.put(key, '{"error":"failed"}');
    await writer.delete(key);
  }
  await stop(first);
  using file = new Database(join(folder, "hedgerow.db"));
  file.run("PRAGMA busy_timeout = 60000");
  file.run(`UPDATE logtable SET timestamp = timestamp - ${TWO_HOURS_MICROS}`);
  const valuesOf = (key: string) =>
    file.query("SELECT value FROM logtable WHERE key = ?").values(key).flat();
  const untilErased = (key: string) =>
    until(`${key} is erased`, () => valuesOf(key).length === 0, ERASED_MS);

  // A current leader erases the alarm. It raises the floor for its older member.
  const current = await serve(folder, SHARDS, PROGRAM);
  const older = await serve(folder, SHARDS, released);
  const adding = ["states", "add", "games/", "--trim-history", "--server", current.url];
  expect(await startProcess(adding, folder).ended()).toBe(0);
  await untilErased(ALARM);
  expect(await resume(current, "audit/", cursor)).toBe("audit/2,audit/2 deleted");
  expect(await resume(current, "__alarms/games/", cursor)).toBe("expired");
  for (const prefix of ["audit/", "__alarms/games/"])
    expect(await resume(older, prefix, cursor)).toBe("expired");
  await stop(older);
  await stop(current);

  // The rollback erases the older tombstone, which leaves no trace in either row.
  const floors = () => ["__hedgerow/floor", "__hedgerow/folder-floors"].flatMap(valuesOf);
  const before = floors();
  const rolledBack = await serve(folder, [...SHARDS, "--keep-versions", "5"], released);
  await untilErased("audit/2");
  expect(floors()).toEqual(before);
  const updated = await serve(folder, SHARDS, PROGRAM);
  expect(await resume(updated, "audit/", cursor)).toBe("expired");

  await stop(rolledBack);
  await until("the current leader records its term", () => floors()[1] !== before[1]);
  expect(await resume(updated, "audit/", cursor)).toBe("expired");
  expect(await resume(updated, "audit/", String(before[0]))).toBe("");
}, 900_000);
