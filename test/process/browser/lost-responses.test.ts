// The dashboard's actions behind a proxy that loses their responses, in headless Chromium.
import { afterAll, beforeAll, expect } from "bun:test";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { createClient } from "../../../src/client/client.ts";
import { actor, type HedgerowOptions, silentLogger } from "../../../src/index.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { STALL_PROOF, start } from "../../kit/started.ts";
import { TcpProxy } from "../../kit/tcp-proxy.ts";
import { until } from "../../kit/wait.ts";
import { Subscription } from "../subscriptions.ts";
import { startTroubledCalls, TOKENS } from "../troubled-calls.ts";
import { launchChromium, testInBrowser } from "./chromium.ts";
import { enterToken, openDashboard, violations } from "./page-kit.ts";
import { pastNights } from "./shop.ts";

const DAY_MS = 86_400_000;
const UNKNOWN = "This action may have taken effect";

let browser: Browser;
beforeAll(async () => {
  const launched = await launchChromium();
  if (launched !== null) browser = launched; // otherwise all tests are skipped
});
afterAll(() => browser?.close());

const shown = (page: Page, selector: string, hasText: string | RegExp) =>
  page.locator(selector, { hasText }).first().waitFor();
const click = (page: Page, name: string | RegExp) =>
  page.getByRole("button", { name, exact: true }).first().click();

async function startNode(options: HedgerowOptions = {}) {
  const store = options.store ?? `sqlite:${join(await temporaryFolder(), "hedgerow.db")}`;
  const http = { listen: "127.0.0.1:0", tokens: `rw ${TOKENS.rw}` };
  const node = await start({
    ...STALL_PROOF,
    store,
    address: "127.0.0.1:0",
    http,
    logger: silentLogger,
    ...options,
  });
  await until("the node knows a leader", () => node.leader !== null);
  const url = node.httpUrl as string;
  return {
    node,
    store,
    url,
    client: createClient({ addresses: url, token: TOKENS.rw, timeoutMs: 60_000 }),
  };
}

/** What a proxy sends in place of the node's response. */
const LOSSES = {
  "a proxy's error page": () =>
    new Response("<html>Bad Gateway</html>", {
      status: 502,
      headers: { "content-type": "text/html" },
    }),
  "a gateway's gRPC error": () => new Response(null, { headers: { "grpc-status": "14" } }),
  "half a response": (body: Uint8Array<ArrayBuffer>) =>
    new Response(body.subarray(0, 7), { headers: { "content-type": "application/grpc-web+json" } }),
} as const;

/** Opens the node's page through an HTTP proxy. `lose` confirms an action, whose response the proxy then drops. */
async function openBehindProxy(url: string) {
  let next: { method: string; loss: keyof typeof LOSSES } | null = null;
  const proxy = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    idleTimeout: 0,
    async fetch(request) {
      const { pathname } = new URL(request.url);
      const { method, headers } = request;
      const body = method === "POST" ? await request.bytes() : null;
      const response = await fetch(url + pathname, { method, headers, body, proxy: false });
      if (next === null || !pathname.endsWith(`/${next.method}`)) return response;
      const { loss } = next;
      next = null;
      return LOSSES[loss](await response.bytes());
    },
  });
  atEnd(() => proxy.stop(true));
  const { page } = await openDashboard(browser, proxy.url.origin, 1200);
  atEnd(() => page.close());
  await enterToken(page, TOKENS.rw);
  const lose = async (method: string, loss: keyof typeof LOSSES = "a proxy's error page") => {
    next = { method, loss };
    await page.locator("#proceed").click();
    await shown(page, "#confirm-error", /./);
    expect(await page.locator("#confirm-error").textContent()).toStartWith(UNKNOWN);
  };
  /** Confirms again, and returns the notice or the error. */
  const repeat = async (): Promise<string | null> => {
    await page.locator("#proceed").click();
    await page.locator('#confirm[aria-busy="false"]').waitFor({ state: "attached" });
    const isOpen = await page.locator("#confirm").isVisible();
    return await page.locator(isOpen ? "#confirm-error" : "#notice").textContent();
  };
  const open = (hash: string) => page.goto(`${proxy.url.origin}/#/${hash}`);
  return { page, lose, repeat, open };
}

