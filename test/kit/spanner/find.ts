import { existsSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";

/** The emulator of this machine: a program to start, the address of a running one, or the reason why there is none. */
export type Found =
  { readonly binary: string } | { readonly host: string } | { readonly missing: string };

/** Finds the emulator for tests, first by SPANNER_EMULATOR_HOST. */
export function findEmulator(): Found {
  const host = process.env.SPANNER_EMULATOR_HOST;
  return host ? { host } : findBinary();
}

/** Finds the emulator's program beside the real `gcloud`. */
export function findBinary(): Exclude<Found, { host: string }> {
  const gcloud = Bun.which("gcloud");
  if (gcloud === null) {
    return { missing: "there is no gcloud: install Google Cloud's CLI and its Spanner emulator" };
  }
  const binary = join(dirname(realpathSync(gcloud)), "cloud_spanner_emulator/emulator_main");
  if (existsSync(binary)) return { binary };
  return {
    missing: "gcloud has no Spanner emulator: gcloud components install cloud-spanner-emulator",
  };
}
