// An operator's work on the dashboard of real nodes, in headless Chromium.
import { afterAll, beforeAll, expect } from "bun:test";
import type { Browser, Page } from "playwright-core";
import { LONG } from "../../kit/long.ts";
import { until } from "../../kit/wait.ts";
import { launchChromium, testInBrowser } from "./chromium.ts";
import { enterToken, openDashboard, violations } from "./page-kit.ts";
import {
  CHECKOUT_FLAGS,
  EXPORT_ERROR,
  pastNights,
  SHARDS,
  type Shop,
  startShop,
  TOKENS,
} from "./shop.ts";

let browser: Browser;
beforeAll(async () => {
  const launched = await launchChromium();
  if (launched !== null) browser = launched; // otherwise all tests are skipped
});
afterAll(() => browser?.close());

/** Each action: its view, an element that the view shows to all, and its button. */
const ACTIONS = [
  ["schedules?name=export-invoices", "#runs .reason", "Run now"],
  ["schedules?name=export-invoices", "#runs .reason", "Pause"],
  ["schedules?name=export-invoices", "#runs .reason", "Repeat"],
  ["keys?key=flags/checkout", "#versions li", "Revert"],
  ["keys?key=flags/checkout", "#versions li", "Delete"],
  ["locks", "#locks li", "Revoke lock"],
  ["locks", "#semaphores li", "Revoke permit"],
  ["cluster", "#members tr", "Step down"],
] as const;

const press = (page: Page, name: string) =>
  page.getByRole("button", { name }).first().press("Enter");
const follow = (page: Page, name: string) =>
  page.getByRole("link", { name }).first().press("Enter");
const seen = (page: Page, selector: string, hasText = "") =>
  page.locator(selector, { hasText }).first().waitFor();
const stored = async ({ program }: Shop, key: string) => (await program.get(key))[0]?.value;

async function confirm(page: Page): Promise<void> {
  await page.locator("#proceed").press("Enter");
  await page.locator("#confirm").waitFor({ state: "hidden" });
}

async function expectSound(page: Page): Promise<void> {
  expect(await violations(page)).toEqual([]);
  const width = await page.evaluate(() => document.documentElement.scrollWidth);
  expect(width).toBe(page.viewportSize()?.width ?? 0);
}

async function openWith(token: string, url: string, width = 1440) {
  const opened = await openDashboard(browser, url, width, width === 390 ? "dark" : "light");
  await enterToken(opened.page, token);
  return opened;
}

for (const width of [390, 1440]) {
  testInBrowser(
    `at ${width} pixels an operator reruns a failed job and reverts a value, by keyboard, on ${width === 390 ? "a program's node" : "the binary"}`,
    async () => {
      await using shop = await startShop();
      const url = width === 390 ? shop.programUrl : shop.url;
      const { page, problems } = await openWith(TOKENS.rw, url, width);
      await seen(page, "#attention", EXPORT_ERROR);
      await expectSound(page);
      await follow(page, "export-invoices");
      await seen(page, "#runs li:first-child", EXPORT_ERROR);
      await expectSound(page);
      await press(page, "Run now");
      await press(page, "Cancel");
      await press(page, "Run now");
      expect(shop.ran).toEqual([]);
      await confirm(page);
      await seen(page, "#runs li:first-child:has(.good)", "by hand");
      expect(shop.ran).toEqual(["export-invoices"]);

      await follow(page, "Keys");
      await press(page, "flags/");
      expect(await page.locator("#keys").textContent()).not.toContain("__schedule");
      await follow(page, "checkout");
      await seen(page, "#value", '"account": 12345678901234567890');
      expect(
        await page.locator("#versions li:first-child :is(del, ins)").allTextContents(),
      ).toEqual(['-   "rollout": 25,', '+   "rollout": 100,']);
      await expectSound(page);
      await press(page, "Revert");
      await expectSound(page);
      await confirm(page);
      expect(await stored(shop, "flags/checkout")).toBe(CHECKOUT_FLAGS[1]);
      expect(problems).toEqual([]);
      await page.close();
    },
  );

  testInBrowser(
    `at ${width} pixels an operator revokes a lock and a permit, and moves the leader`,
    async () => {
      await using shop = await startShop();
      const { program, cluster } = shop;
      const lock = await program.lock("billing").acquire();
      const permit = await program.semaphore("exports", 2).acquire();
      const { page, problems } = await openWith(TOKENS.rw, shop.url, width);
      await follow(page, "Locks");
      await seen(page, "#locks li:has(.since)", "Held by shop-1");
      await expectSound(page);
      for (const name of ["Revoke lock billing", "Revoke permit"]) {
        await press(page, name);
        await confirm(page);
      }
      await until("both are lost", () => lock.signal.aborted && permit.signal.aborted);

      await follow(page, "Cluster");
      const former = program.leader;
      const preferred = cluster.nodes.find(({ address }) => address !== former)?.address ?? "";
      await press(page, "Step down");
      await page.getByLabel("Preferred next leader").selectOption(preferred);
      const [request] = await Promise.all([page.waitForRequest(/StepDown$/), confirm(page)]);
      expect(request.postData()).toContain(preferred);
      // After a stall the preferred node may have missed its head start.
      const next = await until(
        "another node leads",
        () => program.leader !== former && program.leader,
      );
      await seen(page, "#leader", `${next}`);

      await seen(page, "#owners-note", `${SHARDS} shards`);
      await seen(page, "#shards", "shop-1");
      await expectSound(page);
      await program.stop();
      await seen(page, "#events", `shards moved from ${program.address}`);
      expect(problems).toEqual([]);
      await page.close();
    },
  );
}

