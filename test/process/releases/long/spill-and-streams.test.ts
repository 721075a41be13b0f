// Today's clients with their spill stores and streams, at nodes of 0.6.0.
import { describe, expect, test } from "bun:test";
import { BulkDriver } from "../../../interop/bulk-trial/bulk-driver.ts";
import { digestOf, FILLING, items } from "../../../interop/bulk-trial/items.ts";
import { startCluster, TIMEOUT_MS } from "../../../interop/bulk-trial/scene.ts";
import { LANGUAGES } from "../../../interop/watch-trial/programs.ts";
import { temporaryFolder } from "../../../kit/at-end.ts";
import { RELEASE_DD91C41B } from "../../../kit/released.ts";
import { TcpProxy } from "../../../kit/tcp-proxy.ts";
import { until } from "../../../kit/wait.ts";
import { BINARY, type Cluster, freePlaces, type Node, type Place } from "../../processes.ts";

const NOT_SUPPORTED = { code: "not_supported", message: expect.stringContaining("0.7.0") };

const newPlace = () => freePlaces(1)[0] as Place;

async function addOlderNode(cluster: Cluster): Promise<Node> {
  const program = await RELEASE_DD91C41B.extract(await temporaryFolder());
  const node = cluster.add({ ...newPlace(), within: [process.execPath] }, program);
  await until("the older node responds", () => node.status());
  return node;
}

/** Starts a leader of 0.6.0, and a follower of today. */
async function startMixedCluster() {
  const cluster = await startCluster({ nodes: 0 });
  const older = await addOlderNode(cluster);
  await cluster.settled();
  const newer = cluster.add(newPlace(), BINARY);
  expect(await cluster.settled()).toBe(older);
  return { older, newer };
}

describe.each([...LANGUAGES])("%s", (language) => {
  test(
    "at an older node each new call is not_supported, a handle creates no store, and a broadcast works",
    async () => {
      const { older, newer } = await startMixedCluster();
      let target = newer;
      await using proxy = await TcpProxy.before(() => target.place.http);
      const driver = await BulkDriver.start(language, `http://${proxy.host}`);
      const { handle } = await driver.call("Open", { store: "trial" });
      await driver.call("Write", { count: 3 });
      await driver.begin("Stream", { count: 1e9, metadata: {} });
      await proxy.nextRequest(FILLING.slice(-20));

      target = older;
      proxy.breakAll();
      expect(await driver.next("returned"), "an open stream").toEqual(NOT_SUPPORTED);
      const calls = {
        Open: { store: "other" },
        Find: { store: handle },
        Read: {},
        Stats: {},
        Write: { count: 3 },
        Close: {},
        Stream: { count: 3, metadata: {} },
        StreamBroadcast: { count: 3 },
      };
      for (const [method, fields] of Object.entries(calls))
        expect(await driver.attempt(method, fields), method).toEqual(NOT_SUPPORTED);
      expect(await older.call("SpillStats", {})).toEqual({
        ok: true,
        value: { stores: [] },
      });
      expect(await driver.call("Broadcast")).toMatchObject({ count: 4 });
    },
    TIMEOUT_MS,
  );

  test(
    "a stream through a new node reaches the library's handlers on an older leader",
    async () => {
      const { newer } = await startMixedCluster();
      const driver = await BulkDriver.start(language, newer.url);
      const count = 5_000;
      // The handlers of `serve` reply twice to each message.
      const replies = items(count).flatMap(() => ["one", "two"]);
      expect(await driver.call("Stream", { count, metadata: {} })).toEqual(digestOf(replies));
      expect(await driver.call("StreamBroadcast", { count })).toMatchObject({ count: 4 * count });
    },
    TIMEOUT_MS,
  );

  test(
    "at an older node, attach with a handler of streams is not_supported",
    async () => {
      const older = await addOlderNode(await startCluster({ nodes: 0, flags: ["--attach"] }));
      const driver = await BulkDriver.start(language, older.url);
      expect(await driver.attempt("Attach")).toEqual(NOT_SUPPORTED);
    },
    TIMEOUT_MS,
  );
});
