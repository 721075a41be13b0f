import type { AxeResults } from "axe-core";
import type { Browser, Page } from "playwright-core";
import { WAIT_MS } from "./chromium.ts";

export interface Opened {
  readonly page: Page;
  /** Errors of scripts and in the console, and requests to other hosts. */
  readonly problems: string[];
}

/** Opens the dashboard at `url` in a window of this width. */
export async function openDashboard(
  browser: Browser,
  url: string,
  width: number,
  colorScheme: "light" | "dark" = "light",
): Promise<Opened> {
  const page = await browser.newPage({ viewport: { width, height: 800 }, colorScheme });
  page.setDefaultTimeout(WAIT_MS);
  const problems: string[] = [];
  page.on("pageerror", ({ message }) => problems.push(message));
  page.on("console", (message) => {
    if (message.type() === "error") problems.push(message.text());
  });
  page.on("request", (request) => {
    if (!request.url().startsWith(url) && !request.url().startsWith("data:"))
      problems.push(request.url());
  });
  await page.goto(url);
  return { page, problems };
}

/** The page's current violations of accessibility rules, found by axe. */
export async function violations(page: Page): Promise<string[]> {
  await page.evaluate(
    await Bun.file(Bun.resolveSync("axe-core/axe.min.js", import.meta.dir)).text(),
  );
  const { violations: found } = await page.evaluate<AxeResults>("axe.run()");
  return found.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`));
}

export async function enterToken(page: Page, token: string): Promise<void> {
  const input = page.getByLabel("A client token");
  await input.fill(token);
  await input.press("Enter");
}
