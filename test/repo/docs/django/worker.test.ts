// What the Django app's worker finds, reports and keeps, when it is ready, and when `dev` restarts it.
import { expect, test } from "bun:test";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { freePort } from "../../../kit/ports.ts";
import { sharedPostgres } from "../../../kit/postgres/server.ts";
import { installedPython } from "../test-program.ts";
import { FAILURES, reportsOf } from "./failures.ts";
import { commandOf, outputOf, Shop, stop, untilPrinted } from "./shop.ts";

/** The first test may install Python's packages. */
const TIMEOUT_MS = 420_000;

const shopTest = (title: string, body: (shop: Shop) => Promise<void>): void =>
  test(title, async () => body(await Shop.create(await installedPython())), TIMEOUT_MS);

/** Keeps a mutable value in the context, as error trackers do. ../frameworks/django.test.ts has the real Sentry. */
const TRACKER = `
import contextvars, json, logging, sys
from django.dispatch import receiver
from hedgerow.django.signals import handler_failed
from .models import Show

logging.getLogger("hedgerow").disabled = True  # as by disable_existing_loggers
marks = contextvars.ContextVar("marks")

def mark(name):
    marks.set(marks.get([]))
    marks.get().append(name)

@receiver(handler_failed)
def break_down(**kwargs):
    Show.objects.count()  # the table is missing

@receiver(handler_failed)
def report(exception, message, **kwargs):
    assert sys.exception() is exception
    found = {"error": str(exception), "marks": marks.get([]), "message": message}
    print(f"report: {json.dumps(found)}\\n", end="")
`;

shopTest("each failed handler sends one signal, in its own context", async (shop) => {
  type Report = { error: string; marks: string[]; message: string };
  const reports = await reportsOf<Report>(shop, TRACKER, FAILURES.length + 1);
  const expected = FAILURES.map((name) => ({ error: `'${name}'`, marks: [name] }));
  expect(reports.toSorted((a, b) => (a.error < b.error ? -1 : 1))).toMatchObject([
    ...expected,
    { error: expect.stringContaining("not done within 1 s"), marks: ["timeout"] },
  ]);
  expect(reports.map(({ message }) => message)).toContain("Failing.fail of 'failing/1' failed");
});

const SCRIPT = `
import os, django
from django.core.management import call_command
os.environ["DJANGO_SETTINGS_MODULE"] = "mysite.settings"
print("the script starts")
django.setup()
call_command("hedgerow", "dev")
`;
const SETTINGS = `
TEMPLATES = [{"BACKEND": "django.template.backends.django.DjangoTemplates", "DIRS": ["templates"]}]
MEDIA_ROOT = "media"
HEDGEROW = {"OPTIONS": {"max_handler_threads": 1, "attach_timeout": 100, "timeout": 60}}
`;
const foreignActor = (name: string) => `
@hedgerow.actor("${name.toLowerCase()}/")
@dataclasses.dataclass
class ${name}:
    @hedgerow.method
    def run(self, step: hedgerow.Step) -> None: ...
`;

