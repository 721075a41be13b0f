// The requests, descriptors and threads of a client with many schedules, in each language: many-jobs/DRIVER.md.
import { describe, expect, test } from "bun:test";
import { createClient } from "../../src/client/client.ts";
import { testFolder } from "../kit/cli/process-kit.ts";
import { serve } from "../kit/cli/serve-kit.ts";
import { until } from "../kit/wait.ts";
import { BINARY } from "../process/processes.ts";
import { preparedDrivers } from "./client-trial/prepared-drivers.ts";
import { CountingProxy } from "./many-jobs/counting-proxy.ts";
import { JOB_DRIVERS, JobDriver } from "./many-jobs/drivers.ts";

const PATIENCE_MS = 120_000;
/** As in test/client-rules/constants.ts. */
const MAX_STARTING = 32;
/** On a busy machine a grant may be late, and then needs a `RenewRun`. */
const MAX_LATE_GRANTS = 16;
const ENDLESS_SECONDS = 3_600;

const commandOf = preparedDrivers(JOB_DRIVERS);

async function startProxy(): Promise<CountingProxy> {
  return new CountingProxy((await serve(await testFolder(), [], [BINARY])).url);
}

describe.each(Object.keys(JOB_DRIVERS))("%s", (language) => {
  test(
    "idle schedules share their requests, and need no descriptor or thread each",
    async () => {
      await using proxy = await startProxy();
      const driver = new JobDriver(commandOf(language), proxy.url, 0, ["idle-", 300, "@yearly"]);
      const waiting = () => proxy.awaitedTogether.size;
      await until("all schedules wait", () => waiting() >= 300, PATIENCE_MS);
      expect(proxy.peak.AcquireRun).toBeLessThanOrEqual(MAX_STARTING);
      await until("two requests have all", () => (proxy.open.AwaitRuns ?? 0) <= 2, PATIENCE_MS);
      expect(driver.descriptors).toBeLessThan(150);
      expect(driver.threads).toBeLessThan(50 + navigator.hardwareConcurrency);
    },
    2 * PATIENCE_MS,
  );

  test(
    "endless jobs all begin at their first attempt, also after lost responses, and share their renewals",
    async () => {
      await using proxy = await startProxy();
      proxy.grantsToLose = 3;
      const driver = new JobDriver(commandOf(language), proxy.url, ENDLESS_SECONDS, [
        "job-",
        80,
        "@every 2s",
      ]);
      const renewed = () => proxy.renewedAlone.union(new Set(proxy.sharedRenewals.flat())).size;
      await until("all jobs run", () => driver.begun.size === 80 && renewed() === 80, PATIENCE_MS);
      expect(driver.troubles).toEqual([]);
      expect(proxy.grantsToLose).toBe(0);
      expect(proxy.renewedAlone.size).toBeLessThanOrEqual(MAX_LATE_GRANTS);
    },
    2 * PATIENCE_MS,
  );

  test(
    "if one of the jobs that share their renewals loses its lock, no other job is signaled",
    async () => {
      const { url } = await serve(await testFolder(), [], [BINARY]);
      await using proxy = new CountingProxy(url);
      const group = ["job-", 24, "@every 2s"] as const;
      const driver = new JobDriver(commandOf(language), proxy.url, ENDLESS_SECONDS, group);
      const shared = () => proxy.sharedRenewals.at(-1) ?? [];
      await until(
        "all jobs run",
        () => driver.begun.size === 24 && shared().length > 1,
        PATIENCE_MS,
      );
      const [revoked] = shared();
      await createClient({ addresses: [url] }).revokeLock({ name: `schedule/${revoked}` });
      await until("its job is signaled", () => driver.troubles.length > 0, PATIENCE_MS);
      const earlier = proxy.sharedRenewals.length;
      await until("later renewals", () => proxy.sharedRenewals.length > earlier, PATIENCE_MS);
      expect(driver.troubles[0]).toBe(`signaled ${revoked} 1`);
      expect(driver.troubles.filter((line) => !line.includes(` ${revoked} `))).toEqual([]);
    },
    2 * PATIENCE_MS,
  );

  test(
    "if the token's scope loses a name, the other schedules still share their waits, and the name returns with the scope",
    async () => {
      await using proxy = await startProxy();
      const driver = new JobDriver(
        commandOf(language),
        proxy.url,
        0,
        ["idle-", 20, "@yearly"],
        ["job-", 1, "@every 1s"],
        ["foreign-", 1, "@yearly"],
      );
      const isShared = (name: string) => proxy.awaitedTogether.has(name);
      await until("the name is in a shared wait", () => isShared("foreign-0"), PATIENCE_MS);
      proxy.nameOutsideScope = "foreign-0";
      await until("its own call is refused", () => proxy.refused.AcquireRun, PATIENCE_MS);
      const refusedWaits = proxy.refused.AwaitRuns ?? 0;
      expect(refusedWaits).toBeGreaterThan(0);
      const runCount = () => driver.process.stdout.split("began job-0").length;
      const earlier = runCount();
      proxy.awaitedTogether.clear();
      await until("another job runs twice", () => runCount() >= earlier + 2, PATIENCE_MS);
      await until("the others share a wait", () => isShared("job-0"), PATIENCE_MS);
      expect(proxy.refused.AwaitRuns).toBe(refusedWaits);
      proxy.nameOutsideScope = null;
      await until("the name is in a shared wait again", () => isShared("foreign-0"), PATIENCE_MS);
    },
    2 * PATIENCE_MS,
  );
});
