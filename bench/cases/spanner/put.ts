// The baseline reads the lock's token and commits the same rows in one transaction. A node must also read the database's clock,
// so it begins with a query, which is slower in the emulator than a read by key.
import type { Sql } from "../../../test/kit/spanner/sql.ts";
import { startNodes } from "../../contenders/node.ts";
import type { Benchmark, Sample } from "../../harness/harness.ts";
import { roleServer, THROUGHPUT } from "../../harness/pair.ts";
import { atLeastOf } from "../../harness/targets.ts";
import { noServer, onFreshEmulator } from "./fresh.ts";
import { contenderPath } from "../../harness/processes.ts";

const LIMIT = "bare client, token and batch";
const OURS = "ours, from a follower";
const setting = { callers: 64, options: { keys: 10_000, call: "put" }, inspect: batchSize };

/** Mean number of rows per commit. All rows of a commit have the same timestamp. */
async function batchSize(sql: Sql): Promise<Sample> {
  const counts = "SELECT COUNT(*), COUNT(DISTINCT timestamp) FROM logtable";
  const [[rows, commits] = []] = await sql.query(counts);
  return { rowsPerCommit: Number(rows) / Number(commits) };
}

export const benchmark: Benchmark = {
  summary: "fenced put of 64 B through the leader into Spanner's emulator, new in each round",
  cases: [
    {
      title: "10,000 keys, 64 callers",
      metrics: [...THROUGHPUT, { key: "rowsPerCommit", title: "rows/commit", digits: 1 }],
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
          name: "ours, on the leader",
          role: "ours",
          client: contenderPath("node.ts"),
          server: (store) => startNodes(0, undefined, store),
        }),
        onFreshEmulator({
          ...setting,
          name: "bare client, same RPC",
          role: "peer",
          client: contenderPath("bare-log.ts"),
          server: (store) => roleServer(contenderPath("bare-spanner.ts"), store),
        }),
        onFreshEmulator({
          ...setting,
          name: OURS,
          role: "ours",
          client: contenderPath("node.ts"),
          server: (store) => startNodes(1, undefined, store),
        }),
      ],
      targets: [atLeastOf(OURS, 0.9, LIMIT)],
    },
  ],
};
