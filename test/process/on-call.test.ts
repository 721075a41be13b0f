// An operator finds four troubles of a Python worker and its nodes, and cures each by the printed advice.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { connect, textOf } from "../../src/client/node.ts";
import type { Finding } from "../../src/observe/finding.ts";
import { atEnd } from "../kit/at-end.ts";
import { cli } from "../kit/cli/cli-kit.ts";
import { testFolder } from "../kit/cli/process-kit.ts";
import { serve, startProcess } from "../kit/cli/serve-kit.ts";
import { parseExposition, sampleOf } from "../kit/observe/exposition.ts";
import { installPythonClient } from "../kit/python.ts";
import { until } from "../kit/wait.ts";
import { untilShardsShared } from "./shared-shards.ts";

const FLAGS = ["--workers", "--shards", "31", "--state-prefix", "payments/"];
const WORKER = join(import.meta.dir, "children/payments_worker.py");
const HOUR_SECONDS = 3_600;

test("status, doctor and actor show find a hung method, a full worker, a long queue and a paused node, and their advice cures each", async () => {
  const [folder, python] = [await testFolder(), await installPythonClient()];
  const asked = await serve(folder, FLAGS);
  const home = await serve(folder, FLAGS);
  const startWorker = async (threads: number) => {
    const process = startProcess([WORKER, home.url, `${threads}`], folder, {}, [python]);
    const [, name = ""] = await process.waitForOutput(/attached (\S+)\n/);
    return { process, name };
  };
  const client = connect(asked.url, { timeoutMs: 600_000 });
  atEnd(() => client.close());
  const charge = async (id: number, seconds: number, signal?: AbortSignal) => {
    const call = JSON.stringify({ method: "charge", args: [seconds] });
    return Number(textOf(await client.sendToOwner(`payments/${id}`, call, { signal })));
  };
  /** Starts calls, and returns the function with which their callers leave. */
  const startCalls = (ids: readonly number[], seconds: number) => {
    const callers = new AbortController();
    const calls = Promise.allSettled(ids.map((id) => charge(id, seconds, callers.signal)));
    return () => {
      callers.abort();
      return calls;
    };
  };
  const statuses: string[] = [];
  const run = async (...argv: string[]) => {
    const { stdout, stderr } = await cli([...argv, "--server", asked.url]);
    if (argv[0] === "status") statuses.push(stdout);
    return (stdout + stderr).replace(/ {2,}/g, "|");
  };
  const untilPrinted = (argv: string[], pattern: RegExp) =>
    until(`${argv.join(" ")} prints ${pattern}`, async () => {
      const printed = await run(...argv);
      return pattern.test(printed) ? printed : null;
    });
  const doctor = async () => {
    const findings = JSON.parse(await run("doctor", "--json")) as Finding[];
    return findings.map(({ check, ok, says }) => `${ok ? "" : "FAIL "}${check}: ${says}`);
  };
  const untilHealthy = () =>
    until("status has no warning", async () => !(await run("status")).includes("warning"));

  // A method hangs in an actor's first call, and its caller leaves.
  let worker = await startWorker(2);
  await untilShardsShared(asked.url, 2);
  const leaveHung = startCalls([1], HOUR_SECONDS);
  await worker.process.waitForOutput(/charging payments\/1/);
  const running = new RegExp(
    `payments/1\\|call charge\\|running\\|[\\d.]+s\\|${worker.name}\\|0\n`,
  );
  expect(await run("actor", "show", "payments/1")).toMatch(running);
  await leaveHung();
  const hung = `the method "charge" of "payments/1" has run for \\d+ s in the worker ${worker.name}, although its caller has left: if it does not end, restart the worker ${worker.name}`;
  expect(await untilPrinted(["status"], new RegExp(hung))).toContain("canceled, still running");
  expect(await run("actor", "show", "payments/1")).toMatch(new RegExp(hung));
  expect(await run("alarms")).toContain("payments/1|call charge|canceled, still running");
  expect(await doctor()).toContainEqual(expect.stringMatching(`^FAIL steps: ${hung}`));
  const metrics = parseExposition(await (await fetch(`${home.url}/metrics`)).text());
  expect(sampleOf(metrics, "hedgerow_hung_step_seconds", '{prefix="payments/"}')).toBeGreaterThan(
    1,
  );
  worker.process.child.kill("SIGTERM");
  await worker.process.ended();
  worker = await startWorker(2);
  expect(await charge(1, 0)).toBe(1);
  await untilHealthy();

  // Two slow calls fill the worker.
  const leaveSlow = startCalls([2, 3], HOUR_SECONDS);
  const full = `the worker ${worker.name} is full, since it runs only 2 handlers at once, such as the method "charge" of "payments/[23]".*start more workers`;
  await untilPrinted(["status"], new RegExp(full));
  expect(await doctor()).toContainEqual(expect.stringMatching(`^steps: warning: ${full}`));
  const waiting = charge(4, 0);
  await untilPrinted(["actor", "show", "payments/4"], /call charge\|waits for a worker/);
  const fullWorker = worker;
  worker = await startWorker(16);
  expect(await waiting).toBe(1);
  await leaveSlow();
  fullWorker.process.child.kill("SIGTERM");
  await untilHealthy();

  // One actor gets more calls than it can run.
  const leaveQueue = startCalls(Array<number>(90).fill(5), 0.5);
  const queue = /\d+ calls wait for "payments\/5", .*"charge": .*spread its work over more keys/;
  await untilPrinted(["status"], queue);
  expect(await run("actor", "show", "payments/5")).toMatch(queue);
  expect(await doctor()).toContainEqual(expect.stringMatching(queue));
  await leaveQueue();
  await Promise.all(Array.from({ length: 12 }, (_, id) => charge(100 + id, 0.5)));
  await untilHealthy();

  // The node of the only worker is paused, first as a member, and then as a former one.
  home.process.child.kill("SIGSTOP");
  const silent = new RegExp(`the node ${home.peer} is silent.*"kill -CONT"`);
  for (const stage of ["member", "lost"]) {
    if (stage === "lost") await untilPrinted(["status"], /the cluster goes on without it/);
    const commands = [["status"], ["doctor"], ["actor", "show", "payments/1"]];
    for (const printed of await Promise.all(commands.map((argv) => run(...argv)))) {
      expect(printed).toMatch(silent);
      expect(printed).not.toContain("has no worker");
    }
  }
  expect((await doctor()).filter((line) => line.includes("members: "))).toEqual([
    expect.stringMatching(`^members: warning: 1 node answers, but the node ${home.peer} is silent`),
  ]);
  const beside = ["doctor", "--http-addr", new URL(home.url).host];
  expect((await cli(beside)).stdout).toMatch(/is silent: .*"kill -CONT"/);
  const direct = await cli(["status", "--server", home.url, "--timeout", "5s"]);
  expect(direct.stderr).toStartWith(`warning: the node at ${home.url} is silent: `);
  home.process.child.kill("SIGCONT");
  await untilHealthy();
  expect(await charge(1, 0)).toBe(2);

  // A node that has died is not silent, and its service then lacks a worker.
  home.process.child.kill("SIGKILL");
  expect(await untilPrinted(["status"], /payments\/ has no worker/)).not.toContain("silent");

  const runbook = await Bun.file(join(import.meta.dir, "../../docs/operate/runbook.md")).text();
  const [, section = ""] = /## Calls to actors time out\n(.*?)\n## /s.exec(runbook) ?? [];
  const symptoms = [...section.matchAll(/^\| `(.+?)`/gm)].map(([, text = ""]) => text);
  expect(symptoms).toHaveLength(4);
  for (const symptom of symptoms) expect(statuses.join()).toContain(symptom);
}, 300_000);

test("status names the service behind --on-key whose requests hang, until it restarts", async () => {
  let requests = 0;
  const fetch = () => {
    requests++;
    return new Promise<Response>(() => {});
  };
  using service = Bun.serve({ hostname: "127.0.0.1", port: 0, idleTimeout: 0, fetch });
  const { host, href } = service.url;
  const flags = ["--shards", "3", "--state-prefix", "payments/", "--on-key", href];
  const { url, peer } = await serve(await testFolder(), flags);
  await using client = connect(url, { timeoutMs: 600_000 });
  const caller = new AbortController();
  const sent = client.sendToOwner("payments/1", '{"method":"charge"}', { signal: caller.signal });
  await until("the service has the request", () => requests > 0);
  caller.abort();
  await expect(sent).rejects.toMatchObject({ code: "canceled" });
  const status = async () => (await cli(["status", "--server", url])).stdout;
  const fix = `restart the service at ${host} beside the node ${peer}`;
  await until("status has the fix", async () => (await status()).includes(fix));
  await service.stop(true);
  await until("the step has ended", async () => !(await status()).includes("payments/1"));
});