/** A node with the schedule `bill`, whose last run has failed. */
async function startBilling(job: () => Promise<void> | void) {
  const started = await startNode();
  const state = pastNights((new Date().getUTCHours() + 12) % 24, 0, "f.");
  await started.node.put("__schedule/state/bill", JSON.stringify(state), { noAppend: true });
  started.node.schedule("bill", state.cron, job, { timeZone: "UTC" });
  const untilIdle = () =>
    until(
      "no run is open",
      async () => (await started.client.scheduleRuns({ name: "bill" })).runs[0]?.outcome,
    );
  return { ...started, untilIdle };
}

testInBrowser("a job runs once if its request is repeated during or after the run", async () => {
  let runs = 0;
  const end = Promise.withResolvers<void>();
  atEnd(() => end.resolve());
  const { url, untilIdle } = await startBilling(async () => {
    runs++;
    await end.promise;
  });
  const { page, lose, repeat, open } = await openBehindProxy(url);
  await open("schedules?name=bill");
  await click(page, "Run now: bill");
  await lose("RunSchedule");
  expect(await violations(page)).toEqual([]);
  expect(await repeat()).toStartWith("bill has begun");
  end.resolve();

  for (const [name, method, total] of [
    ["Run now: bill", "RunSchedule", 2],
    [/^Repeat the run/, "RepeatRun", 3],
  ] as const) {
    await untilIdle();
    await click(page, name);
    await lose(method, "half a response");
    await untilIdle();
    expect(await repeat()).toStartWith("bill has begun");
    await untilIdle();
    expect(runs).toBe(total);
  }
  for (const verb of ["Pause", "Resume"]) {
    await click(page, `${verb}: bill`);
    await lose(`${verb}Schedule`, "a gateway's gRPC error");
    expect(await repeat()).toBe(`bill is ${verb.toLowerCase()}d.`);
  }
});

testInBrowser(
  "a job runs once if the browser itself repeats the request on a new connection",
  async () => {
    let runs = 0;
    const { url, untilIdle } = await startBilling(() => void runs++);
    await using proxy = await TcpProxy.before(new URL(url).host);
    const { page } = await openDashboard(
      browser,
      `http://${proxy.host}/#/schedules?name=bill`,
      1200,
    );
    atEnd(() => page.close());
    await enterToken(page, TOKENS.rw);
    await click(page, "Run now: bill");
    const reply = proxy.loseReplyTo("/RunSchedule");
    await page.locator("#proceed").click();
    await until("the job has run", () => runs === 1);
    await untilIdle();
    reply.cut();
    // Chromium repeats a request only if its connection had served another.
    await shown(page, "#notice, #confirm-error", new RegExp(`bill has begun|${UNKNOWN}`));
    await untilIdle();
    expect(runs).toBe(1);
  },
);

testInBrowser("a repeated save, revert or deletion leaves a later write alone", async () => {
  const { node, url } = await startNode();
  const { page, lose, repeat, open } = await openBehindProxy(url);
  const values = async (key: string) =>
    (await node.get(key, { limit: 10 })).map(({ value }) => value).toReversed();
  const save = async (text: string) => {
    await click(page, "Edit");
    await page.locator("#draft").fill(text);
    await click(page, "Review and save");
  };
  for (const [key, method, options] of [
    ["session", "Transact", { ttl: "1h" }],
    ["flag", "Put", {}],
  ] as const) {
    await node.put(key, "old", options);
    await open(`keys?key=${key}`);
    await shown(page, "#value", "old");
    await save("mine");
    await lose(method);
    await node.put(key, "later");
    expect(await repeat()).toBe(`Saved ${key}.`);
    expect(await values(key)).toEqual(["old", "mine", "later"]);
  }
  for (const [name, method, notice] of [
    [/^Revert to this/, "Put", "Saved flag."],
    ["Delete flag", "Delete", "Deleted flag."],
  ] as const) {
    await shown(page, "#value", (await values("flag")).at(-1) ?? "");
    await click(page, name);
    await lose(method);
    await node.put("flag", `after ${method}`);
    expect([await repeat(), (await values("flag")).at(-1)]).toEqual([notice, `after ${method}`]);
  }

  await shown(page, "#value", "after Delete");
  await save("again");
  await lose("Put");
  await click(page, "Cancel");
  await click(page, "Review and save");
  expect(await repeat()).toBe("flag has this value already.");
});

