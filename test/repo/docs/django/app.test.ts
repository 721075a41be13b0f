// The Django app on the newest Django. ../frameworks/django.test.ts has the servers, the oldest Django and the loads.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import { serve } from "../../../kit/cli/serve-kit.ts";
import { freePort } from "../../../kit/ports.ts";
import { PostgresServer } from "../../../kit/postgres/server.ts";
import { enableTls } from "../../../kit/postgres/services.ts";
import { ROOT } from "../manual.ts";
import { installedPython } from "../test-program.ts";
import { APP_TESTS, addAppTests } from "./app-tests.ts";
import { commandOf, outputOf, PAGE, Shop, stop, untilPrinted, untilShowing } from "./shop.ts";

/** The first test may install Python's packages. */
const TIMEOUT_MS = 420_000;

const shopTest = (title: string, body: (shop: Shop) => Promise<void>): void =>
  test(title, async () => body(await Shop.create(await installedPython())), TIMEOUT_MS);

const QUEUE_HOLD = `
from hedgerow.django import queue_call
from shop.actors import Hold
from shop.models import Order
queue_call(Hold, Order.objects.create(show_id=1, seats=1).pk, Hold.start)`;

const NEW_ACTOR = `
import dataclasses, hedgerow
@hedgerow.actor("bells/")
@dataclasses.dataclass
class Bell:
    @hedgerow.method
    def start(self, step: hedgerow.Step) -> None:
        step.set_alarm(0)
    def on_alarm(self, step: hedgerow.Step) -> None:
        print("the bell rings")

from hedgerow.django import while_locked
@while_locked("mailer")
def send_mail(held: hedgerow.Held) -> None:
    print(f"the mailer has {Order.objects.count()} order")  # one write, which no other thread can split
`;

const QUERYING_ACTOR = `
import dataclasses, time
from django.db import connection
@hedgerow.actor("queries/")
@dataclasses.dataclass
class Query:
    @hedgerow.method
    def backend(self, step: hedgerow.Step) -> int:
        connection.ensure_connection()
        return connection.connection.info.backend_pid
    @hedgerow.method
    def start_many(self, step: hedgerow.Step) -> None:
        for _ in range(3):
            step.start(Query.query)
    @hedgerow.activity
    @staticmethod
    def query(activity: hedgerow.Activity) -> None:
        connection.ensure_connection()
        print(f"an activity has the backend {connection.connection.info.backend_pid}\\n", end="")
        time.sleep(1.2)
`;

const FAKE_TIME_TEST = `
import datetime, freezegun, time_machine
from django.test import SimpleTestCase
from django.utils import timezone
from hedgerow.django import get_actor
from hedgerow.django.testing import pass_time
from .actors import Hold

class FakeTimeTests(SimpleTestCase):
    def test(self):
        start, minute = datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC), datetime.timedelta(minutes=1)
        for id, fake in enumerate([freezegun.freeze_time(start), time_machine.travel(start, tick=False)]):
            with fake:
                get_actor(Hold, id).call(Hold.start)
                pass_time(10 * minute - datetime.timedelta(microseconds=1))
                self.assertEqual(get_actor(Hold, id).state().status, "held")
                pass_time(datetime.timedelta(microseconds=1))
                self.assertEqual(get_actor(Hold, id).state().status, "expired")
                self.assertEqual(timezone.now(), start + 10 * minute * (id + 1))
`;

const SLOW_ACTOR = `
import dataclasses, time
@hedgerow.actor("slow/")
@dataclasses.dataclass
class Slow:
    is_done: bool = False
    @hedgerow.method
    def work(self, step: hedgerow.Step, seconds: int) -> None:
        print(f"working for {seconds}")
        time.sleep(seconds)
        self.is_done = True
    @hedgerow.method
    def outlast(self, step: hedgerow.Step) -> None:
        step.lost.wait()
`;

