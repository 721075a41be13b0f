import { afterAll, beforeAll, expect, test } from "bun:test";
import { hostname } from "node:os";
import { describeTimed } from "../kit/real-time.ts";
import { Callers } from "./faults/callers.ts";
import { Recorder } from "./faults/recorder.ts";
import { Cluster, type Node } from "./processes.ts";
import { until } from "../kit/wait.ts";
import { describeOnStores } from "./stores.ts";

describeOnStores("serve", (kind) => {
  let cluster: Cluster;
  let leader: Node;

  beforeAll(async () => {
    cluster = await Cluster.start({
      store: await kind.make(),
      lease: "60s",
      flags: ["--log-level", "debug"],
    });
    leader = await cluster.settled();
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  test("all four demo endpoints respond on all three nodes", async () => {
    const host = hostname();
    for (const [i, node] of cluster.nodes.entries()) {
      const value = `some value ${i}`;
      expect(await node.demo("/put", `demo-${i} ${value}`)).toEqual({
        status: 200,
        text: `put: sender=${host}, key=demo-${i}, value=${value}\n`,
      });
      const got = await node.demo("/get", `demo-${i}`);
      expect(got.status).toBe(200);
      expect(got.text).toMatch(
        new RegExp(
          `^get: sender=${host}, key=demo-${i}, value=\\[\\{Key:demo-${i} Value:${value} Timestamp:[-0-9]+ [:.0-9]+ \\+0000 UTC\\}\\]\n$`,
        ),
      );
      const sent = await node.demo("/send", "hi");
      expect(sent.text).toContain(
        `reply=leader [${host}/${leader.address}] received the message [hi]`,
      );
      const replies = await node.demo("/broadcast", "all");
      for (const { address } of cluster.nodes) {
        expect(replies.text).toContain(`[${host}/${address}] received the broadcast message [all]`);
      }
    }
  });

  describeTimed("with a lease of 2 s", () => {
    test("a flood of puts costs no leadership", async () => {
      await using flooded = await Cluster.start({ store: await kind.make() });
      const [, follower] = await flooded.leaderAndFollowers();
      const before = (await follower.status(60_000))?.token;
      const endAt = performance.now() + 4_000;
      let written = 0;
      const flood = Array.from({ length: 32 }, async (_, i) => {
        const node = flooded.nodes[i % 3] as Node;
        while (performance.now() < endAt || written <= 500) {
          if ((await node.put(`key-${i}`, "value", crypto.randomUUID())).ok) written++;
        }
      });
      await Promise.all(flood);
      expect((await follower.status(60_000))?.token).toBe(before);
    });
  });

  test("SIGTERM while traffic flows: exit code 0, each call ends, and everything is closed", async () => {
    await using own = await Cluster.start({ nodes: 1, lease: "60s", store: await kind.make() });
    const only = await own.settled();
    const recorder = new Recorder();
    const callers = new Callers(own, recorder, 8, 10);
    await until("puts are written", () => recorder.acknowledged > 10);
    only.signal("SIGTERM");
    expect(await only.exited()).toBe(0);
    await callers.stop();
    only.start();
    await own.settled();
    expect(await recorder.violations(only)).toEqual([]);
  });

  test("a peer without a certificate is rejected, by TLS and in plain text", async () => {
    const path = `${leader.address}/hedgerow.v1.PeerService/Append`;
    const options = { method: "POST", headers: { "content-type": "application/proto" } };
    const outsider = fetch(`https://${path}`, { ...options, tls: { rejectUnauthorized: false } });
    await expect(outsider).rejects.toThrow();
    await expect(fetch(`http://${path}`, options)).rejects.toThrow();
  });
});
