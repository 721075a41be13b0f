// A user's tests with fake time. ../fake-timers.test.ts adds `test`, and `time` with the runner's own functions.
import assert from "node:assert";
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { attach, connect } from "hedgerow/client";
import { startNode } from "hedgerow/testing";

const HOUR_MS = 3_600_000;
const LEASE_MS = 4_000;
const sleep = (ms) => promisify(execFile)("sleep", [`${ms / 1_000}`]);

/** Enough calls at once that they queue, and share requests. */
async function putMany(client) {
  for (const round of [1, 2])
    await Promise.all(Array.from({ length: 10 }, (_, i) => client.put(`k${i}`, `${round}`)));
}

function testWithNode(name, run) {
  test(name, async () => {
    time.fake();
    const node = await startNode({ attach: true });
    try {
      await run(node);
    } finally {
      await node.stop();
      time.restore();
    }
  });
}

testWithNode("calls work under fake time, and after it", async ({ client }) => {
  await putMany(client);
  time.advance(HOUR_MS);
  await putMany(client);
  time.restore();
  await putMany(client);
});

testWithNode("a lock is renewed while fake time stands, jumps and ends", async (node) => {
  const held = await node.client.lock("orders", { leaseMs: LEASE_MS }).acquire();
  time.advance(HOUR_MS);
  time.setDate(Date.now() + HOUR_MS);
  await sleep(LEASE_MS + 500);
  time.restore();
  assert.equal(held.signal.reason, undefined);
  await node.client.put("k", "v", { fence: held });
  time.fake();
  await node.revokeLock("orders");
  while (!held.signal.aborted) await sleep(50);
});

testWithNode("a deadline passes in real time", async ({ address, client }) => {
  await client.lock("orders").acquire();
  const other = connect(address);
  const waiting = other.lock("orders").acquire({ timeoutMs: 300 });
  await assert.rejects(waiting, { name: "HedgerowError" });
  await other.close();
  const nowhere = connect("http://127.0.0.1:1", { timeoutMs: 300 });
  await assert.rejects(nowhere.get("k"), { code: "unavailable" });
  await nowhere.close();
});

testWithNode("a service attaches, leads and gets messages", async (node) => {
  const service = await attach(node.address, { onKey: () => "handled" });
  await new Promise((resolve) => service.whileLeader(resolve));
  time.advance(HOUR_MS);
  assert.equal(new TextDecoder().decode(await node.client.sendToOwner("a", "b")), "handled");
  assert.equal(service.isLeader, true);
  await service.close();
});
