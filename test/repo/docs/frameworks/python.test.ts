import { describe, expect } from "bun:test";
import { join } from "node:path";
import { connect } from "../../../../src/client/index.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import type { Process } from "../../../kit/cli/process-kit.ts";
import { serve } from "../../../kit/cli/serve-kit.ts";
import { freePort } from "../../../kit/ports.ts";
import { sharedPostgres } from "../../../kit/postgres/server.ts";
import { ROOT } from "../manual.ts";
import {
  expectToOutlastOutages,
  OUTAGES_TITLE,
  SHORT_MAILER_LEASE,
  webService,
} from "./outages.ts";
import { outputOf, type Project, projectTests } from "./project.ts";

const PAGE = "docs/guide/frameworks.md";

describe("uvicorn", () => {
  const test = projectTests(PAGE, "fastapi", "python");
  const startUvicorn = (project: Project, ...flags: string[]): Process =>
    project.start([project.commandWith("uvicorn"), "--port", project.port, ...flags].join(" "));

  test("one of three workers has the lock, and SIGTERM releases it", async (project) => {
    await project.addPageFiles();
    const server = startUvicorn(project);
    await project.expectService(server, 3);
    await project.expectCleanStop(server);
  });

  test(OUTAGES_TITLE, async (project) => {
    await project.addPageFiles(SHORT_MAILER_LEASE);
    await project.append("main.py", 'import os\napp.get("/pid")(lambda: os.getpid())\n');
    const service = webService(project, () => startUvicorn(project, "--limit-max-requests", "20"));
    await expectToOutlastOutages(project, { ...service, recycledWorkers: 3 });
  });
});

describe("gunicorn and runserver", () => {
  const test = projectTests(PAGE, "django", "python");

  const URLS = `
import os
from django.http import JsonResponse
from mysite.background import cluster
urlpatterns = [path("greeting", lambda request: JsonResponse(cluster.get("greeting").value, safe=False))]
urlpatterns += [path("pid", lambda request: JsonResponse(os.getpid(), safe=False))]
`;

  const TEST_CASE = `
from unittest.mock import Mock
from django.contrib.auth.models import User
from django.test import TestCase
from mysite.background import report
class ReportTests(TestCase):
    def test_report(self):
        report(Mock())
        User.objects.count()
`;

  async function createSite(project: Project, lease = {}): Promise<void> {
    await project.run("django-admin startproject mysite .");
    await project.addPageFiles(lease);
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

  test(OUTAGES_TITLE, async (project) => {
    await createSite(project, SHORT_MAILER_LEASE);
    await project.append("mysite/background.py", '    cluster.mirror("flags/", background=True)\n');
    const service = webService(project, () => startGunicorn(project, "--max-requests", "20"));
    await expectToOutlastOutages(project, { ...service, recycledWorkers: 3 });
  });

  test("a job that queries the site's database leaves no connection open", async (project) => {
    const database = await sharedPostgres();
    await database.sql("CREATE DATABASE site");
    await createSite(project);
    const site = {
      ENGINE: "django.db.backends.postgresql",
      HOST: "127.0.0.1",
      PORT: database.port,
      NAME: "site",
      USER: "postgres",
    };
    await project.append(
      "mysite/settings.py",
      `DATABASES = ${JSON.stringify({ default: site })}\n`,
    );
    // Without collections of garbage, only a close ends a connection.
    await project.append("mysite/settings.py", "import gc\ngc.disable()\n");
    const query = 'from django.db import connection; connection.cursor().execute("SELECT 1"); $&';
    await project.edit("mysite/background.py", 'print("report of"', query);
    const server = await startGunicorn(project);
    for (let run = 0; run < 5; run++) await project.runReport(server);
    const connections = () => database.sql("SELECT FROM pg_stat_activity WHERE datname = 'site'");
    await project.until(server, async () => (await connections()).length === 0);
  });

  test("of three workers that attach, one leads and owns, all get broadcasts, and another takes over", async (project) => {
    const { url } = await serve(await temporaryFolder(), [
      "--attach",
      "--shards=251",
      "--lease=5s",
    ]);
    // The service of the guide to owners, which attaches in `start`, and says which worker acts.
    const service = await Bun.file(join(ROOT, "examples/owners/service.py")).text();
    const edits = {
      "import hedgerow": "import hedgerow, os",
      "http://127.0.0.1:9090": url,
      "with hedgerow.attach": "def start():\n    node = hedgerow.attach",
      "close_on_signal=True": "",
      " as node:": "",
      "node.wait_closed()": 'os.write(1, b"attached\\n")',
      "node.address": "str(os.getpid())",
      "return str(calls + 1)": 'return f"{calls + 1} at {os.getpid()}"',
      "return str(cache": 'os.write(1, b"dropped\\n")\n    $&',
    };
    await project.run("django-admin startproject mysite .");
    await project.addPageFiles();
    await project.edit("mysite/background.py", /.*/s, service);
    for (const [old, replacement] of Object.entries(edits))
      await project.edit("mysite/background.py", old, replacement);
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

  test("a job leaves the connection of a TestCase open", async (project) => {
    await createSite(project);
    await project.append("mysite/tests.py", TEST_CASE);
    await project.append(
      "mysite/settings.py",
      'DATABASES["default"]["TEST"] = {"NAME": "test.db"}\n',
    ); // a database in memory never closes
    await project.run("python manage.py test");
  });

  test("migrate starts no background work", async (project) => {
    await createSite(project);
    await project.run("python manage.py migrate");
    expect(await project.node.schedules()).toEqual([]);
  });
});

describe("prefork", () => {
  const test = projectTests(PAGE, "celery", "python");

  /** A task that needs no cluster, and a program that queues it for each character of a file. */
  const OWN_TASK = `
import os
@app.task
def ping():
    print(f"pong from {os.getpid()}")
`;
  const PRODUCER = `
import pathlib, time
from tasks import ping
sent = 0
while True:
    if len(pathlib.Path("pings").read_text()) > sent:
        sent += 1
        ping.delay()
    time.sleep(0.05)
`;

  async function createApp(project: Project, lease = {}): Promise<void> {
    if (Bun.which("redis-server") === null)
      throw new Error("redis-server is missing: install it, as by apt-get install redis-server");
    const port = freePort();
    const broker = project.start(`redis-server --bind 127.0.0.1 --port ${port}`);
    await project.untilPrinted(broker, "Ready to accept connections");
    await project.addPageFiles(lease);
    await project.edit("tasks.py", ":6379", `:${port}`);
  }

  /** Celery replaces a pool process after this many tasks. */
  const startWorker = (project: Project, tasks = 1): Process =>
    project.start(
      `${project.commandWith("celery")} --max-tasks-per-child ${tasks} --without-mingle`,
    );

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

  test(OUTAGES_TITLE, async (project) => {
    await createApp(project, SHORT_MAILER_LEASE);
    await project.append("tasks.py", OWN_TASK);
    await project.append("producer.py", PRODUCER);
    await project.append("pings", "");
    project.start("python producer.py");
    await expectToOutlastOutages(project, {
      start: async () => startWorker(project, 10),
      async use(worker) {
        const pongs = () => [...outputOf(worker).matchAll(/pong from (\d+)/g)];
        const before = pongs().length;
        await project.append("pings", ".");
        return Number((await project.until(worker, () => pongs()[before]))[1]);
      },
      recycledWorkers: 3,
    });
  });
});
