// The dashboard's comparisons, counts, reasons and dialogs on a real node, in headless Chromium.
import { afterAll, beforeAll, expect } from "bun:test";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { silentLogger } from "../../../src/index.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { STALL_PROOF, start } from "../../kit/started.ts";
import { TcpProxy } from "../../kit/tcp-proxy.ts";
import { until } from "../../kit/wait.ts";
import { launchChromium, testInBrowser } from "./chromium.ts";
import { enterToken, openDashboard, violations } from "./page-kit.ts";
import { pastNights } from "./shop.ts";

const TOKENS = {
  rw: "rw-0123456789abcdef",
  ro: "ro-0123456789abcdef",
  scope: "shop-0123456789abcdef",
} as const;

let browser: Browser;
beforeAll(async () => {
  const launched = await launchChromium();
  if (launched !== null) browser = launched; // otherwise all tests are skipped
});
afterAll(() => browser?.close());

const shown = (page: Page, selector: string, hasText: string | RegExp) =>
  page.locator(selector, { hasText }).first().waitFor();
const click = (page: Page, name: string) => page.getByRole("button", { name }).first().click();

/** Starts a node whose actors under `subs/` have no service, and opens its view of keys through a proxy. */
async function openNode(token: string = TOKENS.rw) {
  const tokens = `rw ${TOKENS.rw}\nro ${TOKENS.ro}\nscope shop ${TOKENS.scope} rw:shop/*`;
  const node = await start({
    ...STALL_PROOF,
    store: `sqlite:${join(await temporaryFolder(), "hedgerow.db")}`,
    address: "127.0.0.1:0",
    http: { listen: "127.0.0.1:0", tokens },
    shards: 3,
    statePrefixes: ["subs/"],
    logger: silentLogger,
  });
  await until("the node leads", () => node.isLeader);
  const proxy = await TcpProxy.before(new URL(node.httpUrl ?? "").host);
  atEnd(() => proxy.refuse());
  const url = `http://${proxy.host}/`;
  const { page, problems } = await openDashboard(browser, url, 1200);
  atEnd(() => page.close());
  const open = (hash: string) => page.goto(`${url}#/${hash}`);
  await open("keys");
  await enterToken(page, token);
  return { node, proxy, page, problems, open };
}

testInBrowser(
  "a comparison shows a change in a long line, and thousands of changed lines",
  async () => {
    const { node, page, problems, open } = await openNode();
    const newest = page.locator("#versions li").first();
    const compare = async (key: string, before: string, after: string) => {
      for (const value of [before, after]) await node.put(key, value);
      await open(`keys?key=${key}`);
      await shown(page, "#key", key);
      await newest.locator(".difference").waitFor();
    };
    for (const size of [132_000, 1_320_000]) {
      const half = "lorem ipsum ".repeat(size / 24);
      await compare(`line-${size}`, `${half}${half}costs 5.`, `${half}NEW ${half}costs 7.`);
      expect(await newest.locator("ins mark").allTextContents()).toEqual(["NEW ", "7"]);
      expect((await newest.textContent())?.length).toBeLessThan(1_000);
    }
    for (const count of [500, 5_000]) {
      const seats = (paid: boolean) =>
        JSON.stringify(Array.from({ length: count }, (_, seat) => ({ seat, paid })));
      await compare(`seats-${count}`, seats(false), seats(true));
      const texts = (tag: string) => newest.locator(tag).allTextContents();
      expect(await texts("ins")).toEqual(Array(count).fill('+     "paid": true'));
      expect(await texts("del")).toEqual(Array(count).fill('-     "paid": false'));
    }
    await newest.locator("ins").last().scrollIntoViewIfNeeded();
    expect(problems).toEqual([]);
  },
);

