// The shop of docs/guide/django.md under each server and test runner, on the oldest supported and the newest Django.
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { $ } from "bun";
import { connect } from "../../../../src/client/index.ts";
import { atEnd } from "../../../kit/at-end.ts";
import type { Process } from "../../../kit/cli/process-kit.ts";
import { freePort } from "../../../kit/ports.ts";
import { PostgresServer } from "../../../kit/postgres/server.ts";
import { APP_TESTS, addAppTests } from "../django/app-tests.ts";
import { FAILURES, reportsOf } from "../django/failures.ts";
import { commandOf, outputOf, Shop, stop, untilPrinted, untilShowing } from "../django/shop.ts";
import { ROOT } from "../manual.ts";

/** The first test of a version installs the packages. */
const TIMEOUT_MS = 600_000;
const OLDEST = { django: "5.2.20" };
const NEWEST = { django: "6.1.4" };
type Version = typeof OLDEST;

/** Each command ends with its port. */
const SERVERS = [
  { name: "runserver", command: "python manage.py runserver 127.0.0.1:", hasSockets: false },
  {
    name: "runserver with daphne",
    command: "python manage.py runserver 127.0.0.1:",
    hasSockets: true,
  },
  {
    name: "gunicorn",
    command: "gunicorn mysite.wsgi --workers 2 --preload --no-control-socket --bind 127.0.0.1:",
    hasSockets: false,
  },
  { name: "uvicorn", command: "uvicorn mysite.asgi:application --port=", hasSockets: true },
] as const;

/** Returns the Python of a virtual environment with this Django and the client. It is reused until the pins change. */
async function installDjango({ django }: Version): Promise<string> {
  const pins = join(import.meta.dir, "django/requirements.txt");
  const hash = Bun.hash(await Bun.file(pins).text()).toString(16);
  const folder = join(ROOT, ".tmp/frameworks", `django-${django}-${hash}`);
  const [python, marker] = [join(folder, "bin/python"), join(folder, "installed")];
  if (await Bun.file(marker).exists()) return python;
  await $`python3 -m venv --clear ${folder}`;
  const client = join(ROOT, "clients/python");
  await $`${python} -m pip install -q --disable-pip-version-check --no-compile Django==${django} -r ${pins} -e ${client}`;
  await Bun.write(marker, "");
  return python;
}

class WebServer {
  readonly port = freePort();
  readonly process: Process;

  constructor(shop: Shop, command: string) {
    this.process = shop.start(`${command}${this.port}`);
  }

  async untilListening(): Promise<this> {
    await untilShowing(this.process, () =>
      fetch(`http://127.0.0.1:${this.port}`).catch(() => null),
    );
    return this;
  }

  async post(path: string): Promise<{ order?: number; status?: string; error?: string }> {
    const body = new URLSearchParams({ seats: "1" });
    const response = await fetch(`http://127.0.0.1:${this.port}${path}`, { method: "POST", body });
    expect(response.status, outputOf(this.process)).not.toBe(500);
    return (await response.json()) as { order?: number };
  }

  /** Returns a function that gives the last number of free seats on a socket. */
  watchSeats(): () => number | null {
    const socket = new WebSocket(`ws://127.0.0.1:${this.port}/shows/1/seats`);
    atEnd(() => socket.close());
    let free: number | null = null;
    socket.onmessage = ({ data }) => (free = JSON.parse(data).free);
    return () => free;
  }
}

const countOrders = async (shop: Shop, status: string): Promise<number> =>
  (await shop.sql(`SELECT FROM shop_order WHERE status = '${status}'`)).length;

async function readMetrics(shop: Shop): Promise<string> {
  const headers = { authorization: `Bearer ${shop.env.HEDGEROW_TOKEN}` };
  return await (await fetch(`${shop.env.HEDGEROW_SERVER}/metrics`, { headers })).text();
}

