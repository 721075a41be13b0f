// The buttons on the dashboards of `hedgerow dev`, in headless Chromium.
import { afterAll, beforeAll, expect } from "bun:test";
import type { Browser } from "playwright-core";
import { type Dev, type Row, withDev } from "../../unit/cli/dev-kit.ts";
import { until } from "../../kit/wait.ts";
import { launchChromium, testInBrowser } from "./chromium.ts";
import { openDashboard, violations } from "./page-kit.ts";

let browser: Browser;
beforeAll(async () => {
  const launched = await launchChromium();
  if (launched !== null) browser = launched; // otherwise all tests are skipped
});
afterAll(() => browser?.close());

/** Waits until all nodes are ready. Returns the leader and the two followers. */
function settled({ rows }: Dev) {
  return until("all nodes are ready", () => {
    const all = rows();
    const leader = all.find(({ role }) => role === "leader");
    const [next, last] = all.filter((row) => row !== leader);
    const isReady = all.every(({ state, members }) => state === "ready" && members === 3);
    if (!isReady || leader === undefined || next === undefined || last === undefined) return null;
    return { leader, next, last };
  }) as Promise<{ leader: Row; next: Row; last: Row }>;
}

/** Kills the leader by its button, waits for the next one, and reads a new value on another page. */
async function killLeader(dev: Dev, width: number): Promise<void> {
  const { leader, next, last } = await settled(dev);
  const { page, problems } = await openDashboard(browser, next.http, width);
  await page.locator("#leader", { hasText: leader.peer }).waitFor();
  const kill = page.getByRole("button", { name: `Kill node ${leader.node}` });
  await kill.focus();
  await page.keyboard.press("Enter");
  await page.locator("#dev-events", { hasText: `node ${leader.node} was killed` }).waitFor();
  const successor = page.locator("#leader", { hasText: new RegExp(`${next.peer}|${last.peer}`) });
  await successor.waitFor();
  await page.locator("#dev-events", { hasText: /node \d took over after \d+\.\d s/ }).waitFor();
  expect(await violations(page)).toEqual([]);

  const key = `orders/${width}`;
  const put = await fetch(`${next.http}/put`, { method: "POST", body: `${key} paid` });
  expect(put.status).toBe(200);
  const other = await openDashboard(browser, last.http, width, "dark");
  await other.page.goto(`${last.http}/#/keys?key=${key}`);
  await other.page.getByRole("button", { name: `Delete ${key}` }).waitFor(); // dev needs no token
  await other.page.locator("#versions", { hasText: "paid" }).waitFor();
  expect(await violations(other.page)).toEqual([]);

  expect(await page.evaluate(() => document.activeElement?.ariaLabel)).toBe(
    `Kill node ${leader.node}`,
  );
  await page.getByRole("button", { name: `Start node ${leader.node}` }).click();
  await settled(dev);
  for (const shown of [page, other.page]) {
    expect(await shown.evaluate(() => document.documentElement.scrollWidth)).toBe(width);
    await shown.close();
  }
  expect([...problems, ...other.problems]).toEqual([]);
}

testInBrowser(
  "a button kills the leader, and the pages of other nodes show the next one, on phones and desktops",
  () =>
    withDev(3, async (dev) => {
      for (const width of [390, 1440]) await killLeader(dev, width);
    }),
);

testInBrowser(
  "buttons pause, cut off and connect a node; the page of a killed node opens the page of another",
  () =>
    withDev(3, async (dev) => {
      const { leader, next } = await settled(dev);
      const { page } = await openDashboard(browser, next.http, 1440);
      const row = page.locator("#dev-nodes li", { hasText: `Node ${leader.node}` });
      for (const [button, state, undo] of [
        ["Pause", "paused", "Resume"],
        ["Cut off", "cut off", "Connect"],
      ] as const) {
        await row.getByRole("button", { name: button }).click();
        await row.locator(".state", { hasText: state }).waitFor();
        await row.getByRole("button", { name: undo }).click();
        await row.locator(".state", { hasText: "ready" }).waitFor();
      }
      await page.getByRole("button", { name: `Kill node ${next.node}` }).click();
      await page.waitForURL((url) => url.origin !== next.http);
      await page.locator("#dev-events", { hasText: `node ${next.node} was killed` }).waitFor();
      await page.close();
    }),
);