testInBrowser(
  "a repeated change of an alarm neither fires it twice nor cancels the next",
  async () => {
    const Billed = actor({
      ...Subscription,
      alarms: { charge: (sub) => void sub.fired.push("charge"), renew() {} },
    });
    const { node, url, client } = await startNode({ shards: 3, actors: [Billed] });
    const sub = node.actor(Billed, "1");
    await sub.start(30 * DAY_MS);
    const { page, lose, repeat, open } = await openBehindProxy(url);
    const alarms = async () =>
      (await client.getActor({ key: "subs/1" })).alarms.map(({ name }) => name);
    await open("keys?key=subs/1");
    await click(page, "Set time of the alarm charge");
    await click(page, "Now");
    await lose("ChangeAlarm");
    expect(await page.locator("#alarm-time").isDisabled()).toBe(true);
    await until("the alarm has fired", async () => (await sub.state()).fired.length > 0);
    expect(await repeat()).toStartWith("Set the alarm charge");
    expect([await alarms(), (await sub.state()).fired]).toEqual([["renew"], ["charge"]]);

    await click(page, "Cancel the alarm renew");
    await lose("ChangeAlarm");
    await sub.start(30 * DAY_MS);
    expect(await repeat()).toStartWith("Canceled the alarm renew");
    expect(await alarms()).toEqual(["charge", "renew"]);

    await click(page, "Erase subs/1");
    await page.getByLabel("To confirm, type the key").fill("subs/1");
    await lose("EraseActor");
    expect(await repeat()).toStartWith("Erased subs/1");
  },
);

testInBrowser("a repeated revocation or step-down spares the next holder and leader", async () => {
  const { node, store, url, client } = await startNode();
  const { page, lose, repeat, open } = await openBehindProxy(url);
  const refused = /^The earlier attempt may have taken effect, but this one has failed/;
  await open("locks");
  await node.lock("report").acquire();
  await click(page, "Revoke lock report");
  await lose("RevokeLock");
  expect(await repeat()).toStartWith("Revoked the lock report");

  const permit = { name: "exports", owner: "anna" };
  await client.acquireSemaphore({ ...permit, limit: 1 });
  await click(page, "Revoke permit of anna in exports");
  // After a revocation, the next permit would have to wait for a whole lease.
  await client.releaseSemaphore(permit);
  await client.acquireSemaphore({ ...permit, limit: 1 });
  await lose("RevokePermit");
  expect(await repeat()).toMatch(refused);
  expect((await client.claims({})).semaphores).toMatchObject([{ holders: [{ revoked: false }] }]);

  const { node: next } = await startNode({ store });
  await open("cluster");
  await shown(page, "#count", "2 known");
  await click(page, /^Step down/);
  await lose("StepDown");
  expect([await repeat(), next.isLeader]).toEqual([expect.stringMatching(refused), true]);
});

testInBrowser("a repeated discard of all calls keeps a call that was queued since", async () => {
  const { url, ids, database } = await startTroubledCalls();
  const { page, lose, repeat, open } = await openBehindProxy(url);
  await open("keys?key=subs/10");
  await click(page, `Discard the call ${ids.neighbor}`);
  await lose("DiscardQueuedCalls");
  expect(await repeat()).toContain("because of the earlier attempt");
  await open("keys?key=subs/1");
  await click(page, `Retry the call ${ids.rejected}`);
  await lose("RetryQueuedCalls");
  expect(await repeat()).toContain("because of the earlier attempt");

  await open("keys?key=sbus/7");
  await click(page, "Discard all calls of sbus/7");
  await lose("DiscardQueuedCalls");
  await database.owner(`SELECT hedgerow.mistyped('sbus/7', '"later"')`);
  await repeat();
  const left = (await database.rows()).filter(({ key }) => key === "sbus/7");
  expect(left).toMatchObject([{ message: '"later"' }]);
});
