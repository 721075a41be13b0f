// Each client's spill store, through one address with three nodes behind it. The long form has 1 GB.
import { expect, test } from "bun:test";
import { connect } from "../../src/client/index.ts";
import { atEnd } from "../kit/at-end.ts";
import { LONG } from "../kit/long.ts";
import { MemoryLimit } from "../kit/memory-limit.ts";
import { TcpProxy } from "../kit/tcp-proxy.ts";
import { until } from "../kit/wait.ts";
import type { Node } from "../process/processes.ts";
import { BulkDriver } from "./bulk-trial/bulk-driver.ts";
import { BULK_DRIVERS } from "./bulk-trial/drivers.ts";
import { digestOf, FILLING, ITEMS_PER_MB, items } from "./bulk-trial/items.ts";
import { MemoryPeak } from "./bulk-trial/memory-peak.ts";
import { startBalancer, startCluster, startSpillNodes, TIMEOUT_MS } from "./bulk-trial/scene.ts";
import { type Language, LANGUAGES } from "./watch-trial/programs.ts";

const [STORE_MB, NODE_MEMORY_MB, NODE_DISK_MB] = LONG ? [1_000, 128, 256] : [18, 4, 4];
const MAX_CLIENT_GROWTH_MB = 100;
const POD_MIB = 512;
const COUNT = STORE_MB * ITEMS_PER_MB;

/** Node.js lets its garbage grow with the memory that it may use: beyond the bound, on a large machine without a limit. */
async function startInPod(language: Language, url: string): Promise<BulkDriver> {
  const limit = new MemoryLimit(POD_MIB);
  atEnd(() => limit[Symbol.dispose]());
  const command = [...limit.prefix, ...(await BULK_DRIVERS[language]())];
  return await BulkDriver.start(language, url, command);
}

/** Writes a store through the address, and reads it. `between` is called after the writing. */
async function checkStore(
  language: Language,
  url: string,
  nodes: readonly Node[],
  between?: () => void,
): Promise<void> {
  const driver = await (LONG ? startInPod(language, url) : BulkDriver.start(language, url));
  await driver.call("Open", { store: "trial" });
  const client = new MemoryPeak(driver);
  const nodePeaks = nodes.map((node) => new MemoryPeak(node));
  await driver.call("Write", { count: COUNT });
  const { tiers = [] } = await driver.call("Stats");
  between?.();
  const read = await driver.call("Read");
  const growths = nodePeaks.map(({ growthMb }) => growthMb).join(", ");
  console.log(
    `${language} grew by ${client.growthMb} MB, and the nodes by ${growths} MB; records by tier: ${tiers.join(", ")}`,
  );
  expect(read).toEqual(digestOf(items(COUNT)));
  expect(tiers.map((records) => records > COUNT / 20)).toEqual([true, true, true, true]);
  expect(client.growthMb).toBeLessThanOrEqual(MAX_CLIENT_GROWTH_MB);
  await driver.call("Close");
}

/** The long form gives each client new nodes, whose growth it prints. */
const GROUPS = LONG ? LANGUAGES.map((language) => [language]) : [[...LANGUAGES]];

test.each(GROUPS.map((languages) => [languages.join(", "), languages] as const))(
  `%s: ${STORE_MB} MB pass through all tiers and nodes, and return identical, in bounded memory`,
  async (_, languages) => {
    const nodes = await startSpillNodes(NODE_MEMORY_MB, NODE_DISK_MB);
    for (const language of languages) {
      const balancer = await startBalancer(nodes);
      await checkStore(language, balancer.url, nodes);
      for (const method of ["SpillAppend", "SpillFetch"])
        expect(new Set(balancer.targetsOf(method)).size, method).toBe(3);
    }
  },
  TIMEOUT_MS,
);

// Like a Service, this proxy lets a client use HTTP/2.
if (LONG) {
  test.each([...LANGUAGES])(
    "%s does the same if each connection reaches another node, and breaks after 100 MB",
    async (language) => {
      const nodes = await startSpillNodes(NODE_MEMORY_MB, NODE_DISK_MB);
      const targets: string[] = [];
      await using proxy = await TcpProxy.before(() => {
        const { http } = (nodes[targets.length % nodes.length] as Node).place;
        targets.push(http);
        return http;
      });
      for (let i = 100 * ITEMS_PER_MB; i < COUNT; i += 100 * ITEMS_PER_MB)
        void proxy.nextRequest(`${i} ${FILLING.slice(0, 8)}`).then(() => proxy.breakAll());
      let brokenAt = 0;
      const breaker = setInterval(() => {
        if (proxy.responseBytes < brokenAt + 100e6) return;
        brokenAt = proxy.responseBytes;
        proxy.breakAll();
      }, 20);
      atEnd(() => clearInterval(breaker));
      let whileWriting = 0;
      await checkStore(language, `http://${proxy.host}`, nodes, () => {
        whileWriting = targets.length;
      });
      for (const used of [targets.slice(0, whileWriting), targets.slice(whileWriting)])
        expect(new Set(used).size).toBe(3);
    },
    TIMEOUT_MS,
  );
}

