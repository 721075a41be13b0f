// The shop of examples/django: its own tests, and its tasks and actor with a real node, worker and web server.
import { expect, test } from "bun:test";
import { freePort } from "../../../kit/ports.ts";
import { blockWith } from "../shell.ts";
import { installedPython } from "../test-program.ts";
import { startProvider, startSentry } from "./example-services.ts";
import { commandOf, outputOf, PAGE, Shop, untilPrinted, untilShowing } from "./shop.ts";

/** The first test may install Python's packages. */
const TIMEOUT_MS = 420_000;

const createExample = async () => Shop.create(await installedPython(), { project: "example" });

const LOG_IN = `
from django.contrib.auth.models import User
from django.test import Client
client = Client()
client.force_login(User.objects.create_superuser("ann", "ann@example.com"))
print(client.cookies["sessionid"].value)`;

/** Any token passes Django's check if the cookie has it too. */
const CSRF_TOKEN = "a".repeat(32);

test(
  `${PAGE}, "shop": its tests and its checks for CI pass`,
  async () => {
    const shop = await createExample();
    expect(await shop.run("python manage.py test")).toContain("Ran 7 tests");
    await shop.run("python manage.py makemigrations --check");
    await shop.run(commandOf("fields"));
    // The negative control.
    await shop.edit("shop/actors.py", "    shows: list[int] =", "    wishes: list[int] =");
    expect(await shop.run(commandOf("fields"), 1)).toContain("shows");
  },
  TIMEOUT_MS,
);

test(
  `${PAGE}, "mysite": with the guide's prefixes, orders are paid or expire, and Sentry and support see a failed charge`,
  async () => {
    const shop = await createExample();
    const [provider, sentry] = [startProvider(), startSentry()];
    Object.assign(shop.env, { CHARGES_URL: provider.url, SENTRY_DSN: sentry.dsn });
    await shop.edit("shop/views.py", "minutes=10", "seconds=0");
    await shop.edit("shop/tasks.py", "retries=5", "retries=1");
    await shop.edit("shop/actors.py", "days=1", "days=0");
    await shop.migrate(5);
    const session = (await shop.shell(LOG_IN)).trim();
    const deploy = blockWith(PAGE, "k8s manifest");
    const [, prefixes = "", inbox] = /--state-prefix (\S+) --inbox (\S+)/.exec(deploy) ?? [];
    expect(inbox).toBe(prefixes.replaceAll("/", "/=shop"));
    await shop.startNode("60s", prefixes);
    const port = freePort();
    const web = shop.start(`python -m uvicorn mysite.asgi:application --port ${port}`);
    await untilPrinted(web, "Uvicorn running");
    const request = async (path: string, form?: Record<string, string>): Promise<string> => {
      const response = await fetch(`http://127.0.0.1:${port}${path}`, {
        headers: {
          cookie: `sessionid=${session}; csrftoken=${CSRF_TOKEN}`,
          "x-csrftoken": CSRF_TOKEN,
        },
        ...(form && { method: "POST", body: new URLSearchParams(form) }),
      });
      expect(response.status, outputOf(web)).toBe(200);
      return await response.text();
    };

    // No worker runs yet, so the payment of order 1 comes before its deadline's task.
    await request("/shows/1/orders", { seats: "1" });
    await request("/shows/1/orders", { seats: "2" });
    expect(await request("/orders/1/pay", {})).toContain("charging");
    const worker = shop.start(commandOf("worker"));
    const untilOrder = (id: number, status: string) =>
      untilShowing(worker, async () => {
        const [order] = await shop.sql(`SELECT status FROM shop_order WHERE id = ${id}`);
        return order?.status === status;
      });
    await untilOrder(2, "expired");
    expect(await request("/orders/2/pay", {})).toContain("expired");

    await untilShowing(worker, () => sentry.errors.length);
    expect(await request("/admin/shop/order/?status=charging")).toContain("HTTP Error 503");
    provider.isDown = false;
    await request("/admin/shop/order/", { action: "retry_charges", _selected_action: "1" });
    await untilOrder(1, "paid");
    expect(provider.keys).toEqual(["order-1", "order-1", "order-1"]);

    expect(JSON.parse(await request("/shows/1/wish", {}))).toEqual({ shows: [1] });
    await untilPrinted(worker, "To: ann@example.com");
    expect(sentry.errors).toEqual(["HTTPError in charge"]);
    expect(outputOf(worker)).not.toContain("Warning");
  },
  TIMEOUT_MS,
);
