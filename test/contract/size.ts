import { describe, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { type MakeWorld, useWorld } from "./world.ts";

const VERSIONS = 8;
const VALUE_BYTES = 100_000;

/** `name` is the store's. Spanner's emulator has no statistics of sizes. */
export function sizeContract(name: string, makeWorld: MakeWorld): void {
  describe("the log's size", () => {
    const { other, put } = useWorld(makeWorld);

    test("it includes old versions, or is null if the database does not report it", async () => {
      // Random values resist compression.
      for (let i = 0; i < VERSIONS; i++)
        await put("key", `${i}`, randomBytes(VALUE_BYTES).toBase64());
      const size = await other().log.size?.();
      if (name === "Spanner") expect(size).toBeNull();
      else expect(size).toBeGreaterThan(VERSIONS * VALUE_BYTES);
    });
  });
}
