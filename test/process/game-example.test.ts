// examples/tic-tac-toe in three pods, and two players in Chromium.
import { afterAll, beforeAll, expect } from "bun:test";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { type Process, PROGRAM } from "../kit/cli/process-kit.ts";
import { type ServedNode, serve, startDev, startProcess } from "../kit/cli/serve-kit.ts";
import { cli } from "../kit/cli/cli-kit.ts";
import { freePort } from "../kit/ports.ts";
import { installPythonClient } from "../kit/python.ts";
import { untilConclusive } from "../kit/real-time.ts";
import { until } from "../kit/wait.ts";
import { launchChromium, openPage, testInBrowser, WAIT_MS } from "./browser/chromium.ts";
import { violations } from "./browser/page-kit.ts";
import { callApi } from "./processes.ts";

const GAME = join(import.meta.dir, "../../examples/tic-tac-toe/game.py");
const TURN_MS = 20_000;
const NODE_FLAGS = ["--attach", "--shards", "251", "--state-prefix", "games/"];

let browser: Browser;
beforeAll(async () => {
  const launched = await launchChromium();
  if (launched !== null) browser = launched; // otherwise all tests are skipped
});
afterAll(() => browser?.close());

interface Service {
  readonly process: Process;
  readonly port: number;
}

/** Copies the example with turns of an hour, so no alarm moves for a stalled browser. Returns the program's path. */
async function copyWithLongTurns(folder: string): Promise<string> {
  const source = await Bun.file(GAME).text();
  await Bun.write(join(folder, "page.html"), Bun.file(join(GAME, "../page.html")));
  const copy = join(folder, "game.py");
  await Bun.write(copy, source.replace(/^TURN_SECONDS = \d+/m, "TURN_SECONDS = 3600"));
  return copy;
}

async function startService(folder: string, nodeUrl: string, program = GAME): Promise<Service> {
  const [port, python] = [freePort(), await installPythonClient()];
  const process = startProcess([program, nodeUrl, `${port}`], folder, {}, [python]);
  await until("the service listens", () => process.stdout.includes("open http"), WAIT_MS);
  return { process, port };
}

async function startPod(folder: string): Promise<{ node: ServedNode; service: Service }> {
  const node = await serve(folder, [...NODE_FLAGS, "--lease", "5s"]);
  return { node, service: await startService(folder, node.url) };
}

/** Passes each connection to the first service that runs, as a load balancer does. Returns its own port. */
async function startBalancer(services: readonly Service[]): Promise<number> {
  const server = createServer((client) => {
    const { port = 0 } = services.find(({ process }) => !process.child.killed) ?? {};
    const service = connect(port, "127.0.0.1");
    client.on("error", () => service.destroy()).pipe(service);
    service.on("error", () => client.destroy()).pipe(client);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  atEnd(() => void server.close());
  return (server.address() as AddressInfo).port;
}

async function openSide(port: number, player: string): Promise<Page> {
  const page = await openPage(browser, `http://127.0.0.1:${port}/?player=${player}`);
  atEnd(() => page.close());
  await shown([page], "#status", "turn");
  return page;
}

function shown(pages: readonly Page[], selector: string, hasText: string | RegExp) {
  return Promise.all(pages.map((page) => page.locator(selector, { hasText }).waitFor()));
}

const squareOf = (page: Page, square: number) => page.locator("#board button").nth(square);
const boardOf = (page: Page) => page.locator("#board button").allTextContents();

/** Clicks a square, and waits until all pages show a mark there. */
async function move(page: Page, square: number, pages: readonly Page[]): Promise<void> {
  await squareOf(page, square).click();
  await shown(pages, `#board button:nth-child(${square + 1})`, /[XO]/);
}

testInBrowser(
  "the game goes on in both browsers after the owner's pod is killed in the middle of a turn",
  () =>
    untilConclusive(3, "the kill missed the owner or the turn", async () => {
      const folder = await temporaryFolder();
      const pods = [await startPod(folder), await startPod(folder), await startPod(folder)];
      const server = ["--server", pods.map(({ node }) => node.url).join()];
      const findOwner = async () => {
        const { stdout } = await cli(["owner", "games/demo", ...server]);
        return pods.find(({ node }) => node.peer === stdout.trim());
      };
      const isSpread = async () => {
        const shards = JSON.stringify(await callApi(pods[0]?.node.url ?? "", "Shards", {}));
        return pods.every(({ node }) => shards.includes(`"${node.peer}"`));
      };
      await until("each pod owns keys", isSpread, WAIT_MS);
      const owner = await until("the game has an owner", findOwner, WAIT_MS);
      const others = pods.filter((pod) => pod !== owner).map(({ service }) => service);
      // X also loses its connection. O keeps it, at a third pod.
      const x = await openSide(await startBalancer([owner.service, ...others]), "X");
      const o = await openSide(await startBalancer(others.toReversed()), "O");
      const both = [x, o];

      const movedAt = Date.now();
      await move(x, 4, both);
      await shown(both, "#countdown", /^\d+ s$/);
      const isOwner = (await findOwner()) === owner;
      for (const { process } of [owner.node, owner.service]) process.child.kill("SIGKILL");
      if (!isOwner || Date.now() - movedAt >= TURN_MS) return false;

      await shown(both, "#last-move", "O ran out of time");
      expect(Date.now() - movedAt).toBeGreaterThanOrEqual(TURN_MS);
      const board = await boardOf(x);
      expect([board[4], board.toSorted().join("")]).toEqual(["X", "OX"]);
      expect(await boardOf(o)).toEqual(board);
      await move(x, board.indexOf(""), both);
      await shown(both, "#last-move", "X has moved");
      await move(o, board.lastIndexOf(""), both);
      await shown(both, "#last-move", "O has moved");
      return true;
    }),
  600_000,
);

testInBrowser(
  "the docstring's commands start a game that refuses wrong moves, is won, and begins again",
  async () => {
    const folder = await temporaryFolder();
    expect(await Bun.file(GAME).text()).toMatch(/hedgerow dev +#/);
    const [url] = await startDev(folder, PROGRAM, ["--lease", "60s"]);
    const service = await startService(folder, url, await copyWithLongTurns(folder));
    const [x, o] = [await openSide(service.port, "X"), await openSide(service.port, "O")];
    const both = [x, o];

    await squareOf(o, 0).click();
    await shown([o], "#problem", "It is X's turn.");
    await move(x, 0, both);
    await squareOf(o, 0).click();
    await shown([o], "#problem", "That square is taken.");
    await move(o, 3, both);
    await move(x, 1, both);
    await move(o, 4, both);
    await move(x, 2, both);
    await shown(both, "#status", "X wins");
    await squareOf(o, 5).click();
    await shown([o], "#problem", "The game is over.");
    expect(await boardOf(o)).toEqual(["X", "X", "X", "O", "O", "", "", "", ""]);
    expect(await violations(o)).toEqual([]);

    await o.getByRole("button", { name: "Play again" }).click();
    await shown([x], "#status", "Your turn");
    expect((await boardOf(x)).join("")).toBe("");
    service.process.child.kill("SIGTERM");
    await service.process.ended();
    expect(service.process.stderr).toBe("");
  },
);
