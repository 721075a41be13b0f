import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { hostname } from "node:os";
import { connect, createClient } from "../../../../src/client/node.ts";
import type { Hedgerow } from "../../../../src/hedgerow.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { CASES } from "../../../kit/cluster-suite/cases.ts";
import { NETWORK_CASES, type NetworkTargets } from "../../../kit/cluster-suite/network-cases.ts";
import { clientsOf, runCase } from "../../../kit/cluster-suite/run-cases.ts";
import { SuiteCluster } from "../../../kit/cluster-suite/suite-cluster.ts";
import { TRANSFER_CASES } from "../../../kit/cluster-suite/transfer-cases.ts";
import { TcpProxy } from "../../../kit/tcp-proxy.ts";
import { until } from "../../../kit/wait.ts";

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
  for (const [title, check] of Object.entries(TRANSFER_CASES))
    test(title, () => check({ a: follower, name: "transfer" }));
});

describe("on a client", () => {
  for (const [title, check] of Object.entries({ ...CASES, ...TRANSFER_CASES }))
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

  test("a mirror without a node reports that once, keeps its entries, and is synced when a node responds", () =>
    runCase(connect, async ({ connect, name }) => {
      await using proxy = await TcpProxy.before(new URL(targets.urls[0] as string).host);
      const reports: string[] = [];
      const logger = { ...silentLogger, warn: (line: string) => void reports.push(line) };
      await leader.put(name, "v");
      const mirror = await connect(`http://${proxy.host}`, { logger }).mirror(name, {
        onError: ({ code }) => void reports.push(code),
      });
      await proxy.refuse();
      await until("the report", () => reports.length > 0);
      expect(mirror).toMatchObject({ synced: false, error: { code: "unavailable" }, size: 1 });
      await proxy.accept();
      await until("the recovery", () => mirror.synced);
      expect([mirror.error, reports]).toEqual([null, ["a mirror has failed", "unavailable"]]);
    }));

  test("a lock without a label names the client's host and process", () =>
    runCase(connect, async ({ connect, name }) => {
      await connect(targets.urls).lock(name).acquire();
      const { locks } = await createClient({ addresses: targets.urls }).claims({ name });
      expect(locks).toMatchObject([{ holders: [{ label: `${hostname()}/${process.pid}` }] }]);
    }));

  test("a revoked lock's holder reads that it may have been revoked", () =>
    runCase(connect, async ({ connect, name }) => {
      for (const [i, holder] of [follower, connect(targets.urls)].entries()) {
        const { signal } = await holder.lock(name + i, { leaseMs: 20_000 }).acquire();
        await leader.revokeLock(name + i);
        await until("the loss", () => signal.aborted);
        expect(signal.reason.message).toContain("revoked");
      }
    }));

  test("a revoked permit is lost, and its late release leaves the owner's next permit alone", () =>
    runCase(connect, async ({ connect, name }) => {
      const permit = await connect(targets.urls).semaphore(name, 2).acquire();
      await leader.revokePermit(name, permit.owner);
      await until("the loss", () => permit.signal.aborted);
      expect(permit.signal.reason.message).toContain("revoked");

      const client = createClient({ addresses: targets.urls });
      const next = { name, owner: "next" };
      await client.acquireSemaphore({ ...next, limit: 2, hold: "new" });
      expect((await client.releaseSemaphore({ ...next, hold: "old" })).released).toBe(false);
      expect((await client.releaseSemaphore({ ...next, hold: "new" })).released).toBe(true);
    }));
});
