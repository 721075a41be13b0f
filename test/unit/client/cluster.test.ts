import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { connect, createClient } from "../../../src/client/node.ts";
import type { Hedgerow } from "../../../src/hedgerow.ts";
import { CASES } from "../../kit/cluster-suite/cases.ts";
import { NETWORK_CASES, type NetworkTargets } from "../../kit/cluster-suite/network-cases.ts";
import { clientsOf, runCase } from "../../kit/cluster-suite/run-cases.ts";
import { SuiteCluster } from "../../kit/cluster-suite/suite-cluster.ts";
import { until } from "../../kit/wait.ts";

// The suite of the interface, on Bun. The tests of the package run it on Node, and those of browsers in Chromium.

let cluster: SuiteCluster;
let leader: Hedgerow;
let follower: Hedgerow;
let targets: NetworkTargets;
beforeAll(async () => {
  cluster = await SuiteCluster.start();
  [leader, follower] = cluster.nodes as [Hedgerow, Hedgerow];
  targets = { urls: cluster.urls, secure: await cluster.addSecure() };
});
afterAll(() => cluster[Symbol.asyncDispose]());

describe("on a node", () => {
  for (const [i, [title, check]] of Object.entries(CASES).entries())
    test(title, () => check({ a: follower, b: leader, open: () => cluster.add(), name: `${i}.` }));
});

describe("on a client", () => {
  for (const [title, check] of Object.entries(CASES))
    test(title, () => runCase(connect, (tools) => check(clientsOf(targets.urls, tools))));
  for (const [title, check] of Object.entries(NETWORK_CASES))
    test(title, () => runCase(connect, (tools) => check({ ...targets, ...tools })));

  test("ephemeral keys outlive the node that took them", () =>
    runCase(connect, async ({ connect, name }) => {
      const called = await cluster.add();
      const client = connect([called.httpUrl ?? "", ...targets.urls]);
      await called.put(`${name}/node`, "v", { ephemeral: true });
      await client.put(`${name}/client`, "v", { ephemeral: true });
      await called.stop();
      await until("the end of the node's key", async () => !(await client.get(`${name}/node`))[0]);
      expect(await client.get(`${name}/client`)).toMatchObject([{ ephemeral: true }]);
    }));

  test("after the loss of their lock, onEphemeralLost can put the keys again", () =>
    runCase(connect, async ({ connect, name }) => {
      const put = (value: string) => client.put(name, value, { ephemeral: true });
      const client = connect(targets.urls, { onEphemeralLost: () => put("again") });
      await put("first");
      const lock = await until("the client's lock", async () =>
        (await leader.locks()).locks.find((each) => each.name.includes("ephemeral/client/")),
      );
      await leader.revokeLock(lock.name);
      await until("the second put", async () => (await leader.get(name))[0]?.value === "again");
    }));

  test("a revoked permit is lost, and its late release leaves the owner's next permit alone", () =>
    runCase(connect, async ({ connect, name }) => {
      const permit = await connect(targets.urls).semaphore(name, 2).acquire();
      const heldUntil = performance.now() + permit.heldForMs;
      await leader.revokePermit(name, permit.owner);
      await until("the loss", () => permit.signal.aborted);
      expect(performance.now()).toBeLessThan(heldUntil);

      const client = createClient({ addresses: targets.urls });
      const next = { name, owner: "next" };
      await client.acquireSemaphore({ ...next, limit: 2, hold: "new" });
      expect((await client.releaseSemaphore({ ...next, hold: "old" })).released).toBe(false);
      expect((await client.releaseSemaphore({ ...next, hold: "new" })).released).toBe(true);
    }));
});
