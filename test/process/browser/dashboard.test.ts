// The dashboard of a node in headless Chromium.
import { afterAll, beforeAll, expect } from "bun:test";
import type { Browser } from "playwright-core";
import { version } from "../../../package.json";
import { tokensOf } from "../../../src/http/access/tokens.ts";
import { atEnd } from "../../kit/at-end.ts";
import { Cluster } from "../processes.ts";
import { fakeNode } from "../../kit/http/fake-node.ts";
import { serveNode } from "../../kit/http/serve-node.ts";
import { launchChromium, testInBrowser } from "./chromium.ts";
import { openDashboard, violations } from "./page-kit.ts";

let browser: Browser;
beforeAll(async () => {
  const launched = await launchChromium();
  if (launched !== null) browser = launched; // otherwise all tests are skipped
});
afterAll(() => browser?.close());

testInBrowser(
  "the page shows the cluster, its locks, keys with their versions, and the next leader",
  async () => {
    await using cluster = await Cluster.start({ nodes: 3 });
    const leader = await cluster.settled();
    const [follower, other] = cluster.nodes.filter((node) => node !== leader);
    if (follower === undefined || other === undefined) throw new Error("no followers");
    const { page, problems } = await openDashboard(browser, follower.url, 390);
    await page.locator("#leader", { hasText: leader.address }).waitFor();
    expect(await page.locator("#members tr").count()).toBe(3);

    const put = (key: string, value: string) =>
      fetch(`${other.url}/put`, { method: "POST", body: `${key} ${value}` });
    for (const value of ["first", "<b>second</b>"]) await put("orders/1", value);
    await put("users/1", "Anna");
    await page.getByRole("link", { name: "Keys" }).click();
    await page.getByLabel("Prefix or key").fill("orders/");
    await page.getByRole("link", { name: "orders/1" }).press("Enter");
    await page.locator("#versions li").nth(1).waitFor();
    expect(await page.locator("#value").textContent()).toBe("<b>second</b>");
    expect(await page.locator("#versions del").textContent()).toBe("- first");
    expect(await page.locator("#keys li").count()).toBe(1);

    await page.getByRole("link", { name: "Locks" }).click();
    const claim = { name: "report", leaseMs: 60_000, wait: "0s" };
    expect(await other.call("AcquireLock", claim)).toMatchObject({ ok: true });
    void follower.call("AcquireLock", { ...claim, wait: "60s" }, 60_000);
    await page.locator("#locks", { hasText: `1 waiting: ${follower.address}` }).waitFor();
    const text = await page.locator("#locks").textContent();
    expect(text).toContain(`Held by ${other.address}`);
    await page.getByRole("link", { name: "Cluster" }).click();
    await page.locator("#lease", { hasText: /^\d\.\d s left of 2 s$/ }).waitFor();
    expect(await page.locator("#members tr").allTextContents()).toEqual(
      expect.arrayContaining([expect.stringContaining(version)]),
    );
    expect(await violations(page)).toEqual([]);

    leader.signal("SIGKILL");
    await leader.exited();
    const next = await cluster.settled(30_000);
    await page.locator("#leader", { hasText: next.address }).waitFor();
    await page.locator("#events", { hasText: `${next.address} leads` }).waitFor();
    const width = await page.evaluate(() => document.documentElement.scrollWidth);
    expect(width).toBeLessThanOrEqual(390);
    expect(problems).toEqual([]);
    await page.close();
  },
);

testInBrowser(
  "if the node requires a token, the page asks the user, and keeps the token for the tab",
  async () => {
    const token = "0123456789abcdef0123456789abcdef";
    const tokens = tokensOf([{ token, permission: "read" }]);
    const { address } = fakeNode();
    const listener = serveNode({}, { tokens });
    atEnd(() => listener.stop());
    const { page, problems } = await openDashboard(browser, listener.url, 1440, "dark");
    const input = page.getByLabel("A client token");
    expect(await violations(page)).toEqual([]);
    await input.fill("another token");
    await input.press("Enter");
    await page.getByText("The node does not know this token.").waitFor();
    await input.fill(token);
    await input.press("Enter");
    await page.locator("#leader", { hasText: address }).waitFor();
    await page.reload();
    await page.locator("#leader", { hasText: address }).waitFor();
    expect(await page.locator("#access").isVisible()).toBe(false);
    expect(await violations(page)).toEqual([]);
    expect(problems).toEqual([]);
    await page.close();
  },
);
