import { expect } from "bun:test";
import { attach, connect } from "../../../src/client/index.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { freePort } from "../../kit/ports.ts";
import { failureOf, until } from "../../kit/wait.ts";
import { otherNodesFlags } from "./serve-flags.ts";
import { type ProgramTest, testProgram } from "./test-program.ts";

const PAGE = "docs/guide/owners.md";
const START_MS = 60_000;
const KEYS = Array.from({ length: 40 }, (_, i) => `calls/${i}`);

const text = (data: Uint8Array): string => new TextDecoder().decode(data);

/** Starts the page's node. `startNode` starts it again at the same addresses. */
async function startRestartableNode(page: ProgramTest) {
  const listeners = ["--peer-addr", "--http-addr"].flatMap((flag) => [
    flag,
    `127.0.0.1:${freePort()}`,
  ]);

  const flags = [...otherNodesFlags(PAGE), ...listeners];
  const startNode = () => serve(page.folder, flags);
  return { node: await startNode(), startNode };
}

/** Starts three nodes, and then their services: a node that joins later may cause a gap, which clears the caches. */
async function startPods(page: ProgramTest) {
  const nodes = await Promise.all([1, 2, 3].map(() => startRestartableNode(page)));
  for (const { node } of nodes) {
    await using cluster = connect(node.url);
    await until("three members", async () => (await cluster.listMembers()).length === 3, START_MS);
  }
  return await Promise.all(
    nodes.map(async (pod) => ({ ...pod, service: await page.start({ url: pod.node.url }) })),
  );
}

type Pod = Awaited<ReturnType<typeof startPods>>[number];

/** Broadcasts the key of the cache's entry to one node. Returns its service's reply: whether it had the entry. */
async function dropEntry(cluster: ReturnType<typeof connect>, peer: string) {
  const [reply] = await cluster.broadcast("user-1", { onlySendTo: [peer] });
  return reply && "data" in reply ? text(reply.data).toLowerCase() : reply?.error;
}

// On one node, since a change of the members may cause a needless gap, which clears the cache.
testProgram(PAGE, "service", "drops an entry of its cache at a broadcast", async (page) => {
  const { url, peer } = await serve(page.folder, otherNodesFlags(PAGE));
  await page.start({ url });
  await using cluster = connect(url, { timeoutMs: START_MS });
  await cluster.sendToOwner("calls/0", ""); // waits for the service
  expect([await dropEntry(cluster, peer), await dropEntry(cluster, peer)]).toEqual([
    "true",
    "false",
  ]);
});

testProgram(PAGE, "service", "leads and counts on three nodes, across moves", async (page) => {
  const pods = await startPods(page);
  const [stopped, restarted, lasting] = pods as [Pod, Pod, Pod];
  await using cluster = await attach(lasting.node.url, { timeoutMs: START_MS }); // has no role

  let calls = 0;
  /** Waits until these pods share the keys, and counts each key once. */
  async function expectCountsAt(...owners: Pod[]): Promise<void> {
    const expected = new Set(owners.map(({ node }) => node.peer));
    const isSettled = async () => {
      const found = await Promise.all(KEYS.map((key) => cluster.ownerOf(key)));
      return Bun.deepEquals(new Set(found.map((owner) => owner?.address)), expected);
    };
    await until("the pods share the keys", isSettled, START_MS);
    const replies = await Promise.all(KEYS.map((key) => cluster.sendToOwner(key, "a call")));
    expect(new Set(replies.map(text))).toEqual(new Set([`${++calls}`]));
  }
  const untilLeaderHasWorked = (...candidates: Pod[]) =>
    until("the leader's work", async () => {
      const [written] = await cluster.get("leader");
      const isCandidate = candidates.some(({ node }) => node.peer === written?.value);
      return isCandidate && written?.value === cluster.leader;
    });

  await expectCountsAt(...pods);
  await expectCountsAt(...pods);
  await untilLeaderHasWorked(...pods);

  // The keys of a service leave it, are counted elsewhere, and return. It may have missed a broadcast.
  restarted.node.process.child.kill("SIGTERM");
  await restarted.node.process.ended();
  await expectCountsAt(stopped, lasting);
  await restarted.startNode();
  await expectCountsAt(...pods);
  expect(await dropEntry(cluster, restarted.node.peer)).toBe("false");

  await page.stop(stopped.service);
  await expectCountsAt(restarted, lasting);
  await untilLeaderHasWorked(restarted, lasting);

  // A write that the owner does not know of, like a late put, fails one message and is not overwritten.
  await cluster.put("calls/0", "100");
  expect(await failureOf(cluster.sendToOwner("calls/0", ""))).toMatchObject({
    code: "handler_failed",
  });
  expect(text(await cluster.sendToOwner("calls/0", ""))).toBe("101");
  expect(await page.run({ name: "send", url: lasting.node.url })).toStartWith("1");
});

