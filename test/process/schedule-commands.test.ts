// The commands for schedules, against a real node. Runs by hand stand in for the cron times, which count minutes.
import { expect, test } from "bun:test";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { isRunning } from "../../src/runtime/processes.ts";
import { cli } from "../kit/cli/cli-kit.ts";
import { isAlive, testFolder } from "../kit/cli/process-kit.ts";
import { serve, startProcess } from "../kit/cli/serve-kit.ts";
import { until } from "../kit/wait.ts";
import { BINARY } from "./processes.ts";

const YEARLY = "0 0 29 2 *";

async function withNode() {
  const folder = await testFolder();
  const node = await serve(folder, [], [BINARY]);
  const server = ["--server", node.url];
  const call = (...words: string[]) => cli([...words, ...server]);
  const runs = async () => JSON.parse((await call("schedules", "runs", "job", "--json")).stdout);
  /** Starts `hedgerow schedule job` for a shell script, and waits until the schedule is listed. */
  const declare = async (script: string, ...flags: string[]) => {
    const words = ["schedule", "job", YEARLY, ...flags, ...server, "--", "sh", "-c", script];
    const worker = startProcess(words, folder, {}, [BINARY]);
    await until("the schedule is listed", async () =>
      (await call("schedules")).stdout.includes("job"),
    );
    return worker;
  };
  return { folder, node, call, runs, declare };
}

test("a pause names the running attempt, and the list shows the pause until its end", async () => {
  const { call, runs, declare } = await withNode();
  await declare("exec sleep 60");
  await call("schedules", "run", "job");
  expect((await call("schedules", "pause", "job")).stdout).toMatch(
    /^schedule "job" is paused since \S+\nits attempt on .* locks revoke schedule\/job\n$/,
  );
  expect((await call("schedules")).stdout).toMatch(/ paused +\S+ +running +paused since 20/);
  expect(JSON.parse((await call("schedules", "pause", "job", "--json")).stdout)).toMatchObject({
    next: null,
    pausedAt: expect.any(String),
  });
  expect((await call("schedules", "resume", "job")).stdout).toMatch(/runs next at 20\d\d-02-2/);
  expect((await call("schedules")).stdout).not.toContain("paused");
  expect(await runs()).toMatchObject([{ outcome: null }]);
});

test("a command's exit code is the outcome, which the list, the history, the log and the metrics show", async () => {
  const { node, call, runs, declare } = await withNode();
  expect(await call("schedules")).toEqual({
    code: 0,
    stdout: "",
    stderr: "there are no schedules\n",
  });
  for (const word of ["runs", "run", "pause", "resume", "delete"]) {
    const unknown = await call("schedules", word, "job");
    expect([unknown.code, unknown.stderr]).toEqual([1, expect.stringContaining("(not_found)")]);
  }
  const script =
    'echo "$HEDGEROW_RUN_TIME #$HEDGEROW_RUN_ATTEMPT"; test -e ran || { touch ran; exit 3; }';
  const worker = await declare(script, "--time-zone", "Europe/Berlin");

  const failed = await call("schedules", "run", "job", "--wait");
  expect([failed.code, failed.stdout]).toEqual([
    1,
    expect.stringMatching(/by hand .* failed +exit code 3/),
  ]);
  expect((await call("schedules")).stdout).toMatch(
    /\njob +0 0 29 2 \* +Europe\/Berlin +20\d\d-02-28T23:00:00Z +\S+ +failed +exit code 3\n$/,
  );
  expect((await call("schedules", "run", "job", "--wait")).code).toBe(0);

  const history = await runs();
  expect(history).toMatchObject([
    { outcome: "ok", error: null, manual: true },
    { outcome: "failed", node: expect.stringContaining(`/${worker.child.pid}`) },
  ]);
  worker.child.kill("SIGTERM");
  expect(await worker.ended()).toBe(0);
  expect(worker.stdout).toBe(`${history[1].time} #1\n${history[0].time} #1\n`);
  expect(worker.stderr).toMatch(
    /^hedgerow schedule: run of \S+, attempt 1: failed: exit code 3\n$/,
  );
  expect(node.process.stderr).toMatch(
    /asks to run a schedule +schedule=schedule\/job caller=127.0.0.1/,
  );
  const metrics = await (await fetch(`${node.url}/metrics`)).text();
  expect(metrics).toContain('hedgerow_schedule_runs_total{schedule="job",outcome="failed"} 1');
});

test("--time repeats a past time, and an old time's success does not hide the latest failure", async () => {
  const { folder, call, declare } = await withNode();
  const script = 'echo "$HEDGEROW_RUN_TIME #$HEDGEROW_RUN_ATTEMPT"; test -e repaired';
  const worker = await declare(script, "--time-zone", "UTC");
  const repeat = (time: string) => call("schedules", "run", "job", "--time", time, "--wait");
  for (const [time, problem] of [
    ["", "give the time to repeat"],
    ["2024-02-29T00:00:00", "a time and its zone"],
    ["2024-02-29T00:00:00+01:00", "is not a past time"],
  ] as const)
    expect((await repeat(time)).stderr).toContain(problem);

  expect((await call("schedules", "run", "job", "--wait")).code).toBe(1);
  expect((await repeat("2024-02-29T00:00:00Z")).code).toBe(1);
  await Bun.write(join(folder, "repaired"), "");
  expect(await repeat("2024-02-29T01:00+01:00")).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/\n2024-02-29T00:00:00Z +3 by hand .* ok/),
  });
  expect((await call("schedules")).stdout).toMatch(/ failed +exit code 1\n$/);
  expect(worker.stdout).toMatch(/^\S+ #1\n2024-02-29T00:00:00Z #2\n2024-02-29T00:00:00Z #3\n$/);
});

