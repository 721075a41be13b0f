// The dashboard's list of attached processes, in headless Chromium.
import { afterAll, beforeAll, expect } from "bun:test";
import type { Browser } from "playwright-core";
import { attach, keyState } from "../../../src/client/node.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { attachingNode, SHARDS, WITH_SHARDS } from "../../unit/attach/slow/nodes.ts";
import { apiAt, LEADER, outcomeOf, OWNER, RawProcess } from "../../unit/attach/slow/raw-process.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { until } from "../../kit/wait.ts";
import { serviceNode, startService } from "../differing-services.ts";
import { launchChromium, testInBrowser } from "./chromium.ts";
import { openDashboard, violations } from "./page-kit.ts";

let browser: Browser;
beforeAll(async () => {
  const launched = await launchChromium();
  if (launched !== null) browser = launched; // otherwise all tests are skipped
});
afterAll(() => browser?.close());

testInBrowser(
  "the page shows which nodes have a process, and what each is active for",
  async () => {
    const folder = await testFolder();
    const own = await attachingNode(WITH_SHARDS, folder);
    const other = await attachingNode(WITH_SHARDS, folder);
    const { page, problems } = await openDashboard(browser, own.url, 390);
    const rowWith = (hasText: string) => page.locator("#processes tr", { hasText });
    const cellsOf = (text: string) => rowWith(text).locator("td").allTextContents();
    await rowWith("no process").nth(1).waitFor();
    expect(await page.locator("#processes-note").textContent()).toStartWith(
      `${SHARDS} shards without an owner`,
    );

    await RawProcess.attach(other.url, { ...LEADER, ...OWNER }, "<b>web/1</b>");
    await RawProcess.attach(other.url, OWNER, "web/2");
    await rowWith("web/2").filter({ hasText: "keys" }).waitFor();
    await page.locator("#leading-process", { hasText: "web/1" }).waitFor();
    await rowWith("web/1").filter({ hasText: "leadership, keys" }).waitFor();
    expect(await cellsOf("web/1")).toEqual([other.peer, "<b>web/1</b>", "leadership, keys", "–"]);
    expect(await cellsOf("web/2")).toEqual([other.peer, "web/2", "–", "keys"]);
    expect(await cellsOf("no process")).toEqual([own.peer, "no process", "–", "–"]);
    await page.locator("#processes-note:empty").waitFor({ state: "attached" });
    expect(await page.evaluate<number>("document.documentElement.scrollWidth")).toBe(390);
    expect(await violations(page)).toEqual([]);
    expect(problems).toEqual([]);
  },
);

testInBrowser(
  "the first view names the leading process, a key's owner and the cause of failed messages, with whole addresses",
  async () => {
    const folder = await testFolder();
    const leader = await attachingNode(WITH_SHARDS, folder);
    await RawProcess.attach(leader.url, LEADER, "orders-7c9d8b6f5-x2k4q/1");
    const follower = await attachingNode(WITH_SHARDS, folder);
    const owner = await RawProcess.attach(follower.url, { ...LEADER, ...OWNER }, "web/2");
    await owner.untilShards(SHARDS);
    const { page, problems } = await openDashboard(browser, leader.url, 390);
    const shown = (selector: string, hasText: string) =>
      page.locator(selector, { hasText }).waitFor();
    await shown("#leading-process", "orders-7c9d8b6f5-x2k4q/1");
    await shown("#processes tr", "web/2");
    const cells = page.locator("#processes tr", { hasText: "web/2" }).locator("td");
    expect(await cells.allTextContents()).toEqual([follower.peer, "web/2", "keys", "leadership"]);

    await page.getByLabel("Find the owner of a key").fill("order/7");
    await shown("#key-owner", `web/2 on ${follower.peer}, shard `);

    const sent = outcomeOf(apiAt(leader.url).sendToOwner({ key: "order/7" }));
    await owner.finish(await owner.next(), { case: "failure", value: "<b>no stock</b>" });
    expect(await sent).toStartWith("handler_failed");
    await shown("#attention li", `<b>no stock</b> (1 failure on ${follower.peer})`);
    await shown("#attention li", "web/2error in onKey");

    // An address that breaks has a box on each of its lines.
    const broken = await page.evaluate<string[]>(`{
      const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
      const broken = [];
      while (texts.nextNode()) {
        for (const { 0: address, index } of texts.currentNode.data.matchAll(/127.0.0.1:\\d+/g)) {
          const range = new Range();
          range.setStart(texts.currentNode, index);
          range.setEnd(texts.currentNode, index + address.length);
          if (range.getClientRects().length > 1) broken.push(address);
        }
      }
      broken;
    }`);
    expect(broken).toEqual([]);
    expect(await page.evaluate<number>("document.documentElement.scrollWidth")).toBe(390);
    expect(await violations(page)).toEqual([]);
    expect(problems).toEqual([]);
  },
);

