// Pages of another origin call the built binary from headless Chromium.
import { afterAll, beforeAll, expect } from "bun:test";
import { join } from "node:path";
import type { Browser } from "playwright-core";
import { programsOf } from "../../repo/docs/examples.ts";
import { Cluster } from "../processes.ts";
import { bundle, launchChromium, openPage, servePages, testInBrowser } from "./chromium.ts";
import type { Protocol } from "./pages/connect-web.ts";

declare function run(...given: unknown[]): Promise<unknown>;

/** The page in docs/reference/protocol.md. */
function documented(): string {
  const html = programsOf("docs/reference/protocol.md").find(({ name }) => name === "page")?.source;
  if (html === undefined) throw new Error("docs/reference/protocol.md has no page");
  return html;
}

const files = new Map<string, string>();
const listed = servePages(files);
const foreign = servePages(files);
let browser: Browser;
let cluster: Cluster;
let urls: string[];
let addresses: string[];

beforeAll(async () => {
  const launched = await launchChromium();
  if (launched === null) return; // all tests are skipped
  browser = launched;
  for (const name of ["connect-web", "grpc-web", "client"]) {
    files.set(`/${name}.js`, await bundle(join(import.meta.dir, `pages/${name}.ts`)));
    files.set(`/${name}`, `<!doctype html><script type="module" src="/${name}.js"></script>`);
  }
  cluster = await Cluster.start({ nodes: 2, lease: "60s", flags: ["--cors-origin", listed] });
  await cluster.settled();
  urls = cluster.nodes.map(({ url }) => url);
  addresses = cluster.nodes.map(({ address }) => address).sort();
  files.set("/documented", documented().replaceAll("http://127.0.0.1:9090", urls[0] ?? ""));
});

afterAll(async () => {
  await browser?.close();
  await cluster?.[Symbol.asyncDispose]();
});

const PROTOCOLS = [
  "Connect, JSON",
  "Connect, binary",
  "gRPC-Web",
  "gRPC-Web, JSON",
] satisfies Protocol[];

for (const [i, protocol] of PROTOCOLS.entries()) {
  testInBrowser(`@connectrpc/connect-web works across origins: ${protocol}`, async () => {
    await using page = await openPage(browser, `${listed}/connect-web`);
    const seen = await page.evaluate(([url, spoken]) => run(url, spoken), [urls[i % 2], protocol]);
    expect(seen).toEqual({
      id: "one",
      value: "first",
      replies: addresses,
      seen: ["first", "second"],
      conflict: { code: "AlreadyExists", detail: "conflict" },
      taken: { code: "ResourceExhausted", detail: "taken" },
      heldAgain: true,
      badStream: { code: "InvalidArgument", detail: "invalid_argument" },
      deadline: { code: "DeadlineExceeded", detail: expect.any(String) },
    });
  });
}

testInBrowser("Google's grpc-web works across origins, in base64", async () => {
  await using page = await openPage(browser, `${listed}/grpc-web`);
  expect(await page.evaluate((url) => run(url), urls[0])).toEqual({
    value: "first",
    conflict: 6,
    replies: addresses,
    seen: ["first", "second"],
  });
});

testInBrowser("a link on a foreign page opens the metrics", async () => {
  files.set("/targets", `<!doctype html><a href="${urls[0]}/metrics">metrics</a>`);
  await using page = await openPage(browser, `${foreign}/targets`);
  await page.click("a");
  await page.waitForURL(`${urls[0]}/metrics`);
  expect(await page.textContent("body")).toContain("# TYPE");
});

testInBrowser(
  "hedgerow/client works with two nodes, although another address is dead",
  async () => {
    await using page = await openPage(browser, `${listed}/client`);
    const given = ["http://127.0.0.1:1", ...urls];
    expect(await page.evaluate((all) => run(all), given)).toEqual({
      same: true,
      replies: addresses,
      members: 2,
      conflict: ["conflict", true],
      heldAgain: true,
    });
  },
);

testInBrowser("the page in docs/reference/protocol.md works", async () => {
  await using page = await openPage(browser, `${listed}/documented`);
  await page.getByText("hello from a page").waitFor();
});

testInBrowser(
  "a page of an origin that is not listed reads nothing and writes nothing",
  async () => {
    await using page = await openPage(browser, `${foreign}/connect-web`);
    const results = await page.evaluate(async (target) => {
      const body = '{"key":"foreign","value":"v","id":"one"}';
      const attempt = (init: RequestInit) =>
        fetch(target, { method: "POST", body, ...init }).then(
          (response) => String(response.status),
          () => "failed",
        );
      return [
        await attempt({ headers: { "content-type": "application/json" } }),
        await attempt({}),
        await attempt({ mode: "no-cors" }),
      ];
    }, `${urls[0]}/hedgerow.v1.HedgerowService/Put`);
    // Pages cannot read the status of a request without CORS.
    expect(results).toEqual(["failed", "failed", "0"]);
    expect(await cluster.nodes[0]?.entries("foreign")).toEqual([]);
  },
);