shopTest("the shop's tests and those of the helpers reach no cluster", async (shop) => {
  const connections = await addAppTests(shop);
  expect(await shop.run("python manage.py test")).toContain(`Ran ${APP_TESTS} tests`);
  expect(connections()).toBe(0);
  // The control: outside tests, the client calls that address.
  await shop.shell("from hedgerow.django import cluster; cluster.get('a', timeout=1)", 1);
  expect(connections()).toBeGreaterThan(0);
});

shopTest("a call is stored in a shell with Django's test environment", async (shop) => {
  await shop.migrate(5);
  await shop.startNode();
  const setUp = "from django.test import utils; utils.setup_test_environment()";
  const endedRun = `import unittest
unittest.TestSuite([unittest.FunctionTestCase(print)]).run(unittest.TestResult())`;
  shop.env.PYTEST_VERSION = "9"; // as in a server that a test starts
  const count = `from hedgerow.django import cluster
print("stored:", len(cluster.inspect_actor("holds/1", timeout=60).queued_calls))`;
  expect(await shop.shell([setUp, endedRun, QUEUE_HOLD, count].join("\n"))).toContain("stored: 1");
});

shopTest("a call is stored while another request's thread runs unit tests", async (shop) => {
  await shop.migrate(5);
  await shop.startNode();
  const begin = `import threading, unittest
from hedgerow.django import cluster, queue_call
from shop.actors import Hold
turn = threading.Barrier(2)
def check_itself():
    queue_call(Hold, 2, Hold.start)
    turn.wait()
    turn.wait()
threading.Thread(target=unittest.FunctionTestCase(check_itself).run, daemon=True).start()
turn.wait(60)`;
  const count = `turn.wait(60)
print("stored:", [len(cluster.inspect_actor(f"holds/{id}", timeout=60).queued_calls) for id in (1, 2)])`;
  expect(await shop.shell([begin, QUEUE_HOLD, count].join("\n"))).toContain("stored: [1, 0]");
});

shopTest("the check of the fields passes, until a field is renamed", async (shop) => {
  const command = "python manage.py hedgerow fields";
  await shop.run(command);
  const recorded = await Bun.file(join(shop.folder, "hedgerow-fields.json")).json();
  expect(Object.keys(recorded)).toEqual(["holds/"]);
  await shop.run(`${command} --check`);
  await shop.edit("shop/actors.py", "status: str =", "phase: str =");
  expect(await shop.run(`${command} --check`, 1)).toMatch(
    /^CommandError.*'status' is gone, and 'phase' is new: for a rename raise version to 2/s,
  );
});

shopTest("pass_time moves the clocks of freezegun and time-machine", async (shop) => {
  await shop.append("shop/test_fake_time.py", FAKE_TIME_TEST);
  expect(await shop.run("python manage.py test shop.test_fake_time")).toContain("Ran 1 test");
});

shopTest(`${PAGE}, "manage": dev runs a queued call's alarm, and follows edits`, async (shop) => {
  await shop.edit("shop/actors.py", "minutes=10", "seconds=0");
  await shop.migrate(5);
  expect(await shop.shell(QUEUE_HOLD, 1)).toMatch(/ImproperlyConfigured.*manage.py hedgerow dev/);
  const dev = shop.start(commandOf("develop"));
  await untilPrinted(dev, "The worker runs actors holds/; cron jobs sales-report.");
  await shop.shell(QUEUE_HOLD);
  await untilShowing(dev, async () => {
    return (await shop.sql("SELECT FROM shop_order WHERE status = 'expired'")).length === 1;
  });
  expect(outputOf(dev)).not.toMatch(/Traceback|Warning: /);

  await shop.append("shop/models.py", "a broken line");
  await untilPrinted(dev, "SyntaxError");
  await shop.append("shop/jobs.py", NEW_ACTOR);
  await shop.edit("shop/models.py", "a broken line", "");
  await untilPrinted(dev, "The worker runs actors holds/, bells/");
  await shop.shell(
    "from hedgerow.django import *; from shop.jobs import Bell; queue_call(Bell, 1, Bell.start)",
  );
  await untilPrinted(dev, "the bell rings");
  await untilPrinted(dev, "the mailer has 2 order");

  process.kill(-dev.child.pid, "SIGINT"); // Ctrl-C
  expect(await dev.ended()).toBe(0); // the node has the same stderr, so it has ended too
  expect(dev.stderr).toEndWith("SyntaxError: invalid syntax\n");
});

