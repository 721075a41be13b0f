// The dashboard's view of one actor, in headless Chromium.
import { afterAll, beforeAll, expect } from "bun:test";
import { join } from "node:path";
import type { Browser, Page, Route } from "playwright-core";
import { createClient } from "../../../src/client/client.ts";
import { actor, silentLogger } from "../../../src/index.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { STALL_PROOF, start } from "../../kit/started.ts";
import { failureOf, until } from "../../kit/wait.ts";
import { Subscription } from "../subscriptions.ts";
import { ALARM_TOKENS, DECLINED } from "../troubled-alarms.ts";
import { launchChromium, testInBrowser } from "./chromium.ts";
import { enterToken, openDashboard, violations } from "./page-kit.ts";

const DAY_MS = 86_400_000;

let browser: Browser;
beforeAll(async () => {
  const launched = await launchChromium();
  if (launched !== null) browser = launched; // otherwise all tests are skipped
});
afterAll(() => browser?.close());

const shown = (page: Page, selector: string, hasText: string | RegExp) =>
  page.locator(selector, { hasText }).waitFor();
const click = (page: Page, name: string | RegExp) =>
  page.getByRole("button", { name, exact: true }).first().click();

async function confirm(page: Page, notice: string): Promise<void> {
  await page.locator("#proceed").click();
  await shown(page, "#notice", notice);
}

/** `subs/1` and `subs/10` have paid 5, and have the alarms `charge` and `renew` in 30 days. The page shows `subs/1`. */
async function openSubscription(width: number, token: string = ALARM_TOKENS.rw) {
  const bank = { isDown: false };
  const Billed = actor({
    ...Subscription,
    alarms: {
      charge: {
        attempts: 1,
        run(sub) {
          if (bank.isDown) throw new Error(DECLINED);
          sub.fired.push("charge");
        },
      },
      renew() {},
    },
  });
  const node = await start({
    ...STALL_PROOF,
    store: `sqlite:${join(await temporaryFolder(), "hedgerow.db")}`,
    address: "127.0.0.1:0",
    http: { listen: "127.0.0.1:0", tokens: `rw ${ALARM_TOKENS.rw}\nro ${ALARM_TOKENS.ro}` },
    shards: 7,
    actors: [Billed],
    logger: silentLogger,
  });
  const url = node.httpUrl as string;
  const client = createClient({ addresses: url, token: ALARM_TOKENS.rw, timeoutMs: 60_000 });
  await client.addStatePrefix({ prefix: "subs/", keepHistoryMs: 30 * DAY_MS });
  const sub = (id: string) => node.actor(Billed, id);
  for (const id of ["1", "10"]) {
    await sub(id).start(30 * DAY_MS);
    await sub(id).with({ id: "paid" }).pay(5);
  }
  const alarmsOf = async (key: string) => (await client.getActor({ key })).alarms;
  const { page, problems } = await openDashboard(browser, url, width);
  atEnd(() => page.close());
  await enterToken(page, token);
  await page.goto(`${url}/#/keys?key=subs/1`);
  await shown(page, "#actor-alarms li", /^renewpending · due .*\(in (29|30) d\)/);
  return { page, problems, node, bank, sub, alarmsOf };
}

testInBrowser("an actor's alarm is retried, set and canceled, and no other key's", async () => {
  const { page, problems, bank, sub, alarmsOf } = await openSubscription(390);
  await shown(page, "#key-facts", /Owner127\.0\.0\.1:\d+, shard \d/);
  bank.isDown = true;
  await sub("10").start(0);
  await click(page, "Set time of the alarm charge");
  await click(page, "Now");
  await shown(page, "#alarm-effect", "It fires at once, instead of");
  expect(await violations(page)).toEqual([]);
  await confirm(page, "Set the alarm charge of subs/1 to");
  await shown(page, "#actor-alarms li", new RegExp(`^chargefailed · 1 attempt.*${DECLINED}`));
  expect(await page.evaluate<number>("document.documentElement.scrollWidth")).toBe(390);
  expect(await violations(page)).toEqual([]);
  const othersErrors = async () => (await alarmsOf("subs/10")).map(({ error }) => error).join();
  await until("the other key's alarm has failed", othersErrors);

  bank.isDown = false;
  await click(page, "Retry the alarm charge");
  await confirm(page, "Retrying the alarm charge of subs/1.");
  await shown(page, "#value", '"charge"');
  await click(page, "Cancel the alarm renew");
  await confirm(page, "Canceled the alarm renew of subs/1.");
  await shown(page, "#actor-alarms", "No alarm is set.");
  await shown(page, "#actor-alarms", /Declared, but not set: charge, renew$/);

  await click(page, "Set an alarm of subs/1");
  await page.locator("#proceed").click();
  await shown(page, "#confirm-error", "The alarm has no time");
  await page.getByLabel("Name", { exact: true }).fill("renew");
  await page.locator("#alarm-time").fill("2020-01-02T03:04:05");
  await page.locator("#proceed").click();
  await shown(page, "#confirm-error", "This time is in the past: correct it, or press Now");
  await page.getByLabel("Name", { exact: true }).fill("renw");
  const year = new Date().getFullYear() + 2;
  await page.locator("#alarm-time").fill(`${year}-01-02T03:04:05`);
  await page.locator("#proceed").click();
  await shown(page, "#confirm-error", "renw");
  await page.getByLabel("Name", { exact: true }).fill("renew");
  await confirm(page, "Set the alarm renew of subs/1 to");
  const typedMs = await page.evaluate<number>(`new Date(${year}, 0, 2, 3, 4, 5).getTime()`);
  expect(await alarmsOf("subs/1")).toMatchObject([
    { name: "renew", time: { seconds: BigInt(typedMs / 1e3) } },
  ]);
  expect(await othersErrors()).toContain(DECLINED);
  expect([(await sub("10").state()).fired, problems]).toEqual([[], []]);
});

