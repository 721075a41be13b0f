// Clients of 0.7.0 need no change to get their expression back from a removed canary.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { connect } from "../../../../src/client/index.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { serve, startProcess } from "../../../kit/cli/serve-kit.ts";
import { RELEASE_32E72245 } from "../../../kit/released.ts";
import { until } from "../../../kit/wait.ts";

const WAIT_MS = 90_000;
const [STABLE, CANARY] = ["@every 2s", "0 4 * * *"];

test("a canary's expression lasts while it runs, and the stable job runs again after it is killed", async () => {
  const folder = await temporaryFolder();
  const program = [process.execPath, await RELEASE_32E72245.extract(join(folder, "release"))];
  const nodes = [await serve(folder), await serve(folder)];
  // The first member measures the absence, so it must ask the canary's node.
  const [first = "", second = ""] = nodes
    .toSorted((a, b) => (a.peer < b.peer ? -1 : 1))
    .map(({ url }) => url);
  await using cluster = connect(first, { timeoutMs: WAIT_MS });
  const stored = async () => (await cluster.schedules())[0]?.cron;
  const declare = async (cron: string, url: string) => {
    const argv = ["schedule", "job", cron, "--server", url, "--", "echo", "ran"];
    const client = startProcess(argv, folder, {}, program);
    await until(`${cron} is stored`, async () => (await stored()) === cron, WAIT_MS);
    return client;
  };
  const stable = await declare(STABLE, second);
  const canary = await declare(CANARY, second);
  await Bun.sleep(30_000);
  expect(await stored()).toBe(CANARY);

  const printed = stable.stdout.length;
  const killedAt = performance.now();
  canary.child.kill("SIGKILL");
  await until("the job runs", () => stable.stdout.slice(printed).includes("ran"), WAIT_MS);
  expect(performance.now() - killedAt).toBeGreaterThan(19_000);
  expect(await stored()).toBe(STABLE);
}, 300_000);
