// Edits, erasures and changes of the token on the dashboard of a real node, in headless Chromium.
import { afterAll, beforeAll, expect } from "bun:test";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { type Hedgerow, silentLogger } from "../../../src/index.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { STALL_PROOF, start } from "../../kit/started.ts";
import { until } from "../../kit/wait.ts";
import { launchChromium, testInBrowser } from "./chromium.ts";
import { enterToken, openDashboard } from "./page-kit.ts";

const TOKENS = { rw: "rw-0123456789abcdef", scope: "shop-0123456789abcdef" } as const;
const scopeLine = (token: string): string => `scope shop ${token} rw:shop/*\n`;

let browser: Browser;
beforeAll(async () => {
  const launched = await launchChromium();
  if (launched !== null) browser = launched; // otherwise all tests are skipped
});
afterAll(() => browser?.close());

const shown = (page: Page, selector: string, hasText: string) =>
  page.locator(selector, { hasText }).first().waitFor();
const click = (page: Page, name: string) => page.getByRole("button", { name }).first().click();
const stored = async (node: Hedgerow, key: string) => (await node.getEntry(key))?.value;

/** Starts a node with the state prefix `subs/`, and opens its page with the rw token. */
async function openNode() {
  const folder = await temporaryFolder();
  const tokenFile = join(folder, "tokens");
  await writeFile(tokenFile, `rw ${TOKENS.rw}\n${scopeLine(TOKENS.scope)}`, { mode: 0o600 });
  const node = await start({
    ...STALL_PROOF,
    store: `sqlite:${join(folder, "hedgerow.db")}`,
    address: "127.0.0.1:0",
    http: { listen: "127.0.0.1:0", tokenFile },
    shards: 3,
    statePrefixes: ["subs/"],
    logger: silentLogger,
  });
  await until("the node leads", () => node.isLeader);
  const { page, problems } = await openDashboard(browser, node.httpUrl ?? "", 1200);
  atEnd(() => page.close());
  await enterToken(page, TOKENS.rw);
  const open = async (key: string) => {
    await page.goto(`${node.httpUrl}/#/keys?key=${encodeURIComponent(key)}`);
    await shown(page, "#key", key.trim());
  };
  const save = async (text?: string) => {
    if (text !== undefined) await page.locator("#draft").fill(text);
    await click(page, "Review and save");
    await page.locator("#proceed").click();
  };
  const edit = async (key: string, text?: string) => {
    await open(key);
    await click(page, "Edit");
    if (text === undefined) await click(page, "Format JSON");
    await save(text);
    await shown(page, "#notice", `Saved ${key}.`);
  };
  return { node, page, problems, tokenFile, open, save, edit };
}

testInBrowser("a key's trailing space is visible, and its erasure reports nothing", async () => {
  const { node, page, open } = await openNode();
  await node.put("subs/cus_472", "{}");
  await node.put("subs/other ", "{}");
  await open("subs/cus_472 ");
  await click(page, "Erase");
  const escaped = String.raw`subs/cus_472\u0020`;
  expect(await page.locator("#key").textContent()).toBe(escaped);
  await shown(page, "#keys", String.raw`other\u0020`);
  await shown(page, "#confirm-title", escaped);
  for (const [typed, problem] of [
    ["subs/cus_472", `type ${escaped} to confirm`],
    ["subs/cus_472 ", `Nothing was erased, since nothing is stored for ${escaped}`],
  ] as const) {
    await page.getByLabel("To confirm, type the key").fill(typed);
    await page.locator("#proceed").click();
    await shown(page, "#confirm-error", problem);
  }
  expect(await page.locator("#notice").textContent()).toBe("");
});

for (const change of ["the user enters a scope's token", "the token becomes a scope's"])
  testInBrowser(`after ${change}, the page has nothing that the token has read`, async () => {
    const { node, page, tokenFile, open } = await openNode();
    await node.put("payroll/anna", "secret salary");
    await node.lock("secret-lock").acquire();
    await page.goto(`${node.httpUrl}/#/locks`);
    await shown(page, "#locks", "secret-lock");
    await open("payroll/anna");
    await click(page, "Edit");
    if (change.includes("enters")) {
      await click(page, "Change token");
      await enterToken(page, TOKENS.scope);
    } else await writeFile(tokenFile, scopeLine(TOKENS.rw));
    await shown(page, "#problem", "the scope shop");
    expect((await page.content()).match(/secret[ -]\w+|Revoke lock/g)).toBeNull();
    expect(await page.locator("#draft").inputValue()).toBe("");
  });

testInBrowser("an edit keeps a state's size and version, and a bad state is refused", async () => {
  const { node, page, problems, edit, save } = await openNode();
  const large = `{"id":12345678901234567890,"note":"a, b","seats":[${Array(25_000).fill(0)}]}`;
  await node.put("subs/large", large);
  await edit("subs/large");
  expect((await stored(node, "subs/large")) === large).toBe(true);

  await node.put("subs/1", '{"euros":5}');
  await node.put("subs/1", '{"__hedgerow_version":2,"cents":500}');
  await edit("subs/1", '{ "cents": 600 }');
  expect(await stored(node, "subs/1")).toBe('{"__hedgerow_version":2,"cents":600}');
  await shown(page, "#value", "600");
  await page.getByRole("button", { name: "Revert to this" }).last().click();
  await page.locator("#proceed").click();
  await shown(page, "#notice", "Reverted subs/1.");
  expect(await stored(node, "subs/1")).toBe('{"__hedgerow_version":1,"euros":5}');

  await shown(page, "#value", "euros");
  await click(page, "Edit");
  await save("[]");
  await shown(page, "#confirm-error", "no JSON object");
  expect(problems).toEqual([]);
});

testInBrowser("an edit keeps each line's end, and the key's expiry", async () => {
  const { node, page, open, edit } = await openNode();
  await node.put("lines", "a\r\nb\nc\rd\ne");
  await edit("lines", "a\nnew\nb\nC\nd\ne");
  expect(await stored(node, "lines")).toBe("a\r\nnew\nb\nC\rd\ne");

  const put = await node.put("session", "1", { ttl: "1h" });
  // Only the node's clock may count, not the browser's.
  await page.clock.setSystemTime(Date.now() + 1_800_000);
  await open("session");
  await shown(page, "#value", "1");
  const ageMs = Date.now() - put.timestamp / 1e3;
  await edit("session", "2");
  const ttlMs = (await node.getEntry("session"))?.ttlMs ?? Number.NaN;
  // A node's estimate of the database's clock may run 10 % slow.
  expect(ttlMs).toBeLessThan(3_600_000 - 0.9 * ageMs);
  expect(ttlMs).toBeGreaterThanOrEqual(put.timestamp / 1e3 + 3_600_000 - Date.now() - 1);

  for (const value of ["old", "new"]) await node.put("pods/1", value, { ephemeral: true });
  await open("pods/1");
  await page.getByRole("button", { name: "Delete pods/1" }).waitFor();
  expect(await page.getByRole("button", { name: /Edit|Revert/ }).count()).toBe(0);
});
