// Builds the API reference with the manual's command, and reads its pages from disk in a browser.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { $ } from "bun";
import type { Page } from "playwright-core";
import { exports as clientEntries } from "../../clients/node/package.json";
import { launchChromium, openPage, testInBrowser } from "../process/browser/chromium.ts";
import { ROOT } from "../repo/docs/manual.ts";

const BUILD_TIMEOUT_MS = 480_000;

const browser = await launchChromium();
let output = "";

beforeAll(async () => {
  const build = await $`${process.execPath} run docs 2>&1`.cwd(ROOT).nothrow().quiet();
  output = build.text();
  expect(build.exitCode, output).toBe(0);
}, BUILD_TIMEOUT_MS);
afterAll(() => browser?.close());

/** Opens the address that the command has printed, and follows these links. */
async function follow(...links: string[]): Promise<Page> {
  const url = /^open (file:\S+)$/m.exec(output)?.[1];
  if (browser === null || url === undefined) throw new Error(`no browser or address: ${output}`);
  const page = await openPage(browser, url);
  for (const name of links) {
    await page.getByRole("link", { name, exact: true }).first().click();
    await page.waitForLoadState();
  }
  return page;
}

test("the generators warn of nothing, and git ignores their pages", async () => {
  expect(output).not.toMatch(/warn/i);
  expect(await $`git check-ignore dist/api`.cwd(ROOT).text()).toBe("dist/api\n");
});

testInBrowser("Python's pages have lazily imported and inherited calls", async () => {
  const page = await follow("Python");
  for (const name of ["connect", "Cluster.put", "AsyncCluster.lock", "ActorHandle.with_id"]) {
    expect(await page.textContent(`[id="${name}"] .signature`)).toContain("str");
    expect(await page.textContent(`[id="${name}"] .docstring`)).not.toBeEmpty();
  }
  expect(await page.textContent("#actor pre")).toStartWith("@hedgerow.actor(");
  expect(await page.locator('[id="Cluster.__init__"]').count()).toBe(0);
  expect(await page.locator('[id="KeyState.__init__"]').count()).toBe(1);
});

testInBrowser("each public module of the Python client has a page", async () => {
  const files = await readdir(join(ROOT, "clients/python/src/hedgerow"));
  const modules = files.flatMap((file) => /^([a-z]\w+)(\.py)?$/.exec(file)?.[1] ?? []);
  expect(modules).toContainValues(["testing", "django"]);
  for (const name of modules) {
    const page = await follow("Python", name);
    expect(await page.textContent("main")).not.toContain("Example:");
    expect(await page.title()).toStartWith(`hedgerow.${name} `);
  }
});

testInBrowser("each entry of the npm packages has a page", async () => {
  const entries = Object.keys(clientEntries).map((path) => join("hedgerow-client", path));
  const page = await follow("TypeScript");
  const listed = await page.locator('.col-content a[href^="modules/"]').allTextContents();
  expect(listed.toSorted(), "add it to scripts/api-reference").toEqual(
    ["hedgerow", ...entries].sort(),
  );
});

testInBrowser("TypeScript's pages have each call's signature and example", async () => {
  const page = await follow("TypeScript", "hedgerow-client", "Cluster");
  const put = await page.textContent("section.tsd-member:has(> #put)");
  expect(put).toContain("key: string");
  expect(put).toContain("Example");
});
