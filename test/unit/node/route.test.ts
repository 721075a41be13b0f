import { expect, test } from "bun:test";
import type { Hedgerow } from "../../../src/hedgerow.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { freePort } from "../../kit/ports.ts";
import { untilKeysSettle } from "../../kit/settled-keys.ts";
import { until } from "../../kit/wait.ts";
import { STALL_PROOF, start } from "../../kit/started.ts";

/** A node with its application, and the address for clients. */
interface Pod {
  readonly node: Hedgerow;
  readonly url: string;
}

async function startPod(store: string, name: string): Promise<Pod> {
  const application = Bun.serve({
    port: 0,
    hostname: "127.0.0.1",
    fetch: (request) => new Response(`${name} ${request.headers.get("x-shard-key")}`),
  });
  atEnd(() => application.stop(true));
  const listen = `127.0.0.1:${freePort()}`;
  const route = { listen, to: application.url.href };
  const node = await start({
    store,
    address: "127.0.0.1:0",
    tls: "none",
    shards: 251,
    ...STALL_PROOF,
    route,
  });
  return { node, url: `http://${listen}` };
}

test("any node accepts a request, and the application of the key's owner handles it", async () => {
  const store = `sqlite:${await temporaryFolder()}/test.db`;
  const pods: Pod[] = [];
  for (const name of ["a", "b", "c"]) pods.push(await startPod(store, name));
  const ask = async ({ url }: Pod, key: string) => {
    const response = await fetch(url, { headers: { "x-shard-key": key } });
    return `${response.status} ${await response.text()}`;
  };
  const keys = Array.from({ length: 30 }, (_, key) => `document ${key}`);
  const owners = () => new Set(keys.map((key) => pods[0]?.node.ownerOf(key)?.address));
  await until("all nodes own keys", () => owners().size === 3);
  await untilKeysSettle(
    pods.map(({ node }) => node),
    keys,
  );
  for (const key of keys) {
    const replies = await Promise.all(pods.map((pod) => ask(pod, key)));
    const owner = pods.findIndex(({ node }) => node.owned(key) !== null);
    expect(new Set(replies)).toEqual(new Set([`200 ${"abc"[owner]} ${key}`]));
  }
});

test("a node whose service does not answer for 5 s warns once, and refuses to share a port", async () => {
  const store = `sqlite:${await temporaryFolder()}/test.db`;
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
  const shared = { store, address: "127.0.0.1:0", tls: "none", shards: 31, logger } as const;
  const startRoute = (listen: string, to: string) => start({ ...shared, route: { listen, to } });
  const port = freePort();
  const service = `127.0.0.1:${freePort()}`;
  for (const to of [`127.0.0.1:${port}`, `http://localhost:${port}`]) {
    await expect(startRoute(`:${port}`, to)).rejects.toThrow("are one address: give your service");
  }
  const startedAt = performance.now();
  await startRoute(`127.0.0.1:${port}`, service);
  await expect(startRoute(`127.0.0.1:${port}`, service)).rejects.toThrow(
    `route 127.0.0.1:${port}: port ${port} is in use`,
  );
  const silent = () => warnings.filter((text) => text.includes("does not answer"));
  await until("the node warns", () => silent().length > 0);
  expect(performance.now() - startedAt).toBeGreaterThan(4_990);
  await Bun.sleep(1_000);
  expect(silent()).toEqual([
    `the service at ${service} does not answer: this node owns no keys until it does`,
  ]);
});
