// The promised times of rolling restarts and takeovers, with the lease of the manifests.
import { expect } from "bun:test";
import {
  describeTimed,
  expectWithin,
  realTimeTests,
  Stopwatch,
  unlessStalled,
} from "../kit/real-time.ts";
import { POSTGRES } from "../process/stores.ts";
import { AttachTrial } from "./attach-trial/attach-trial.ts";
import { ATTACHED_DRIVERS } from "./attach-trial/drivers.ts";
import { expiriesOf, killOwner, restartPods } from "./attach-trial/stops.ts";
import { preparedDrivers } from "./client-trial/prepared-drivers.ts";

const LEASE_MS = 5_000;

describeTimed("in real time", () => {
  const commandOf = preparedDrivers(ATTACHED_DRIVERS);
  const testInRealTime = realTimeTests(300_000);

  POSTGRES.describe("attached processes", () => {
    for (const driver of Object.keys(ATTACHED_DRIVERS)) {
      testInRealTime(
        `${driver}: a rolling restart fails no message and lets no lease expire, and a killed service's keys are served within two leases`,
        async () => {
          const options = { command: commandOf(driver), leaseMs: LEASE_MS };
          await using trial = await AttachTrial.start(options);
          const stopwatch = new Stopwatch();
          const failed = await restartPods(trial);
          // A stall explains an expiry, and the messages that fail with it. It explains no other failure.
          unlessStalled(stopwatch.read(), LEASE_MS / 2, () =>
            expect(expiriesOf(trial, LEASE_MS), trial.report).toEqual([]),
          );
          expect(failed).toEqual([]);

          const duration = await killOwner(trial);
          expect(expiriesOf(trial, LEASE_MS).join(), "control: the expiry is noticed").toMatch(
            /stopped renewing.*no holder/,
          );
          expectWithin("the keys are served", duration, 2 * LEASE_MS);
        },
      );
    }
  });
});
