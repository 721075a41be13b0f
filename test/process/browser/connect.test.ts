import { expect } from "bun:test";
import { join } from "node:path";
import { CASES } from "../../kit/cluster-suite/cases.ts";
import { allOk } from "../../kit/cluster-suite/run-cases.ts";
import { SuiteCluster } from "../../kit/cluster-suite/suite-cluster.ts";
import { TRANSFER_CASES } from "../../kit/cluster-suite/transfer-cases.ts";
import { bundle, launchChromium, openPage, servePages, testInBrowser } from "./chromium.ts";

declare function run(urls: string[]): Promise<unknown>;

const files = new Map<string, string>();
const origin = servePages(files);

testInBrowser("in a page, a client of connect passes the suite of the interface", async () => {
  const script = await bundle(join(import.meta.dir, "pages/connect.ts"));
  expect(script).toContain("clients/node/lib/client.js");
  expect(script).not.toContain("connect-node");
  files.set("/connect.js", script);
  files.set("/", '<!doctype html><script type="module" src="/connect.js"></script>');
  const http = { listen: "127.0.0.1:0", corsOrigins: [origin] };
  await using cluster = await SuiteCluster.start({ http });
  await using browser = await launchChromium();
  if (browser === null) throw new Error("Chromium did not start");
  await using page = await openPage(browser, origin);
  expect(await page.evaluate((urls) => run(urls), cluster.urls)).toEqual(
    allOk({ ...CASES, ...TRANSFER_CASES }),
  );
});
