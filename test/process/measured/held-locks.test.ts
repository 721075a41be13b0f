import { heapStats } from "bun:jsc";
import { expect, test } from "bun:test";
import { join } from "node:path";
import { Hedgerow } from "../../../src/hedgerow.ts";
import { inFolder } from "../../kit/cli/process-kit.ts";

const LOCKS = 2_000;
/** With more memory per lock, garbage collections block the event loop of a node with thousands of locks. */
const MAX_BYTES = 4_096;

test("a held lock takes less than 4 KB of memory, even after a wait", () =>
  inFolder(async (folder) => {
    const store = `sqlite:${join(folder, "locks.db")}`;
    await using node = await Hedgerow.start({ store, address: "127.0.0.1:0" });
    const heapBytes = () => {
      Bun.gc(true);
      return heapStats().heapSize;
    };
    const before = heapBytes();
    const held = await Promise.all(
      Array.from({ length: LOCKS }, (_, i) => node.lock(`order-${i}`).acquire()),
    );
    await Bun.sleep(500); // the waiters have left the leader's queue
    expect((heapBytes() - before) / LOCKS).toBeLessThan(MAX_BYTES);
    await Promise.all(held.map((each) => each.release()));
  }));
