import { describe, expect } from "bun:test";
import { join } from "node:path";
import { connect } from "../../../../src/client/index.ts";
import type { Hedgerow } from "../../../../src/index.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import type { Process } from "../../../kit/cli/process-kit.ts";
import { serve } from "../../../kit/cli/serve-kit.ts";
import { freePort } from "../../../kit/ports.ts";
import { blockWith } from "../shell.ts";
import { outputOf, type Project, projectTests, startNode } from "./project.ts";

const PAGE = "docs/guide/frameworks.md";

describe("uvicorn", () => {
  const test = projectTests(PAGE, "FastAPI", "python");
  const startUvicorn = (project: Project): Process =>
    project.start(`${project.commandWith("uvicorn")} --port ${project.port}`);

  test("one of three workers has the lock, and SIGTERM releases it", async (project) => {
    await project.addPageFiles();
    const server = startUvicorn(project);
    await project.expectService(server, 3);
    await project.expectCleanStop(server);
  });
});

describe("gunicorn and runserver", () => {
  const test = projectTests(PAGE, "Django", "python");

  const URLS = `
from django.http import JsonResponse
from mysite.background import cluster
urlpatterns = [path("greeting", lambda request: JsonResponse(cluster.get("greeting").value, safe=False))]
`;

  async function createSite(project: Project): Promise<void> {
    await project.run("django-admin startproject mysite .");
    await project.addPageFiles();
    await project.append("mysite/urls.py", URLS);
  }

  async function startGunicorn(project: Project, ...flags: string[]): Promise<Process> {
    const socket = join(await temporaryFolder(), "gunicorn.ctl"); // by default in the home folder
    const own = ["--control-socket", socket, "--bind", `127.0.0.1:${project.port}`];
    return project.start([project.commandWith("gunicorn"), ...own, ...flags].join(" "));
  }

  const startRunserver = (project: Project): Process =>
    project.start(`${project.commandWith("runserver")} ${project.port}`);

  /** Edits the task, and waits for the new server. The reloader misses an edit before its first scan. */
  async function editTask(project: Project, server: Process): Promise<void> {
    await project.untilPrinted(server, "sending mail");
    await project.edit("mysite/background.py", "sending mail", "sending letters");
    await project.until(server, async () => {
      await project.append("mysite/background.py", "\n");
      await Bun.sleep(300);
      return outputOf(server).includes("changed, reloading");
    });
    await project.until(server, () => outputOf(server).split("Quit the server").length > 2);
  }

  for (const flags of [[], ["--preload"]]) {
    const command = ["gunicorn", ...flags].join(" ");
    test(`one of three workers of ${command} has the lock, and SIGTERM releases it`, async (project) => {
      await createSite(project);
      const server = await startGunicorn(project, ...flags);
      await project.expectService(server, 3);
      await project.expectCleanStop(server);
    });
  }

  test("of three workers that attach, one leads and owns, all get broadcasts, and another takes over", async (project) => {
    const { url } = await serve(await temporaryFolder(), [
      "--attach",
      "--shards=251",
      "--lease=5s",
    ]);
    // The service of the guide to owners, which attaches in `start`, and says which worker acts.
    const service = blockWith("docs/guide/owners.md", "on_key=count", {
      "import hedgerow": "import hedgerow, os",
      "http://127.0.0.1:9090": url,
      "with hedgerow.attach": "def start():\n    node = hedgerow.attach",
      " as node:": "",
      "node.wait_closed()": 'os.write(1, b"attached\\n")',
      "node.address": "str(os.getpid())",
      "return str(calls + 1)": 'return f"{calls + 1} at {os.getpid()}"',
      "def drop(key, message):": 'def drop(key, message):\n    os.write(1, b"dropped\\n")',
    });
    await project.run("django-admin startproject mysite .");
    await project.addPageFiles();
    await project.edit("mysite/background.py", /.*/s, service);
    const server = await startGunicorn(project, "--preload");
    await project.untilPrinted(server, "attached\n".repeat(3));

    await using cluster = connect(url, { timeoutMs: 60_000 });
    await cluster.broadcast("user-1");
    await project.untilPrinted(server, "dropped\n".repeat(3));

    /** Counts twenty keys, and returns the id of the one worker that has them all. */
    async function expectOneOwner(calls: number): Promise<number> {
      const sent = Array.from({ length: 20 }, (_, i) => cluster.sendToOwner(`calls/${i}`, ""));
      const replies = new Set((await Promise.all(sent)).map((data) => `${Buffer.from(data)}`));
      expect([...replies]).toEqual([expect.stringMatching(`^${calls} at `)]);
      return Number([...replies][0]?.split(" ").at(-1));
    }
    const leaders = async () =>
      (await cluster.get("leader", { limit: 10 })).map(({ value }) => Number(value));
    const owner = await expectOneOwner(1);
    const leader = await project.until(server, async () => (await leaders())[0]);
    expect(new Set(await leaders())).toEqual(new Set([leader]));

    for (const worker of new Set([owner, leader])) process.kill(worker, "SIGKILL");
    await project.until(server, async () => (await leaders())[0] !== leader);
    expect(await expectOneOwner(2)).not.toBe(owner);
    await project.stop(server);
    expect(outputOf(server)).not.toContain("Traceback");
  });

  test("after an edit under runserver, the new code has the lock", async (project) => {
    await createSite(project);
    const server = startRunserver(project);
    await editTask(project, server);
    await project.untilPrinted(server, "sending letters");
    expect(await project.untilMailerHas(server, 0)).not.toBe(server.child.pid);
  });

  test("migrate starts no background work", async (project) => {
    await createSite(project);
    await project.run("python manage.py migrate");
    expect(await project.node.schedules()).toEqual([]);
  });
});

