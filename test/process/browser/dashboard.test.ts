// The dashboard of a node in headless Chromium.
import { afterAll, beforeAll, expect } from "bun:test";
import { writeFile } from "node:fs/promises";
import type { Browser } from "playwright-core";
import { version } from "../../../package.json";
import { HedgerowError } from "../../../src/errors.ts";
import { tokensOf } from "../../../src/http/access/tokens.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { start } from "../../kit/started.ts";
import { until } from "../../kit/wait.ts";
import { Cluster } from "../processes.ts";
import { fakeNode } from "../../kit/http/fake-node.ts";
import { serveNode } from "../../kit/http/serve-node.ts";
import { launchChromium, testInBrowser } from "./chromium.ts";
import { enterToken, openDashboard, violations } from "./page-kit.ts";

let browser: Browser;
beforeAll(async () => {
  const launched = await launchChromium();
  if (launched !== null) browser = launched; // otherwise all tests are skipped
});
afterAll(() => browser?.close());

testInBrowser(
  "the page shows the cluster, its locks, keys with their versions, and the next leader",
  async () => {
    await using cluster = await Cluster.start({ nodes: 3, lease: "40s" });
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
    const claim = { name: "report", leaseMs: 600_000, wait: "0s" };
    expect(await other.call("AcquireLock", claim)).toMatchObject({ ok: true });
    void follower.call("AcquireLock", { ...claim, wait: "60s" }, 60_000);
    await page.locator("#locks", { hasText: `1 waiting: ${follower.address}` }).waitFor();
    const text = await page.locator("#locks").textContent();
    expect(text).toContain(`Held by ${other.address}`);
    await page.getByRole("link", { name: "Cluster" }).click();
    await page.locator("#lease", { hasText: /^[\d.]+ s left of 40 s$/ }).waitFor();
    expect(await page.locator("#members tr").allTextContents()).toEqual(
      expect.arrayContaining([expect.stringContaining(version)]),
    );
    expect(await violations(page)).toEqual([]);

    leader.signal("SIGTERM");
    await leader.exited();
    const next = await cluster.settled();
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

testInBrowser("while the node is not ready, the page shows the reason of /readyz", async () => {
  let problem: string | null = "no connection to the database: check that it runs";
  const listener = serveNode({
    async ready() {
      if (problem !== null) throw new HedgerowError("unavailable", problem);
    },
  });
  atEnd(() => listener.stop());
  const { page, problems } = await openDashboard(browser, listener.url, 390);
  await page.locator("#members tr").first().waitFor();
  await page.locator("#live:not(:text('connecting'))").waitFor();
  expect(await page.locator("#live.bad").allTextContents()).toEqual(["not ready"]);
  const reason = await (await fetch(`${listener.url}/readyz`)).text();
  expect(await page.locator("#problem").textContent()).toBe(reason.trim());
  expect(await violations(page)).toEqual([]);
  problem = null;
  await page.locator("#live.good", { hasText: "live" }).waitFor();
  expect(await page.locator("#problem").isVisible()).toBe(false);
  expect(problems).toEqual([]);
  await page.close();
});

/** Starts a node in this process, and opens its page with a token. By default that may write. */
async function openOwnNode(lineOf = (token: string) => `rw ${token}`) {
  const folder = await temporaryFolder();
  const token = "0123456789abcdef";
  await writeFile(`${folder}/tokens`, `${lineOf(token)}\n`, { mode: 0o600 });
  const http = { listen: "127.0.0.1:0", tokenFile: `${folder}/tokens` };
  const store = `sqlite:${folder}/hedgerow.db`;
  const node = await start({ store, address: "127.0.0.1:0", lease: "60s", http });
  await until("the node leads", () => node.isLeader);
  const { page } = await openDashboard(browser, node.httpUrl ?? "", 1440);
  atEnd(() => page.close());
  await enterToken(page, token);
  return { node, page, open: (view: string) => page.goto(`${node.httpUrl}/#/${view}`) };
}

testInBrowser(
  "with a token that has a scope, the page shows the members, and says what it lacks",
  async () => {
    const { node, page } = await openOwnNode((token) => `scope shop ${token} rw:shop/*`);
    await page.locator("#problem", { hasText: "the scope shop sees only the leader" }).waitFor();
    await page.locator("#leader", { hasText: node.address }).waitFor();
    expect(await page.locator("#live.good").textContent()).toBe("live");
    expect(await page.locator("#change-token").isVisible()).toBe(true);
    expect(await page.locator("#keys-tab").isVisible()).toBe(false);
    expect(await node.metrics()).toContain('hedgerow_scope_refusals_total{scope="shop"} 0\n');
  },
);

testInBrowser("invisible characters in keys, values and locks are shown as escapes", async () => {
  const { node, page, open } = await openOwnNode();
  const key = "odd\n/\u202egnp.exe";
  const shown = String.raw`odd\n/\u202egnp.exe`;
  await node.put(key, "a\u200bb\n\tc");
  await using _ = await node.lock("job\u202e1").acquire();
  await open("locks");
  expect(await page.locator("#locks h3").textContent()).toBe(String.raw`job\u202e1`);
  await open(`keys?key=${encodeURIComponent(key)}`);
  await page.getByRole("button", { name: `Delete ${shown}` }).click();
  expect(await page.locator("#confirm-title").textContent()).toBe(`Delete ${shown}?`);
  expect(await page.locator("#key").textContent()).toBe(shown);
  expect(await page.title()).toBe(`${shown} · Hedgerow`);
  expect(await page.locator("#value").textContent()).toBe("a\\u200bb\n\tc");
  expect(await page.content()).not.toMatch(/>[^<]*[\u202e\u200b]/);
  await page.locator("#proceed").click();
  await page.locator("#confirm").waitFor({ state: "hidden" });
  expect(await node.get(key)).toEqual([]);
});

testInBrowser("a version that does not fit into the first response is shown too", async () => {
  const { node, page, open } = await openOwnNode();
  await node.put("report", "x".repeat(600_000));
  await node.put("report", "y".repeat(600_000));
  await open("keys?key=report");
  await page.locator("#versions li").nth(1).waitFor();
});

testInBrowser("a revert of a deleted key keeps the time to live of its version", async () => {
  const { node, page, open } = await openOwnNode();
  await node.put("session", "open", { ttl: "1h" });
  await node.delete("session");
  await open("keys?key=session");
  await page.getByRole("button", { name: "Revert to this" }).click();
  const details = await page.locator("#confirm-details").textContent();
  await page.locator("#proceed").click();
  await page.locator("#confirm").waitFor({ state: "hidden" });
  expect(await node.get("session")).toMatchObject([{ value: "open", ttlMs: 3_600_000 }]);
  expect(details).toContain("The key expires again after 1 h.");
});
