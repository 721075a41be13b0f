// The programs of the guide on durable actors.
import { expect, test } from "bun:test";
import { cp, mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import { connect, textOf } from "../../../src/client/index.ts";
import { atEnd } from "../../kit/at-end.ts";
import { PROGRAM } from "../../kit/cli/process-kit.ts";
import { serve, startDev } from "../../kit/cli/serve-kit.ts";
import { failureOf, until } from "../../kit/wait.ts";
import { programsOf } from "./examples.ts";
import { ROOT } from "./manual.ts";
import { serveFlags } from "./serve-flags.ts";
import { blockWith } from "./shell.ts";
import {
  installedPython,
  type ProgramTest,
  type StartOptions,
  testProgram,
} from "./test-program.ts";

const PAGE = "docs/guide/actors.md";
const START_MS = 60_000;
const LANGUAGES = ["python", "js", "go"];

/** Puts the auction's modules beside the programs that import them. */
async function copyAuction({ folder }: ProgramTest): Promise<void> {
  for (const file of ["auction.py", "auction.mjs"])
    await cp(join(ROOT, "examples/actors", file), join(folder, file));
}

function clientOf(url: string, token?: string) {
  const cluster = connect(url, { token, timeoutMs: START_MS });
  atEnd(() => cluster.close());
  const call = async (key: string, method: string, ...args: unknown[]) =>
    JSON.parse(textOf(await cluster.sendToOwner(key, JSON.stringify({ method, args }))));
  const read = async (key: string) => JSON.parse((await cluster.getEntry(key))?.value ?? "null");
  /** Makes the key's alarm due, in place of a wait. */
  const makeDue = (key: string) => cluster.put(`__alarms/${key}`, JSON.stringify({ at: 0 }));
  return { cluster, call, read, makeDue };
}

/** Starts a shared node with this prefix, and the program as its worker. */
async function startWorker(page: ProgramTest, prefix: string, options: StartOptions = {}) {
  const { url } = await serve(page.folder, ["--workers", "--state-prefix", prefix]);
  await page.start({ url, ...options });
  return { url, ...clientOf(url) };
}

test("no line of the auction's programs encodes, decodes or dispatches", () => {
  const programs = programsOf(PAGE).filter(({ name }) => /^(auction|bidder)/.test(name ?? ""));
  expect(programs).toHaveLength(3 * LANGUAGES.length);
  for (const { source } of programs)
    expect(source).not.toMatch(/json[.\n"]|[ed][ne]code|marshal|textOf|bytes?\b|switch|match /i);
});

testProgram(
  PAGE,
  "auction",
  "on dev, it takes a bid, refuses one and closes, for bidders of all languages",
  async (page) => {
    await copyAuction(page);
    // The same programs work with the sidecars of a plain `dev`.
    const flags = page.language === "js" ? [] : ["--workers"];
    const [url, otherUrl] = await startDev(page.folder, PROGRAM, flags);
    const auctioneer = await page.start({ name: "auctioneer", url });
    const { call, read } = clientOf(otherUrl);
    const failure = (...given: Parameters<typeof call>) => failureOf(call(...given));
    await until("the auctioneer serves", async () => {
      const error = (await failure("auctions/0", "bid", "ann", 1)) as { code: string };
      return error.code === "rejected";
    });
    const wrongCalls = [["bid", "ann", "lots"], ["bid", "ann"], ["close"]] as const;
    expect(
      await Promise.all(wrongCalls.map(([name, ...args]) => failure("auctions/0", name, ...args))),
    ).toMatchObject(
      ["invalid_call", "invalid_call", "unknown_method"].map((code) => ({
        rejection: { code: `hedgerow.${code}` },
      })),
    );
    expect(await read("auctions/0")).toBeNull();

    const outputs = await Promise.all(
      LANGUAGES.map((language) => page.run({ name: "bidder", language, url, args: [language] })),
    );
    const lines = "price 10\nrefused: too_low\nopen 10 ann\nclosed 10 ann\n";
    expect(outputs).toEqual(LANGUAGES.map(() => lines));
    await page.stop(auctioneer);
  },
);

testProgram(
  PAGE,
  "auctioneer",
  "with the library, an auction continues after its owner's stop",
  async (page) => {
    await copyAuction(page);
    const node = await page.node({ shards: 251, state: "viewer" });
    for (const [method, ...args] of [
      ["open", 3_600],
      ["bid", "ann", 10],
    ]) {
      const pod = await page.startAsLibrary({}, (source) =>
        source.replace(", closeOnSignal: true", ""),
      );
      await node.sendToOwner("auctions/7", JSON.stringify({ method, args }), {
        timeoutMs: START_MS,
      });
      pod.child.kill("SIGTERM");
      await pod.ended();
    }
    const state = JSON.parse(`${(await node.getEntry("auctions/7"))?.value}`);
    expect(state).toMatchObject({ status: "open", price: 10, bidder: "ann" });
  },
  "js",
);

testProgram(PAGE, "caller", "bids, and a mistyped id stores no auction", async (page) => {
  await copyAuction(page);
  const language = page.language === "js" ? "python" : "js";
  const { url, call, read } = await startWorker(page, "auctions/", {
    name: "auctioneer",
    language,
  });
  await call("auctions/lamp", "open", 3_600);
  expect(await page.run({ url, args: ["lamp"] })).toBe("price 10\n");
  expect(await page.run({ url, args: ["lmap"] })).toBe("refused: closed\n");
  expect(await read("auctions/lmap")).toBeNull();
});

testProgram(PAGE, "call", "opens an auction, and a second time exits with 3", async (page) => {
  await copyAuction(page);
  const { url, call } = await startWorker(page, "auctions/", {
    name: "auctioneer",
    language: "js",
  });
  await call("auctions/1", "open", 60); // waits for the service
  const edit = (source: string) => source.replace("[60]", "[3600]");
  expect(await page.run({ url, edit })).toMatch(/"status":"open","price":0,.*auctions\/7/s);
  const again = await page.start({ url, edit: (source) => `${source.split("\n")[0]} --json` });
  expect(await again.ended()).toBe(3);
  expect(again.stderr).toBe("hedgerow send: already_open (rejected)\n");
  expect(JSON.parse(again.stdout)).toEqual({ rejection: { code: "already_open", text: "" } });
});

/** A payment service that records each request as its path, idempotency key and body. */
function startPayments() {
  const payments = { status: 503, requests: [] as string[] };
  const server = Bun.serve({
    port: 0,
    hostname: "127.0.0.1",
    async fetch(request) {
      const response = new Response("receipt-7", { status: payments.status });
      const [path, key] = [new URL(request.url).pathname, request.headers.get("idempotency-key")];
      payments.requests.push(`${path} ${key} ${await request.text()}`);
      return response;
    },
  });
  atEnd(() => server.stop(true));
  return { payments, port: Number(server.port) };
}

testProgram(PAGE, "charges", "the offline tests of the orders pass", async ({ folder }) => {
  for (const file of ["orders.py", "test_charges.py"])
    await cp(join(ROOT, "examples/actors", file), join(folder, file));
  const pytest = Bun.$`${await installedPython()} -m pytest -q test_charges.py 2>&1`;
  expect(await pytest.cwd(folder).nothrow().text()).toMatch(/^3 passed/m);
});

testProgram(
  PAGE,
  "orders",
  "retries a charge with its key, refunds after a cancellation, and stores a decline",
  async (page) => {
    const { payments, port } = startPayments();
    const { call, read } = await startWorker(page, "orders/", { port });
    const untilStatus = (key: string, status: string) =>
      until(`${key} is ${status}`, async () => (await read(key)).status === status, START_MS);
    const untilRequest = (pattern: string) =>
      until(pattern, () => payments.requests.some((each) => each.match(pattern)), START_MS);

    await call("orders/1", "place", 700);
    await untilRequest("^/charges");
    payments.status = 200;
    await untilStatus("orders/1", "paid");
    const { charge_id, receipt } = await read("orders/1");
    expect([payments.requests.length > 1, receipt]).toEqual([true, "receipt-7"]);
    expect(new Set(payments.requests)).toEqual(new Set([`/charges ${charge_id} 700`]));
    expect(await failureOf(call("orders/1", "cancel"))).toMatchObject({
      rejection: { code: "order_is_paid" },
    });

    payments.status = 402;
    await call("orders/2", "place", 900);
    await untilStatus("orders/2", "declined");

    payments.status = 503;
    await call("orders/3", "place", 500);
    await untilRequest(" 500$");
    await call("orders/3", "cancel");
    await untilStatus("orders/3", "canceled");
    await untilRequest(`^/refunds .* ${(await read("orders/3")).charge_id}$`);
  },
);

testProgram(PAGE, "erasure", "an account's alarm has the account erased", async (page) => {
  const prefixes = ["--state-prefix", "accounts/", "--state-prefix", "erasures/"];
  const { url } = await serve(page.folder, ["--workers", ...prefixes]);
  await page.start({ url, edit: (source) => source.replace("days=30", "days=0") });
  const { cluster, call, read } = clientOf(url);
  await call("accounts/ann", "open", "ann@example.com");
  await call("accounts/ann", "close");
  const isGone = async () =>
    (await read("accounts/ann")) === null && (await read("erasures/accounts/ann")) === null;
  await until("both actors are gone", isGone, START_MS);
  expect(JSON.stringify(await cluster.get("accounts/ann", { limit: -1 }))).not.toContain("ann@");
});

testProgram(PAGE, "rate limit", "admits the limit, and cleans up", async (page) => {
  // A longer window, since a busy machine may need a minute.
  const edit = (source: string) => source.replace(/\b60\b/g, "3600").replace("100", "5");
  const { call, read, makeDue } = await startWorker(page, "limits/", { edit });
  const admit = () =>
    call("limits/acme", "admit").then(
      () => "admitted",
      (error) => error.rejection?.code,
    );
  const results = await Promise.all(Array.from({ length: 7 }, admit));
  expect(results.toSorted()).toEqual([
    ...Array(5).fill("admitted"),
    "rate_limited",
    "rate_limited",
  ]);
  await makeDue("limits/acme");
  await until("the window is deleted", async () => (await read("limits/acme")) === null, START_MS);
  expect(await admit()).toBe("admitted");
});

testProgram(
  PAGE,
  "shows",
  "takes any state of version 1 and both signatures, and version 3 is the way back",
  async (page) => {
    await mkdir(join(page.folder, "node_modules"), { recursive: true });
    await symlink(join(ROOT, "node_modules/zod"), join(page.folder, "node_modules/zod"));
    const { url } = await serve(page.folder, ["--workers", "--state-prefix", "shows/"]);
    const { cluster, call, read } = clientOf(url);
    const states = { sold: { revenue: 500 }, empty: {}, idle: { revenue: 7 } };
    for (const [id, state] of Object.entries(states))
      await cluster.put(`shows/${id}`, JSON.stringify(state));

    const second = await page.start({ url });
    expect(await call("shows/sold", "sell", 20, 2)).toBe(540);
    expect(await call("shows/empty", "sell", 20)).toBe(20);
    expect(await read("shows/sold")).toEqual({ __hedgerow_version: 2, takings: 540 });
    second.child.kill("SIGTERM");
    await second.ended();

    await page.start({ name: "shows undone", url });
    expect(await call("shows/sold", "sell", 1)).toBe(541);
    expect(await call("shows/idle", "sell", 1)).toBe(8);
    expect(await read("shows/sold")).toEqual({ __hedgerow_version: 3, revenue: 541 });
    expect(await failureOf(call("shows/sold", "sell", 20, 2))).toMatchObject({
      rejection: { code: "hedgerow.invalid_call" },
    });
  },
);

testProgram(
  PAGE,
  "shared nodes",
  "two services run their actors with the page's tokens, and the shop may only call auctions",
  async (page) => {
    await copyAuction(page);
    const tokens = { AUCTIONEER_TOKEN: crypto.randomUUID(), SHOP_TOKEN: crypto.randomUUID() };
    await Bun.write(join(page.folder, "tokens"), blockWith(PAGE, "scope shop", tokens));
    const flags = [...serveFlags(PAGE, "shared nodes", {}), "--client-token-file", "tokens"];
    const { url } = await serve(page.folder, flags);
    await page.start({
      name: "auctioneer",
      language: "js",
      url,
      edit: (source) => source.replace("actors:", `token: "${tokens.AUCTIONEER_TOKEN}", $&`),
    });
    await page.start({
      name: "orders",
      url,
      port: startPayments().port,
      edit: (source) => source.replace("actors=", `token="${tokens.SHOP_TOKEN}", $&`),
    });
    const { call, read } = clientOf(url, tokens.SHOP_TOKEN);
    for (let n = 0; n < 10; n++) {
      expect(await call(`auctions/${n}`, "open", 60)).toBeNull();
      expect(await call(`orders/${n}`, "place", 500)).toBeNull();
    }
    expect(await read("orders/0")).toMatchObject({ status: "charging" });
    expect(await failureOf(read("auctions/0"))).toMatchObject({ code: "forbidden" });
  },
);
