// Promise 51 under faults. The long form has a service of each language: ledger-trial/DRIVER.md. inbox-controls.test.ts has
// the negative controls.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { temporaryFolder } from "../kit/at-end.ts";
import { LONG } from "../kit/long.ts";
import { untilConclusive } from "../kit/real-time.ts";
import { LAST_RELEASE } from "../kit/released.ts";
import { seeds } from "../kit/seeds.ts";
import { POSTGRES } from "../process/stores.ts";
import { Prng } from "../simulation/world/prng.ts";
import { preparedDrivers } from "./client-trial/prepared-drivers.ts";
import { countLateCommits } from "../kit/histories/inbox-checks.ts";
import { DATABASE_FAULTS, type InboxFault, POD_FAULTS } from "./inbox-trial/faults.ts";
import { InboxLoad } from "./inbox-trial/inbox-load.ts";
import { InboxScene, type PodOptions, SERVICE_FILE } from "./inbox-trial/inbox-scene.ts";
import { LEDGER_DRIVERS } from "./ledger-trial/drivers.ts";

const TIMEOUT_MS = 1_800_000;
const SEED = seeds(1)[0] as number;
/** Minimum calls that take effect during the faults. */
const CALLS = LONG ? 10_000 : 600;
const SHORT_FAULTS: readonly string[] = [
  "the drainer is killed",
  "an owner is paused",
  "the database crashes",
] satisfies (keyof typeof POD_FAULTS | keyof typeof DATABASE_FAULTS)[];
/** The calls that come before each pod of a rollout stops. */
const ROLLOUT_BURST = 300;
/** A fault needs more waiting calls than this. Before the next fault, at most so many still wait. */
const FEW_CALLS = 20;

const commandOf = preparedDrivers(LONG ? LEDGER_DRIVERS : {});

function chosen(faults: Readonly<Record<string, InboxFault>>): [string, InboxFault][] {
  return Object.entries(faults).filter(([name]) => LONG || SHORT_FAULTS.includes(name));
}

/** Spreads the calls over the faults. One transaction stays open through all faults of pods, and then commits. */
async function runFaults(scene: InboxScene, load: InboxLoad): Promise<void> {
  const [ofPods, ofDatabase] = [chosen(POD_FAULTS), chosen(DATABASE_FAULTS)];
  const run = async (name: string, fault: InboxFault): Promise<void> => {
    await fault(scene, () =>
      untilConclusive(5, "the inbox was drained before a fault", async () => {
        await load.burst(Math.ceil(CALLS / (ofPods.length + ofDatabase.length)));
        const waiting = await scene.countWaiting();
        console.log(`${new Date().toISOString()}, while ${waiting} calls wait: ${name}`);
        return waiting > FEW_CALLS;
      }),
    );
    await scene.untilDrained(FEW_CALLS);
  };
  {
    using open = await scene.team.begin();
    await open.queue([{ ledger: "hot-0" }, { ledger: "0" }, { ledger: "only-late" }]);
    for (const [name, fault] of ofPods) await run(name, fault);
    await open.commit();
  }
  for (const [name, fault] of ofDatabase) await run(name, fault);
}

/** A pod of the last release: its node, and service.mjs with its client. */
async function olderPod(): Promise<Required<Pick<PodOptions, "binary" | "command">>> {
  const folder = await temporaryFolder();
  await LAST_RELEASE.extract(folder, "clients/node");
  const service = join(folder, "service.mjs");
  await Bun.write(service, Bun.file(SERVICE_FILE));
  return { binary: await LAST_RELEASE.binary(), command: ["node", service] };
}

/** Replaces one pod after another. The leader goes last, so it commits for owners of the other release. */
async function rollOut(scene: InboxScene, load: InboxLoad, next: PodOptions): Promise<void> {
  const leader = await scene.group.leader();
  const pods = scene.group.pods.filter(({ node }) => node.running);
  pods.sort((a, b) => Number(a.node === leader) - Number(b.node === leader));
  for (const pod of pods) {
    await scene.addPod(next);
    await scene.drainer();
    await load.burst(ROLLOUT_BURST);
    await pod.stop();
  }
}

async function expectPromiseKept(scene: InboxScene): Promise<void> {
  const { violations, calls, committed, ledgers, listed } = await scene.finish();
  const counts = {
    effects: [...ledgers.values()].flat().length,
    rejected: listed.size,
    rolledBack: calls.length - committed.size,
    lateCommits: countLateCommits(calls.filter(({ label }) => committed.has(label))),
  };
  console.log(JSON.stringify(counts));
  expect(violations, scene.group.report).toEqual([]);
  expect(counts.effects).toBeGreaterThanOrEqual(CALLS);
  for (const [name, count] of Object.entries(counts)) expect(count, name).toBeGreaterThan(0);
}

POSTGRES.describe(
  `under faults, ${CALLS} queued calls take effect once and in order, with seed ${SEED}`,
  () => {
    for (const isPooled of LONG ? [false, true] : [false]) {
      test(
        isPooled ? "through PgBouncer" : "on direct connections",
        async () => {
          const scene = await InboxScene.start({ isPooled });
          const pods = LONG
            ? Object.keys(LEDGER_DRIVERS).map((name) => ({ command: commandOf(name) }))
            : [{}, {}, {}];
          await Promise.all(pods.map((pod) => scene.addPod(pod)));
          {
            await using load = new InboxLoad(scene.team, new Prng(SEED));
            await runFaults(scene, load);
          }
          await expectPromiseKept(scene);
        },
        TIMEOUT_MS,
      );
    }

    test(
      "through a rollout from the last release on that release's inbox, and a rollback",
      async () => {
        const older = await olderPod();
        const scene = await InboxScene.start({ creator: older.binary, inboxCreator: older.binary });
        await Promise.all(Array.from({ length: LONG ? 3 : 2 }, () => scene.addPod(older)));
        {
          await using load = new InboxLoad(scene.team, new Prng(SEED));
          await rollOut(scene, load, {});
          if (LONG) await runFaults(scene, load);
          await rollOut(scene, load, older);
        }
        await expectPromiseKept(scene);
      },
      TIMEOUT_MS,
    );
  },
);