test(
  "dev checks a database beyond loopback as the project does",
  async () => {
    const postgres = await PostgresServer.start();
    atEnd(() => postgres[Symbol.asyncDispose]());
    const shop = await Shop.create(await installedPython(), { postgres });
    shop.env.PGHOST = "0.0.0.0"; // leads to this machine, but is no loopback address
    await shop.migrate(5);
    const expectDevToRun = async () => {
      const dev = shop.start(commandOf("develop"));
      await untilPrinted(dev, "The worker runs");
      expect(await stop(dev)).toBe(0);
    };
    await expectDevToRun();
    const root = await enableTls(postgres, "another.name");
    const service = join(shop.folder, "services");
    await Bun.write(service, `[shop]\nsslmode=require\nsslrootcert=${root}\n`);
    Object.assign(shop.env, { PGSERVICE: "shop", PGSERVICEFILE: service });
    await expectDevToRun();
  },
  TIMEOUT_MS,
);

shopTest(
  "no handler or activity gets a connection that is older than CONN_MAX_AGE",
  async (shop) => {
    await shop.append("mysite/settings.py", '\nDATABASES["default"]["CONN_MAX_AGE"] = 1\n');
    await shop.append("mysite/settings.py", 'HEDGEROW = {"THREADS": 1}\n');
    await shop.append("shop/jobs.py", QUERYING_ACTOR);
    await shop.migrate(5);
    const dev = shop.start(commandOf("develop"));
    await untilPrinted(dev, "The worker runs");
    const calls = `import time; from hedgerow.django import *; from shop.jobs import Query
first = get_actor(Query, 1).call(Query.backend)
time.sleep(1.2)
print("is new:", get_actor(Query, 1).call(Query.backend) != first)
get_actor(Query, 1).call(Query.start_many)
while phases := [each.phase for each in cluster.inspect_actor("queries/1").activities]:
    assert phases.count("running") <= 2, phases  # one may wait for its outcome to be stored
    time.sleep(0.1)`;
    expect(await shop.shell(calls)).toContain("is new: True");
    expect(new Set(outputOf(dev).match(/has the backend \d+/g)).size).toBe(3);
    expect(await stop(dev)).toBe(0);
  },
);

shopTest("on SQLite dev runs, and a queued call names the fix", async (shop) => {
  await shop.edit("mysite/settings.py", "backends.postgresql", "backends.sqlite3");
  await shop.run("python manage.py migrate");
  await shop.append("shop/jobs.py", NEW_ACTOR);
  const dev = shop.start(commandOf("develop"));
  await untilPrinted(dev, "The worker runs");
  expect(outputOf(dev)).toContain("Without PostgreSQL, queue_call fails");
  const calls = `from hedgerow.django import *; from shop.jobs import Bell
get_actor(Bell, 1).call(Bell.start)
queue_call(Bell, 1, Bell.start)`;
  expect(await shop.shell(calls, 1)).toContain("is SQLite, and queues no calls: use PostgreSQL");
  await untilPrinted(dev, "the bell rings");
  expect(await stop(dev)).toBe(0);
});

shopTest("a worker and its callers take several addresses, of which one is down", async (shop) => {
  const urls = [`http://127.0.0.1:${freePort()}`, (await shop.startNode()).url];
  shop.env.HEDGEROW_SERVER = urls.join(",");
  const worker = await shop.startWorker();
  await shop.append("mysite/settings.py", `HEDGEROW = {"SERVER": ${JSON.stringify(urls)}}`);
  await shop.shell("from hedgerow.django import cluster; cluster.put('a', 'b')");
  expect(await stop(worker)).toBe(0);
});

