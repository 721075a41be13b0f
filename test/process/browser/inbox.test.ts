// The dashboard's queued calls, in headless Chromium.
import { expect } from "bun:test";
import type { Browser } from "playwright-core";
import { DECLINED, startTroubledCalls, TOKENS } from "../troubled-calls.ts";
import { launchChromium, testInBrowser } from "./chromium.ts";
import { enterToken, openDashboard, violations } from "./page-kit.ts";

testInBrowser(
  "the first page leads to the calls of an actor without a state, which only rw can retry or discard",
  async () => {
    await using browser = (await launchChromium()) as Browser;
    const { url, ids, database, untilPaid, repair } = await startTroubledCalls();
    const { page, problems } = await openDashboard(browser, url, 390);
    const shown = (selector: string, hasText: string | RegExp) =>
      page.locator(selector, { hasText }).waitFor();
    const expectUsable = async () => {
      expect(await page.evaluate<number>("document.documentElement.scrollWidth")).toBe(390);
      expect(await violations(page)).toEqual([]);
    };
    const act = async (name: string, notice: string) => {
      await page.getByRole("button", { name }).click();
      await page.locator("#proceed").click();
      await shown("#notice", notice);
    };
    await enterToken(page, TOKENS.ro);
    await shown("#actors-concerns", /2 stopped calls.*waited for 1 h.*1 rejected call.*sbus\/7/);
    await page.locator("#actors-concerns a").first().click();
    await shown("#inbox", /Waiting4Failed0Stopped2Rejected1.*Served by no cluster.*too_low/);
    await expectUsable();
    await page.locator("#inbox li a").first().click();
    await shown("#value", "This key has no state yet.");
    await shown("#actor-calls li", new RegExp(`^stopped.*10 attempts.*"pay".*${DECLINED}`));
    expect(await page.locator("#actor-calls button").count()).toBe(0);

    await page.locator("#change-token").click();
    await enterToken(page, TOKENS.rw);
    await shown("#actor-calls button", "Discard all");
    await expectUsable();
    await act(`Discard the call ${ids.stopped}`, "Discarded 1 call of subs/1.");
    repair();
    await act(`Retry the call ${ids.rejected}`, "Retrying the call of subs/1.");
    await untilPaid("1", 3, 1);
    await page.locator("#actor-calls h3").waitFor({ state: "detached" });

    await page.goto(`${url}/#/keys?key=sbus/7`);
    await act("Discard all calls of sbus/7", "Discarded 1 call of sbus/7.");
    expect((await database.rows()).map(({ key }) => key)).toEqual(["subs/10", "subs/10"]);
    expect(problems).toEqual([]);
  },
);