test("doctor and the log name a schedule that a second cluster on the same tables declares", async () => {
  const { folder, node, call, declare } = await withNode();
  await declare("true");
  const staging = await serve(folder, ["--lock-name", "staging"], [BINARY]);
  expect((await call("doctor")).stdout).not.toMatch(/^\w+ +schedules/m);
  const words = ["schedule", "job", YEARLY, "--server", staging.url, "--", "true"];
  startProcess(words, folder, {}, [BINARY]);
  await staging.process.waitForOutput(/runs this schedule too.*schedule\/job clusters=hedgerow/);
  expect((await cli(["doctor", "--server", node.url])).stdout).toMatch(
    /^warn +schedules +this cluster shares "job" with the cluster "staging", .* its own schema/m,
  );
});

test("a schedule can be deleted once its process has ended, and then declared again", async () => {
  const { node, call, runs, declare } = await withNode();
  const worker = await declare("true");
  await call("schedules", "run", "job", "--wait");
  worker.child.kill("SIGTERM");
  await worker.ended();
  await until("it is deleted", async () => (await call("schedules", "delete", "job")).code === 0);
  expect((await call("schedules")).stderr).toBe("there are no schedules\n");
  await until("the node logs it", () =>
    /asks to delete a schedule .*caller=127/.test(node.process.stderr),
  );
  expect(await (await fetch(`${node.url}/metrics`)).text()).not.toContain('schedule="job"');
  await declare("true");
  expect(await runs()).toEqual([]);
});

test("while a process runs a long job, --wait keeps waiting", async () => {
  const { call, declare } = await withNode();
  await declare("sleep 5");
  expect((await call("schedules", "run", "job", "--wait")).code).toBe(0);
});

test("if the only process is killed during a run, --wait ends with an error that names it", async () => {
  const { call, declare } = await withNode();
  const worker = await declare("echo running; while kill -0 $PPID; do sleep 0.1; done");
  const waiting = call("schedules", "run", "job", "--wait");
  await until("the command runs", () => worker.stdout);
  worker.child.kill("SIGKILL");
  expect(await waiting).toEqual({
    code: 1,
    stdout: "",
    stderr: expect.stringContaining(`/${worker.child.pid} has ended or lost the schedule's lock`),
  });
});

test("after --timeout the command is ended, and the run is timed_out", async () => {
  const { call, declare } = await withNode();
  await declare("sleep 60", "--timeout", "300ms");
  const { stdout } = await call("schedules", "run", "job", "--wait", "--json");
  expect(JSON.parse(stdout)).toMatchObject({
    outcome: "timed_out",
    error: "not done within 300 ms",
  });
});

test.each([
  ["0s", "interrupted"],
  ["1m", "ok"],
])("after SIGTERM with --grace %s a running command is %s", async (grace, outcome) => {
  const { folder, call, runs, declare } = await withNode();
  const worker = await declare("echo $$; until test -e end; do sleep 0.05; done", "--grace", grace);
  await call("schedules", "run", "job");
  const pid = Number(await until("the command runs", () => worker.stdout));
  expect((await call("schedules", "run", "job")).stderr).toContain("is running: try again");
  expect((await call("schedules", "delete", "job")).stderr).toContain("(taken)");
  worker.child.kill("SIGTERM");
  if (outcome === "ok") await Bun.write(join(folder, "end"), "");
  expect(await worker.ended()).toBe(0);
  expect([isAlive(pid), await runs()]).toMatchObject([false, [{ outcome }]]);
});

test.each([
  ["0s", 0],
  ["0s", 1],
  ["1m", 0],
])(
  "with --grace %s, a script that exits with %i at a service manager's SIGTERM is interrupted",
  async (grace, code) => {
    const { call, runs, declare } = await withNode();
    const script = `trap "exit ${code}" TERM; echo $$; while :; do sleep 0.05; done`;
    const worker = await declare(script, "--grace", grace);
    await call("schedules", "run", "job");
    const pid = Number(await until("the command runs", () => worker.stdout));
    const children = await until("the command has its guard", async () => {
      const { pid: parent } = worker.child;
      const listed = await readFile(`/proc/${parent}/task/${parent}/children`, "utf8");
      const own = listed.trim().split(" ").map(Number);
      return own.length === 2 ? own : null;
    });
    // As on a busy machine, the script has ended before its parent handles its own signal.
    worker.child.kill("SIGSTOP");
    for (const each of [worker.child.pid, ...children]) process.kill(each, "SIGTERM");
    await until("the script has ended", () => !isRunning(pid));
    worker.child.kill("SIGCONT");
    expect(await worker.ended()).toBe(0);
    expect(await runs()).toMatchObject([{ outcome: "interrupted" }]);
  },
);

test.each([
  [["job", "nightly", "--", "true"], 2, '"nightly" is not a cron expression'],
  [["job", YEARLY, "--time-zone", "Berlin", "--", "true"], 2, '"Berlin" is not a time zone'],
  [["job", YEARLY, "--", "no-such-program"], 127, "no-such-program: no such command"],
])("schedule %j ends at once with %i", async (words, code, problem) => {
  const ran = await cli(["schedule", ...words]);
  expect([ran.code, ran.stderr]).toEqual([code, expect.stringContaining(problem)]);
});
