import { expect, test } from "bun:test";
import { dirname, join } from "node:path";
import { type Process, testFolder } from "../../../kit/cli/process-kit.ts";
import { RELEASE_104A0BD9 } from "../../../kit/released.ts";
import { start } from "../../../kit/started.ts";
import { until } from "../../../kit/wait.ts";
import { eventsOf, firstBegin, startJob, stopPod } from "../../scheduled-pods.ts";

function untilRuns(count: number, ...pods: Process[]): Promise<unknown> {
  const runs = () => pods.flatMap((pod) => eventsOf(pod, "end")).length;
  const before = runs();
  return until(`${count} more runs`, () => runs() >= before + count);
}

test("through an update and a rollback each time begins once, and the list names a released holder", async () => {
  const folder = await testFolder();
  const released = join(
    dirname(await RELEASE_104A0BD9.extract(join(folder, "released"))),
    "index.ts",
  );
  const old = startJob(folder, "returns", {}, released);
  await firstBegin(old);
  const current = [startJob(folder, "returns"), startJob(folder, "returns")];
  const operator = await start({ store: `sqlite:${folder}/hedgerow.db`, address: "127.0.0.1:0" });
  await until("all pods have joined", () => operator.members().length === 4);
  await untilRuns(3, old);
  expect(await operator.schedules()).toMatchObject([
    { name: "job", next: null, legacyHolder: operator.leader },
  ]);
  await expect(operator.runSchedule("job")).rejects.toMatchObject({ code: "not_supported" });
  await expect(operator.deleteSchedule("job")).rejects.toMatchObject({ code: "taken" });
  // The released node does not know the question whether it declares a schedule.
  operator.schedule("own", "0 0 1 1 *", () => {});
  await expect(operator.deleteSchedule("own")).rejects.toMatchObject({ code: "taken" });

  await stopPod(old);
  await untilRuns(3, ...current);
  expect((await operator.schedules())[0]).toMatchObject({ cron: "* * * * *", legacyHolder: null });

  const rolledBack = startJob(folder, "returns", {}, released);
  await untilRuns(3, rolledBack);
  await Promise.all(current.map(stopPod));
  await untilRuns(2, rolledBack);

  const begun = [old, ...current, rolledBack].flatMap((pod) => eventsOf(pod, "begin"));
  expect(new Set(begun.map(({ time, attempt }) => `${time} ${attempt}`)).size).toBe(begun.length);
  // Only the stop of the released pod may have interrupted a run.
  expect(begun.length - new Set(begun.map(({ time }) => time)).size).toBeLessThanOrEqual(1);
  const [entry] = await operator.get("schedule/job");
  expect(Object.keys(JSON.parse(entry?.value ?? ""))).toEqual(["time", "attempt", "done"]);
}, 240_000);
