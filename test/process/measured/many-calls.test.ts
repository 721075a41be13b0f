// Programs with thousands of concurrent calls: these wait or are rejected, and the cluster is not affected.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { inFolder } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";
import { LoadProcess } from "../../unit/node/load-process.ts";
import type { Flood, Outcome } from "./children/many-calls.ts";

const SCRIPT = join(import.meta.dir, "children/many-calls.ts");
const CALLS = 60_000;
/** Processor time in one turn of the event loop. */
const MAX_BUSY_MS = 50;
const MAX_GROWN_MB = 500;

test(`${CALLS} puts and ${CALLS} messages at once, at the leader and at another node`, () =>
  inFolder(async (folder) => {
    const store = join(folder, "shared.db");
    await using first = await LoadProcess.start(SCRIPT, store);
    await until("the node leads", async () => (await first.status()).isLeader);
    await using second = await LoadProcess.start(SCRIPT, store);
    const programs = [first, second];
    const statuses = () => Promise.all(programs.map((program) => program.status()));
    await until("both are members", async () =>
      (await statuses()).every(({ members }) => members === 2),
    );
    const before = await statuses();
    for (const kind of ["put", "send"] as const) {
      for (const program of programs) {
        const outcome = await program.ask<Outcome>({
          kind,
          calls: CALLS,
          keys: 1_000,
        } satisfies Flood);
        console.log(kind, JSON.stringify(outcome));
        const { overloaded = 0, ...others } = outcome.failures;
        expect(others).toEqual({});
        expect(outcome.served + overloaded).toBe(CALLS);
        expect(outcome.served).toBeGreaterThan(0);
        expect(outcome.busyMs).toBeLessThanOrEqual(MAX_BUSY_MS);
        expect(outcome.grownMb).toBeLessThan(MAX_GROWN_MB);
      }
    }
    expect(await statuses()).toEqual(before); // the same leader, and no suspected member
  }));
