// The dashboard's activities, in headless Chromium.
import { afterAll, beforeAll, expect } from "bun:test";
import type { Browser, Page } from "playwright-core";
import { atEnd } from "../../kit/at-end.ts";
import { until } from "../../kit/wait.ts";
import { ACTIVITY_TOKENS, DECLINED, HOUR_MS, startTroubledOrders } from "../troubled-activities.ts";
import { launchChromium, testInBrowser } from "./chromium.ts";
import { enterToken, openDashboard, violations } from "./page-kit.ts";

const MARKUP = "<img src=x onerror=alert(1)>";

let browser: Browser;
beforeAll(async () => {
  const launched = await launchChromium();
  if (launched !== null) browser = launched; // otherwise all tests are skipped
});
afterAll(() => browser?.close());

const shown = (page: Page, selector: string, hasText: string | RegExp) =>
  page.locator(selector, { hasText }).waitFor();

async function open(url: string, token: string) {
  const opened = await openDashboard(browser, url, 390);
  atEnd(() => opened.page.close());
  await enterToken(opened.page, token);
  return opened;
}

async function confirm(page: Page, button: string, notice: string): Promise<void> {
  await page.getByRole("button", { name: button }).click();
  await page.locator("#proceed").click();
  await shown(page, "#notice", notice);
}

testInBrowser(
  "failed and late activities need attention, and a button retries those of a name",
  async () => {
    const orders = await startTroubledOrders();
    await orders.begin("1", "charge");
    await orders.store(`orders/${MARKUP}`, { name: MARKUP, at: Date.now() - HOUR_MS });
    const { page, problems } = await open(orders.url, ACTIVITY_TOKENS.rw);
    await shown(page, "#attention li", "charge of orders/1 failed activity");
    await shown(page, "#attention li", `${MARKUP} of orders/1 late activity`);
    await page.getByRole("link", { name: "charge of orders/" }).click();
    await shown(page, "#activities li", DECLINED);
    await shown(page, "#activities li", "declares no step “failed”");
    await shown(page, "#activities li", `orders/${MARKUP}${MARKUP}late`);
    await shown(page, "#activities .reason", "since no process declares that activity");
    expect(await page.locator("#activities :is(img, b)").count()).toBe(0);
    expect(await page.evaluate<number>("document.documentElement.scrollWidth")).toBe(390);
    expect(await violations(page)).toEqual([]);

    orders.repair();
    await confirm(
      page,
      "Retry activities: charge of orders/",
      "1 activity of orders/ is due again.",
    );
    await until("done", async () => (await orders.eventsOf("1")).includes("charged"));
    await page.locator("#activities li", { hasText: DECLINED }).waitFor({ state: "detached" });
    expect(problems).toEqual([]);
  },
);

testInBrowser(
  "an actor shows its activities, and buttons retry, cancel and discard one",
  async () => {
    const orders = await startTroubledOrders();
    const [retried, discarded, canceled] = [
      await orders.begin("1", "charge"),
      await orders.begin("1", "charge"),
      await orders.begin("1", "wait"),
    ];
    const { page, problems } = await open(orders.url, ACTIVITY_TOKENS.rw);
    await page.goto(`${orders.url}/#/keys?key=orders/1`);
    await shown(page, "#actor-activities li", /^waitrunning · since .* · 1 attempt · at /);
    await shown(page, "#actor-alarms", "No alarm is set.");
    expect(await page.evaluate<number>("document.documentElement.scrollWidth")).toBe(390);
    expect(await violations(page)).toEqual([]);
    await page.getByRole("button", { name: /^Delete/ }).click();
    await shown(page, "#confirm-details", "This cancels 3 unfinished activities for good");
    await page.locator("#cancel").click();

    orders.repair();
    await confirm(
      page,
      `Discard the activity charge ${discarded}`,
      "Discarded the activity charge",
    );
    await confirm(page, `Cancel the activity wait ${canceled}`, "Canceled the activity wait");
    await until("failed", async () => (await orders.eventsOf("1")).length === 1);
    await confirm(page, `Retry the activity charge ${retried}`, "Retrying the activity charge");
    await page.locator("#actor-activities h3").waitFor({ state: "detached" });
    expect(await orders.eventsOf("1")).toEqual(["canceled", "charged"]);
    expect(problems).toEqual([]);
  },
);

testInBrowser("a read-only token sees activities without buttons", async () => {
  const orders = await startTroubledOrders();
  await orders.begin("1", "charge");
  const { page } = await open(orders.url, ACTIVITY_TOKENS.ro);
  for (const [view, id] of [
    ["actors", "#activities"],
    ["keys?key=orders/1", "#actor-activities"],
  ]) {
    await page.goto(`${orders.url}/#/${view}`);
    await shown(page, `${id} li`, DECLINED);
    expect(await page.locator(`${id} button`).count()).toBe(0);
  }
});