shopTest("a worker warns at its start if the nodes use another database", async (shop) => {
  await shop.startNode();
  const content = await shop.startWorker();
  expect(await stop(content)).toBe(0);
  expect(outputOf(content)).not.toContain("Warning");

  const folder = await temporaryFolder();
  const flags = ["--workers", "--state-prefix", "holds/", "--store", `sqlite:${folder}/store.db`];
  shop.env.HEDGEROW_SERVER = (await serve(folder, flags)).url;
  const warning = await shop.startWorker();
  expect(await stop(warning)).toBe(0);
  expect(outputOf(warning)).toContain("since the nodes use another database");
});

shopTest(
  "a stopping worker stores a slow step, and logs a step that ends too late",
  async (shop) => {
    await shop.append("shop/jobs.py", SLOW_ACTOR);
    const dev = shop.start(`${commandOf("develop")} --noreload`);
    await untilPrinted(dev, "The worker runs");
    const imports = "from hedgerow.django import *; from shop.jobs import Slow";
    const caller = shop.start(
      "python manage.py shell -v 0 -c",
      `${imports}
import contextlib, hedgerow
with contextlib.suppress(hedgerow.HedgerowError):
    get_actor(Slow, 1, timeout=3).call(Slow.outlast)
queue_call(Slow, 2, Slow.work, 2)
queue_call(Slow, 3, Slow.work, 600)`,
    );
    await untilPrinted(dev, "working for", 2);
    expect(await stop(dev)).toBe(0);
    expect(await caller.ended()).toBe(0);
    expect(outputOf(dev)).toContain("Slow.outlast of 'slow/1' has ended too late");
    expect(outputOf(dev)).toContain("the client closes while a handler runs");
    const waiting = await shop.sql("SELECT key FROM hedgerow.logtable_inbox");
    expect(waiting).toEqual([{ key: "slow/3" }]);
  },
);

shopTest("dev refuses the database of a real node on this machine's loopback", async (shop) => {
  const { PGUSER, PGPORT, PGDATABASE } = shop.env;
  const store = `postgres://${PGUSER}@127.0.0.1:${PGPORT}/${PGDATABASE}?schema=hedgerow`;
  await serve(await temporaryFolder(), ["--store", store, "--workers", "--lease", "8s"]);
  const dev = shop.start(commandOf("develop"), "--noreload");
  await untilShowing(dev, () => /a cluster runs|A node runs|did not start/.test(outputOf(dev)));
  expect(outputOf(dev)).toContain("a cluster runs on");
  expect(await dev.ended()).toBe(1);
});

shopTest("without a node or a token, the error names the app's own fix", async (shop) => {
  const read = "from hedgerow.django import cluster; cluster.get('a', timeout=3)";
  expect(await shop.shell(read, 1)).toContain('as with "manage.py hedgerow dev"');
  await shop.startNode();
  shop.env.HEDGEROW_TOKEN = "";
  expect(await shop.run(commandOf("worker"), 1)).toContain("set HEDGEROW_TOKEN");
});

shopTest("dev refuses another machine's cluster, and a wrong setting is named", async (shop) => {
  shop.env.HEDGEROW_SERVER = "https://127.0.0.1:1";
  expect(await shop.run(commandOf("develop"), 1)).toMatch(/^CommandError.*unset HEDGEROW_SERVER/);
  await shop.append("mysite/settings.py", 'HEDGEROW = {"THREAD": 4}');
  expect(await shop.run("python manage.py check", 1)).toContain("has no key 'THREAD': use SERVER");
});

test("the shop's manifest runs the guide's command in its workers", async () => {
  const manifest = await Bun.file(join(ROOT, "examples/django/deployment.yaml")).text();
  const [worker] = Bun.YAML.parse(manifest) as unknown[];
  const command = commandOf("worker").split(" ");
  expect(worker).toMatchObject({ spec: { template: { spec: { containers: [{ command }] } } } });
});