describe("prefork", () => {
  const test = projectTests(PAGE, "Celery", "python");

  /** The pool processes call the cluster only after the worker's own start. */
  const POOL_WAITS_FOR_WORKER = `
import pathlib, time
app.conf.worker_proc_alive_timeout = 60  # else Celery kills them after 4 s of this wait
started = pathlib.Path("started")
@signals.worker_ready.connect
def mark_started(**_):
    started.touch()
@signals.worker_process_init.connect
def wait_for_worker(**_):
    while not started.exists():
        time.sleep(0.05)
`;
  /** The worker's own start goes on only after a pool process has exited. */
  const WORKER_WAITS_FOR_EXIT = `
import os
@signals.worker_ready.connect
def wait_for_exit(**_):
    os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOWAIT)
`;

  async function createApp(project: Project): Promise<void> {
    if (Bun.which("redis-server") === null)
      throw new Error("redis-server is missing: install it, as by apt-get install redis-server");
    const port = freePort();
    const broker = project.start(`redis-server --bind 127.0.0.1 --port ${port}`);
    await project.untilPrinted(broker, "Ready to accept connections");
    await project.addPageFiles();
    await project.edit("tasks.py", ":6379", `:${port}`);
  }

  /** Celery replaces a pool process after each task. */
  const startWorker = (project: Project): Process =>
    project.start(`${project.commandWith("celery")} --max-tasks-per-child 1 --without-mingle`);

  /** The ids of a worker's pool processes. */
  const poolOf = async (worker: Process): Promise<Set<string>> =>
    new Set((await Bun.$`pgrep -P ${worker.child.pid}`.text()).trim().split("\n"));

  test("the schedule queues a task, pool processes change, and SIGTERM releases the lock", async (project) => {
    await createApp(project);
    const worker = startWorker(project);
    await project.untilMailerHas(worker, 2);
    await project.untilPrinted(worker, "sending mail");
    const countReports = async () => (await project.node.get("last-report", { limit: 10 })).length;
    for (let reports = 1; reports <= 4; reports++) {
      const pool = await project.until(worker, async () => {
        const ids = await poolOf(worker);
        return ids.size === 3 ? ids : null; // Celery forks a replacement some time after an exit
      });
      await project.runReport(worker);
      await project.until(worker, async () => (await countReports()) === reports);
      // A run by hand has one attempt, which a closing process would take and report as interrupted.
      await project.until(worker, async () => !pool.isSubsetOf(await poolOf(worker)));
      await project.untilMailerHas(worker, 2);
    }
    await project.expectCleanStop(worker);
  });

  /** Points the app at a port without a node, and returns that address. */
  async function useAbsentNode(project: Project): Promise<string> {
    const http = `127.0.0.1:${freePort()}`;
    await project.edit("tasks.py", `"${project.node.httpUrl}"`, `"http://${http}", timeout=1`);
    return http;
  }

  /** Starts a worker, and then its node, after each pool process has failed to declare the schedule. */
  async function startBeforeNode(project: Project): Promise<{ worker: Process; node: Hedgerow }> {
    const http = await useAbsentNode(project);
    await project.edit("tasks.py", "@signals.worker_process_init", `${POOL_WAITS_FOR_WORKER}$&`);
    const worker = startWorker(project);
    await project.until(worker, () => outputOf(worker).split("no schedule: ").length > 3);
    return { worker, node: await startNode(http) };
  }

  test("a worker that starts before its node declares the schedule later", async (project) => {
    await createApp(project);
    const { worker, node } = await startBeforeNode(project);
    await project.until(worker, async () => (await node.schedules()).length === 1);
    await node.runSchedule("report");
    await project.until(worker, async () => (await node.get("last-report")).length === 1);
  });

  test("a worker ends if a pool process exits during the worker's own start", async (project) => {
    await createApp(project);
    await useAbsentNode(project);
    await project.append("tasks.py", WORKER_WAITS_FOR_EXIT);
    const worker = startWorker(project);
    expect(await worker.ended()).toBe(1);
    expect(outputOf(worker)).toMatch(/no schedule: .*Could not start worker processes/s);
  });
});
