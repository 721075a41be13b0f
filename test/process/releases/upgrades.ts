// What the tests share in which one version opens the other's database.
import { LONG } from "../../kit/long.ts";
import { LAST_RELEASE } from "../../kit/released.ts";
import { POSTGRES } from "../stores.ts";
import { DIRECTIONS, UPGRADES } from "./pod.ts";

export const SHARDS = 13;
/** The reader waits for the end of the crashed writer's leases. Differs from each release's default. */
export const LEASE_MS = 4_000;
export const TIMEOUT_MS = 240_000;

type Upgrade = (typeof UPGRADES)[number] & { readonly directions: (typeof DIRECTIONS)[number][] };

/** Lets `declareTests` declare its tests for each release and store. */
export function describeUpgrades(declareTests: (upgrade: Upgrade) => void): void {
  for (const { release, kind } of UPGRADES) {
    // CI has each update. Of the rollbacks it has the one to the last release on PostgreSQL.
    const hasRollBack = LONG || (release === LAST_RELEASE && kind === POSTGRES);
    const directions = DIRECTIONS.slice(0, hasRollBack ? 2 : 1);
    kind.describe(`${release.name} on ${kind.name}`, () =>
      declareTests({ release, kind, directions }),
    );
  }
}
