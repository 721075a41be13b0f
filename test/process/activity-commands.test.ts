// The commands for activities, and the runbook's section on them, against a program whose activities are in trouble.
import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { cli } from "../kit/cli/cli-kit.ts";
import { until } from "../kit/wait.ts";
import { ACTIVITY_TOKENS, DECLINED, HOUR_MS, startTroubledOrders } from "./troubled-activities.ts";

setDefaultTimeout(120_000);

const RUNBOOK = await Bun.file(join(import.meta.dir, "../../docs/operate/runbook.md")).text();

async function startOrders() {
  const orders = await startTroubledOrders();
  const run = (line: string, token: string = ACTIVITY_TOKENS.rw) =>
    cli(line.split(" "), { HEDGEROW_SERVER: orders.url, HEDGEROW_TOKEN: token });
  const json = async (line: string, token?: string) =>
    JSON.parse((await run(`${line} --json`, token)).stdout);
  const untilCounted = (name: string, wanted: Readonly<Record<string, number>>) =>
    until(`the leader counts ${name}`, async () => {
      const [counts] = (await json(`activities --name ${name}`)).names;
      return Object.entries(wanted).every(([field, count]) => counts?.[field] === count);
    });
  const untilEvents = (order: string, events: readonly string[]) =>
    until(`the order has ${events}`, async () =>
      Bun.deepEquals(await orders.eventsOf(order), events),
    );
  const doctor = async () =>
    (await json("doctor")).filter(({ check }: { check: string }) => check === "activities");
  return { ...orders, run, json, untilCounted, untilEvents, doctor };
}

/** The runbook's command that begins with these words. */
function runbookCommand(start: string): string {
  const [, line = ""] = new RegExp(`^hedgerow (${start}.*?) +#`, "m").exec(RUNBOOK) ?? [];
  return line;
}

test("a failed activity shows in the list, actor show, status, doctor and the metrics, and the runbook's retry runs it again", async () => {
  const orders = await startOrders();
  const { run, json } = orders;
  const id = await orders.begin("1", "charge");
  await orders.untilCounted("charge", { failed: 1, workers: 1 });
  const row = `charge +${id} +failed \\(unhandled\\) +- +1 +- +.*${DECLINED}$`;
  const advice = expect.stringMatching(/^failed \(unhandled\) +it was rejected .* no `failed`/);
  expect((await run("activities --name charge")).stdout.split("\n")).toEqual([
    "PREFIX   ACTIVITY  WAITING  RUNNING  RETRYING  ENDING  FAILED  LATE  WORKERS",
    "orders/  charge    0        0        0         0       1       0     1",
    "",
    expect.stringMatching(/^KEY +ACTIVITY +ID +PHASE +TIME +ATTEMPTS +WORKER +ERROR$/),
    expect.stringMatching(`^orders/1 +${row}`),
    "",
    advice,
    "",
  ]);
  expect((await run("actor show orders/1")).stdout.split("\n").slice(-4)).toEqual([
    expect.stringMatching(`^${row}`),
    "",
    advice,
    "",
  ]);
  const shown = await json("actor show orders/1");
  expect(shown).toMatchObject({ alarms: [], activities: [{ id, cause: "unhandled" }] });
  const problem = '1 activity "charge" under orders/ is failed';
  expect((await run("status")).stdout).toContain(problem);
  expect(await orders.doctor()).toMatchObject([
    { ok: false, says: expect.stringMatching(`^${problem}, such as .*"orders/1".*${DECLINED}`) },
  ]);
  const metrics = await orders.node.metrics();
  expect(metrics).toContain(
    'hedgerow_activities{prefix="orders/",name="charge",phase="failed"} 1\n',
  );
  expect(metrics).toContain('hedgerow_activity_attempts_total{outcome="failure"} 1\n');

  orders.repair();
  expect((await run("activities retry orders/ --name book")).stderr).toContain("to retry");
  expect((await run(runbookCommand("activities retry"))).stdout).toBe("1 activity is due again\n");
  await orders.untilEvents("1", ["charged"]);
  await orders.untilCounted("charge", { failed: 0, running: 0, ending: 0 });
  expect(await orders.doctor()).toMatchObject([{ says: "0 unfinished, none late or failed" }]);
  expect((await run("activities")).stderr).toBe("no activity is retrying or late or failed\n");
});

