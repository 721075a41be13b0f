// Runs the commands of operate/runbook.md in a shell, against programs with the option `http` that have each section's fault.
import { expect, test } from "bun:test";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type Hedgerow, type ScheduledRun, silentLogger } from "../../../src/index.ts";
import { atEnd } from "../../kit/at-end.ts";
import { Process, PROGRAM, testFolder } from "../../kit/cli/process-kit.ts";
import { findPostgres, PostgresServer } from "../../kit/postgres/server.ts";
import { start } from "../../kit/started.ts";
import { until } from "../../kit/wait.ts";

const ROOT = join(import.meta.dir, "../../..");
const PAGE = await Bun.file(join(ROOT, "docs/operate/runbook.md")).text();

/** Two nodes, and a shell that reaches the first. */
async function startPods(store?: string) {
  const folder = await testFolder();
  const tokenFile = join(folder, "tokens");
  await writeFile(tokenFile, "rw rw-0123456789abcdef\n", { mode: 0o600 });
  const options = {
    store: store ?? `sqlite:${join(folder, "hedgerow.db")}`,
    address: "127.0.0.1:0",
    http: { listen: "127.0.0.1:0", tokenFile },
    logger: silentLogger,
  };
  const node = await start(options);
  const other = await start(options);
  const isSettled = (each: Hedgerow) => each.leader !== null && each.members().length === 2;
  await until("both know the cluster", () => [node, other].every(isSettled));
  const { host } = new URL(node.httpUrl ?? "");
  const env = {
    HEDGEROW_SERVER: `http://${host}`,
    HEDGEROW_TOKEN_FILE: tokenFile,
    HEDGEROW_HTTP_ADDR: host,
    HEDGEROW_CLIENT_TOKEN_FILE: tokenFile,
  };

  /** Runs a section's commands until one fails, without `kubectl`. `examples` replaces texts of the page. */
  const run = async (heading: string, examples: Readonly<Record<string, string>> = {}) => {
    let [, script = ""] =
      new RegExp(`## ${heading}\n.*?\`\`\`sh\n(.*?)\`\`\``, "s").exec(PAGE) ?? [];
    script = script.replace(/^kubectl .* -- (\/|bun run )/gm, "").replace(/^kubectl .*/gm, "");
    for (const [example, real] of Object.entries({ "localhost:9090": host, ...examples }))
      script = script.replace(example, real);
    const command = `hedgerow() { ${PROGRAM.map((word) => `'${word}'`).join(" ")} "$@"; }`;
    const shell = new Process(["-ec", `${command}\n${script}`], folder, env, ["sh"]);
    return { code: await shell.ended(), said: shell.stdout + shell.stderr };
  };
  return { node, other, run };
}

const printed = (text: string, code = 0) => ({ code, said: expect.stringContaining(text) });

test("the commands of operate/runbook.md run a failed job again, free a lock and a permit, revert a value, and move the leader", async () => {
  const { node, other, run } = await startPods();
  expect(await run("Reach a node")).toEqual(printed(other.address));
  expect(await run("Find a fault")).toEqual(printed("2 nodes answer"));

  const times: string[] = [];
  // The job catches up on the last New Year.
  const missed = { time: Date.parse("2020-01-01"), attempt: 1, done: true };
  await node.put("schedule/report", JSON.stringify(missed), { noAppend: true });
  const job = ({ time }: ScheduledRun) => {
    if (times.push(time.toISOString()) === 1) throw new Error("the disk is full");
  };
  const endReport = other.schedule("report", "@yearly", job, { timeZone: "UTC" });
  await until("the schedule", async () => (await node.schedules()).length === 1);
  await until("its failure", async () => (await node.runs("report"))[0]?.outcome === "failed");
  const [time = ""] = times;
  const failed = { "2027-01-15T06:00:00Z": time };
  expect(await run("A job failed", failed)).toEqual(printed("the disk is full"));
  expect(times).toEqual([time, time]);
  endReport();
  const customer = { "bill/1": "report" };
  expect(await run("Erase a customer's schedules", customer)).toEqual(printed("deleted schedule"));
  expect(JSON.stringify(await node.get("__schedule/state/report", { limit: -1 }))).not.toContain(
    "disk",
  );

  const lock = await other.lock("billing").acquire();
  const permit = await other.semaphore("exports", 2).acquire({ owner: "orders" });
  const token = { "1735787045123456": lock.token };
  expect(await run("A lock is stuck", token)).toEqual(printed("the next holder can begin in"));
  await until("both are lost", () => lock.signal.aborted && permit.signal.aborted);

  await node.put("flags/search", "on");
  const { version } = await node.put("flags/search", "broken");
  const bad = { "0b6f3c1e-7a52-4c1d-9e08-5d2f4a6b8c90": version };
  expect(await run("A value is bad", bad)).toEqual(printed(version));
  expect(await node.get("flags/search")).toMatchObject([{ value: "on" }]);

  const follower = node.isLeader ? other : node;
  expect(await run("The leader is sick")).toEqual(printed(`${follower.address} leads`));
  expect(follower.isLeader).toBe(true);
});

test("a job hangs: the error names the lock to revoke, and the revoked run by hand is interrupted", async () => {
  const { node, other } = await startPods();
  const signals: AbortSignal[] = [];
  other.schedule("report", "0 0 29 2 *", ({ signal }) => new Promise(() => signals.push(signal)));
  await other.runSchedule("report");
  await expect(node.runSchedule("report")).rejects.toThrow("locks revoke schedule/report");
  await node.revokeLock("schedule/report");
  await until("the outcome", async () => (await node.runs("report"))[0]?.outcome, 60_000);
  expect(await node.runs("report")).toMatchObject([{ outcome: "interrupted", manual: true }]);
  expect(signals).toMatchObject([{ aborted: true }]);
});

test.skipIf(findPostgres() === null)(
  "while the database is away the commands of operate/runbook.md say so, and afterwards the nodes serve again",
  async () => {
    const server = await PostgresServer.start();
    atEnd(() => server[Symbol.asyncDispose]());
    const { node, run } = await startPods(server.url);
    await server.stop();
    const { code, said } = await run("The database is away");
    expect([code, said]).toEqual([1, expect.stringMatching(/^FAIL +store /m)]);
    expect(said.split("\n")[0]).toContain(server.host);
    await server.restart();
    await node.put("k", "v", { timeoutMs: 30_000 });
  },
);

test("the runbook of each alert is a section of operate/runbook.md that lists the alert", async () => {
  const rules = await Bun.file(join(ROOT, "deploy/monitoring/alerts.yaml")).text();
  const linked = rules.split("- alert: ").flatMap((rule) => {
    const anchor = /runbook: docs\/operate\/runbook\.md(#.+)/.exec(rule)?.[1];
    return anchor === undefined ? [] : [[rule.split("\n")[0], anchor]];
  });
  const listed = [...PAGE.matchAll(/^\| \[.*?\]\((#.*?)\)(.*)$/gm)].flatMap(
    ([, anchor, rest = ""]) => (rest.match(/Hedgerow\w+/g) ?? []).map((alert) => [alert, anchor]),
  );
  expect(linked.length).toBeGreaterThan(5);
  expect(linked.toSorted()).toEqual(listed.toSorted());
});
