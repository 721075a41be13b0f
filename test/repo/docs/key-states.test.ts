// The programs of the guide on durable actors.
import { expect, test } from "bun:test";
import { connect } from "../../../src/client/index.ts";
import { atEnd } from "../../kit/at-end.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { failureOf, until } from "../../kit/wait.ts";
import { programsOf } from "./examples.ts";
import { serveFlags } from "./serve-flags.ts";
import { type ProgramTest, type StartOptions, testProgram } from "./test-program.ts";

const PAGE = "docs/guide/actors.md";
const START_MS = 60_000;

/** Starts the page's node with a prefix, and the program beside it. */
async function startPod(page: ProgramTest, prefix: string, options: StartOptions = {}) {
  const flags = serveFlags(PAGE, "game node", {}).map((flag) => flag.replace("games/", prefix));
  const { url } = await serve(page.folder, flags);
  const service = await page.start({ url, ...options });
  const cluster = connect(url, { timeoutMs: START_MS });
  atEnd(() => cluster.close());
  const read = async (key: string) => JSON.parse((await cluster.getEntry(key))?.value ?? "null");
  /** Makes the key's alarm due, in place of a wait. */
  const makeDue = (key: string) => cluster.put(`__alarms/${key}`, JSON.stringify({ at: 0 }));
  return { url, service, cluster, read, makeDue };
}

test.each([
  ["python", 21],
  ["js", 22],
  ["go", 39],
])("the game in %s has at most %d code lines, and no token, fence or version", (language, max) => {
  const game = programsOf(PAGE).find(
    (block) => block.name === "game" && block.language === language,
  );
  const codeLines = game?.source.split("\n").filter((line) => !/^\s*($|"""|\/[/*]|\*)/.test(line));
  expect(codeLines?.length).toBeLessThanOrEqual(max);
  expect(game?.source).not.toMatch(/token|fence|version/i);
});

testProgram(
  PAGE,
  "game",
  "takes a move, rejects one, and ends a turn by its alarm",
  async (page) => {
    const { url, service, cluster, read, makeDue } = await startPod(page, "games/");
    expect(await failureOf(cluster.sendToOwner("games/7", "o"))).toMatchObject({
      code: "rejected",
      rejection: { code: "not_your_turn", text: "wait for x" },
    });
    expect(await read("games/7")).toBeNull();

    const before = Date.now();
    // On a busy machine the alarm may end a turn between two commands. The history below has the first state.
    expect(await page.run({ name: "move", url })).toMatch(/"turns":[1-8].*games\/7/s);
    expect((await read("__alarms/games/7")).at).toBeGreaterThanOrEqual(before + 20_000);
    await makeDue("games/7");
    await until("the turn ends", async () => (await read("games/7")).turns >= 2, START_MS);
    const [first, second] = (await cluster.get("games/7", { limit: -1 })).toReversed();
    expect([first?.value, second?.value].map((value) => JSON.parse(`${value}`))).toEqual([
      { player: "o", turns: 1 },
      { player: "x", turns: 2 },
    ]);

    await cluster.put("games/8", JSON.stringify({ player: "x", turns: 8 }));
    await cluster.sendToOwner("games/8", "x");
    expect([await read("games/8"), await read("__alarms/games/8")]).toEqual([null, null]);
    await page.stop(service);
  },
);

testProgram(
  PAGE,
  "game",
  "with the library, a game continues after its owner's stop",
  async (page) => {
    const node = await page.node({ shards: 251, state: "viewer" });
    // A longer turn, since a busy machine may need 20 s to replace the pod.
    const edit = (source: string) => source.replace("20_000", "3_600_000");
    for (const player of ["x", "o"]) {
      const pod = await page.startAsLibrary({ shards: 251 }, edit);
      await node.sendToOwner("games/7", player, { timeoutMs: START_MS });
      pod.child.kill("SIGTERM");
      await pod.ended();
    }
    expect((await node.getEntry("games/7"))?.value).toBe('{"player":"x","turns":2}');
  },
  "js",
);

testProgram(
  PAGE,
  "orders",
  "repeats a charge with its key, and refuses a late cancellation",
  async (page) => {
    const charges: string[] = [];
    let isDown = true;
    const payments = Bun.serve({
      port: 0,
      hostname: "127.0.0.1",
      async fetch(request) {
        const status = isDown ? 503 : 200;
        charges.push(`${request.headers.get("idempotency-key")} ${await request.text()}`);
        return new Response("", { status });
      },
    });
    atEnd(() => payments.stop(true));
    const { cluster, read, makeDue } = await startPod(page, "orders/", {
      port: Number(payments.port),
    });
    await cluster.sendToOwner("orders/1", "500");
    await cluster.sendToOwner("orders/1", "cancel");
    expect(await read("__alarms/orders/1")).toBeNull();

    await cluster.sendToOwner("orders/2", "700");
    await makeDue("orders/2");
    await until("the first charge", () => charges.length > 0, START_MS);
    expect(await failureOf(cluster.sendToOwner("orders/2", "cancel"))).toMatchObject({
      rejection: { code: "order_is_charging" },
    });
    isDown = false;
    await until(
      "the order is paid",
      async () => (await read("orders/2")).status === "paid",
      START_MS,
    );
    expect(charges.length).toBeGreaterThan(1);
    expect(new Set(charges)).toEqual(new Set(["orders/2 700"]));
  },
);

testProgram(PAGE, "rate limit", "admits the limit, and cleans up", async (page) => {
  // A longer window, since a busy machine may need a minute.
  const edit = (source: string) => source.replace(/\b60\b/g, "3600").replace("100", "5");
  const { cluster, read, makeDue } = await startPod(page, "limits/", { edit });
  const call = () =>
    cluster.sendToOwner("limits/acme", "").then(
      () => "admitted",
      (error) => error.rejection?.code,
    );
  const results = await Promise.all(Array.from({ length: 7 }, call));
  expect(results.toSorted()).toEqual([
    ...Array(5).fill("admitted"),
    "rate_limited",
    "rate_limited",
  ]);
  await makeDue("limits/acme");
  await until("the window is deleted", async () => (await read("limits/acme")) === null, START_MS);
  expect(await call()).toBe("admitted");
});

testProgram(
  PAGE,
  "move",
  "a rejected move has the exit code 3, and the rejection",
  async (page) => {
    const { url } = await serve(page.folder, serveFlags(PAGE, "game node", {}));
    await page.start({ name: "game", url });
    await using cluster = connect(url, { timeoutMs: START_MS });
    await cluster.sendToOwner("games/1", "x"); // waits for the service
    const sent = await page.start({ url, edit: () => "hedgerow send o --key games/7 --json" });
    expect(await sent.ended()).toBe(3);
    expect(sent.stderr).toBe("hedgerow send: not_your_turn: wait for x (rejected)\n");
    expect(JSON.parse(sent.stdout)).toEqual({
      rejection: { code: "not_your_turn", text: "wait for x" },
    });
  },
);
