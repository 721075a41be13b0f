// The dashboard's alarms, in headless Chromium.
import { afterAll, beforeAll, expect, spyOn } from "bun:test";
import type { Browser, Page } from "playwright-core";
import { attach } from "../../../src/client/node.ts";
import { actor, method, silentLogger } from "../../../src/index.ts";
import { AlarmAdmin } from "../../../src/actors/alarms/alarm-admin.ts";
import { atEnd } from "../../kit/at-end.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { restoreState } from "../../kit/restore-state.ts";
import { failureOf, until } from "../../kit/wait.ts";
import { Subscription } from "../subscriptions.ts";
import { ALARM_TOKENS, DECLINED, TroubledShop } from "../troubled-alarms.ts";
import { launchChromium, testInBrowser } from "./chromium.ts";
import { enterToken, type Opened, openDashboard, violations } from "./page-kit.ts";

let browser: Browser;
beforeAll(async () => {
  const launched = await launchChromium();
  if (launched !== null) browser = launched; // otherwise all tests are skipped
});
afterAll(() => browser?.close());

const shown = (page: Page, selector: string, hasText: string | RegExp) =>
  page.locator(selector, { hasText }).waitFor();

async function openShop(token: string, width: number): Promise<Opened & { shop: TroubledShop }> {
  const shop = await TroubledShop.start("tokens");
  await shop.addOneOfEach();
  const opened = await openDashboard(browser, shop.url, width);
  atEnd(() => opened.page.close());
  await enterToken(opened.page, token);
  return { shop, ...opened };
}

