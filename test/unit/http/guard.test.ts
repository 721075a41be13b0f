import { describe, expect, test } from "bun:test";
import { guard, type GuardRules } from "../../../src/http/access/guard.ts";
import { tokensOf } from "../../../src/http/access/tokens.ts";
import { appKit } from "./app-kit.ts";

const LOOPBACK: GuardRules = { boundHost: "127.0.0.1", hosts: [], origins: [] };
const PUBLIC: GuardRules = {
  boundHost: "0.0.0.0",
  hosts: ["pod-1"],
  origins: ["https://ui.example.com"],
};

const statusOf = (rules: GuardRules, host: string, origin?: string, site?: string) => {
  const headers = new Headers({ host });
  if (origin !== undefined) headers.set("origin", origin);
  if (site !== undefined) headers.set("sec-fetch-site", site);
  return (
    guard(rules, { method: "POST", url: "http://localhost/put", headers }, true)?.status ?? 200
  );
};

describe("Host", () => {
  test.each([
    "127.0.0.1:9090",
    "127.0.0.1",
    "127.9.9.9:1",
    "localhost:9090",
    "LOCALHOST.:9090",
    "node.localhost:9090",
    "[::1]:9090",
  ])("%s is accepted as loopback", (host) => {
    expect(statusOf(LOOPBACK, host)).toBe(200);
  });

  test.each([
    "evil.example.com:9090",
    "localhost.evil.example.com",
    "127.0.0.1.evil.example.com",
    "10.0.0.1:9090",
    "0x7f.1:9090",
    "evil/livez?.localhost",
    "evil.example.com#.localhost",
    "",
    "pod-1:9090",
  ])("%p is rejected", (host) => {
    expect(statusOf(LOOPBACK, host)).toBe(421);
  });

  test("the bound address is accepted, other addresses are not", () => {
    const rules = { ...LOOPBACK, boundHost: "10.0.0.7" };
    expect(statusOf(rules, "10.0.0.7:9090")).toBe(200);
    expect(statusOf(rules, "10.0.0.8:9090")).toBe(421);
  });

  test("a listener on all interfaces accepts IP addresses and listed names, but no other name", () => {
    for (const host of ["10.0.0.1:9090", "[fd00::1]:9090", "pod-1:9090", "ui.example.com"]) {
      expect(statusOf(PUBLIC, host)).toBe(200);
    }
    expect(statusOf(PUBLIC, "evil.example.com:9090")).toBe(421);
  });
});

describe("Origin", () => {
  test("the listener's own pages pass", () => {
    expect(statusOf(LOOPBACK, "localhost:9090", "http://localhost:9090", "same-origin")).toBe(200);
    expect(statusOf(LOOPBACK, "localhost:9090", undefined, "same-origin")).toBe(200);
    expect(statusOf(LOOPBACK, "localhost:9090", undefined, "none")).toBe(200);
  });

  test.each([
    ["https://evil.example.com", "cross-site"],
    ["http://localhost:8000", "same-site"],
    ["http://127.0.0.1:9090", "cross-site"],
    ["null", "cross-site"],
    [undefined, "cross-site"],
    [undefined, "same-site"],
  ])("%p with Sec-Fetch-Site %p is rejected", (origin, site) => {
    expect(statusOf(LOOPBACK, "localhost:9090", origin, site)).toBe(403);
  });

  test("listed origins pass, similar ones do not", () => {
    expect(statusOf(PUBLIC, "10.0.0.1:9090", "https://ui.example.com", "cross-site")).toBe(200);
    expect(statusOf(PUBLIC, "10.0.0.1:9090", "http://ui.example.com", "cross-site")).toBe(403);
    expect(statusOf(PUBLIC, "10.0.0.1:9090", "https://ui.example.com:444")).toBe(403);
  });
});

describe("browsers' GET and HEAD", () => {
  const browser =
    "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 Chrome/140.0.0.0 Safari/537.36";
  const acting = ["/put", "/send", "/broadcast", "/streamsend", "/streambroadcast", "/sos"];

  test("links and images have no effect, even if the browser sends only its name", async () => {
    let sent = 0;
    const sendToLeader = async () => new Uint8Array(++sent);
    const { ask } = appKit({ sendToLeader }, { boundHost: "0.0.0.0" });
    const host = "10.0.0.5:9090";
    for (const path of acting) {
      for (const method of ["GET", "HEAD"]) {
        const headers = { host, "user-agent": browser };
        expect([path, (await ask(path, { method, headers })).status]).toEqual([path, 403]);
      }
    }
    expect(sent).toBe(0);
    const refused = await ask("/send", { headers: { host, "user-agent": browser } });
    expect(await refused.text()).toContain("use POST");
    for (const headers of [{ host }, { host, "user-agent": "curl/8.14.1" }])
      expect((await ask("/send", { headers })).status).toBe(200);
    const body = { method: "POST", headers: { host, "user-agent": browser } };
    expect((await ask("/send", body)).status).toBe(200);
    expect(sent).toBe(3);
  });

  test("links from other sites open read-only pages; frames, images and scripts do not load them", async () => {
    const { ask } = appKit();
    const from = (destination: string) => ({
      "user-agent": browser,
      "sec-fetch-site": "cross-site",
      "sec-fetch-dest": destination,
    });
    for (const path of ["/metrics", "/livez", "/readyz"]) {
      expect((await ask(path, { headers: from("document") })).status).toBe(200);
      for (const destination of ["iframe", "image", "script", "empty"])
        expect((await ask(path, { headers: from(destination) })).status).toBe(403);
      const post = { method: "POST", headers: from("document") };
      expect((await ask(path, post)).status).toBe(403);
    }
  });
});

