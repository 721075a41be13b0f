import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { ConnectError } from "@connectrpc/connect";
import type { HedgerowError } from "../../../src/errors.ts";
import type { Entry, WatchPrefixResponse } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { fromConnectError } from "../../../src/rpc/errors.ts";
import { MAX_VALUE_BYTES } from "../../../src/limits.ts";
import type { ServedCluster } from "../../kit/http/served-cluster.ts";
import { failureOf, until } from "../../kit/wait.ts";
import type { PROTOCOLS } from "./client-listeners.ts";

const textsOf = (entries: readonly Entry[]) =>
  entries.map(({ key, value, deleted }) => (deleted ? `${key} deleted` : `${key}=${value}`));

async function errorOf(call: Promise<unknown>): Promise<HedgerowError> {
  return fromConnectError(ConnectError.from(await failureOf(call)));
}

/** Reads responses up to the next synced one that has entries. */
async function untilSynced(responses: AsyncIterator<WatchPrefixResponse>) {
  const read: WatchPrefixResponse[] = [];
  const entries: Entry[] = [];
  while (read.at(-1)?.synced !== true || entries.length === 0) {
    const { value } = await responses.next();
    read.push(value);
    entries.push(...value.entries);
  }
  return { read, entries, cursor: read.at(-1)?.cursor ?? "" };
}

