// The dashboard's list of attached processes, in headless Chromium.
import { afterAll, beforeAll, expect } from "bun:test";
import type { Browser } from "playwright-core";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { attachingNode, SHARDS, WITH_SHARDS } from "../../unit/attach/slow/nodes.ts";
import { LEADER, OWNER, RawProcess } from "../../unit/attach/slow/raw-process.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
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
    expect(await cellsOf("web/1")).toEqual([other.peer, "<b>web/1</b>", "leadership, keys", "–"]);
    expect(await cellsOf("web/2")).toEqual([other.peer, "web/2", "–", "keys"]);
    expect(await cellsOf("no process")).toEqual([own.peer, "no process", "–", "–"]);
    await page.locator("#processes-note:empty").waitFor({ state: "attached" });
    expect(await page.evaluate<number>("document.documentElement.scrollWidth")).toBe(390);
    expect(await violations(page)).toEqual([]);
    expect(problems).toEqual([]);
  },
);

testInBrowser("without --attach the page lists no processes", async () => {
  const { url } = await serve(await testFolder());
  const { page } = await openDashboard(browser, url, 1200);
  await page.locator("#lease", { hasText: "left of" }).waitFor();
  expect(await page.locator("#attached").isHidden()).toBe(true);
});
