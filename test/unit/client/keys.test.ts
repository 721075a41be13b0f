import { afterAll, beforeAll, expect, test } from "bun:test";
import { createClient, type HedgerowClient, HedgerowError } from "../../../src/client/index.ts";
import { type ServedCluster, startServedCluster } from "../../kit/http/served-cluster.ts";
import { TcpProxy } from "../../kit/tcp-proxy.ts";
import { until } from "../../kit/wait.ts";
import { failureOf, serving } from "./client-kit.ts";

let cluster: ServedCluster;
beforeAll(async () => {
  cluster = await startServedCluster();
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** Makes a write on a new key, puts a newer value before the write's response arrives, and then loses the response. */
async function loseResponse<T>(key: string, write: (client: HedgerowClient) => Promise<T>) {
  await using proxy = await TcpProxy.before(cluster.follower.listeners.http.address);
  const client = createClient({ addresses: [`http://${proxy.host}`, cluster.leader.url] });
  const { node } = cluster.leader;
  const { version } = await node.put(key, "old");
  const response = proxy.loseReplyTo(key);
  const written = write(client);
  await until("the write", async () => (await node.get(key))[0]?.version !== version);
  await node.put(key, "newer");
  response.cut();
  return await written;
}

const WRITES: Record<string, (client: HedgerowClient, key: string) => Promise<unknown>> = {
  transact: (client, key) => client.transact({ puts: [{ key, value: "mine" }] }),
  delete: (client, key) => client.delete({ key }),
  purge: (client, key) => client.purge({ key }),
};

test.each(Object.entries(WRITES))(
  "after a lost response %s succeeds, and does not undo a newer put",
  async (name, write) => {
    const key = `lost/${name}`;
    await loseResponse(key, (client) => write(client, key));
    expect(await cluster.leader.node.get(key)).toMatchObject([{ value: "newer" }]);
  },
);

const WITHOUT_ID: typeof WRITES = {
  "noAppend transaction": (client, key) =>
    client.transact({ puts: [{ key, ttl: { seconds: 60n } }], noAppend: true }),
  "delete by prefix": (client, prefix) => client.delete({ prefix, partial: true }),
};

test.each(Object.entries(WITHOUT_ID))(
  "after a lost response a %s is not repeated",
  async (name, write) => {
    const key = `lost/${name} `;
    const error = await failureOf(loseResponse(key, (client) => write(client, key)));
    expect(error.code).toBe("outcome_unknown");
    expect(await cluster.leader.node.get(key)).toMatchObject([{ value: "newer" }]);
  },
);

function breakAfter(bytes: number): TransformStream<Uint8Array, Uint8Array> {
  let left = bytes;
  return new TransformStream({
    transform(chunk, controller) {
      controller.enqueue(chunk.subarray(0, left));
      left -= chunk.length;
      if (left <= 0) controller.terminate();
    },
  });
}

test("if its connection breaks within a batch, watchPrefix continues at another node with each version once", async () => {
  const { node, url } = cluster.leader;
  const retried: string[] = [];
  // Breaks the follower's stream within the second of the large batch's three responses.
  const breaking = async (...request: Parameters<typeof fetch>) => {
    const response = await fetch(...request);
    if (response.url.startsWith(url)) {
      retried.push(response.url);
      return response;
    }
    return new Response(response.body?.pipeThrough(breakAfter(900_000)), response);
  };
  const client = createClient({
    addresses: [cluster.follower.url, url],
    fetch: breaking as typeof fetch,
  });
  await node.put("w/first", "v");
  const batches: string[][] = [];
  const watching = (async () => {
    for await (const { entries, partial } of client.watchPrefix({ prefix: "w/" })) {
      expect(partial).toBe(false);
      batches.push(entries.map(({ key }) => key));
      if (entries.some(({ key }) => key === "w/last")) return;
    }
  })();
  await until("the snapshot", () => batches.length > 0);
  const large = ["w/a", "w/b", "w/c"];
  await node.transaction({ put: large.map((key) => ({ key, value: "x".repeat(600_000) })) });
  await until("the second stream", () => retried.length > 0);
  await node.put("w/last", "v");
  await watching;
  expect(batches.flat()).toEqual(["w/first", ...large, "w/last"]);
  expect(batches.find((keys) => keys.includes("w/a"))).toEqual(expect.arrayContaining(large));
});

test("watchPrefix tells of an outage of the database, and ends if its cursor has expired", async () => {
  let opened = 0;
  async function* watch() {
    opened++;
    yield {
      entries: [],
      cursor: "1",
      synced: false,
      error: new HedgerowError("unavailable", "no database"),
    };
    throw new HedgerowError("expired", "watch: start a new watch without a cursor");
  }
  const batches = createClient({ addresses: [serving({ watch: watch as never })] })
    .watchPrefix({ cursor: "1" })
    [Symbol.asyncIterator]();
  expect((await batches.next()).value).toMatchObject({
    synced: false,
    outage: { code: "unavailable" },
  });
  expect([(await failureOf(batches.next())).code, opened]).toEqual(["expired", 1]);
});

test("watchPrefix ends at its timeout, although each new stream would respond within graceMs", async () => {
  const client = createClient({ addresses: [cluster.follower.url], graceMs: 500 });
  const batches = client.watchPrefix({ prefix: "quiet/" }, { timeoutMs: 200 });
  expect((await failureOf(Array.fromAsync(batches))).code).toBe("timeout");
});
