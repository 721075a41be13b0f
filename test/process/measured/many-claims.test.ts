import { expect, test } from "bun:test";
import { join } from "node:path";
import { inFolder } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";
import type { Claims, ClaimsOutcome } from "../../unit/node/children/many-claims.ts";
import { LoadProcess } from "../../unit/node/load-process.ts";

const SCRIPT = join(import.meta.dir, "../../unit/node/children/many-claims.ts");
const KEEP_MS = 8_000;
const COUNTS = { permits: 8_000, locks: 10_000, waiters: 8_000 };
/** Maximum work in one turn of the event loop. */
const MOST_BUSY_MS = 50;
const MAX_GROWN_MB = 500;

test(
  "thousands of concurrent claims share the event loop, on the leader and on a follower",
  () =>
    inFolder(async (folder) => {
      const store = join(folder, "shared.db");
      await using leader = await LoadProcess.start(SCRIPT, store);
      await using follower = await LoadProcess.start(SCRIPT, store);
      await until("both are members", async () => (await leader.status()).members === 2);
      for (const node of [leader, follower]) {
        for (const kind of ["permits", "locks", "waiters"] as const) {
          const count = COUNTS[kind];
          const claims: Claims = { kind, count, keepMs: KEEP_MS };
          const outcome = await node.ask<ClaimsOutcome>(claims);
          console.log(kind, JSON.stringify(outcome));
          // Each waiter releases its permit at once, for the next one.
          const held = kind === "waiters" ? 0 : count;
          expect(outcome).toMatchObject({ held, lost: 0, failures: {} });
          const { acquire, keep, release } = outcome;
          const phases = [acquire, keep, release];
          for (const { busyMs } of phases) expect(busyMs).toBeLessThanOrEqual(MOST_BUSY_MS);
          expect(phases.reduce((sum, { grownMb }) => sum + grownMb, 0)).toBeLessThan(MAX_GROWN_MB);
        }
      }
      const { isLeader, events } = await leader.status();
      expect([isLeader, ...events.filter((event) => event.startsWith("leads"))]).toEqual([
        true,
        "leads",
      ]);
    }),
  600_000,
);