for (const [language, reply, size] of [
  ["python", /str\(cache\.pop.*/, "str(len(counters))"],
  ["js", /`\$\{cache\.delete.*`/, "String(counters.size)"],
] as const) {
  const forgetsKeys = async (page: ProgramTest) => {
    const { url, peer } = await serve(page.folder, otherNodesFlags(PAGE));
    await page.start({ url, edit: (source) => source.replace(reply, size) });
    await using cluster = connect(url, { timeoutMs: START_MS });
    const countInMemory = async () => {
      const [reply] = await cluster.broadcast("", { onlySendTo: [peer] });
      return reply && "data" in reply ? Number(text(reply.data)) : null;
    };
    await Promise.all(KEYS.map((key) => cluster.sendToOwner(key, "")));
    expect(await countInMemory()).toBe(KEYS.length);
    const other = await page.node({ shards: 251, onKey: () => "" });
    await until("only its own keys are in memory", async () => {
      const kept = KEYS.filter((key) => other.owned(key) === null).length;
      return kept < KEYS.length && (await countInMemory()) === kept;
    });
  };
  testProgram(PAGE, "service", "forgets the keys that move away", forgetsKeys, language);
}

testProgram(
  PAGE,
  "service",
  "with the library, the count continues after its owner's stop",
  async (page) => {
    const node = await page.node({ shards: 251, state: "viewer" });
    for (const count of ["1", "2"]) {
      const pod = await page.startAsLibrary({ shards: 251 });
      expect(text(await node.sendToOwner("calls/acme", "", { timeoutMs: START_MS }))).toBe(count);
      pod.child.kill("SIGTERM");
      await pod.ended();
    }
  },
  "js",
);

testProgram(
  PAGE,
  "service",
  "if a sender gives up while its handler runs, the next count is not lost",
  async (page) => {
    const { url } = await serve(page.folder, otherNodesFlags(PAGE));
    const pause = `if (_data.length > 0) {
      console.log("began");
      while ((await node.get("continue")).length === 0);
    }`;
    const service = await page.start({
      url,
      edit: (source) => source.replace("const { version }", `${pause} $&`),
    });
    await using cluster = connect(url, { timeoutMs: START_MS });
    expect(text(await cluster.sendToOwner("calls/acme", ""))).toBe("1");
    const sender = new AbortController();
    const failure = failureOf(cluster.sendToOwner("calls/acme", "slow", { signal: sender.signal }));
    await until("the handler runs", () => service.stdout.includes("began"));
    sender.abort();
    expect(await failure).toMatchObject({ code: "canceled" });
    const next = cluster.sendToOwner("calls/acme", "");
    await Bun.sleep(400); // time for the next message to overtake
    await cluster.put("continue", "");
    expect(text(await next)).toBe("3");
    expect(await cluster.get("calls/acme")).toMatchObject([{ value: "3" }]);
  },
  "js",
);

testProgram(PAGE, "watchers", "gets each order once, also after a stop", async (page) => {
  const node = await page.node();
  const both = await Promise.all([page.start(), page.start()]);
  const printed = () => both.map(({ stdout }) => stdout).join("");
  await node.put("orders/acme", "1");
  await until("the first order", () => printed().includes("acme: 1\n"));
  await until("it is done", async () => (await node.get("done/acme")).length > 0);
  const owner = both.find(({ stdout }) => stdout !== "");
  owner?.child.kill("SIGTERM");
  await owner?.ended();
  await node.put("orders/acme", "2");
  await until("the second order", () => printed().includes("acme: 2\n"));
  expect(printed().match(/acme/g)).toHaveLength(2);
});

testProgram(PAGE, "workers", "the jobs of both pods are all done", async (page) => {
  const pods = await Promise.all([page.start(), page.start()]);
  await until("all jobs", () =>
    pods.every(({ stdout }) => stdout.match(/done by/g)?.length === 20),
  );
});