test("a cancellation signals the attempt and runs failed, and a discard signals it and runs no step", async () => {
  const orders = await startOrders();
  const change = (action: string, id: string) =>
    orders.run(runbookCommand(`actor ${action}-activity`).replace("ID", id));
  const discarded = await orders.begin("1", "wait");
  expect((await change("retry", discarded)).stdout).toContain("awaits no retry: it is running");
  expect((await change("discard", discarded)).stdout).toContain("is discarded");
  await until("the signal", () => orders.runs.includes("signal"));
  expect(await change("cancel", discarded)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("has no unfinished activity"),
  });

  const canceled = await orders.begin("1", "wait");
  expect((await change("cancel", canceled)).stdout).toContain("its attempt is signaled");
  await orders.untilEvents("1", ["canceled"]);
  await until(
    "no row is left",
    async () => (await orders.node.keys({ prefix: "__activities/" })).keys.length === 0,
  );
  expect(await orders.eventsOf("1")).toEqual(["canceled"]);
  expect(orders.runs).toEqual(["wait", "signal", "wait", "signal"]);
});

test("while done throws, a cancellation is too late, and a retry runs only done", async () => {
  const orders = await startOrders();
  const outcome = { kind: "result", result: "1" } as const;
  const ending = { at: Date.now() + HOUR_MS, attempts: 10, error: "the ledger is closed" };
  const stuck = await orders.store("orders/1", { name: "book", attempts: 1, outcome, ending });
  expect((await orders.run("activities")).stdout).toMatch(/^failed \(step\) +its `done` or/m);
  expect(await orders.run(`actor cancel-activity orders/1 ${stuck}`)).toMatchObject({
    code: 1,
    stdout: expect.stringContaining("has a result already"),
  });
  await orders.begin("2", "book");
  const [retrying] = await until("the failed step is listed", async () => {
    const { activities } = await orders.json("activities --retrying");
    return activities.length > 0 ? activities : null;
  });
  expect(retrying).toMatchObject({
    key: "orders/2",
    phase: "ending",
    outcome: "result",
    error: expect.stringContaining("the ledger is closed"),
  });
  orders.repair();
  const { stdout } = await orders.run(`actor retry-activity orders/1 ${stuck}`);
  expect(stdout).toContain("keeps its outcome, and its `done` is due again");
  await orders.untilEvents("1", ["booked"]);
  expect(orders.runs).toEqual(["book"]); // that of orders/2
});

test("a name without a worker, full workers and crashes each get their own advice", async () => {
  const orders = await startOrders();
  await orders.begin("1", "wait");
  const at = Date.now() - HOUR_MS;
  await orders.store("orders/2", { name: "wait", at });
  await orders.store("orders/3", { name: "dropped", at });
  await orders.store("orders/4", { name: "charge", attempts: 4, unended: 4, error: "ended" });
  await orders.untilCounted("charge", { failed: 1 });
  await orders.untilCounted("dropped", { late: 1, workers: 0 });
  await orders.untilCounted("wait", { late: 1, running: 1, workers: 1 });
  const findings = (await orders.doctor()).map(({ says }: { says: string }) => says);
  expect(findings).toEqual([
    expect.stringMatching(/"dropped" under orders\/ is late, since no process declares/),
    expect.stringMatching(/"wait" under orders\/ is late, since .* raise the .* maxConcurrent/),
    expect.stringMatching(/"charge" under orders\/ is failed, .*kept killing their processes/),
  ]);
  const keysOf = async (flags: string) =>
    (await orders.json(`activities ${flags}`)).activities.map(({ key }: { key: string }) => key);
  expect(await keysOf("--late")).toEqual(["orders/2", "orders/3"]);
  expect(await keysOf("--running --failed")).toEqual(["orders/1", "orders/4"]);
  expect(await keysOf("--all --prefix orders/3")).toEqual(["orders/3"]);
  for (const line of ["activities --prefix order/", "activities retry order/"])
    expect((await orders.run(line)).stderr).toContain("overlaps no state prefix");
  expect((await orders.run("activities retry orders/4")).stderr).toContain("--partial");
});

test("a scope sees only its own activities, and their workers only if it may write", async () => {
  const orders = await startOrders();
  const { reader, shop, other } = ACTIVITY_TOKENS;
  const id = await orders.begin("1", "wait");
  for (const line of ["actor show orders/1", "activities --running --prefix orders/"]) {
    expect((await orders.json(line, shop)).activities).toMatchObject([
      { worker: expect.any(String) },
    ]);
    expect((await orders.json(line, reader)).activities).toMatchObject([{ id, worker: null }]);
    expect((await orders.run(line, other)).stderr).toContain("the scope other may not read");
  }
  for (const line of [`actor cancel-activity orders/1 ${id}`, "activities retry orders/"])
    expect((await orders.run(line, reader)).stderr).toContain("the scope reader may not write");
  await orders.untilCounted("wait", { running: 1 });
  expect((await orders.json("status", reader)).activities).toMatchObject([{ name: "wait" }]);
  expect((await orders.json("status", other)).activities).toBeUndefined();
  expect((await orders.run(`actor cancel-activity orders/1 ${id}`, shop)).code).toBe(0);
});
