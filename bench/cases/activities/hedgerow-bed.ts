import { SQL } from "bun";
import { Cluster, type Node } from "../../../test/process/processes.ts";
import {
  processorTimeUs,
  repository,
  treeProcessorTimeUs,
  waitUntil,
} from "../../harness/processes.ts";
import { postJson } from "../actors/counter-bed.ts";
import { afterPause } from "../client/client-cluster.ts";
import { type BuildDriver, buildBinary } from "../client/client-drivers.ts";
import { startPostgres } from "../postgres/server.ts";
import { type ActivityBed, ActivityService, countCommits } from "./activity-bed.ts";

const PREFIX = "orders/";
const KEYS = 500;
const START_MS = 60_000;

/** Nodes on their own PostgreSQL, and one worker. The callers use the nodes and the actors in turn. */
export async function startHedgerow(build: BuildDriver, count: number): Promise<ActivityBed> {
  const [binary, program] = [await buildBinary(repository), await build(repository)];
  await using stack = new AsyncDisposableStack();
  const postgres = stack.use(await startPostgres());
  const flags = ["--store", postgres.url, "--state-prefix", PREFIX, "--workers"];
  const cluster = stack.use(await Cluster.start({ binary, flags, nodes: count, lease: "" }));
  const leader = await cluster.settled();
  const { nodes } = cluster;
  const { url } = nodes.find((node) => node !== leader) ?? leader;
  const service = stack.use(await ActivityService.start([...program, url]));
  const database = new SQL(postgres.url, { max: 1, tls: false });
  stack.defer(() => database.close({ timeout: 0 }));

  const call = (number: number, message: string): Promise<unknown> =>
    postJson(
      `${(nodes[number % count] as Node).url}/hedgerow.v1.HedgerowService/SendToOwner`,
      `{"key":"${PREFIX}${number % KEYS}","data":"${Buffer.from(message).toBase64()}"}`,
    );
  const pings = () =>
    Promise.all(Array.from({ length: 32 }, (_, n) => call(n, '{"method":"ping","args":[]}')));
  const responds = () => pings().then(Boolean, () => false);
  await waitUntil("the actors respond", START_MS, afterPause(responds));
  let started = 0;
  const running = stack.move();
  return {
    service,
    start(number, input) {
      started++;
      return call(number, `{"method":"begin","args":["${input}"]}`);
    },
    async countUnfinished() {
      const [{ sum }] = await database`
        SELECT sum((value::json ->> 'ended')::integer)
        FROM logtable_keys AS k JOIN logtable USING (hash)
        WHERE timestamp = newest AND k.key LIKE ${`${PREFIX}%`}`;
      return started - Number(sum);
    },
    processorTimes: async () => ({
      serversUs: (await Promise.all(nodes.map(processorTimeUs))).reduce((a, b) => a + b),
      servicesUs: await processorTimeUs(service.process),
      postgresUs: await treeProcessorTimeUs(postgres.pid),
    }),
    countCommits: () => countCommits(database),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}
