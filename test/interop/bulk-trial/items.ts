// The records and messages of DRIVER.md, and their checker.
import { createHash } from "node:crypto";

/** Text without repetitions. With this length an item has about 1,000 bytes. */
export const FILLING = createHash("shake256", { outputLength: 750 }).digest("hex");
export const ITEMS_PER_MB = 1_000;

export interface Digest {
  readonly count: number;
  readonly sha256: string;
}

export function* items(count: number): Generator<string> {
  for (let i = 0; i < count; i++) yield `${i} ${FILLING.slice(i % 1_000)}`;
}

/** A driver has received exactly these items if it reports this digest. */
export function digestOf(expected: Iterable<string>): Digest {
  const hash = createHash("sha256");
  let count = 0;
  for (const item of expected) {
    hash.update(`${item}\n`);
    count++;
  }
  return { count, sha256: hash.digest("hex") };
}
