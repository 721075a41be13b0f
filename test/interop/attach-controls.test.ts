// Controls of attach-trial.test.ts: with these defects the checks must find two holders.
import { test } from "bun:test";
import { UNPROTECTED_BINARY } from "../process/processes.ts";
import { POSTGRES } from "../process/stores.ts";
import { AttachTrial } from "./attach-trial/attach-trial.ts";
import { ATTACHED_DRIVERS, COUNTING_FROM_RESPONSE } from "./attach-trial/drivers.ts";
import { LEASE_MS, stopWithoutConfirmation, victimOf } from "./attach-trial/faults.ts";
import { expectSymptom } from "./client-trial/expect-symptom.ts";
import { preparedDrivers } from "./client-trial/prepared-drivers.ts";

const TIMEOUT_MS = 600_000;

const commandOf = preparedDrivers(ATTACHED_DRIVERS);
const controlOf = preparedDrivers(COUNTING_FROM_RESPONSE);

async function expectTwoHolders(command: readonly string[], binary?: string): Promise<void> {
  await using trial = await AttachTrial.start({ command, leaseMs: LEASE_MS, binary });
  await expectSymptom(/worked \d+ ms after the next holder/, async () => {
    await stopWithoutConfirmation(await victimOf(trial, "leader"));
    await trial.recovered();
    return trial.violations();
  });
}

// One after another: a busy machine delays the next holder, which hides the overlap.
POSTGRES.describe("attached processes", () => {
  test(
    "control: a node that releases without a confirmation has two holders",
    () => expectTwoHolders(commandOf("Go"), UNPROTECTED_BINARY),
    TIMEOUT_MS,
  );

  test.each(Object.keys(COUNTING_FROM_RESPONSE))(
    "control: a client in %s that counts from the response works beside the next holder",
    (language) => expectTwoHolders(controlOf(language)),
    TIMEOUT_MS,
  );
});