shopTest(
  "dev from a script, under an assumed role: imported actors run, keep their caches, and restart only for code",
  async (shop) => {
    const [login, postgres] = [shop.env.PGUSER, await sharedPostgres()];
    const role = `${login} owner`;
    await postgres.sql(`CREATE ROLE "${role}"`);
    await postgres.sql(`ALTER ROLE ${login} NOINHERIT`);
    await postgres.sql(`GRANT "${role}" TO ${login}`);
    await postgres.sql(`ALTER DATABASE ${login} OWNER TO "${role}"`);
    const assumeRole = `DATABASES["default"]["OPTIONS"] = {"assume_role": "${role}"}`;
    await shop.append("mysite/settings.py", `${SETTINGS}${assumeRole}\n`);
    await shop.addModule("billing.py");
    const library = `import dataclasses, hedgerow${foreignActor("Remote")}${foreignActor("Shared")}`;
    await shop.append("library.py", library);
    await shop.append(
      "shop/actors.py",
      "from .billing import Invoice\nfrom library import Remote\n",
    );
    await shop.append("develop.py", SCRIPT);
    await mkdir(join(shop.folder, "media"));
    await Bun.write(join(shop.folder, "templates/invoice.html"), "old");
    const imports = "from hedgerow.django import *; from shop.billing import *";
    const queue = `${imports}; queue_call(Invoice, 1, Invoice.save)`;
    expect(await shop.shell(queue, 1)).toContain(`--inbox 'invoices/=${role}'`);

    const dev = shop.start("python develop.py");
    await untilPrinted(dev, "The worker runs actors holds/, invoices/;");
    await shop.shell(queue);
    await untilPrinted(dev, "the invoice is saved");
    const output = await shop.shell(`${imports}; print(use_cache(50), edit_template())`);
    const [caches, hasKeptProcess] = output.trim().split(" ");
    // The one thread may end while it is idle.
    expect(Number(caches)).toBeLessThan(5);
    expect(hasKeptProcess).toBe("True");
    expect(outputOf(dev)).not.toContain("restarts");

    await shop.append("shop/jobs.py", 'from library import Shared\n__all__ = ["Shared"]\n');
    await untilPrinted(dev, "The worker runs actors holds/, invoices/, shared/;");
    expect(await stop(dev)).toBe(0);
    expect(outputOf(dev).match(/the script starts/g)).toHaveLength(3);
  },
);

shopTest("a worker is ready only with its database, its nodes and its token", async (shop) => {
  await shop.startNode();
  const working = { ...shop.env };
  const startWorker = (variables: Record<string, string>) => {
    const address = `127.0.0.1:${freePort()}`;
    Object.assign(shop.env, working, variables);
    const worker = shop.start(commandOf("worker"), "--ready-addr", address);
    return { worker, probe: async () => (await fetch(`http://${address}`)).status };
  };
  const wrongServer = { HEDGEROW_SERVER: `http://127.0.0.1:${freePort()}` };

  const healthy = startWorker({});
  await untilPrinted(healthy.worker, "The worker runs actors");
  expect(await healthy.probe()).toBe(200);
  expect(await stop(healthy.worker)).toBe(0);

  const loggedOut = startWorker({ PGDATABASE: "missing" });
  await untilPrinted(loggedOut.worker, "the worker waits for the database 'default'");
  expect(await loggedOut.probe()).toBe(503);
  expect(await stop(loggedOut.worker)).toBe(0);

  const options = '{"timeout": 3, "attach_timeout": 1}';
  await shop.append("mysite/settings.py", `HEDGEROW = {"OPTIONS": ${options}}\n`);
  const detached = startWorker(wrongServer).worker;
  expect(await detached.ended()).toBe(1);
  expect(outputOf(detached)).toMatch(/^CommandError/m);

  // Without actors the worker does not attach, and its cron job retries in the background.
  await Bun.write(join(shop.folder, "shop/actors.py"), "");
  await Bun.write(join(shop.folder, "mysite/urls.py"), "urlpatterns = []");
  const lonely = startWorker(wrongServer);
  await untilPrinted(lonely.worker, "the worker is not ready");
  expect(await lonely.probe()).toBe(503);
  expect(await stop(lonely.worker)).toBe(0);
  expect(outputOf(lonely.worker)).not.toContain("The worker runs");

  await shop.edit("shop/jobs.py", "import schedule", "import while_locked");
  await shop.edit("shop/jobs.py", 'schedule("sales-report", "30 2 * * *")', 'while_locked("a")');
  await shop.edit("mysite/settings.py", '"timeout": 3', '"timeout": 60');
  const refused = startWorker({ HEDGEROW_TOKEN: "another-token-0123456789abcdef0123" }).worker;
  expect(await refused.ended()).toBe(1);
  expect(outputOf(refused)).toContain("set HEDGEROW_TOKEN");
});
