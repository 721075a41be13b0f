// A headless Chromium, and pages of another origin than the node's.
import { test } from "bun:test";
import { type Browser, chromium, type Page } from "playwright-core";

const NAMES = ["chromium", "chromium-browser", "google-chrome-stable", "google-chrome"];
const executable = NAMES.map((name) => Bun.which(name)).find((path) => path !== null) ?? null;
const TIMEOUT_MS = 300_000;
/** Limit of each wait for a page. */
export const WAIT_MS = 60_000;

if (executable === null) {
  console.warn(
    `test/process/browser is skipped: no ${NAMES.join(", ")} on this machine; install chromium`,
  );
}

/** A test that is listed as skipped if there is no Chromium. */
export function testInBrowser(name: string, run: () => Promise<void>, timeoutMs = TIMEOUT_MS) {
  test.skipIf(executable === null)(name, run, timeoutMs);
}

/** Returns null if there is no Chromium. */
export async function launchChromium(): Promise<Browser | null> {
  if (executable === null) return null;
  return await chromium.launch({
    executablePath: executable,
    // Root cannot use the sandbox, and containers have a small /dev/shm.
    args: ["--no-sandbox", "--disable-dev-shm-usage"],
  });
}

/** Serves files by their paths, and returns their origin. Scripts end in `.js`, all other files are HTML. */
export function servePages(files: ReadonlyMap<string, string>): string {
  const server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch({ url }) {
      const { pathname } = new URL(url);
      const file = files.get(pathname);
      const type = pathname.endsWith(".js") ? "text/javascript" : "text/html";
      if (file === undefined) return new Response(null, { status: 404 });
      return new Response(file, { headers: { "content-type": type } });
    },
  });
  server.unref(); // the process may end while it serves
  return server.url.origin;
}

/** Opens a page, and prints the errors of its scripts. */
export async function openPage(browser: Browser, url: string): Promise<Page> {
  const page = await browser.newPage();
  page.setDefaultTimeout(WAIT_MS);
  page.on("pageerror", (error) => console.error(`page: ${error.message}`));
  await page.goto(url);
  return page;
}

/** Makes one script for browsers from a file and its imports. */
export async function bundle(path: string): Promise<string> {
  const { outputs } = await Bun.build({ entrypoints: [path], target: "browser", format: "esm" });
  const [script] = outputs;
  if (script === undefined) throw new Error(`${path} makes no script`);
  return await script.text();
}
