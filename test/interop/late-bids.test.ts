// A due alarm comes before a later message, with real pods and a real PostgreSQL.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { connect, HedgerowError } from "../../src/client/node.ts";
import { atEnd, closeAll, temporaryFolder } from "../kit/at-end.ts";
import { describeWithPostgres } from "../kit/postgres/rule.ts";
import { PostgresServer } from "../kit/postgres/server.ts";
import { installPythonClient } from "../kit/python.ts";
import { untilConclusive } from "../kit/real-time.ts";
import { until } from "../kit/wait.ts";
import { callApi, type Status } from "../process/processes.ts";
import { postgresSettings } from "../process/stores.ts";
import { Pod } from "./actor-pods/pods.ts";
import type { StepDefect } from "./state-trial/control-node.ts";

const KEYS = Array.from({ length: 100 }, (_, n) => `auctions/${n}`);
const OPEN_MS = 10_000;
/** The fault begins this long before the deadline. An outage ends this long after it. */
const MARGIN_MS = 2_000;
const PATIENCE_MS = 120_000;
const [TIMELY_BID, LATE_BID] = [10, 20];

interface Scene {
  readonly database: PostgresServer;
  readonly leader: Pod;
}

interface Fault {
  begin(scene: Scene): Promise<void>;
  end?(scene: Scene): Promise<void>;
}

const FAULTS: Readonly<Record<string, Fault>> = {
  "a database outage": {
    begin: ({ database }) => database.stop(),
    end: ({ database }) => database.restart(),
  },
  "the death of the leader's pod": { begin: ({ leader }) => leader.end("SIGKILL") },
};

const OVERTAKING_NODE = [
  "env",
  `TEST_DEFECT=${"a message overtakes a due alarm" satisfies StepDefect}`,
  process.execPath,
  join(import.meta.dir, "state-trial/control-node.ts"),
];

async function startScene(nodeProgram?: readonly string[]) {
  const folder = await temporaryFolder();
  const database = await PostgresServer.start();
  atEnd(() => database[Symbol.asyncDispose]());
  const store = postgresSettings(database.host);
  const template = { folder, store, prefix: "auctions/", nodeProgram };
  const command = [await installPythonClient(), join(import.meta.dir, "actor-pods/auctions.py")];
  const pods: Pod[] = [];
  while (pods.length < 3) pods.push(await Pod.start(template, command));
  const leader = await until("all pods own keys, and one leads", async () => {
    const { url } = pods[0] as Pod;
    const shards = JSON.stringify(await callApi(url, "Shards", {}));
    const status = await callApi<Status>(url, "Status", {});
    if (!status.ok || !pods.every(({ peer }) => shards.includes(`"${peer}"`))) return undefined;
    return pods.find(({ peer }) => peer === status.value.leader);
  });
  const followers = pods.filter((pod) => pod !== leader).map(({ url }) => url);
  const cluster = connect(followers, { timeoutMs: PATIENCE_MS });
  atEnd(() => cluster.close());
  return { database, leader, cluster };
}

/** Returns the number of auctions that have stored a late bid; null if the fault began after the deadline. */
async function countLateBids(
  fault: Fault,
  nodeProgram?: readonly string[],
): Promise<number | null> {
  const scene = await startScene(nodeProgram);
  const { cluster } = scene;
  const call = (key: string, method: string, argument: unknown) =>
    cluster.sendToOwner(key, JSON.stringify({ method, args: [argument] }));
  await Promise.all(KEYS.map((key) => call(key, "bid", TIMELY_BID)));
  const deadline = new Date(Date.now() + OPEN_MS);
  await Promise.all(KEYS.map((key) => call(key, "open", deadline)));

  await Bun.sleep(new Date(deadline.getTime() - MARGIN_MS));
  await fault.begin(scene);
  if (Date.now() >= deadline.getTime()) return null;
  await Bun.sleep(new Date(deadline.getTime() + 10));
  const isDecided = (key: string) =>
    call(key, "bid", LATE_BID).then(
      () => true,
      (error) => HedgerowError.is(error, "rejected") && error.rejection?.code === "closed",
    );
  await Promise.all([
    ...KEYS.map((key) => until(`${key} takes or refuses a bid`, () => isDecided(key), PATIENCE_MS)),
    Bun.sleep(MARGIN_MS).then(() => fault.end?.(scene)),
  ]);

  const closedState = async (key: string) => {
    const state = JSON.parse((await cluster.getEntry(key))?.value ?? "{}");
    return state.closed && state;
  };
  const states = await Promise.all(KEYS.map((key) => until(() => closedState(key), PATIENCE_MS)));
  return states.filter(({ price }) => price !== TIMELY_BID).length;
}

async function conclusiveCount(...given: Parameters<typeof countLateBids>): Promise<number> {
  let count: number | null = null;
  await untilConclusive(3, "the fault began after the deadline", async () => {
    await closeAll();
    count = await countLateBids(...given);
    return count !== null;
  });
  console.log(`${count} of ${KEYS.length} auctions took a late bid`);
  return count ?? Number.NaN;
}

describeWithPostgres("auctions whose deadline passes during a fault", () => {
  for (const [name, fault] of Object.entries(FAULTS)) {
    test(
      `after ${name}, no auction takes a late bid`,
      async () => expect(await conclusiveCount(fault)).toBe(0),
      5 * PATIENCE_MS,
    );

    test(
      `negative control: after ${name}, auctions take late bids if messages overtake due alarms`,
      async () => expect(await conclusiveCount(fault, OVERTAKING_NODE)).toBeGreaterThan(0),
      5 * PATIENCE_MS,
    );
  }
});