/** The node's counts of work that has ended without a result, or with a failure. */
async function troubleCounts(shop: Shop): Promise<string[]> {
  const lines = (await readMetrics(shop)).split("\n");
  expect(lines).toContainEqual(
    expect.stringMatching(/^hedgerow_queued_calls_total.*"delivered".* [1-9]/),
  );
  const trouble =
    /^hedgerow_(\w+_expired_total|handler_failures_total|\w+_total\{.*"(crashed|unended|failed)").* [1-9]/;
  return lines.filter((line) => trouble.test(line));
}

const connectTo = ({ env }: Shop) =>
  connect(`${env.HEDGEROW_SERVER}`, { token: env.HEDGEROW_TOKEN, timeoutMs: 60_000 });

const PYTEST_FUNCTIONS = `
import datetime, hedgerow, pytest
from django.utils import timezone
from hedgerow.django import cluster, get_actor, queue_call
from hedgerow.django.testing import pass_time, run_queued_calls
from shop.jobs import Counter, Probe, outages

def expect_no_earlier_call():
    queue_call(Counter, 1, Counter.add, 1)
    run_queued_calls()
    assert get_actor(Counter, 1).state().amounts == [1]

@pytest.mark.parametrize("round", [1, 2])
def test_without_a_node(db, round):
    expect_no_earlier_call()

@pytest.mark.parametrize("round", [1, 2])
def test_with_a_node(hedgerow_worker, round):
    expect_no_earlier_call()

@pytest.mark.parametrize("round", [1, 2])
def test_also_without_a_database(round):
    assert get_actor(Counter, 1).call(Counter.add, 1) == 1

@pytest.mark.parametrize("round", [1, 2])
def test_at_the_real_time(round):
    assert timezone.now() <= datetime.datetime.now(datetime.UTC)
    pass_time(3600)

@pytest.mark.xfail(strict=True, raises=hedgerow.HandlerFailedError)
def test_a_failure_that_no_call_raises():
    outages[:] = [NameError()]
    get_actor(Probe, 1).call(Probe.remind, 0)
    get_actor(Probe, 1).call(Probe.note, "after the alarm")

def test_the_fixture_is_the_node(hedgerow_worker):
    cluster.put("a", "b")
    assert hedgerow_worker.client.get("a").value == "b"
`;

const LIVE_SERVER_TEST = `
import json, urllib.request
from channels.testing import ChannelsLiveServerTestCase
from websockets.sync.client import connect
from shop.live import announce
from shop.models import Show

class SocketTests(ChannelsLiveServerTestCase):
    serve_static = False

    def test_an_order_reaches_the_socket(self):
        announce(show := Show.objects.create(seats=5))
        with connect(f"{self.live_server_ws_url}/shows/{show.pk}/seats", proxy=None) as socket:
            self.assertEqual(json.loads(socket.recv(60)), {"free": 5})
            urllib.request.urlopen(f"{self.live_server_url}/shows/{show.pk}/orders", b"seats=2").close()
            self.assertEqual(json.loads(socket.recv(60)), {"free": 3})
`;

describe.each([OLDEST, NEWEST])("Django $django", (version) => {
  const shopTest = (title: string, body: (shop: Shop) => Promise<void>, hasDaphne = true): void =>
    test(
      title,
      async () => body(await Shop.create(await installDjango(version), { hasDaphne })),
      TIMEOUT_MS,
    );

  for (const { name, command, hasSockets } of SERVERS) {
    const isDevelopment = name.startsWith("runserver");
    shopTest(
      `under ${name}, a paid order stays, and an unpaid one expires`,
      async (shop) => {
        await shop.edit("shop/actors.py", "minutes=10", 'minutes=10 * (step.key == "holds/1")');
        await shop.migrate(5);
        if (!isDevelopment) await shop.startNode();
        const worker = shop.start(commandOf(isDevelopment ? "develop" : "worker"));
        await untilPrinted(worker, "The worker runs");
        const web = await new WebServer(shop, command).untilListening();
        const free = hasSockets ? web.watchSeats() : null;
        const untilFree = (seats: number) =>
          untilShowing(web.process, () => free === null || free() === seats);
        await untilFree(5);

        expect(await web.post("/shows/1/orders")).toEqual({ order: 1 });
        await untilFree(4);
        await shop.sql("UPDATE shop_show SET seats = 50"); // only the worker announces that
        expect(await web.post("/orders/1/pay")).toEqual({ status: "paid" });
        await untilShowing(worker, () => countOrders(shop, "paid"));
        await untilFree(49);
        expect(await web.post("/shows/1/orders")).toEqual({ order: 2 });
        await untilShowing(worker, () => countOrders(shop, "expired"));
        expect(await web.post("/orders/2/pay")).toEqual({ error: "expired" });

        await stop(web.process);
        expect(await stop(worker)).toBe(0);
      },
      name !== "runserver",
    );
  }

  shopTest("the tests pass twice with --keepdb, on 6.1 in parallel", async (shop) => {
    const connections = await addAppTests(shop);
    // Django 5.2's parallel runner does not support the forkserver with which Python 3.15 starts its processes.
    const parallel = version === OLDEST ? "" : "--parallel 2 ";
    for (const flags of [`${parallel}--keepdb`, "--keepdb --reverse"])
      expect(await shop.run(`python manage.py test ${flags}`)).toContain(`Ran ${APP_TESTS} tests`);
    await shop.run("python manage.py makemigrations --check");
    expect(connections()).toBe(0);
  });

  shopTest("Celery and Huey can import the app's module `tasks`, with any Django", async (shop) => {
    const source = "import hedgerow.django.tasks as tasks; print(hasattr(tasks, 'Backend'))";
    expect(await shop.shell(source)).toBe(version === OLDEST ? "False\n" : "True\n");
  });

  shopTest("the server of ChannelsLiveServerTestCase reaches no cluster", async (shop) => {
    const connections = await addAppTests(shop);
    await shop.append("shop/test_sockets.py", LIVE_SERVER_TEST);
    await shop.edit(
      "mysite/settings.py",
      '"NAME":',
      '"TEST": {"NAME": "test_" + os.environ["PGDATABASE"]}, "NAME":',
    );
    await shop.run("python manage.py test shop.tests.HoldTests shop.test_sockets");
    expect(connections()).toBe(0);
  });

  shopTest(
    "the tests pass under pytest-django, also as functions and with a pool",
    async (shop) => {
      await shop.append("mysite/settings.py", 'DATABASES["default"]["OPTIONS"] = {"pool": True}\n');
      const connections = await addAppTests(shop);
      await shop.append("shop/test_functions.py", PYTEST_FUNCTIONS);
      const files =
        "shop/tests.py shop/test_app.py shop/test_production_rules.py shop/test_functions.py";
      const output = await shop.run(`pytest --ds mysite.settings --reuse-db -n 2 ${files}`);
      expect(output).toContain(`${APP_TESTS + 9} passed, 1 xfailed`);
      expect(connections()).toBe(0);
    },
  );
});

/** The guide's receiver, and a transport that prints each event. */
const sentryTracker = (integrations: string) => `
import json, logging, sys
import sentry_sdk
from django.dispatch import receiver
from django.tasks.signals import task_finished
from hedgerow.django.signals import handler_failed
from sentry_sdk.integrations.logging import LoggingIntegration

class Printer(sentry_sdk.Transport):
    def capture_envelope(self, envelope):
        if event := envelope.get_event():
            crumbs = [each["message"] for each in event["breadcrumbs"]["values"] if each.get("category") == "mark"]
            tags = [tag for tag, value in event.get("tags", {}).items() if value == "mark"]
            found = {"error": event["exception"]["values"][-1]["value"], "tags": tags, "crumbs": crumbs}
            print(f"report: {json.dumps(found)}\\n", end="")

sentry_sdk.init("http://key@127.0.0.1:1/1", transport=Printer, integrations=[${integrations}])

def mark(name):
    sentry_sdk.set_tag(name, "mark")
    sentry_sdk.add_breadcrumb(category="mark", message=name)

@receiver([handler_failed, task_finished])
def report_failure(**kwargs):
    if error := sys.exception():
        sentry_sdk.capture_exception(error)
`;

const FAILING_TASKS = `
from django.tasks import task
from .failing import fail_once

@task
def fail(name):
    fail_once(name)

@task
async def afail(name):
    fail_once(name)
`;
const ENQUEUE_TASKS = `from shop.tasks import afail, fail
fail.enqueue("task 0"), fail.enqueue("task 1"), afail.enqueue("task 2")`;
/** With one thread, each task follows another in it. */
const TASK_SETTINGS = `
TASKS = {"default": {"BACKEND": "hedgerow.django.tasks.Backend", "OPTIONS": {"LIMITS": {"default": 1}}}}
`;

describe("beside real libraries", () => {
  test.each([
    ["its defaults", ""],
    ["events from the log too", "LoggingIntegration(event_level=logging.ERROR)"],
  ])(
    "Sentry with %s gets one event for each failure, with only its handler's tags and breadcrumbs",
    async (_, integrations) => {
      const shop = await Shop.create(await installDjango(NEWEST));
      await shop.append("mysite/settings.py", TASK_SETTINGS);
      await shop.append("shop/tasks.py", FAILING_TASKS);
      const marks = [...FAILURES, "task 0", "task 1", "task 2"];
      const tracker = sentryTracker(integrations);
      type Report = { error: string; tags: string[]; crumbs: string[] };
      const reports = await reportsOf<Report>(shop, tracker, marks.length + 1, ENQUEUE_TASKS);
      expect(reports.toSorted((a, b) => (a.error < b.error ? -1 : 1))).toEqual([
        ...marks.map((name) => ({ error: `'${name}'`, tags: [name], crumbs: [name] })),
        { error: expect.stringContaining("not done"), tags: ["timeout"], crumbs: ["timeout"] },
      ]);
    },
    TIMEOUT_MS,
  );

  test.each([OLDEST, NEWEST])(
    "on Django $django, 500 steps with a cache open no more connections to Redis than there are threads",
    async (version) => {
      const shop = await Shop.create(await installDjango(version));
      const port = freePort();
      const server = shop.start(`redis-server --bind 127.0.0.1 --port ${port}`);
      await untilPrinted(server, "Ready to accept connections");
      const backend = "django.core.cache.backends.redis.RedisCache";
      const cache = { BACKEND: backend, LOCATION: `redis://127.0.0.1:${port}` };
      await shop.append("mysite/settings.py", `CACHES = ${JSON.stringify({ default: cache })}\n`);
      await shop.addModule("billing.py");
      await shop.append("shop/actors.py", "from .billing import Invoice\n");
      const dev = shop.start(`${commandOf("develop")} --noreload`);
      await untilPrinted(dev, "The worker runs");
      await shop.shell("from shop.billing import use_cache; use_cache(500)");
      const info = await $`redis-cli -p ${port} info stats commandstats`.text();
      expect(info).toContain("cmdstat_set:calls=500,");
      const [threads, ownConnections] = [8, 1];
      expect(Number(/total_connections_received:(\d+)/.exec(info)?.[1])).toBeLessThanOrEqual(
        threads + ownConnections,
      );
      expect(await stop(dev)).toBe(0);
    },
    TIMEOUT_MS,
  );
});

/** Each handler keeps its connection for a moment, so a rollout meets running handlers, and a backlog lasts. */
const SLOW_QUERY = `
def slow_query(seconds):
    from django.db import connection
    connection.cursor().execute("SELECT pg_sleep(%s)", [seconds])
`;

async function slowDownHandlers(shop: Shop, seconds: number): Promise<void> {
  await shop.append("shop/actors.py", SLOW_QUERY);
  for (const line of ["step.set_alarm(timedelta", "order = Order"])
    await shop.edit("shop/actors.py", line, `slow_query(${seconds}); ${line}`);
}

describe("in production", () => {
  test.each(["SIGTERM", "SIGKILL"] as const)(
    "a rollout of web servers and workers by %s loses no order, and only SIGKILL counts crashes",
    async (signal) => {
      const shop = await Shop.create(await installDjango(NEWEST));
      await shop.edit("shop/actors.py", "minutes=10", "seconds=0.2");
      await slowDownHandlers(shop, 0.2);
      await shop.migrate(1_000_000);
      const node = await shop.startNode("5s");
      const startWeb = (index: number) =>
        new WebServer(shop, SERVERS[2 + (index % 2)]?.command ?? "").untilListening();
      let [web, worker] = [await startWeb(0), await shop.startWorker()];
      let [orders, isDone, request] = [0, false, Promise.resolve<unknown>(null)];
      const load = (async () => {
        for (; !isDone; orders++) {
          request = web.post("/shows/1/orders");
          await Promise.all([request, Bun.sleep(100)]);
        }
      })();
      for (let round = 1; round <= (signal === "SIGTERM" ? 4 : 1); round++) {
        const old = { web, worker };
        [web, worker] = await Promise.all([startWeb(round), shop.startWorker()]);
        await request;
        await stop(old.web.process);
        old.worker.child.kill(signal);
        expect(await old.worker.ended(), outputOf(old.worker)).toBe(
          signal === "SIGTERM" ? 0 : null,
        );
        expect(outputOf(old.worker)).not.toContain("Traceback");
      }
      isDone = true;
      await load;
      await untilShowing(worker, async () => (await countOrders(shop, "expired")) === orders);
      if (signal === "SIGKILL")
        await untilShowing(worker, async () => (await troubleCounts(shop)).length);
      else expect(await troubleCounts(shop), node.process.stderr).toEqual([]);
      console.log(
        `${signal}: ${orders} orders, and the counts ${JSON.stringify(await troubleCounts(shop))}`,
      );
    },
    TIMEOUT_MS,
  );

  const BACKLOGS = [
    { name: "the defaults", settings: "", isRefused: false },
    {
      name: "CONN_MAX_AGE",
      settings: 'DATABASES["default"]["CONN_MAX_AGE"] = None',
      isRefused: false,
    },
    { name: "256 threads, the control", settings: 'HEDGEROW = {"THREADS": 256}', isRefused: true },
  ];
  test.each(BACKLOGS)(
    "after an outage, 500 alarms and 300 queued calls run beside other work, with $name",
    async ({ settings, isRefused }) => {
      const postgres = await PostgresServer.start({ max_connections: "100" });
      atEnd(() => postgres[Symbol.asyncDispose]());
      const shop = await Shop.create(await installDjango(NEWEST), { postgres });
      // Without collections of garbage, only a close ends a connection.
      await shop.append("mysite/settings.py", `import gc\ngc.disable()\n${settings}\n`);
      await shop.migrate(1_000);
      await shop.sql(
        "INSERT INTO shop_order (show_id, seats, status) SELECT 1, 1, 'held' FROM generate_series(1, 801)",
      );
      await shop.startNode();
      await using cluster = connectTo(shop);
      const queue = (from: number, to: number) =>
        shop.sql(
          `SELECT hedgerow.queue_holds('holds/' || id, '{"method":"start"}') FROM generate_series(${from}, ${to}) id`,
        );

      // The first worker sets alarms for a time after its stop.
      await shop.edit(
        "shop/actors.py",
        "minutes=10",
        `seconds=max(0, float(open("due").read()) - step.time.timestamp())`,
      );
      const first = await shop.startWorker();
      const dueAt = Date.now() + 30_000;
      await shop.append("due", `${dueAt / 1000}`);
      await queue(1, 500);
      await untilShowing(
        first,
        async () => (await cluster.keys({ prefix: "holds/" })).keys.length === 500,
      );
      await stop(first);
      expect(await countOrders(shop, "expired")).toBe(0);
      await queue(501, 800);
      await slowDownHandlers(shop, isRefused ? 2 : 0.3);
      await Bun.sleep(dueAt - Date.now());

      const refusals = async () =>
        (await Bun.file(join(postgres.folder, "log")).text()).match(
          /too many clients|connection slots/g,
        )?.length ?? 0;
      const connections = async () =>
        (await shop.sql("SELECT FROM pg_stat_activity WHERE usename = current_user")).length - 1;
      const workers = await Promise.all([shop.startWorker(), shop.startWorker()]);
      const [worker] = workers;
      if (isRefused) return void (await untilShowing(worker, refusals));
      const began = performance.now();
      await untilShowing(worker, async () => (await countOrders(shop, "expired")) >= 20);
      const calledAt = performance.now();
      await cluster.sendToOwner("holds/801", '{"method":"pay"}');
      const callMs = performance.now() - calledAt;
      await cluster.runSchedule("sales-report");
      await untilShowing(worker, () => workers.some((each) => each.stdout.includes("paid orders")));
      const doneBefore = await countOrders(shop, "expired");
      expect(doneBefore).toBeLessThan(400);

      let peak = 0;
      await untilShowing(worker, async () => {
        peak = Math.max(peak, await connections());
        return (await countOrders(shop, "expired")) === 800;
      });
      const seconds = (performance.now() - began) / 1000;
      expect(await refusals()).toBe(0);
      expect(await troubleCounts(shop)).toEqual([]);
      expect(workers.map(({ stderr }) => stderr)).toEqual(["", ""]);
      await untilShowing(worker, async () => (await connections()) === 0); // idle threads end
      console.log(
        `two workers: ${seconds.toFixed(0)} s, at most ${peak} connections; a direct call took ${callMs.toFixed(0)} ms, and it and a job had run after ${doneBefore} of 800 orders`,
      );
    },
    TIMEOUT_MS,
  );
});
