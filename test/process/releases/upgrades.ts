// What the tests share in which the last release and this version open each other's database.
import { LONG } from "../../kit/long.ts";
import { POSTGRES } from "../stores.ts";
import { DIRECTIONS, UPGRADES } from "./pod.ts";

export const SHARDS = 13;
/** The reader waits for the end of the crashed writer's leases. Differs from the default. */
export const LEASE_MS = 4_000;
export const TIMEOUT_MS = 240_000;

type Upgrade = (typeof UPGRADES)[number] & { readonly directions: (typeof DIRECTIONS)[number][] };

/** Lets `declareTests` declare its tests for each store. CI has only PostgreSQL, and the dumps for the other stores. */
export function describeUpgrades(declareTests: (upgrade: Upgrade) => void): void {
  for (const { release, kind } of UPGRADES) {
    if (!LONG && kind !== POSTGRES) continue;
    kind.describe(`${release.name} on ${kind.name}`, () =>
      declareTests({ release, kind, directions: [...DIRECTIONS] }),
    );
  }
}
