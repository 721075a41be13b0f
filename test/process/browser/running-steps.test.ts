// The dashboard's view of running steps, in headless Chromium.
import { afterAll, beforeAll, expect } from "bun:test";
import { hostname } from "node:os";
import type { Browser } from "playwright-core";
import { actor, attach, connect, method } from "../../../src/client/node.ts";
import { atEnd } from "../../kit/at-end.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { until } from "../../kit/wait.ts";
import { untilShardsShared } from "../shared-shards.ts";
import { launchChromium, testInBrowser } from "./chromium.ts";
import { openDashboard, violations } from "./page-kit.ts";

const LONG = { timeoutMs: 600_000 };
const FLAGS = ["--workers", "--shards", "31", "--state-prefix", "orders/"];
const WIDTH = 390;

let browser: Browser;
beforeAll(async () => {
  const launched = await launchChromium();
  if (launched !== null) browser = launched; // otherwise all tests are skipped
});
afterAll(() => browser?.close());

testInBrowser(
  "the page lists a hung method, a running alarm and a silent node, each until it has ended",
  async () => {
    const folder = await testFolder();
    const [own, home] = [await serve(folder, FLAGS), await serve(folder, FLAGS)];
    const released = Promise.withResolvers<void>();
    let begun = 0;
    const wait = () => {
      begun++;
      return released.promise;
    };
    const Order = actor({
      prefix: "orders/",
      initial: {},
      methods: { pay: method(wait), ship: method((_, step) => step.setAlarm(0, "label")) },
      alarms: { label: { ...LONG, run: wait } },
    });
    const worker = await attach(home.url, { ...LONG, actors: [Order] });
    atEnd(() => {
      released.resolve();
      return worker.close();
    });
    const client = connect(own.url, LONG);
    atEnd(() => client.close());
    await untilShardsShared(own.url, 2);
    await client.actor(Order, "2").ship();
    const caller = new AbortController();
    const paid = client.actor(Order, "<b>1</b>").with({ signal: caller.signal }).pay();
    await until("both handlers run", () => begun === 2);
    caller.abort();
    await expect(paid).rejects.toMatchObject({ code: "canceled" });

    const { page, problems } = await openDashboard(browser, own.url, WIDTH);
    const name = `${hostname()}/${process.pid}`;
    const concern = (hasText: string) => page.locator("#attention li", { hasText });
    const hung = concern(`restart the worker ${name}`);
    expect(await hung.textContent()).toStartWith('orders/<b>1</b>hangsThe method "pay" of');
    const expectUsable = async () => {
      expect(await page.evaluate<number>("document.documentElement.scrollWidth")).toBe(WIDTH);
      expect(await violations(page)).toEqual([]);
    };
    await expectUsable();

    await page.locator("#actors-tab").click();
    const cellsOf = async (hasText: string) => {
      const row = page.locator("#running-steps tr", { hasText });
      await row.waitFor();
      return (await row.locator("td").allTextContents()).join("|").replace(/\d+ s/, "AGE");
    };
    expect(await cellsOf("pay")).toBe(
      `orders/<b>1</b>|call pay|canceled, still running|AGE|${name}|0`,
    );
    expect(await cellsOf("label")).toBe(`orders/2|alarm label|running|AGE|${name}|0`);
    await expectUsable();
    await page.locator("#running-steps a", { hasText: "orders/2" }).click();
    await page.locator("#actor-steps li", { hasText: "running · alarm label" }).waitFor();
    await page.locator("#actor-alarms .state", { hasText: "running" }).waitFor();
    await expectUsable();

    released.resolve();
    await page.locator("#actor-steps:empty").waitFor({ state: "attached" });
    await page.locator("#cluster-tab").click();
    await hung.waitFor({ state: "detached" });

    home.process.child.kill("SIGSTOP");
    await concern("the cluster goes on without it").filter({ hasText: home.peer }).waitFor();
    await concern("no known worker").waitFor();
    home.process.child.kill("SIGCONT");
    await concern("silent").waitFor({ state: "detached" });
    expect(problems).toEqual([]);
  },
);
