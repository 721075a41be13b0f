// Measures how long a waiter in another process waits after the holder's release.
import { join } from "node:path";
import { systemClock } from "../../src/runtime/system.ts";
import { Histogram } from "./histogram.ts";
import type { Load, LoadOptions } from "./load.ts";
import type { Server } from "./pair.ts";
import { removeFolder, scratchFolder } from "./processes.ts";
import type { Info } from "./roles.ts";

/** Acquires the thing with this name. Returns a function that releases it. */
export type Take = (name: string) => Promise<() => Promise<unknown>>;

export const HAND_OVER = [
  { key: "p50Ms", title: "p50 ms", digits: 3 },
  { key: "p99Ms", title: "p99 ms", digits: 3 },
  { key: "perSecond", title: "times/s", digits: 0 },
];

/** Two processes, each with one caller per name. */
export function contended(names: number, holdMs: number) {
  return { callers: 2 * names, clients: 2, options: { holdMs } };
}

const MAX_NAMES = 64;

/** Creates a file that all client processes map. In it each one writes the time of its releases. */
export async function withBoard(server: Server): Promise<Server> {
  const folder = await scratchFolder();
  const board = join(folder, "board");
  await Bun.write(board, new Float64Array(2 * MAX_NAMES));
  return {
    info: { ...server.info, board },
    async [Symbol.asyncDispose]() {
      await server[Symbol.asyncDispose]();
      await removeFolder(folder);
    },
  };
}

/**
 * Acquires, holds and releases repeatedly. Measures the time from the other process's release to this one's
 * acquisition.
 */
export function handOver(take: Take, { board, client, holdMs }: Info) {
  const bytes = Bun.mmap(String(board), { shared: true });
  const released = new Float64Array(bytes.buffer, bytes.byteOffset, 2 * MAX_NAMES);
  const { now } = systemClock();
  return async ({ callers, seconds }: LoadOptions): Promise<Load> => {
    const latencies = new Histogram();
    const started = now();
    let calls = 0;
    const caller = async (_: unknown, index: number) => {
      // Shifts the callers, so only one of them hands over at a time.
      await Bun.sleep((Number(holdMs) * index) / callers);
      while (now() < started + seconds * 1000) {
        const release = await take(`job-${index}`);
        const [at = 0, by] = released.subarray(2 * index);
        if (at > started && by !== client) {
          latencies.record(now() - at);
          calls++;
        }
        await Bun.sleep(Number(holdMs));
        released.set([now(), Number(client)], 2 * index);
        await release();
      }
    };
    await Promise.all(Array.from({ length: callers }, caller));
    return { calls, elapsedMs: now() - started, latencies: latencies.toJSON() };
  };
}
