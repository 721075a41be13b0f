// Thirty real nodes with shards, a subscriber and 150 watches each. They need both cores of a small machine.
import { expect, test } from "bun:test";
import { PgBouncer } from "../../kit/postgres/pooler.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { PostgresServer } from "../../kit/postgres/server.ts";
import { scaled } from "../../kit/scaled.ts";
import { maxConnectionsDuring } from "./connection-counts.ts";
import { PodCluster } from "./pod-cluster.ts";
import { PUTS_PER_SECOND, PutLoad } from "./put-load.ts";

const NODES = scaled(30);
const SECONDS = scaled(60);
const TIMEOUT_MS = 900_000;
const POOLER = { default_pool_size: "20", max_db_connections: "20", max_client_conn: "1000" };

describeWithPostgres(
  `${NODES} nodes with ${PUTS_PER_SECOND} puts a second for ${SECONDS} s`,
  () => {
    test.each([
      ["with max_connections=100", 100, false],
      ["with max_connections=700", 700, false],
      ["behind PgBouncer with 20 server connections", 100, true],
    ])(
      "%s, no call fails, no subscriber has a gap, and each watcher gets its versions",
      async (name, maxConnections, isPooled) => {
        await using server = await PostgresServer.start({ max_connections: `${maxConnections}` });
        await using pooler = isPooled ? await PgBouncer.start(server, { settings: POOLER }) : null;
        await using pods = await PodCluster.start((pooler ?? server).url, NODES);
        const leader = await pods.leader();
        await pods.publishAt(leader, { allowsGap: true });
        const startGaps = await pods.takeStartGaps();
        await pods.publishAt(leader);

        const load = new PutLoad(pods);
        const connections = await maxConnectionsDuring(server, load.run(SECONDS));
        const latencies = load.latenciesMs.toSorted((a, b) => a - b);
        const [p50, p99] = [0.5, 0.99].map((rank) =>
          latencies[Math.floor(rank * latencies.length)]?.toFixed(1),
        );
        console.log(
          `${name}: up to ${connections} connections, p50 ${p50} ms, p99 ${p99} ms, ${startGaps} gaps during the start`,
        );

        expect(load.failures).toEqual([]);
        expect(await load.wrongWatchers()).toEqual([]);
        await pods.publishAt(leader);
        expect({ gaps: pods.takeGaps(), problems: pods.problems }).toEqual({
          gaps: 0,
          problems: [],
        });
      },
      TIMEOUT_MS,
    );

    test(
      "control: if a node is suspended, failed calls, gaps and watchers without versions are found",
      async () => {
        await using server = await PostgresServer.start();
        await using pods = await PodCluster.start(server.url, 3);
        const leader = await pods.leader();
        pods.takeGaps();
        pods.nodes.find((node) => node !== leader)?.signal("SIGSTOP");
        const load = new PutLoad(pods);
        await load.run(1);
        expect(load.failures).not.toBeEmpty();
        expect(await load.wrongWatchers(1_000)).not.toBeEmpty();
        expect(pods.takeGaps()).toBeGreaterThan(0);
      },
      TIMEOUT_MS,
    );
  },
);