testInBrowser(
  "each tab counts its problems while another is open, and shows their reasons",
  async () => {
    const { node, page, open } = await openNode();
    await shown(page, "#keys", "There are no keys.");
    const held = await node.lock("report").acquire();
    const waiter = node.lock("report").acquire({ timeoutMs: 120_000 });
    const state = pastNights((new Date().getUTCHours() + 12) % 24, 0, ".");
    const overdue = { ...state, progress: { ...state.progress, done: false } };
    await node.put("__schedule/state/bill", JSON.stringify(overdue), { noAppend: true });
    const alarm = JSON.stringify({ at: Date.now() - 60_000 });
    await node.put("subs/1", "{}");
    await node.put("__alarms/subs/1", alarm);
    for (const view of ["schedules", "actors", "locks"]) await shown(page, `#${view}-count`, "1");

    await page.locator("#actors-concerns", { hasText: "since" }).waitFor({ state: "attached" });
    await open("actors");
    await shown(
      page,
      "#alarm-prefixes .reason",
      /^Alarms are late, since \w.*\(1 alarm, of subs\/1\)$/,
    );
    expect(await violations(page)).toEqual([]);
    await open("schedules?name=bill");
    await shown(page, "#schedule-facts", "no process has begun the run");
    await open("keys?key=subs/1");
    await shown(page, "#actor-alarms", /Alarms are late, since \w/);

    await held.release();
    await waiter;
    await page.locator("#locks-count:empty").waitFor({ state: "attached" });
  },
);

testInBrowser(
  "Back during an action leaves the next dialog usable, and a failure is still shown",
  async () => {
    const { node, proxy, page, open } = await openNode();
    for (const key of ["a", "b", "c"]) await node.put(key, `value ${key}`);
    const deleteAndGoBack = async (key: string) => {
      await open(`keys?key=${key}`);
      await click(page, `Delete ${key}`);
      await node.put(key, "changed");
      const reply = proxy.loseReplyTo("/Delete");
      await page.locator("#proceed").click();
      await reply.passed;
      await page.goBack();
      return reply;
    };
    await open("keys?key=b");
    const reply = await deleteAndGoBack("a");
    await click(page, "Delete b");
    expect(await page.locator("#proceed").getAttribute("aria-disabled")).toBe("false");
    const failed = page.waitForResponse("**/Delete");
    reply.release();
    await (await failed).finished();
    expect(await page.locator("#confirm").textContent()).not.toContain("has changed");
    await page.locator("#proceed").click();
    await shown(page, "#notice", "Deleted b.");
    await shown(page, "#confirm[open]", /Delete a\?.*a has changed meanwhile/s);
  },
);

testInBrowser("a key that cannot be read shows why, and is not loading", async () => {
  const { page, open } = await openNode(TOKENS.scope);
  await open("keys?key=payroll/anna");
  await shown(page, "#key-error", "payroll/anna");
  expect(await page.locator("#keys-view").innerText()).not.toContain("Loading…");
  expect(await page.getByRole("button", { name: "New key" }).count()).toBe(0);
});

testInBrowser("alarms that cannot be listed are not loading", async () => {
  const { page, open } = await openNode();
  const headers = { "grpc-status": "7", "grpc-message": "refused" };
  await page.route(/\/(AlarmCounts|Alarms)$/, (route) => route.fulfill({ headers }));
  await open("actors");
  await page.reload();
  await shown(page, "#alarms-error", "refused");
  expect(await page.locator("#actors-view").innerText()).not.toContain("Loading…");
});

testInBrowser("a new key is created by its button, and replaces no existing key", async () => {
  const { node, page, problems, open } = await openNode();
  await node.put("flags/old", "on");
  await open("keys?prefix=flags/");
  await click(page, "New key");
  const name = page.locator("#new-key-name");
  expect([await name.inputValue(), await violations(page)]).toEqual(["flags/", []]);
  await page.keyboard.type("old");
  await page.keyboard.press("Enter");
  await shown(page, "#confirm-error", "flags/old exists");
  await name.fill("flags/new");
  await name.press("Enter");
  await page.locator("#draft").fill("off");
  await click(page, "Review and save");
  await page.locator("#proceed").click();
  await shown(page, "#keys a", "flags/new");
  expect([(await node.getEntry("flags/new"))?.value, problems]).toEqual(["off", []]);
});
