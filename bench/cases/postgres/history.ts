import { Hedgerow } from "../../../src/hedgerow.ts";
import { memoryNetwork } from "../../../src/peers/memory-network.ts";
import { hashOf } from "../../../test/kit/postgres/released-tables.ts";
import type { Benchmark, Contender, Sample } from "../../harness/harness.ts";
import { Histogram } from "../../harness/histogram.ts";
import { VALUE } from "../../harness/keys.ts";
import { atMostTimes } from "../../harness/targets.ts";
import { startPostgres } from "./server.ts";

const KEYS = 1_000_000;
const SHORT = "a key of 10,000 versions";
const LONG = "a key of 100,000 versions";
const OTHERS = "keys of one version";

/** Fills the tables with a million keys of one version, and one with a history. */
function fillScript(versions: number): string {
  return `INSERT INTO logtable SELECT ${hashOf("key")}, md5(key || n), n, key, '${VALUE}', ''
      FROM (SELECT 'key' || n, 1 FROM generate_series(1, ${KEYS}) AS n
        UNION ALL SELECT 'long', n FROM generate_series(1, ${versions}) AS n) AS made (key, n);
    INSERT INTO logtable_keys SELECT DISTINCT ON (hash) hash, key, timestamp, id, 'limit=' FROM logtable ORDER BY hash, timestamp DESC;
    ANALYZE; CHECKPOINT`;
}

/** A node on its own server with such tables. */
function onHistory(
  name: string,
  versions: number,
  measure: (node: Hedgerow, seconds: number) => Promise<Sample>,
): Contender {
  return {
    name,
    role: name === LONG ? "ours" : "limit",
    async start() {
      await using stack = new AsyncDisposableStack();
      const server = stack.use(await startPostgres());
      const options = { store: server.url, network: memoryNetwork(), address: "node:1" };
      const node = stack.use(await Hedgerow.start(options));
      for (const statement of fillScript(versions).split(";")) await server.sql(statement);
      const running = stack.move();
      return {
        measure: (seconds) => measure(node, seconds),
        [Symbol.asyncDispose]: () => running.disposeAsync(),
      };
    },
  };
}

async function medianMs(seconds: number, call: () => Promise<unknown>): Promise<number> {
  const times = new Histogram();
  for (const end = performance.now() + seconds * 1e3; performance.now() < end;) {
    const start = performance.now();
    await call();
    times.record(performance.now() - start);
  }
  return times.quantile(0.5);
}

function getAndPut(name: string, key: () => string): Contender {
  return onHistory(name, 100_000, async (node, seconds) => ({
    getMs: await medianMs(seconds / 2, () => node.get(key())),
    putMs: await medianMs(seconds / 2, () => node.put(key(), VALUE)),
  }));
}

function watchAll(name: string, versions: number): Contender {
  return onHistory(name, versions, async (node) => {
    const start = performance.now();
    for await (const { timestamp } of node.watch("long", { fromId: "" })) {
      if (timestamp === versions) break;
    }
    return { microsPerVersion: ((performance.now() - start) * 1e3) / versions };
  });
}

export const benchmark: Benchmark = {
  summary: "get, put and watch of a key with a long history, among 1 million keys",
  cases: [
    {
      title: "one caller",
      metrics: [
        { key: "getMs", title: "get, p50 ms", digits: 3 },
        { key: "putMs", title: "put, p50 ms", digits: 3 },
      ],
      contenders: [
        getAndPut(OTHERS, () => `key${1 + Math.floor(Math.random() * KEYS)}`),
        getAndPut(LONG, () => "long"),
      ],
      targets: [atMostTimes(LONG, 2, OTHERS, "getMs"), atMostTimes(LONG, 2, OTHERS, "putMs")],
    },
    {
      title: "a watch from the first version",
      metrics: [{ key: "microsPerVersion", title: "µs a version", digits: 1 }],
      contenders: [watchAll(SHORT, 10_000), watchAll(LONG, 100_000)],
      targets: [atMostTimes(LONG, 1.5, SHORT, "microsPerVersion")],
    },
  ],
};
