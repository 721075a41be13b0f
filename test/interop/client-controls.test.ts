// Controls of client-trial.test.ts and client-races.test.ts: the checks must find the defects of these clients.
import { test } from "bun:test";
import { LONG } from "../kit/long.ts";
import { Inconclusive } from "../kit/real-time.ts";
import { BATCH_RACES } from "./client-trial/batch-races.ts";
import { ClientTrial } from "./client-trial/client-trial.ts";
import { clusterPermit } from "./client-trial/cluster-permit.ts";
import { AWAITING_RELEASE, CONTROL, changedNodeDriver } from "./client-trial/drivers.ts";
import { expectSymptom } from "./client-trial/expect-symptom.ts";
import { lateGrant, lateRenewal, refusedConnections } from "./client-trial/faults.ts";
import { preparedDrivers } from "./client-trial/prepared-drivers.ts";
import { LONG_RACES, type Race, runRace, SHORT_RACES } from "./client-trial/races.ts";
import { silentConfirmation } from "./client-trial/silent-confirmation.ts";

const TIMEOUT_MS = 600_000;
/** A node reports a missing message within 5 s. */
const GAP_MS = 6_000;
const RACES = { ...SHORT_RACES, ...(LONG && LONG_RACES), ...BATCH_RACES };

const commandOf = preparedDrivers<string>({
  control: CONTROL,
  ...(LONG && { "awaiting release": AWAITING_RELEASE }),
  // For each race, the client for Node without the rule that the race tests.
  ...Object.fromEntries(
    Object.entries(RACES).map(([name, { defect }]) => [name, changedNodeDriver(defect)]),
  ),
});

function expectLoses(
  command: readonly string[],
  race: Pick<Race, "run" | "symptom">,
): Promise<void> {
  return expectSymptom(race.symptom, async () => {
    const { violations, leaks } = await runRace(race, command);
    // Leaks count only if they would fail the race's test.
    const isExcused = leaks.every(({ error }) => error instanceof Inconclusive);
    return [...violations, ...(isExcused ? [] : leaks.map(({ symptom }) => symptom))];
  });
}

test.concurrent(
  "control: a client that counts its lease from the reply works beyond it and beside the next holder, and one that resumes wrongly misses versions and messages",
  async () => {
    using _ = await clusterPermit();
    await using trial = await ClientTrial.start(commandOf("control"));
    const missed = /(?=.*the key gave)(?=.*the prefix gave)(?=.*is missing without a gap)/s;
    await expectSymptom(missed, async () => {
      await refusedConnections(trial, await trial.holder());
      return [...(await trial.violations()), ...(await trial.topicViolations(GAP_MS))];
    });
    for (const [fault, symptom] of [
      [lateRenewal, /ms after the lease of its last request/],
      [lateGrant, /ms after the next holder began/],
    ] as const) {
      await expectSymptom(symptom, async () => {
        await fault(trial, await trial.holder());
        await trial.recovered();
        return trial.violations();
      });
    }
  },
  TIMEOUT_MS,
);

test.concurrent(
  "control: without the rule that a race tests, the client for Node loses that race",
  async () => {
    for (const [name, race] of Object.entries(RACES)) await expectLoses(commandOf(name), race);
  },
  TIMEOUT_MS,
);

if (LONG) {
  test.concurrent(
    "control: a client that awaits its release at a silent node outlasts its timeout and its cancellation",
    () =>
      expectLoses(commandOf("awaiting release"), {
        run: silentConfirmation,
        symptom: /(?=.*ms after its timeout)(?=.*ms after its cancellation)/s,
      }),
    TIMEOUT_MS,
  );
}