/** Breaks the connection of the next append: before the request, or after the node's response. */
async function breakNextAppend(proxy: TcpProxy, losesResponse: boolean): Promise<void> {
  if (!losesResponse) return await proxy.loseRequest("/SpillAppend");
  await proxy.loseReplyTo("/SpillAppend").passed;
  await until("the node has responded", () => proxy.heldBack > 0);
  proxy.breakAll();
}

test(
  "appends whose requests or responses are lost store each record once",
  async () => {
    const megabytes = LONG ? 60 : 8;
    const balancer = await startBalancer(await startSpillNodes(200, 0, LONG ? 3 : 1));
    const count = megabytes * ITEMS_PER_MB;
    const trial = async (language: Language) => {
      await using proxy = await TcpProxy.before(new URL(balancer.url).host);
      const driver = await BulkDriver.start(language, `http://${proxy.host}`);
      await driver.call("Open", { store: language });
      const breakAppends = async () => {
        // The store needs more requests than it has megabytes, so each of these faults happens.
        for (let i = 0; i < megabytes / 2; i++) {
          await breakNextAppend(proxy, i % 4 !== 3);
          await proxy.nextRequest("/SpillAppend");
        }
      };
      await Promise.all([breakAppends(), driver.call("Write", { count })]);
      expect(await driver.call("Read"), language).toEqual(digestOf(items(count)));
    };
    await Promise.all(LANGUAGES.map(trial));
  },
  TIMEOUT_MS,
);

test(
  "control: each driver's digest differs after a lost, duplicated, moved, changed or joined record",
  async () => {
    const { url } = await (await startCluster({ nodes: 1 })).settled();
    const cluster = connect(url);
    atEnd(() => cluster.close());
    const [a = "", b = "", c = ""] = items(3);
    const stores = {
      intact: [a, b, c],
      lost: [a, c],
      duplicated: [a, b, b, c],
      moved: [a, c, b],
      changed: [a, `${b.slice(0, -1)}!`, c],
      joined: [a + b, "", c],
    };
    for (const [name, records] of Object.entries(stores)) {
      await using writer = (await cluster.spill(name, { expiryMs: TIMEOUT_MS })).writer();
      await writer.appendAll(records);
    }
    for (const language of LANGUAGES) {
      const driver = await BulkDriver.start(language, url);
      const accepted: string[] = [];
      for (const store of Object.keys(stores)) {
        await driver.call("Find", { store });
        if (Bun.deepEquals(await driver.call("Read"), digestOf(items(3)))) accepted.push(store);
      }
      expect(accepted, language).toEqual(["intact"]);
    }
  },
  TIMEOUT_MS,
);

if (LONG) {
  test.each([
    ["owner", ["not_found", "unavailable"]],
    ["host", ["data_lost", "out_of_reach"]],
  ])(
    "a killed %s ends each client's read with an error",
    async (victim, codes) => {
      const nodes = await startSpillNodes(4, 4);
      const balancer = await startBalancer(nodes);
      const readers = await Promise.all(
        LANGUAGES.map((each) => BulkDriver.start(each, balancer.url)),
      );
      const writer = await BulkDriver.start("Go", balancer.url);
      const { handle } = await writer.call("Open", { store: "trial" });
      await writer.call("Write", { count: 18 * ITEMS_PER_MB });
      for (const reader of readers) {
        await reader.call("Find", { store: handle });
        await reader.begin("Read", { pauseAt: 100 });
        await reader.next("paused");
      }
      const [owner] = balancer.targetsOf("SpillOpen");
      const killed = nodes.find(({ place }) => (place.http === owner) === (victim === "owner"));
      killed?.signal("SIGKILL");
      await killed?.exited();
      const since = performance.now();
      const finish = async (reader: BulkDriver) => {
        const { code } = await reader.resume();
        const ms = Math.round(performance.now() - since);
        console.log(`killed ${victim}: ${reader.language} has ${code} after ${ms} ms`);
        expect(code, reader.language).toBeOneOf(codes);
      };
      await Promise.all(readers.map(finish));
    },
    TIMEOUT_MS,
  );
}
