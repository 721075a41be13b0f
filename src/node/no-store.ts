import { HedgerowError } from "../errors.ts";
import { LeaderDirectory } from "../leader/directory.ts";
import type { Leadership } from "../lease/lease.ts";
import type { StoreParts } from "./store-parts.ts";

// Stand-ins for the parts that a node without a store lacks.

/** Returns a stand-in whose members all throw `not_supported`. `feature` names a member in that error. */
export function missingPart<Part extends object>(
  feature: string | ((member: string) => string),
): Part {
  return new Proxy({} as Part, {
    get(_, member) {
      if (typeof member === "symbol") return undefined;
      throw needsStoreError(typeof feature === "string" ? feature : feature(member));
    },
  });
}

export const NO_LEADERSHIP: Leadership = { heldLease: () => null, invalidate() {} };

/** The log's parts, as errors name them on a node without a store. */
const LOG_FEATURES: Readonly<Record<string, string>> = {
  reader: "a read of keys",
  writer: "a write of keys",
};

export const MISSING_STORE_PARTS: StoreParts = {
  election: null,
  owners: null,
  leadership: NO_LEADERSHIP,
  handover: missingPart("a leader"),
  rotation: missingPart("a leader"),
  log: missingPart((member) => LOG_FEATURES[member] ?? member),
  locks: missingPart("a lock"),
  semaphores: missingPart("a semaphore"),
  claims: missingPart("a list of locks"),
  schedules: missingPart("a schedule"),
};

/** The leader directory of a node without a store. Calls to the leader fail here, before anything is sent. */
export class NoLeaders extends LeaderDirectory {
  override get leader(): never {
    throw needsStoreError("a leader");
  }

  /** Ignores leader hints: a node with a store that sends them belongs to another cluster. */
  override learn(): void {}
}

export function needsStoreError(feature: string): HedgerowError {
  const fix = "start all nodes with one --store, such as sqlite:./hedgerow.db";
  return new HedgerowError("not_supported", `${feature} needs a store, and there is none: ${fix}`);
}
