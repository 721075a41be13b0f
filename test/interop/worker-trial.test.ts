// The promises of actors for two services whose workers share three nodes behind a proxy. The drivers, loads and checks are
// those of state-trial, ledger-trial and inbox-trial. The long form has all faults, both proxies, and the negative control.
import { expect, test } from "bun:test";
import { LONG } from "../kit/long.ts";
import { conclusively } from "../kit/real-time.ts";
import { seeds } from "../kit/seeds.ts";
import { StallMeter } from "../kit/stall-meter.ts";
import { POSTGRES } from "../process/stores.ts";
import { Prng } from "../simulation/world/prng.ts";
import type { Service } from "./attach-trial/pod.ts";
import type { PrepareDriver } from "./client-trial/drivers.ts";
import { preparedDrivers } from "./client-trial/prepared-drivers.ts";
import { LEDGER_DRIVERS } from "./ledger-trial/drivers.ts";
import { STATE_DRIVERS } from "./state-trial/drivers.ts";
import { runFault } from "./worker-trial/disturbances.ts";
import { WORKER_FAULTS, type WorkerFault } from "./worker-trial/faults.ts";
import { pauseOwnerBehindHeldStreams } from "./worker-trial/held-streams.ts";
import { LEASE_MS, WorkerScene } from "./worker-trial/worker-scene.ts";
import type { Commands } from "./worker-trial/worker-service.ts";

const TIMEOUT_MS = 900_000;
const SEED = seeds(1)[0] as number;
const SHORT_FAULTS = ["workers stop", "workers are killed", "a home stops", "the leader is killed"];
const FAULTS = LONG ? Object.keys(WORKER_FAULTS) : SHORT_FAULTS;
/** A history without these events shows nothing. */
const REQUIRED_EVENTS = [
  "stored steps",
  "stored alarms",
  "calls with an id",
  ...(LONG ? (["interrupted alarms", "direct puts", "repeated ids"] as const) : []),
  "named alarms",
  "queued calls",
] as const;

/** The short form has each style of Python in one service. */
function prepared(drivers: Readonly<Record<string, PrepareDriver>>, style: string): () => Commands {
  const commandOf = preparedDrivers(drivers);
  return () =>
    (LONG ? Object.keys(drivers) : ["Node", `Python with ${style}`, "Go"]).map(commandOf);
}

const [games, ledgers] = [prepared(STATE_DRIVERS, "threads"), prepared(LEDGER_DRIVERS, "asyncio")];

/** With nginx all clients speak HTTP/1.1, so a stream has a connection of its own. The ledgers take no part. */
function heldStreamsOptions() {
  return { proxy: "nginx", games: games(), ledgers: ledgers().slice(0, 1) } as const;
}

/** Throws if the fault has moved a shard or failed a call, although it must not. */
async function expectNoDisturbance(scene: WorkerScene, name: string, turn: number): Promise<void> {
  await conclusively(async () => {
    console.log(`${new Date().toISOString()}: ${name}`);
    using stalls = new StallMeter(() => scene.processes);
    const found = await runFault(scene, WORKER_FAULTS[name] as WorkerFault, turn);
    if (found.length === 0) return;
    console.log(found.join("\n"));
    // A lease outlasts any shorter stall.
    throw stalls.errorFor(`${name}, with ${found[0]}\n${scene.report}`, LEASE_MS / 2);
  });
}

POSTGRES.describe(`two services on shared nodes, with seed ${SEED}`, () => {
  for (const proxy of LONG ? (["haproxy", "nginx"] as const) : (["haproxy"] as const)) {
    test(
      `behind ${proxy}, actors keep their promises under faults, no worker's fault moves a shard, and no planned stop fails a call`,
      async () => {
        const options = { proxy, games: games(), ledgers: ledgers() };
        const scene = await WorkerScene.start(options, new Prng(SEED));
        await scene.underLoad(async () => {
          for (const [i, name] of FAULTS.entries())
            await expectNoDisturbance(scene, name, SEED + i);
        });
        const { violations, counts } = await scene.finish();
        console.log(`${proxy}: ${JSON.stringify(counts)}`);
        expect(violations, scene.report).toEqual([]);
        for (const name of REQUIRED_EVENTS) expect(counts[name], name).toBeGreaterThan(0);
      },
      TIMEOUT_MS,
    );
  }

  if (!LONG) return;
  test(
    "if an owner pauses while a proxy holds back a worker's streams, the step has its signal before the key's next step",
    async () => {
      const scene = await WorkerScene.start(heldStreamsOptions(), new Prng(SEED));
      for (const worker of scene.games.workers)
        await conclusively(async () => {
          using stalls = new StallMeter(() => scene.processes);
          const [found] = await pauseOwnerBehindHeldStreams(scene, worker);
          // A stalled worker prints its signal late.
          if (found !== undefined) throw stalls.errorFor(`${found}\n${scene.report}`, LEASE_MS / 4);
        });
    },
    TIMEOUT_MS,
  );

  test(
    "negative control: if a cancellation is sent only once, a step behind held streams has no signal in time",
    async () => {
      const defect = "a cancellation is sent only once";
      const options = { ...heldStreamsOptions(), defect } as const;
      const scene = await WorkerScene.start(options, new Prng(SEED));
      const found = await pauseOwnerBehindHeldStreams(scene, scene.games.workers[0] as Service);
      expect(found.join()).toMatch(/^18 no signal/);
    },
    TIMEOUT_MS,
  );

  test(
    "negative control: the checks find a kill that poses as a worker's planned stop, and nodes that ignore versions",
    async () => {
      const options = { games: games(), ledgers: ledgers(), defect: "no versions" } as const;
      const scene = await WorkerScene.start(options, new Prng(SEED));
      const disguised: WorkerFault = {
        isPlanned: true,
        keepsShards: true,
        async run(_, victims) {
          await WORKER_FAULTS["workers are killed"]?.run(scene, victims);
          await WORKER_FAULTS["an owner is killed"]?.run(scene, victims);
        },
      };
      const found = await scene.underLoad(() => runFault(scene, disguised, SEED));
      found.push(...(await scene.finish()).violations);
      for (const symptom of [/^failed call/m, /^moved shards/m, /^42 lost/m])
        expect(found.join("\n")).toMatch(symptom);
    },
    TIMEOUT_MS,
  );
});
