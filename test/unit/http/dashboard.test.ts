import { expect, test } from "bun:test";
import { dirname, join } from "node:path";
import { tokensOf } from "../../../src/http/access/tokens.ts";
import { atEnd } from "../../kit/at-end.ts";
import { fakeNode } from "../../kit/http/fake-node.ts";
import { appFor } from "../../kit/http/serve-node.ts";

const HOST = "127.0.0.1:9090";
const token = "0123456789abcdef0123456789abcdef";
const node = fakeNode();

const appWith = (controlUrl?: string) =>
  appFor(node, {
    rules: { boundHost: "127.0.0.1", hosts: [], origins: ["https://app.example"] },
    tokens: tokensOf([{ token, permission: "write" }]),
    controlUrl,
  });
const app = appWith();
const ask = async (path: string, headers: Record<string, string> = {}, method = "GET") =>
  app.fetch(new Request(`http://${HOST}${path}`, { method, headers }));

/** Headers of a browser that follows a link on another site. */
const LINK = {
  accept: "text/html,application/xhtml+xml,*/*;q=0.8",
  "sec-fetch-site": "cross-site",
  "sec-fetch-mode": "navigate",
  "sec-fetch-dest": "document",
};

test("a browser gets the page without a token, also through another site's link", async () => {
  const response = await ask("/", LINK);
  expect(response.status).toBe(200);
  const { headers } = response;
  expect(headers.get("content-type")).toBe("text/html; charset=utf-8");
  expect(headers.get("x-frame-options")).toBe("DENY");
  expect(headers.get("content-security-policy")).toContain("frame-ancestors 'none'");
  const page = await response.text();
  expect(page).not.toContain(node.address);
  const files = [...page.matchAll(/(?:src|href)="(dashboard\/[^"]+)"/g)].map(([, file]) => file);
  expect(files.length).toBe(2);
  for (const file of files) expect((await ask(`/${file}`)).status).toBe(200);
});

test("every imported script exists", async () => {
  const seen = new Set<string>();
  const follow = async (name: string): Promise<void> => {
    if (seen.has(name)) return;
    seen.add(name);
    const response = await ask(`/dashboard/${name}`);
    expect([name, response.status]).toEqual([name, 200]);
    expect(response.headers.get("content-type")).toBe("text/javascript; charset=utf-8");
    const imports = [...(await response.text()).matchAll(/from "([^"]+\.[jt]s)"/g)];
    for (const [, imported = ""] of imports) {
      expect(imported).toStartWith(".");
      await follow(join(dirname(name), imported));
    }
  };
  await follow("main.ts");
  expect(seen.size).toBeGreaterThan(5);
});

test("all other requests need a token, and other sites get nothing more", async () => {
  expect((await ask("/")).status).toBe(401);
  expect((await ask("/", LINK, "POST")).status).toBe(403);
  expect((await ask("/", { ...LINK, "sec-fetch-dest": "iframe" })).status).toBe(403);
  expect((await ask("/metrics", LINK)).status).toBe(401);
  expect((await ask("/dashboard/main.ts", { "sec-fetch-site": "cross-site" })).status).toBe(403);
  expect((await ask("/", { ...LINK, host: "evil.example" })).status).toBe(421);
  expect((await ask("/dashboard/nothing.ts")).status).toBe(404);
});

/** Headers of a request by a button of the page. */
const BUTTON = {
  host: HOST,
  origin: `http://${HOST}`,
  "sec-fetch-site": "same-origin",
  "x-hedgerow-control": "1",
};
const press = async (pressed: typeof app, headers: Record<string, string>, method = "POST") => {
  const body = method === "POST" ? "node=1&action=kill" : null;
  const request = new Request(`http://${HOST}/dashboard/control`, { method, headers, body });
  return (await pressed.fetch(request)).status;
};

/** An app of a node that `hedgerow dev` started, and the orders that reach `dev`. */
function startDev() {
  const orders: string[] = [];
  const dev = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: async (request) => {
      orders.push(await request.text());
      return Response.json({ nodes: [] });
    },
  });
  atEnd(() => dev.stop(true));
  return { underDev: appWith(`${dev.url}secret`), orders };
}

test("a button of the page reaches dev", async () => {
  const { underDev, orders } = startDev();
  expect(await press(underDev, BUTTON)).toBe(200);
  expect(orders).toEqual(["node=1&action=kill"]);
});

test("requests that do not come from the page's buttons do not reach dev", async () => {
  const { underDev, orders } = startDev();
  const { "x-hedgerow-control": _, ...simple } = BUTTON;
  const { origin: __, ...withoutOrigin } = BUTTON;
  for (const headers of [
    simple,
    withoutOrigin,
    { ...BUTTON, origin: "https://app.example" }, // --cors-origin does not open it
    { ...BUTTON, origin: "http://127.0.0.1:8000", "sec-fetch-site": "same-site" },
    { ...BUTTON, origin: "null", "sec-fetch-site": "cross-site" },
    { ...BUTTON, host: "evil.example:9090", origin: "http://evil.example:9090" },
  ])
    expect([421, 403], JSON.stringify(headers)).toContain(await press(underDev, headers));
  expect(await press(underDev, BUTTON, "GET")).toBe(404);
  expect(orders).toEqual([]);
});

test("a node that dev did not start has no buttons, and rejects their requests even with a token", async () => {
  expect(await press(app, BUTTON)).toBe(401);
  expect(await press(app, { ...BUTTON, authorization: `Bearer ${token}` })).toBe(404);
  expect(await (await ask("/", LINK)).text()).not.toContain("dashboard/dev.ts");
  const request = new Request(`http://${HOST}/`, { headers: LINK });
  expect(await (await startDev().underDev.fetch(request)).text()).toContain("dashboard/dev.ts");
});