/** The tests of Transact, Delete, Purge, List and WatchPrefix, through the listeners of a follower. */
export function testKeyCalls(
  start: () => Promise<ServedCluster>,
  protocols: typeof PROTOCOLS,
): void {
  let cluster: ServedCluster;
  beforeAll(async () => {
    cluster = await start();
  });
  afterAll(() => cluster[Symbol.asyncDispose]());
  let prefixes = 0;

  describe.each(protocols)("over %s", (protocol) => {
    /** A client, and an unused prefix with three keys. */
    function fresh() {
      const prefix = `${prefixes++}/`;
      const client = cluster.follower.listeners.client(protocol);
      const listed = async () => textsOf((await client.list({ prefix })).entries);
      return { client, listed, prefix, a: `${prefix}a`, b: `${prefix}b`, c: `${prefix}c` };
    }

    test("a transaction writes all its keys once; after a conflict none, and the error names the key", async () => {
      const { client, listed, a, b, c } = fresh();
      const { version } = await client.put({ key: a, value: "1" });
      await client.put({ key: c, value: "1" });
      const changes = { puts: [{ key: b, value: "2" }], deletes: [c] };
      const stale = {
        conditions: [
          { key: b, version: "" },
          { key: a, version: "" },
        ],
        ...changes,
      };
      expect(await errorOf(client.transact(stale))).toMatchObject({
        code: "conflict",
        key: a,
        current: version,
      });
      expect(await listed()).toEqual([`${a}=1`, `${c}=1`]);
      const request = {
        conditions: [
          { key: a, version },
          { key: b, version: "" },
        ],
        ...changes,
        id: "t",
      };
      expect(await client.transact(request)).toMatchObject({ id: "t", version: "t" });
      expect(await client.transact(request)).toMatchObject({ id: "t", version: "t" });
      expect(await listed()).toEqual([`${a}=1`, `${b}=2`]);
      expect(textsOf((await client.get({ key: c, limit: -1n })).entries)).toEqual([
        `${c} deleted`,
        `${c}=1`,
      ]);
    });

    test("a put with no_append and a ttl has a new version each time, and entries show the ttl", async () => {
      const { client, a } = fresh();
      const put = {
        puts: [{ key: a, value: "up", ttl: { seconds: 90n, nanos: 5e8 } }],
        noAppend: true,
      };
      const first = await client.transact(put);
      const renewal = { ...put, conditions: [{ key: a, version: first.version }] };
      const { version } = await client.transact(renewal);
      expect(await errorOf(client.transact(renewal))).toMatchObject({
        code: "conflict",
        current: version,
      });
      const { entries } = await client.get({ key: a, limit: -1n });
      expect(entries).toMatchObject([
        { id: "-", version, ttl: { seconds: 90n, nanos: 5e8 }, ephemeral: false },
      ]);
    });

    test("an ephemeral key is written only while the lock in its fence has the token", async () => {
      const { client, a } = fresh();
      await using held = await cluster.leader.node.lock(a).acquire();
      const puts = [{ key: a, value: "up", ephemeral: true }];
      const stale = { name: held.name, token: "1" };
      expect((await errorOf(client.transact({ puts, fence: stale }))).code).toBe("fenced");
      await client.transact({ puts, fence: { name: held.name, token: held.token } });
      expect((await client.get({ key: a })).entries).toMatchObject([{ ephemeral: true }]);
    });

    test("Delete keeps a key's history, Purge hides it, and both check if_version", async () => {
      const { client, a } = fresh();
      const history = async () => textsOf((await client.get({ key: a, limit: -1n })).entries);
      const { version } = await client.put({ key: a, value: "1" });
      for (const remove of [client.delete, client.purge]) {
        const error = await errorOf(remove({ key: a, ifVersion: "other" }));
        expect(error).toMatchObject({ code: "conflict", key: a, current: version });
      }
      const deleted = await client.delete({ key: a, ifVersion: version, id: "d" });
      expect([deleted.version, deleted.count]).toEqual(["d", undefined]);
      expect((await client.get({ key: a })).entries).toEqual([]);
      expect(await history()).toEqual([`${a} deleted`, `${a}=1`]);
      await client.purge({ key: a });
      expect(await history()).toEqual([`${a} deleted`]);
    });

    test("Delete and Purge of a prefix count their keys, and leave other keys", async () => {
      const { client, listed, prefix, a, b } = fresh();
      await client.transact({ puts: [`${a}1`, `${a}2`, b].map((key) => ({ key, value: "v" })) });
      expect((await client.delete({ prefix: a, partial: true })).count).toBe(2);
      expect((await client.delete({ prefix: a, partial: true })).count).toBe(0);
      expect(await listed()).toEqual([`${b}=v`]);
      expect((await client.purge({ prefix })).count).toBe(3);
    });

    test("all pages of List show one moment, and a watch from its cursor sends the later changes", async () => {
      const { client, prefix, a, b, c } = fresh();
      await client.transact({ puts: [a, b, c].map((key) => ({ key, value: "old" })) });
      const { entries, cursor, nextPageToken: pageToken } = await client.list({ prefix, limit: 1 });
      await client.transact({ puts: [{ key: b, value: "new" }], deletes: [c] });
      const other = cluster.leader.listeners.client(protocol);
      const rest = await other.list({ prefix, pageToken });
      expect(textsOf([...entries, ...rest.entries])).toEqual([a, b, c].map((key) => `${key}=old`));
      expect([rest.cursor, rest.nextPageToken]).toEqual([cursor, ""]);
      using watch = openWatch(other, { prefix, cursor });
      expect(textsOf((await untilSynced(watch.responses)).entries)).toEqual([
        `${b}=new`,
        `${c} deleted`,
      ]);
    });

    test("WatchPrefix sends the keys, then changes; a transaction of 4 MB comes in partial responses", async () => {
      const { client, prefix, a, b, c } = fresh();
      await client.put({ key: a, value: "1" });
      using watch = openWatch(client, { prefix, cursor: "" });
      const snapshot = await untilSynced(watch.responses);
      expect(textsOf(snapshot.entries)).toEqual([`${a}=1`]);
      const value = "x".repeat(2_000_000);
      await client.transact({ puts: [b, c].map((key) => ({ key, value })) });
      const { read, cursor } = await untilSynced(watch.responses);
      const [first, second] = read.filter(({ entries }) => entries.length > 0);
      expect([first?.entries.length, first?.partial, first?.synced]).toEqual([1, true, false]);
      expect([second?.entries.length, second?.partial]).toEqual([1, false]);
      using resumed = openWatch(client, { prefix, cursor: first?.cursor ?? "" });
      expect((await untilSynced(resumed.responses)).entries.map(({ key }) => key)).toEqual([b, c]);
      expect(cursor).not.toBe(first?.cursor);
    });

    test("a request beyond a limit or with fields that exclude each other fails, and writes nothing", async () => {
      const { client, listed, prefix, a, b, c } = fresh();
      await client.put({ key: c, value: "stays" });
      const put = { key: a, value: "v" };
      const many = Array.from({ length: 101 }, (_, i) => ({ key: `${a}${i}`, value: "" }));
      const large = [a, b].map((key) => ({ key, value: "x".repeat(MAX_VALUE_BYTES) }));
      for (const puts of [many, large]) {
        expect((await errorOf(client.transact({ puts }))).code).toBe("too_large");
      }
      const ttls = [{}, { nanos: 999e6 }, { seconds: -5n }, { seconds: 3_650n * 86_400n + 1n }];
      const invalid = [
        ...ttls.map((ttl) => () => client.transact({ puts: [{ ...put, ttl }] })),
        () => client.transact({}),
        () => client.transact({ puts: [put], deletes: [a] }),
        () => client.transact({ puts: [{ ...put, ttl: { seconds: 5n }, ephemeral: true }] }),
        () => client.transact({ puts: [put], noAppend: true, id: "mine" }),
        () => client.transact({ puts: [put], noAppend: true, deletes: [c] }),
        () => client.transact({ puts: [put], noAppend: true, conditions: [{ key: b }] }),
        () => client.delete({}),
        () => client.purge({ key: c, prefix }),
        () => client.purge({ prefix: "" }),
        () => client.delete({ prefix, ifVersion: "" }),
        () => client.purge({ prefix, id: "mine" }),
        () => client.list({ prefix, limit: 1_001 }),
        () => client.list({ prefix, pageToken: "nonsense" }),
        () => Array.fromAsync(client.watchPrefix({ prefix, cursor: "nonsense" })),
      ];
      for (const call of invalid)
        expect((await errorOf(call())).code, `${call}`).toBe("invalid_argument");
      expect(await listed()).toEqual([`${c}=stays`]);
    });
  });

  test("the demo's /get shows no deleted key", async () => {
    const { node, url } = cluster.follower;
    const read = async () =>
      await (await fetch(`${url}/get`, { method: "POST", body: "demo" })).text();
    await node.put("demo", "value");
    expect(await read()).toContain("Value:value");
    await node.delete("demo");
    expect(await read()).toContain("value=[]");
  });

  test("a client's key ends with its ttl or with the lock in its fence, but without a fence it stays with the node", async () => {
    const client = cluster.follower.listeners.client("Connect");
    const held = await cluster.leader.node.lock("client").acquire();
    const fence = { name: held.name, token: held.token };
    await client.transact({ puts: [{ key: "ends/node", ephemeral: true }] });
    await client.transact({ puts: [{ key: "ends/lock", ephemeral: true }], fence });
    await client.transact({ puts: [{ key: "ends/ttl", ttl: { seconds: 1n } }] });
    await held.release();
    const keys = async () => (await client.list({ prefix: "ends/" })).entries.map(({ key }) => key);
    await until("two keys have ended", async () => (await keys()).length < 2);
    expect(await keys()).toEqual(["ends/node"]);
  });
}

/** Opens a stream, which ends when the result is disposed. */
function openWatch(
  client: ReturnType<ServedCluster["leader"]["listeners"]["client"]>,
  request: { readonly prefix: string; readonly cursor: string },
) {
  const end = new AbortController();
  const responses = client.watchPrefix(request, { signal: end.signal })[Symbol.asyncIterator]();
  return { responses, [Symbol.dispose]: () => end.abort() };
}
