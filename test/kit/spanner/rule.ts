import { afterAll, beforeAll, beforeEach, describe } from "bun:test";
import {
  restartSharedEmulatorIfTerminated,
  sharedEmulator,
  stopSharedEmulator,
} from "./emulator.ts";
import { findBinary, findEmulator } from "./find.ts";

/** Describes tests that use `sharedEmulator`. Without an emulator they are skipped, with the reason on stderr. */
export function describeWithEmulator(name: string, tests: () => void): void {
  describeUnlessMissing(name, findEmulator(), () => {
    beforeAll(async () => void (await sharedEmulator()));
    beforeEach(restartSharedEmulatorIfTerminated);
    tests();
    afterAll(stopSharedEmulator); // after the hooks of the tests
  });
}

/** Describes tests that use `startEmulator`. They ignore SPANNER_EMULATOR_HOST. */
export function describeWithOwnEmulator(name: string, tests: () => void): void {
  describeUnlessMissing(name, findBinary(), tests);
}

function describeUnlessMissing(name: string, found: object, tests: () => void): void {
  const isMissing = "missing" in found;
  if (isMissing) process.stderr.write(`SKIPPED: ${name}: ${found.missing}\n`);
  describe.skipIf(isMissing)(name, tests);
}
