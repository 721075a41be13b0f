// Programs with a schedule and without a logger, in real processes.
import { expect, test } from "bun:test";
import { testFolder } from "../kit/cli/process-kit.ts";
import { until } from "../kit/wait.ts";
import { eventsOf, firstBegin, startJob } from "./scheduled-pods.ts";

test("a job and a leader's task that throw are printed on stderr", async () => {
  const pod = startJob(await testFolder(), "throws");
  await until("both are printed", () => /no paper/.test(pod.stderr) && /no ink/.test(pod.stderr));
  expect(pod.stderr).toMatch(
    /^hedgerow: scheduled job failed +schedule=schedule\/job .*error="no paper" stack="Error: no paper\\n +at .*"$/m,
  );
  expect(pod.stderr).toMatch(
    /^hedgerow: task failed +task=whileLeader error="no ink" stack=".*no ink.*"$/m,
  );
});

test("after a job has ended its process as often as allowed, a later time runs", async () => {
  const folder = await testFolder();
  const crashed = startJob(folder, "crashes", { attempts: 1 });
  const { time } = await firstBegin(crashed);
  await crashed.ended();
  const next = startJob(folder, "returns", { attempts: 1 });
  expect((await firstBegin(next)).time).not.toBe(time);
  await until("the next pod says why", () => next.stderr.includes("scheduled job was given up"));
});

test("after SIGTERM a job ends within graceMs as ok, no attempt begins beside it, and the pod prints nothing", async () => {
  const folder = await testFolder();
  const stopped = startJob(folder, "slow", { graceMs: 60_000 }, undefined, "60s");
  const { time } = await firstBegin(stopped);
  const next = startJob(folder, "returns", {}, undefined, "60s");
  stopped.child.kill("SIGTERM");
  await stopped.ended();
  const later = await firstBegin(next);
  expect(later.time).not.toBe(time);
  expect(later.at).toBeGreaterThanOrEqual(eventsOf(stopped, "end")[0]?.at ?? Infinity);
  expect(stopped.stderr).toBe("");
});