testInBrowser(
  "an operator pauses a failing schedule, which the first view then lists as paused, and resumes it",
  async () => {
    await using shop = await startShop();
    const name = "export-invoices";
    const pausedAt = async () =>
      (await shop.program.schedules()).find((each) => each.name === name)?.pausedAt;
    const { page, problems } = await openWith(TOKENS.rw, shop.url, 390);
    await seen(page, "#attention", EXPORT_ERROR);
    await follow(page, name);
    await press(page, "Pause");
    await confirm(page);
    expect(await pausedAt()).toBeInstanceOf(Date);
    await seen(page, "#schedule-facts", "Paused");
    await expectSound(page);
    await page.reload();
    await seen(page, "#schedule-facts", "Paused");
    expect(await page.locator("#schedules [aria-current] .state").textContent()).toBe("paused");
    const concern = page.locator("#schedules-concerns li", { hasText: name });
    expect(await concern.locator(".state").textContent()).toBe("paused");
    await press(page, "Resume");
    await confirm(page);
    expect(await pausedAt()).toBeNull();
    await seen(page, "#schedule-facts", "Next run");
    expect(problems).toEqual([]);
    await page.close();
  },
);

testInBrowser(
  "an operator repeats two failed nights, and only the latest one ends the schedule's failure",
  async () => {
    await using shop = await startShop();
    const name = "export-invoices";
    const failed = (await shop.program.runs(name)).filter(({ outcome }) => outcome !== "ok");
    const { page, problems } = await openWith(TOKENS.rw, shop.url, 390);
    await seen(page, "#attention", EXPORT_ERROR);
    await follow(page, name);
    const buttons = page.getByRole("button", { name: "Repeat the run of" });
    for (const [index, state] of [
      [1, "failed"],
      [0, "ok"],
    ] as const) {
      await buttons.nth(index).press("Enter");
      await expectSound(page);
      await confirm(page);
      await buttons.nth(index).waitFor({ state: "detached" });
      await page.locator("#runs li:first-child .state", { hasText: "ok" }).waitFor();
      await seen(page, "#runs li:first-child", "attempt 2 · by hand · for ");
      expect(await page.locator("#schedules [aria-current] .state").textContent()).toBe(state);
      const [newest] = await shop.program.runs(name);
      expect(newest).toMatchObject({ time: failed[index]?.time, manual: true });
    }
    expect([shop.ran, problems]).toEqual([[name, name], []]);
    await page.close();
  },
);

testInBrowser(
  "an edit that meets another's write keeps the text, and saves at the second try",
  async () => {
    await using shop = await startShop();
    const key = "sessions/anna";
    const { page, problems } = await openWith(TOKENS.rw, shop.url);
    await page.goto(`${shop.url}/#/keys?key=${key}`);
    await seen(page, "#key-facts", "in 59 min");
    await press(page, "Edit");
    await page.getByLabel("New value").fill('{"cart":4}');
    const { timestamp } = await shop.program.put(key, '{"cart":9}', { ttl: 3_600_000 });
    await seen(page, "#versions ins", '"cart": 9');
    await press(page, "Review and save");
    await confirm(page);
    await seen(page, "#conflict ins", '"cart": 9');
    expect(await stored(shop, key)).toBe('{"cart":9}');
    await expectSound(page);

    await press(page, "notes/");
    await follow(page, "<img src=x> & #1?");
    await seen(page, "#value", "<b>bold</b>");
    await press(page, "Delete");
    await confirm(page);
    await seen(page, "#value", "This key is deleted.");
    expect(await stored(shop, "notes/<img src=x> & #1?")).toBeUndefined();

    await page.goBack();
    await press(page, "Review and save");
    await confirm(page);
    const saved = await shop.program.getEntry(key);
    expect(saved?.value).toBe('{"cart":4}');
    // The edit keeps the other writer's time of expiry.
    expect(saved?.ttlMs).toBeLessThan(3_600_000);
    expect(saved?.ttlMs).toBeGreaterThanOrEqual(timestamp / 1e3 + 3_600_000 - Date.now() - 1);
    expect(problems).toEqual([]);
    await page.close();
  },
);