testInBrowser("the first view names the cause while messages to the leader fail", async () => {
  const node = await attachingNode(WITH_SHARDS, await testFolder());
  await RawProcess.attach(node.url, { leads: true }, "web/1");
  const { page } = await openDashboard(browser, node.url, 1200);
  const concern = page.locator("#attention li", { hasText: "has no handler" });
  await until("the page lists the failure", async () => {
    await outcomeOf(apiAt(node.url).send({}));
    return await concern.isVisible();
  });
  expect(await concern.textContent()).toStartWith("Messages to the leaderno_handler");
  await page.close();
});

testInBrowser(
  "the first view tells a rollout from a second service, and names the fix",
  async () => {
    const folder = await testFolder();
    const node = await serviceNode(folder);
    const before = await startService(folder, node, "orders/");
    await startService(folder, node, "orders/", "shows/");
    const { page, problems } = await openDashboard(browser, node.url, 390);
    const concern = (hasText: string) => page.locator("#attention li", { hasText }).first();
    expect(await concern("in a rollout").textContent()).toMatch(
      new RegExp(`${before} lacks the handler of "shows/"`),
    );
    expect(await page.locator("#attention .bad").count()).toBe(0);

    await RawProcess.attach(node.url, OWNER, "<b>carts/1</b>");
    const second = concern("<b>carts/1</b>").filter({ has: page.locator(".bad") });
    expect(await second.textContent()).toMatch(/^Handlers of keystwo services.*--lock-name\.$/);
    expect(await page.evaluate<number>("document.documentElement.scrollWidth")).toBe(390);
    expect(await violations(page)).toEqual([]);
    expect(problems).toEqual([]);
  },
);

testInBrowser(
  "with --workers the page counts each prefix's workers, and names a prefix without one",
  async () => {
    const { url } = await serve(await testFolder(), [
      "--workers",
      "--state-prefix",
      "orders/,subs/",
    ]);
    const { page, problems } = await openDashboard(browser, url, 390);
    await page.locator("#attention li", { hasText: "orders/no worker" }).waitFor();

    await using workers = new AsyncDisposableStack();
    const keyStates = { "orders/": keyState({ initial: {}, onMessage() {} }) };
    for (let count = 0; count < 5; count++) workers.use(await attach(url, { keyStates }));
    await page.locator("#prefix-workers tr", { hasText: "and 2 more" }).waitFor();
    expect(await page.locator("#prefix-workers td").allTextContents()).toEqual([
      ...["orders/", "1", "5", expect.stringMatching(/ and 2 more$/)],
      ...["subs/", "–", "none", "–"],
    ]);
    expect(await page.locator("#attention li").allTextContents()).toEqual([
      expect.stringContaining("subs/no worker"),
    ]);
    for (const id of ["#attached", "#leading"])
      expect(await page.locator(id).isHidden()).toBe(true);
    expect(await page.evaluate<number>("document.documentElement.scrollWidth")).toBe(390);
    expect(await violations(page)).toEqual([]);
    expect(problems).toEqual([]);
    await page.close();
  },
);

testInBrowser("without --attach the page lists no processes", async () => {
  const { url } = await serve(await testFolder());
  const { page } = await openDashboard(browser, url, 1200);
  await page.locator("#lease", { hasText: "left of" }).waitFor();
  expect(await page.locator("#attached").isHidden()).toBe(true);
});
