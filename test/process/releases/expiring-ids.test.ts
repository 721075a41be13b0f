// The ids of calls expire across an update and a rollback.
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { join } from "node:path";
import { attach } from "../../../src/client/node.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { PROGRAM } from "../../kit/cli/process-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { untilConclusive } from "../../kit/real-time.ts";
import { RELEASE_0BEBC475 } from "../../kit/released.ts";
import { until } from "../../kit/wait.ts";
import { Subscription } from "../subscriptions.ts";

const FLAGS = ["--store", "sqlite:ids.db", "--attach", "--shards", "3", "--state-prefix", "subs/"];
const TTLS_MS = { short: 4_000, long: 3_600_000 };

interface Row {
  readonly key: string;
  readonly value: string;
  readonly leader: string;
}

/** The rows of the ids and their due rows. A read through a node would purge a due key by itself. */
function readRows(folder: string): Row[] {
  using database = new Database(join(folder, "ids.db"), { readonly: true });
  database.run("PRAGMA busy_timeout = 10000");
  const text =
    "SELECT key, value, leader FROM logtable WHERE instr(key, '__calls/') ORDER BY key, timestamp";
  return database.query<Row, []>(text).all();
}

/** Leaves out the address of the writer, and the random id of the write. */
function shapeOf({ key, value, leader }: Row): string[] {
  return [key, value.replace(/"id":"\w+"/, '"id":""'), leader.replace(/^\S+/, "")];
}

/** One program stores an id of each ttl and stops. Returns its rows, once the other program has purged the short one. */
async function storeAndExpire(writer: readonly string[], reader: readonly string[]) {
  let stored: Row[] = [];
  await untilConclusive(5, "the id expired before its writer stopped", async () => {
    const folder = await temporaryFolder();
    const first = await serve(folder, FLAGS, writer);
    {
      const options = { timeoutMs: 60_000, logger: silentLogger, actors: [Subscription] };
      await using service = await attach(first.url, options);
      await service.actor(Subscription, "long").with({ id: "a", idTtl: TTLS_MS.long }).pay(1);
      await service.actor(Subscription, "short").with({ id: "a", idTtl: TTLS_MS.short }).pay(1);
    }
    first.process.child.kill("SIGTERM");
    await first.process.ended();
    const tombstones = () => readRows(folder).filter(({ leader }) => leader.endsWith(" purged"));
    if (tombstones().length > 0) return false;
    stored = readRows(folder);

    const { peer } = await serve(folder, FLAGS, reader);
    await until("an id is purged", () => tombstones().length > 0);
    const key = expect.stringMatching(/^__calls\/subs\/short\//);
    expect(tombstones()).toEqual([{ key, value: "", leader: `${peer} purged` }]);
    return true;
  });
  return stored.map(shapeOf);
}

test("0.8.0 and today's node store the same rows for an id, and each expires the other's", async () => {
  const released = [await RELEASE_0BEBC475.binary()];
  const [ofRelease, ofToday] = await Promise.all([
    storeAndExpire(released, PROGRAM),
    storeAndExpire(PROGRAM, released),
  ]);
  expect(ofRelease).toHaveLength(4);
  expect(ofToday).toEqual(ofRelease);
}, 300_000);