testInBrowser(
  "a spoiled state is repaired from its history, and a deleted one gets back only the alarm that the user sets",
  async () => {
    const { page, problems, node, sub, alarmsOf } = await openSubscription(1200);
    const alarms = await alarmsOf("subs/1");
    await shown(page, "#history-note", "A replaced version is kept for 30 d.");
    await click(page, "Edit");
    await page.locator("#draft").fill('{"paid":"five","fired":[]}');
    await click(page, "Review and save");
    const warning = "The field paid was a number, and is now a string.";
    await shown(page, "#confirm-details", warning);
    await confirm(page, "Saved subs/1.");
    await shown(page, "#state-warnings", warning);
    expect(await failureOf(sub("1").pay(1))).toMatchObject({ code: "handler_failed" });
    await shown(page, "#value", "five");
    await click(page, /^Revert to this version/);
    await shown(
      page,
      "#confirm-details",
      /Only the state is reverted.*chargepending.*renewpending/,
    );
    await confirm(page, "Reverted subs/1.");
    expect([await sub("1").pay(1), await alarmsOf("subs/1")]).toEqual([6, alarms]);

    await shown(page, "#value", '"paid": 6');
    await click(page, "Delete subs/1");
    await shown(
      page,
      "#confirm-details",
      /drops 2 alarms.*chargepending · due .*renewpending · due/,
    );
    await confirm(page, "Deleted subs/1.");
    await shown(page, "#actor-alarms", "No alarm is set.");
    await click(page, /^Revert to this version/);
    await shown(page, "#confirm-details", "The actor has no alarm now.");
    await page.getByLabel("Also set an alarm").check();
    await page.getByLabel("Name", { exact: true }).fill("chrage");
    await click(page, "Now");
    expect(await violations(page)).toEqual([]);
    await page.locator("#proceed").click();
    await shown(page, "#confirm-error", /does not declare the alarm chrage: give charge or renew/);
    expect(await node.getEntry("subs/1")).toBeUndefined();
    for (const name of ["charge", "renew"])
      await page.locator(`#alarm-names option[value=${name}]`).waitFor({ state: "attached" });
    await page.getByLabel("Name", { exact: true }).fill("charge");
    await confirm(page, "Reverted subs/1. Set the alarm charge of subs/1");
    await shown(page, "#value", '"charge"');
    expect(await sub("1").state()).toEqual({ paid: 6, fired: ["charge"] });
    expect([await alarmsOf("subs/1"), problems]).toEqual([[], []]);
  },
);

testInBrowser("an actor is erased once its key is typed, and no other actor is", async () => {
  const { page, problems, node } = await openSubscription(1200);
  const keys = async () => (await node.keys()).keys.map(({ key }) => key);
  const before = await keys();
  await click(page, "Erase subs/1");
  await page.getByLabel("To confirm, type the key").fill("subs/10");
  await page.locator("#proceed").click();
  await shown(page, "#confirm-error", "Nothing is erased");
  expect([await keys(), await violations(page)]).toEqual([before, []]);
  await page.getByLabel("To confirm, type the key").fill("subs/1");
  await confirm(page, "Erased subs/1, with 2 alarms and 1 id.");
  await page.locator("#versions", { hasText: "paid" }).waitFor({ state: "detached" });
  expect(await keys()).toEqual(before.filter((key) => key.includes("subs/10")));
  expect(problems).toEqual([]);
});

testInBrowser(
  "a change says that the alarm had attempts, has fired, or may have been changed",
  async () => {
    const { page, node } = await openSubscription(1200);
    const interrupted = { at: Date.now() + DAY_MS, attempts: 1, unended: 1 };
    await node.put(
      "__timers/subs/1",
      JSON.stringify({ charge: { attempts: 2, error: DECLINED }, renew: interrupted }),
    );
    await shown(page, "#actor-alarms li", DECLINED);
    await click(page, "Set time of the alarm renew");
    await confirm(page, "It had 1 failed or interrupted attempt: check for effects outside");

    const failWith = async (
      method: string,
      respond: (route: Route) => Promise<void>,
      text: string | RegExp,
    ) => {
      await page.route(`**/${method}`, respond, { times: 1 });
      await page.locator("#proceed").click();
      await shown(page, "#confirm-error", text);
    };
    const fired = "the alarm has fired while the change waited";
    const headers = { "grpc-status": "6", "grpc-message": fired };
    await click(page, "Cancel the alarm charge");
    await failWith("ChangeAlarm", (route) => route.fulfill({ headers }), fired);
    await failWith("ChangeAlarm", (route) => route.abort(), "This action may have taken effect");
    await confirm(page, `such as a charge. Last error: ${DECLINED}`);
    await click(page, "Erase subs/1");
    await page.getByLabel("To confirm, type the key").fill("subs/1");
    await failWith("EraseActor", (route) => route.abort(), "partly erased: erase it again");
    await failWith(
      "EraseActor",
      (route) => route.fulfill({ status: 405, body: "<html>a proxy's page</html>" }),
      "route /hedgerow.v1.ActorService/ to a node too",
    );
  },
);

testInBrowser("a reader sees an actor's alarms and history, and no button", async () => {
  const { page, problems } = await openSubscription(1200, ALARM_TOKENS.ro);
  await shown(page, "#versions", '+   "paid": 5');
  await shown(page, "#keys .folder", "subs/");
  expect(await page.locator("#keys .folder").allTextContents()).toEqual(["subs/"]);
  expect([await page.locator(".details button:visible").count(), problems]).toEqual([0, []]);
});