testInBrowser(
  "late and failed alarms need attention, and a button runs the failed ones again",
  async () => {
    const { shop, page, problems } = await openShop(ALARM_TOKENS.rw, 390);
    await shown(page, "#attention li", "games/1 late alarm");
    await shown(page, "#attention li", "orders/1 failed alarm");
    await page.getByRole("link", { name: "orders/" }).click();
    await shown(page, ".alarms li", /^orders\/1failed · due .* · 10 attempts/);
    await shown(page, ".alarms li", DECLINED);
    await shown(page, ".alarms li", /^games\/7late · due .* ago/);
    const counts = page.getByLabel("Actors of orders/", { exact: true }).locator("dd");
    expect(await counts.allTextContents()).toEqual(["1", "0", "1", "0"]);
    expect(await page.evaluate<number>("document.documentElement.scrollWidth")).toBe(390);
    expect(await violations(page)).toEqual([]);

    await shown(page, "#actors-tab", "Actors");
    await shown(page, "#actors-view .actors", "12All actors…");

    await page.getByRole("link", { name: "orders/1" }).click();
    await shown(page, "#actor-alarms", /unnamedfailed · due .* · 10 attempts/);
    await shown(page, "#actor-alarms", DECLINED);
    await page.goto(`${shop.url}/#/keys?key=orders/2`);
    await shown(page, "#actor-alarms", /unnamedpending · due .*\(in /);

    shop.repair();
    await page.locator("#actors-tab").click();
    await page.getByRole("button", { name: "Retry alarms: orders/" }).click();
    await page.locator("#proceed").click();
    await shown(page, "#notice", "1 alarm of orders/ is due again.");
    await until("the alarm has run", () => shop.charged.has("orders/1"));
    await shown(page, "#alarm-prefixes section", "No alarm is late or failed.");
    await shown(page, "#actors-count", "1");
    await page.goto(`${shop.url}/#/keys?key=orders/1`);
    await shown(page, "#actor-alarms", "No alarm is set.");
    expect(problems).toEqual([]);
  },
);

testInBrowser("if a retry has to skip keys, its dialog stays open and names them", async () => {
  const { shop, page } = await openShop(ALARM_TOKENS.rw, 1200);
  const skipped = { keys: ["orders/1", "orders/7"], error: "a handler keeps the key busy" };
  using _ = spyOn(AlarmAdmin.prototype, "retry").mockResolvedValue({
    retried: 1,
    next: "",
    skipped,
  });
  await page.goto(`${shop.url}/#/alarms`);
  await page.getByRole("button", { name: "Retry alarms: orders/" }).click();
  await page.locator("#proceed").click();
  await shown(page, "#confirm-error", `Skipped orders/1 and 1 other key: ${skipped.error}`);
});

testInBrowser("the list of alarms and a retry continue after an empty page", async () => {
  const { shop, page } = await openShop(ALARM_TOKENS.rw, 1200);
  const [list, retry] = [AlarmAdmin.prototype.list, AlarmAdmin.prototype.retry];
  // The key orders/1 comes after this one.
  const next = "orders/0";
  using _list = spyOn(AlarmAdmin.prototype, "list").mockImplementation(async function (
    this: AlarmAdmin,
    query,
    call,
  ) {
    const isFirst = query.prefix === "orders/" && query.after === "";
    return isFirst ? { alarms: [], next } : await list.call(this, query, call);
  });
  using _retry = spyOn(AlarmAdmin.prototype, "retry").mockImplementation(async function (
    this: AlarmAdmin,
    range,
    call,
  ) {
    return range.after === "" ? { retried: 0, next } : await retry.call(this, range, call);
  });
  await page.locator("#access").waitFor({ state: "hidden" });
  await page.goto(`${shop.url}/#/alarms`);
  await page.reload(); // forgets the alarms that the page has listed before
  await shown(page, ".alarms li", DECLINED);
  await page.getByRole("button", { name: "Retry alarms: orders/" }).click();
  await page.locator("#proceed").click();
  await shown(page, "#notice", "1 alarm of orders/ is due again.");
});

testInBrowser(
  "without the leader's counts a reader sees the reason and the alarms, and no button",
  async () => {
    const { page, problems } = await openShop(ALARM_TOKENS.ro, 1200);
    const headers = {
      "grpc-status": "12",
      "grpc-message": "the leader rings no alarms: update it",
    };
    await page.route("**/AlarmCounts", (route) => route.fulfill({ headers }));
    await page.locator("#access").waitFor({ state: "hidden" });
    await page.reload();
    await shown(page, "#attention li", headers["grpc-message"]);
    await page.locator("#actors-tab").click();
    await shown(page, ".alarms li", DECLINED);
    expect(await page.locator("#alarms-note").textContent()).toBe(headers["grpc-message"]);
    expect(await page.locator("#actors-view button").count()).toBe(0);
    expect(problems).toEqual([]);
  },
);

testInBrowser(
  "the page names the key and the alarm of an attached service's failures, and lists an alarm from its second",
  async () => {
    const flags = ["--attach", "--shards", "3", "--state-prefix", "subs/"];
    const { url } = await serve(await testFolder(), flags);
    const fail = (): never => {
      throw new Error(DECLINED);
    };
    const Broken = actor({
      ...Subscription,
      methods: { ...Subscription.methods, refund: method(fail) },
      alarms: { charge: { firstPauseMs: 3_600_000, run: fail }, renew() {} },
    });
    await using cluster = await attach(url, { logger: silentLogger, actors: [Broken] });
    const { page, problems } = await openDashboard(browser, url, 390);
    atEnd(() => page.close());
    const failure = (label: string, key: string) =>
      shown(
        page,
        "#attention li",
        new RegExp(`error in ${label}.* ago, for ${key}: .*${DECLINED}`),
      );

    await failureOf(cluster.actor(Broken, "bob").refund());
    await failure("step", "subs/bob");
    await cluster.put("subs/cy", '{"paid":"five","fired":[]}');
    await failureOf(cluster.actor(Broken, "cy").pay(1));
    await page.goto(`${url}/#/keys?key=subs/cy`);
    await shown(page, "#state-warnings", /A call has failed with this state: .*paid/);
    await restoreState(url, "subs/cy", "five");
    await shown(page, "#state-warnings", /^The state is not a JSON object[^.]*\.$/);
    await page.locator("#cluster-tab").click();

    await cluster.actor(Broken, "ann").pay(1);
    // The next attempt is the second, and then the alarm pauses for the rest of the test.
    await cluster.put("__timers/subs/ann", '{"charge":{"at":1,"attempts":1}}');
    await failure("alarm charge", "subs/ann");
    await shown(page, "#attention li", "subs/1 retrying alarm");
    expect(await page.locator("#attention .state").allTextContents()).not.toContainEqual(
      expect.stringMatching(/\bfailed/),
    );
    await page.locator("#actors-tab").click();
    await shown(page, ".alarms li", /^subs\/annretrying · charge · due .* · 2 attempts/);
    await shown(page, ".alarms li", DECLINED);
    expect(problems).toEqual([]);
  },
);

testInBrowser("without state prefixes the page shows nothing of alarms", async () => {
  const { url } = await serve(await testFolder());
  const { page } = await openDashboard(browser, url, 1200);
  atEnd(() => page.close());
  await page
    .locator("#alarms-note", { hasText: "no state prefixes" })
    .waitFor({ state: "attached" });
  expect(await page.getByText(/alarm/i).filter({ visible: true }).count()).toBe(0);
});