describe("the app", () => {
  const origin = "https://ui.example.com";
  const listed = { origins: [origin] };
  const tokens = tokensOf([{ token: "0123456789abcdef", permission: "read" }]);

  test("rejects a foreign Host on every route, and does nothing", async () => {
    let puts = 0;
    const { ask } = appKit({
      put: async () => ({ id: String(++puts), version: "1", timestamp: 1 }),
    });
    for (const path of ["/put", "/livez", "/hedgerow.v1.HedgerowService/Status", "/none"]) {
      const headers = { host: "evil.example.com" };
      const response = await ask(path, { method: "POST", body: "k v", headers });
      expect(response.status).toBe(421);
      expect(await response.text()).toContain("Host evil.example.com is not ");
    }
    expect(puts).toBe(0);
  });

  test("rejects an invalid Host without logging an internal error", async () => {
    const { ask, logged } = appKit();
    const response = await ask("/put", { method: "POST", headers: { host: "a/b?.localhost" } });
    expect(response.status).toBe(421);
    expect(logged.filter((line) => line.includes("failed"))).toEqual([]);
  });

  test("rejects a foreign Origin and its preflight, and does nothing", async () => {
    let puts = 0;
    const { ask } = appKit(
      { put: async () => ({ id: String(++puts), version: "1", timestamp: 1 }) },
      listed,
    );
    const headers = { origin: "https://evil.example.com" };
    const response = await ask("/put", { method: "POST", body: "k v", headers });
    expect(response.status).toBe(403);
    expect(await response.text()).toContain("--cors-origin");
    expect(response.headers.has("access-control-allow-origin")).toBe(false);
    expect(puts).toBe(0);
    const preflight = { ...headers, "access-control-request-method": "POST" };
    expect((await ask("/put", { method: "OPTIONS", headers: preflight })).status).toBe(403);
  });

  test("answers the preflight of a listed origin without a token, with the headers of all protocols", async () => {
    const response = await appKit({}, { ...listed, tokens }).ask(
      "/hedgerow.v1.HedgerowService/Put",
      {
        method: "OPTIONS",
        headers: { origin, "access-control-request-method": "POST" },
      },
    );
    expect(response.status).toBe(204);
    expect(response.headers.get("access-control-allow-origin")).toBe(origin);
    expect(response.headers.get("access-control-allow-methods")).toContain("POST");
    const allowed = response.headers.get("access-control-allow-headers")?.toLowerCase();
    for (const name of [
      ...["content-type", "connect-protocol-version", "connect-timeout-ms"],
      ...["grpc-timeout", "x-grpc-web", "x-user-agent", "authorization", "hedgerow-attachment"],
    ])
      expect(allowed).toContain(name);
    expect(Number(response.headers.get("access-control-max-age"))).toBeGreaterThanOrEqual(600);
    expect(response.headers.get("vary")).toBe("Origin");
  });

  test.each([
    ["a reply", 200, "/get", {}],
    ["that a route does not exist", 404, "/none", {}],
    ["that a token is missing", 401, "/get", { tokens }],
    ["that there are too many calls", 503, "/get", { limits: { maxCalls: 0, maxStreams: 1 } }],
  ] as const)("lets a listed origin's page read %s", async (_, status, path, options) => {
    const { ask } = appKit({}, { ...listed, ...options });
    const response = await ask(path, { method: "POST", body: "k", headers: { origin } });
    expect(response.status).toBe(status);
    expect(response.headers.get("access-control-allow-origin")).toBe(origin);
    const exposed = response.headers.get("access-control-expose-headers")?.toLowerCase();
    for (const name of ["grpc-status", "grpc-message", "grpc-status-details-bin"])
      expect(exposed?.split(", ")).toContain(name);
    expect(response.headers.get("vary")).toContain("Origin");
  });
});
