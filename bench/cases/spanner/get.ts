import type { Sql } from "../../../test/kit/spanner/sql.ts";
import { startNodes } from "../../contenders/node.ts";
import type { Benchmark, Case } from "../../harness/harness.ts";
import { keyOf, VALUE } from "../../harness/keys.ts";
import { THROUGHPUT } from "../../harness/pair.ts";
import { atLeastOf } from "../../harness/targets.ts";
import { noServer, onFreshEmulator } from "./fresh.ts";
import { contenderPath } from "../../harness/processes.ts";

const LIMIT = "bare strong read";
const OURS = "ours, on a follower";
/** Few keys, since the emulator scans the whole table for each query. */
const KEYS = 100;
const COLUMNS = ["key", "id", "value", "leader", "timestamp"];

/** Writes one version of each key. */
async function fillLog(sql: Sql): Promise<void> {
  const now = { stringValue: "spanner.commit_timestamp()" };
  const values = Array.from({ length: KEYS }, (_, n) => {
    const texts = [keyOf(n), crypto.randomUUID(), VALUE, "127.0.0.1:12345"];
    return { values: [...texts.map((stringValue) => ({ stringValue })), now] };
  });
  await sql.write({ insert: { table: "logtable", columns: COLUMNS, values } });
}

function getCase(title: string, callers: number, maxSecondsOfReads: number): Case {
  const options = { keys: KEYS, call: "get", filled: true };
  const setting = { callers, options, prepare: fillLog, maxSecondsOfReads };
  return {
    title,
    metrics: THROUGHPUT,
    warmUpSeconds: 0, // each round has its own warm-up
    contenders: [
      onFreshEmulator({
        ...setting,
        name: LIMIT,
        role: "limit",
        client: contenderPath("bare-spanner.ts"),
        server: noServer,
      }),
      onFreshEmulator({
        ...setting,
        name: OURS,
        role: "ours",
        client: contenderPath("node.ts"),
        server: (store) => startNodes(1, undefined, store),
      }),
    ],
    targets: [atLeastOf(OURS, 0.8, LIMIT)],
  };
}

export const benchmark: Benchmark = {
  summary: `newest version of one of ${KEYS} keys in Spanner's emulator, on a follower`,
  cases: [getCase("64 callers", 64, 2), getCase("1 caller", 1, 0.2)],
};
