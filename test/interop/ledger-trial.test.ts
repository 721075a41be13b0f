// Promises 49 and 50 under faults, in one cluster with a service of each language: ledger-trial/DRIVER.md.
// TEST_SCALE=0.1 gives a short form, with 1,000 calls and each fault once.
import { expect, test } from "bun:test";
import { scaled } from "../kit/scaled.ts";
import { seeds } from "../kit/seeds.ts";
import { POSTGRES } from "../process/stores.ts";
import { Prng } from "../simulation/world/prng.ts";
import type { Pod } from "./attach-trial/pod.ts";
import { preparedDrivers } from "./client-trial/prepared-drivers.ts";
import { DOOMED } from "./ledger-trial/checks.ts";
import { LEDGER_DRIVERS } from "./ledger-trial/drivers.ts";
import { KILLS, LEDGER_FAULTS, loseNodeResponse } from "./ledger-trial/faults.ts";
import type { Attempt } from "./ledger-trial/ledger-calls.ts";
import { LedgerLoad, repeatAll } from "./ledger-trial/ledger-load.ts";
import { LedgerScene } from "./ledger-trial/ledger-scene.ts";

const TIMEOUT_MS = 1_800_000;
const DRIVERS = Object.keys(LEDGER_DRIVERS);
/** Minimum calls with a reply. Rejected calls are further ones. */
const CALLS = scaled(10_000);
/** Each round has each fault once, and another pod as its victim. */
const ROUNDS = Math.max(1, scaled(DRIVERS.length));
const SEED = seeds(1)[0] as number;

const commandOf = preparedDrivers(LEDGER_DRIVERS);
const count = <T>(all: readonly T[], matches: (each: T) => unknown) => all.filter(matches).length;
const isUnknown = ({ outcome }: Attempt) => outcome === "unknown";

/** Spreads the faults over the calls. Returns the attempts that each kind has interrupted. */
async function runFaults(scene: LedgerScene, prng: Prng): Promise<Map<string, Attempt[]>> {
  const { group, calls } = scene;
  const faults = Object.entries(LEDGER_FAULTS);
  const interrupted = new Map(faults.map(([name]) => [name, [] as Attempt[]]));
  await using load = new LedgerLoad(calls, prng);
  let [steps, goal] = [0, 0];
  const untilProgress = async () => {
    goal = Math.max(load.replied + 1, (CALLS * ++steps) / (ROUNDS * faults.length + 1));
    await group.until(`${goal} calls have a reply`, () => load.replied >= goal);
    expect(calls.defects).toEqual([]);
  };
  for (let round = 0; round < ROUNDS; round++) {
    const pod = group.pods[(SEED + round) % DRIVERS.length] as Pod;
    for (const [name, fault] of faults) {
      await untilProgress();
      console.log(`${new Date().toISOString()}, after ${load.replied} replies: ${name}`);
      interrupted.get(name)?.push(...(await fault(scene, pod)));
    }
  }
  await untilProgress();
  return interrupted;
}

POSTGRES.describe(`calls with an id and named alarms, with seed ${SEED}`, () => {
  test(
    `under faults each of ${CALLS} calls has one effect and one result, and each name fires, but not early`,
    async () => {
      const prng = new Prng(SEED);
      const scene = await LedgerScene.start(DRIVERS.map(commandOf), prng.fork());
      const { group } = scene;
      const interrupted = await runFaults(scene, prng);
      await repeatAll(scene.calls);
      const { violations, calls, ledgers, alarms } = await scene.finish();

      const { attempts } = scene.calls;
      const lines = [...ledgers.values()].flat();
      const labels = new Set(calls.map(({ label }) => label));
      const languages = group.pods.map((pod, i) => {
        const own = lines.filter(({ stepId }) => group.serviceOf(stepId)?.pod === pod);
        const steps = count(own, ({ subject }) => labels.has(subject));
        const results = count(
          attempts,
          (each) => each.sender.pod === pod && each.outcome === "result",
        );
        return [DRIVERS[i], { results, steps, alarms: own.length - steps }] as const;
      });
      const faults = [...interrupted].map(([name, all]) => {
        return [name, { interrupted: all.length, unknown: count(all, isUnknown) }] as const;
      });
      const totals = {
        effects: count(lines, ({ subject }) => labels.has(subject)),
        rejected: count(calls, ({ verb }) => verb === "reject"),
        repetitions: count(attempts, ({ outcome }) => outcome === "result") - calls.length,
        unknown: count(attempts, isUnknown),
        longestCallMs: scene.calls.longestMs,
        retryingAlarms: count(alarms, ({ name, attempts = 0 }) => name === DOOMED && attempts > 1),
        otherFailedAlarms: count(alarms, ({ name }) => name !== DOOMED),
      };
      for (const [name, counts] of [...languages, ...faults, ["in all", totals]])
        console.log(`${name}: ${JSON.stringify(counts)}`);

      expect(violations, group.report).toEqual([]);
      expect(totals.effects).toBeGreaterThanOrEqual(CALLS);
      expect(totals.retryingAlarms).toBeGreaterThan(0);
      for (const [name, counts] of languages)
        expect(Math.min(...Object.values(counts)), name).toBeGreaterThan(0);
      for (const [name, counts] of faults)
        expect(name in KILLS ? counts.unknown : counts.interrupted, name).toBeGreaterThan(0);
    },
    TIMEOUT_MS,
  );

  test(
    "negative control: without ids, a lost response doubles a call of each language",
    async () => {
      const commands = DRIVERS.map(commandOf);
      const scene = await LedgerScene.start(commands, new Prng(SEED), { hasIds: false });
      const lost: Attempt[] = [];
      for (const pod of scene.group.pods) lost.push(...(await loseNodeResponse(scene, pod)));
      const { violations } = await scene.finish();
      expect(lost).toHaveLength(DRIVERS.length);
      for (const { call } of lost)
        expect(violations).toContainEqual(expect.stringContaining(`50 doubled: ${call.label} `));
    },
    TIMEOUT_MS,
  );

  test(
    "negative control: if the row of a key's named alarms is deleted, the checks report its alarm as lost",
    async () => {
      const scene = await LedgerScene.start([commandOf("Node")], new Prng(SEED));
      const call = scene.calls.add("1", { verb: "set", alarm: "renew", delayMs: TIMEOUT_MS });
      await scene.calls.untilResult(call);
      await scene.group.call("Delete", { key: `__timers/${call.key}` });
      expect((await scene.finish()).violations).toEqual([`49 lost: renew of ${call.key}`]);
    },
    TIMEOUT_MS,
  );
});
