// The backend for Django's tasks. ../frameworks/django-tasks.test.ts has the crashes.
import { expect, test } from "bun:test";
import { commandOf, outputOf, type Shop, stop, untilPrinted } from "./shop.ts";
import { createTaskShop, startTaskWorker } from "./task-shop.ts";

/** The first test may install Python's packages. */
const TIMEOUT_MS = 420_000;

const shopTest = (title: string, body: (shop: Shop) => Promise<void>): void =>
  test(title, async () => body(await createTaskShop()), TIMEOUT_MS);

/** A newer web server. The new queue's task is enqueued first, so it has met the old worker when the mail is done. */
const ENQUEUE_AND_FOLLOW = `
from django.tasks import task_backends
from shop.tasks import echo
from shop.waits import status_of, until
task_backends["default"].queues.add("new")
new, plain, mail = results = [echo.using(queue_name=name).enqueue() for name in ("new", "default", "mail")]
print("without a worker:", *map(status_of, results))
until(lambda: status_of(mail) == "SUCCESSFUL")
print("after the mail:", *map(status_of, results))
until(lambda: all(status_of(each) == "SUCCESSFUL" for each in results))`;

shopTest("tasks follow Django's contract, with a node and without one", async (shop) => {
  expect(await shop.run("python manage.py test shop.test_tasks")).toContain("Ran 15 tests");
});

shopTest("tasks wait for a worker that has their queue, and `--queue` chooses it", async (shop) => {
  await shop.startNode(undefined, "tasks/,holds/");
  const web = shop.start("python manage.py shell -v 0 -c", ENQUEUE_AND_FOLLOW);
  await untilPrinted(web, "without a worker: READY READY READY");
  const old = await startTaskWorker(shop, "--queue", "mail");
  expect(outputOf(old)).toContain("The worker runs tasks of the queues mail.");
  await untilPrinted(web, "after the mail: READY READY SUCCESSFUL");
  await untilPrinted(old, "waits for another worker. In this one, TASKS has no queue 'new'");
  expect(await stop(old)).toBe(0);

  await shop.append("mysite/settings.py", 'TASKS["default"]["QUEUES"].append("new")\n');
  const worker = await startTaskWorker(shop);
  expect(outputOf(worker)).toContain("default, mail, new; actors holds/; cron jobs sales-report.");
  expect(await web.ended(), outputOf(web)).toBe(0);
  expect(await stop(worker)).toBe(0);
});

shopTest(
  "a task that began while `QUEUES` was empty runs once it lists the queues",
  async (shop) => {
    await shop.append("mysite/settings.py", 'TASKS["default"]["QUEUES"] = []\n');
    await shop.startNode(undefined, "tasks/,holds/");
    const old = await startTaskWorker(shop, "--queue", "mail");
    const printed = await shop.shell(`from hedgerow.django import cluster
from hedgerow.django.tasks._actor import TaskActor
from shop.tasks import echo; from shop.waits import until
id = echo.enqueue().id; until(lambda: cluster.actor(TaskActor, id).state().task); print(id)`);
    expect(await stop(old)).toBe(0);

    await shop.append("mysite/settings.py", 'TASKS["default"]["QUEUES"] = ["default", "mail"]\n');
    await startTaskWorker(shop, "--queue", "default");
    await shop.shell(`from shop.tasks import echo; from shop.waits import status_of, until
result = echo.get_result("${printed.trim()}"); until(lambda: status_of(result) == "SUCCESSFUL")`);
  },
);

shopTest(
  "a worker refuses more than 64 queues and backends, and its advice works",
  async (shop) => {
    const addQueues = (count: number) =>
      shop.append(
        "mysite/settings.py",
        `TASKS["default"]["QUEUES"] = ["default", "mail", *(f"q{n}" for n in range(${count}))]\n`,
      );
    const runTask = () =>
      shop.shell(`from shop.tasks import echo; from shop.waits import status_of, until
result = echo.using(queue_name="q57").enqueue(); until(lambda: status_of(result) == "SUCCESSFUL")`);
    await shop.startNode(undefined, "tasks/,holds/");
    await addQueues(58); // beside three backends and three queues
    const worker = await startTaskWorker(shop);
    await runTask();
    expect(await stop(worker)).toBe(0);

    await addQueues(59);
    expect(await shop.run(commandOf("worker"), 1)).toContain(
      'TASKS has 65 queues and backends, and the limit is 64: once their tasks have run, set "QUEUES" to []',
    );
    await shop.append("mysite/settings.py", 'TASKS["default"]["QUEUES"] = []\n');
    await startTaskWorker(shop);
    await runTask();
  },
);

shopTest("a worker on another database than the nodes' takes no task", async (shop) => {
  await shop.startNode(undefined, "tasks/,holds/");
  const id = (await shop.shell("from shop.tasks import echo; print(echo.enqueue().id)")).trim();
  await shop.append("mysite/settings.py", 'DATABASES["default"]["NAME"] = "postgres"\n');
  const output = await shop.run(commandOf("worker"), 1);
  expect(output).toContain(
    "the worker takes no tasks, since the database postgres has no function",
  );
  const read = `from shop.tasks import echo; print(echo.get_result("${id}").status)`;
  expect(await shop.shell(read)).toContain("READY");
});

const HANGING_ACTOR = `
import threading
@hedgerow.actor("hanging/")
@dataclass
class Hanging:
    @hedgerow.method
    def hang(self, step: hedgerow.Step) -> None:
        print("the method hangs", flush=True)
        threading.Event().wait()
`;

shopTest("a task runs while an actor's method holds the worker's only thread", async (shop) => {
  await shop.append("shop/actors.py", HANGING_ACTOR);
  await shop.append("mysite/settings.py", 'HEDGEROW = {"THREADS": 1}\n');
  await shop.startNode(undefined, "tasks/,holds/,hanging/");
  const worker = await startTaskWorker(shop);
  await shop.shell(`from hedgerow.django import queue_call; from shop.actors import Hanging
queue_call(Hanging, 1, Hanging.hang)`);
  await untilPrinted(worker, "the method hangs");
  await shop.shell(`from shop.tasks import echo; from shop.waits import status_of, until
result = echo.enqueue(); until(lambda: status_of(result) == "SUCCESSFUL")`);
});

shopTest("on SQLite the system check warns, and `enqueue` names the fix", async (shop) => {
  await shop.edit("mysite/settings.py", "backends.postgresql", "backends.sqlite3");
  const source = `from django.core.management import call_command; call_command("check")
from shop.tasks import echo; echo.enqueue()`;
  const output = await shop.shell(source, 1);
  expect(output).toContain("(hedgerow.W001)");
  expect(output).toMatch(/ImproperlyConfigured: .* is SQLite, and stores no tasks: use PostgreSQL/);
});
