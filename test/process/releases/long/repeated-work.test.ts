// The records of imports and of overruled runs, on the nodes of 0.7.0.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { attach, connect } from "../../../../src/client/index.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import { serve } from "../../../kit/cli/serve-kit.ts";
import { RELEASE_32E72245 } from "../../../kit/released.ts";
import { until } from "../../../kit/wait.ts";

const WAIT_MS = 60_000;
const EXPORT = [
  { format: "hedgerow-keys", version: 1, time: "2026-01-02T03:04:05Z" },
  { key: "games/1", value: "{}" },
  { end: true, count: 1 },
].map((line) => JSON.stringify(line));

test("after a rollback, the record of an import holds and stays hidden, runs open, and a missing prefix keeps a process unready", async () => {
  const folder = await temporaryFolder();
  const flags = ["--state-prefix", "games/"];
  const run = async (url: string, ...words: string[]) =>
    (await cli([...words, "--server", url], {}, Buffer.from(EXPORT.join("\n")))).stdout;
  const options = { timeoutMs: WAIT_MS, logger: silentLogger };

  const current = await serve(folder, flags);
  expect(await run(current.url, "import")).toBe("1 key: 1 created\n");
  {
    await using stable = connect(current.url, options);
    await using canary = connect(current.url, options);
    stable.schedule("job", "0 4 * * *", () => {});
    await stable.schedules();
    const remove = canary.schedule("job", "0 5 * * *", () => {});
    await canary.schedules();
    remove();
    await canary.close();
    await stable.runSchedule("job");
    const isMarked = async () => (await stable.getEntry("__schedule/state/job"))?.value;
    await until("the run is marked", async () => (await isMarked())?.includes('"overruled"'));
    await stable.delete("games/1");
  }
  current.process.child.kill("SIGTERM");
  await current.process.ended();

  const program = [process.execPath, await RELEASE_32E72245.extract(join(folder, "release"))];
  const { url } = await serve(folder, flags, program);
  expect(await run(url, "import")).toBe("1 key: 1 kept\n");
  expect(await run(url, "export")).not.toContain("imported");

  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (line: string) => void warnings.push(line) };
  const keyStates = { "carts/": { initial: {}, onMessage() {} } };
  await using service = await attach(url, { ...options, logger, keyStates, background: true });
  expect(await service.runs("job")).toMatchObject([{ manual: true }]);
  await until("the node refuses", () => warnings.some((line) => line.includes("refused")), WAIT_MS);
  expect(service.isReady).toBe(false);
}, 180_000);
