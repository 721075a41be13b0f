import { expect, test } from "bun:test";
import { dirname, join } from "node:path";
import { type ScheduledRun, silentLogger } from "../../../../src/index.ts";
import { testFolder } from "../../../kit/cli/process-kit.ts";
import { freePort } from "../../../kit/ports.ts";
import { RELEASE_57A2479A, RELEASE_104A0BD9 } from "../../../kit/released.ts";
import { start } from "../../../kit/started.ts";
import { until } from "../../../kit/wait.ts";
import { eventsOf, firstBegin, startJob, stopPod } from "../../scheduled-pods.ts";

test.each([RELEASE_57A2479A, RELEASE_104A0BD9].map((release) => [release.name, release] as const))(
  "a pause is refused beside %s, outlasts a crash, and ends for good at a rollback",
  async (_, release) => {
    const folder = await testFolder();
    const released = join(dirname(await release.extract(join(folder, "released"))), "index.ts");
    const old = startJob(folder, "returns", {}, released);
    await firstBegin(old);
    const store = `sqlite:${folder}/hedgerow.db`;
    const operator = await start({ store, address: "127.0.0.1:0" });
    await until("both have joined", () => operator.members().length === 2);
    await expect(operator.pauseSchedule("job")).rejects.toMatchObject({
      code: "not_supported",
      message: expect.stringContaining(`update or stop ${operator.leader}`),
    });

    await stopPod(old);
    await until("the released pod has left", () => operator.members().length === 1);
    const crashing = startJob(folder, "returns");
    await firstBegin(crashing);
    const { pausedAt } = await operator.pauseSchedule("job");
    crashing.child.kill("SIGKILL");
    const restartedAt = Date.now();
    const restarted = startJob(folder, "returns");
    const hasSkipped = async () => {
      const [newest] = (await operator.schedules())[0]?.runs ?? [];
      return newest?.outcome === "skipped" && Number(newest.ended) > restartedAt + 2_000;
    };
    await until("times are skipped", hasSkipped);
    expect(await operator.schedules()).toMatchObject([{ pausedAt, next: null }]);
    await stopPod(restarted);
    expect(eventsOf(restarted, "begin")).toEqual([]);

    const rolledBack = startJob(folder, "returns", {}, released);
    const hasRunNewTime = () => eventsOf(rolledBack, "begin").some(({ attempt }) => attempt === 1);
    await until("the released pod runs a new time", hasRunNewTime);
    await stopPod(rolledBack);
    await firstBegin(startJob(folder, "returns"));
    expect(await operator.schedules()).toMatchObject([{ pausedAt: null }]);
  },
  240_000,
);

test("a rollback ends a pause although no time is due", async () => {
  const folder = await testFolder();
  const released = join(dirname(await RELEASE_57A2479A.extract(join(folder, "old"))), "index.ts");
  const { Hedgerow }: typeof import("../../../../src/index.ts") = await import(released);
  const config = { store: `sqlite:${folder}/hedgerow.db`, address: "127.0.0.1:0", lease: "60s" };
  const operator = await start(config);
  const yearly = ["job", "0 0 1 1 *", () => expect.unreachable()] as const;
  const end = operator.schedule(...yearly);
  await operator.pauseSchedule("job");
  end();
  const isPaused = async () => (await operator.schedules())[0]?.pausedAt !== null;

  await using old = await Hedgerow.start({ ...config, address: `127.0.0.1:${freePort()}` });
  expect(await old.schedules()).toMatchObject([{ name: "job" }]);
  expect(await isPaused()).toBe(true); // control: the older node has no worker yet
  old.schedule(...yearly);
  await until("the pause has ended", async () => !(await isPaused()));
  expect(await operator.runs("job")).toEqual([]);
}, 120_000);

test("the worker of a released client obeys a pause at a current node", async () => {
  const folder = await testFolder();
  const source = dirname(await RELEASE_57A2479A.extract(join(folder, "old")));
  const { connect }: typeof import("../../../../src/client/node.ts") = await import(
    join(source, "client/node.ts")
  );
  const store = `sqlite:${folder}/hedgerow.db`;
  const node = await start({
    store,
    address: "127.0.0.1:0",
    http: "127.0.0.1:0",
    lease: "60s",
    logger: silentLogger,
  });
  const missed = { time: Date.parse("2020-01-01"), attempt: 1, done: true };
  await node.put("schedule/job", JSON.stringify(missed), { noAppend: true });
  await using client = connect(node.httpUrl ?? "", { logger: silentLogger });
  const attempts: number[] = [];
  const failing = async ({ attempt }: ScheduledRun) => {
    attempts.push(attempt);
    if (attempt === 2) await node.pauseSchedule("job"); // control: the first failure was retried
    throw new Error("no paper");
  };
  client.schedule("job", "0 0 1 1 *", failing, { timeZone: "UTC", retries: 9 });
  const isSkipped = async () => (await client.runs("job"))[0]?.error === "the schedule was paused";
  await until("the next retry is skipped", isSkipped);
  expect(attempts).toEqual([1, 2]);
  expect(await client.schedules()).toMatchObject([{ name: "job", next: null }]);
}, 120_000);
