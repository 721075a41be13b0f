import { BINARY } from "../processes.ts";
import type { StoreSettings } from "../stores.ts";
import { chance } from "./random.ts";

/**
 * Allows deletes, lifetimes and transactions on Spanner, whose test tables are those of the Go system. Half of the
 * tables also get several versions of a key in a commit. On other stores the nodes create tables that allow all this.
 */
export async function upgradeFormat({ flags, env }: StoreSettings): Promise<void> {
  if (!flags.some((flag) => flag.startsWith("spanner:"))) return;
  const options = chance(0.5) ? ["--no-go-readers"] : [];
  await Bun.$`${BINARY} schema upgrade ${flags} ${options}`.env({ ...process.env, ...env }).quiet();
}
