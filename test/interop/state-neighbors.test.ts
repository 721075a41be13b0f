// A healthy key's alarm never fails because of another key or a planned stop, and blocked alarms leave room for messages.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { temporaryFolder } from "../kit/at-end.ts";
import { DEFECTIVE_RELEASE } from "../kit/released.ts";
import { POSTGRES } from "../process/stores.ts";
import { expectSymptom } from "./client-trial/expect-symptom.ts";
import { preparedDrivers } from "./client-trial/prepared-drivers.ts";
import type { StepDefect } from "./state-trial/control-node.ts";
import { STATE_DRIVERS } from "./state-trial/drivers.ts";
import {
  blockingAlarms,
  crashingAlarm,
  hangingAlarms,
  plannedStops,
} from "./state-trial/neighbor-faults.ts";
import { NeighborScene } from "./state-trial/neighbor-scene.ts";

const TIMEOUT_MS = 600_000;
const SHARED_BLAME = {
  program: join(import.meta.dir, "state-trial/control-node.ts"),
  env: { TEST_DEFECT: "shared blame for a crash" satisfies StepDefect },
};
const FAULTS = {
  "400 alarms hang: messages and another prefix's alarm run": hangingAlarms,
  "200 overdue alarms block: the process keeps its keys, and runs each once": blockingAlarms,
  "an alarm crashes its process: only that alarm fails": crashingAlarm,
  "the process stops four times during an alarm: the alarm does not fail": plannedStops,
};

const commandOf = preparedDrivers(STATE_DRIVERS);

/** The driver's command with Python's client of 0.6.0. */
async function withOlderClient(driver: string): Promise<string[]> {
  const folder = await temporaryFolder();
  await DEFECTIVE_RELEASE.extract(folder, "clients/python/src");
  return ["env", `PYTHONPATH=${join(folder, "clients/python/src")}`, ...commandOf(driver)];
}

POSTGRES.describe("an alarm's neighbors", () => {
  for (const driver of Object.keys(STATE_DRIVERS)) {
    for (const [name, fault] of Object.entries(FAULTS)) {
      test(
        `${driver}: ${name}`,
        async () => {
          const scene = await NeighborScene.start(commandOf(driver));
          expect(await fault(scene), scene.trial.report).toEqual([]);
        },
        TIMEOUT_MS,
      );
    }

    test(
      `control: ${driver}, and a node that blames all alarms for a crash: the checks find it`,
      () =>
        expectSymptom(/^healthy alarm failed/m, async () =>
          crashingAlarm(await NeighborScene.start(commandOf(driver), SHARED_BLAME)),
        ),
      TIMEOUT_MS,
    );
  }

  test.each([
    ["Python with threads", /^no room for a message/m, hangingAlarms],
    ["Python with asyncio", /^lost keys/m, blockingAlarms],
  ] as const)(
    "control: %s of 0.6.0: the checks find %p",
    (driver, symptom, fault) =>
      expectSymptom(symptom, async () =>
        fault(await NeighborScene.start(await withOlderClient(driver))),
      ),
    TIMEOUT_MS,
  );
});