async function holdClaims({ program }: Shop): Promise<void> {
  await program.lock("billing").acquire();
  await program.semaphore("exports", 2).acquire();
}

async function expectNoActions(page: Page, url: string): Promise<void> {
  for (const [view, shown, name] of ACTIONS) {
    await page.goto(`${url}/#/${view}`);
    await seen(page, shown);
    expect(await page.getByRole("button", { name: new RegExp(`${name}|Edit`) }).count()).toBe(0);
  }
}

testInBrowser("with an ro token the page shows no action, and the node refuses each", async () => {
  await using shop = await startShop();
  await holdClaims(shop);
  const { page, problems } = await openWith(TOKENS.ro, shop.url);
  await seen(page, "#permission", "Read only");
  await expectNoActions(page, shop.url);

  // The page now takes its token for rw, as it does for a moment after the token file has changed.
  await page.route("**/dashboard/access", (route) => route.fulfill({ body: "write" }));
  for (const [view, , name] of ACTIONS) {
    await page.goto(`${shop.url}/#/${view}`);
    await press(page, name);
    await page.locator("#proceed").press("Enter");
    await seen(page, "#confirm-error", "needs a token with write access");
    await press(page, "Cancel");
  }
  expect([shop.ran, await stored(shop, "flags/checkout")]).toEqual([[], CHECKOUT_FLAGS[2]]);
  expect(problems).toEqual([]);
  await page.close();
});

testInBrowser("on a node without tokens the page shows no action", async () => {
  await using shop = await startShop({ hasTokens: false });
  await holdClaims(shop);
  const { page, problems } = await openDashboard(browser, shop.url, 390);
  await seen(page, "#permission", "actions need client tokens");
  await expectNoActions(page, shop.url);
  expect(problems).toEqual([]);
  await page.close();
});

const [KEYS, SCHEDULES] = LONG ? [30_000, 500] : [2_000, 60];
const POLL_PAUSE_PER_SCHEDULE_MS = 200;

testInBrowser(
  `with ${KEYS} flat keys, as many nested ones and ${SCHEDULES} schedules, the page makes few calls`,
  async () => {
    await using shop = await startShop();
    const padded = (i: number) => `${i}`.padStart(6, "0");
    for (let first = 0; first < KEYS; first += 50) {
      const keys = Array.from({ length: 50 }, (_, i) => padded(first + i)).flatMap((n) => [
        `flat/${n}`,
        `nested/${n.slice(0, 4)}/${n}`,
      ]);
      await shop.program.transaction({ put: keys.map((key) => ({ key, value: "x" })) });
    }
    for (let i = 0; i < SCHEDULES; i++) {
      const state = JSON.stringify(
        pastNights((new Date().getUTCHours() + 12) % 24, 0, i === SCHEDULES - 1 ? "f..." : "...."),
      );
      await shop.program.put(`__schedule/state/tenant-${padded(i)}`, state, { noAppend: true });
    }
    const { page, problems } = await openWith(TOKENS.ro, shop.url);
    const openedAt = performance.now();
    const calls: string[] = [];
    page.on("request", (request) => calls.push(request.url().replace(/.*\//, "")));
    const callsOf = (method: string) => calls.filter((name) => name === method).length;

    await follow(page, "Schedules");
    await seen(page, "#schedules li:nth-child(2)", `tenant-${padded(SCHEDULES - 1)}`);
    expect(await page.locator("#schedules li").count()).toBe(50);
    await page.getByLabel("Find a schedule").fill("tenant-000055");
    await seen(page, "#schedules-note", `1 of ${SCHEDULES + 6}`);

    await follow(page, "Keys");
    await seen(page, "#keys", "sessions/");
    expect(callsOf("Keys")).toBeLessThanOrEqual(6);
    await press(page, "flat/");
    await press(page, "More keys");
    await seen(page, "#keys a", padded(199));
    await press(page, "nested/");
    await press(page, "0019/");
    await seen(page, "#keys a", padded(1999));
    await page.getByLabel("Prefix or key").fill(`flat/${padded(KEYS - 1)}`);
    await follow(page, `flat/${padded(KEYS - 1)}`);
    await seen(page, "#value", "x");
    expect(callsOf("Keys")).toBeLessThanOrEqual(45);
    const polls = (performance.now() - openedAt) / (SCHEDULES * POLL_PAUSE_PER_SCHEDULE_MS);
    expect(callsOf("Schedules")).toBeLessThanOrEqual(2 + polls);
    expect(problems).toEqual([]);
    await page.close();
  },
);
