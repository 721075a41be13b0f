// The calls that wait for one state prefix, at the listener of a real node with workers.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { createClient } from "../../../src/client/index.ts";
import { attach } from "../../../src/client/node.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { createClientApi } from "../../../src/http/api/client-api.ts";
import { Hedgerow, memoryNetwork } from "../../../src/index.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { WorkerServer } from "../../../src/actors/workers/worker-server.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { appFor, serveApp } from "../../kit/http/serve-node.ts";
import { STALL_PROOF } from "../../kit/started.ts";
import { until } from "../../kit/wait.ts";

test.each([
  ["calls", { maxCalls: 20, containerBytes: Infinity, bytes: 0, calls: 30 }],
  ["memory", { maxCalls: 10_000, containerBytes: 1, bytes: 60_000, calls: 100 }],
])(
  "a prefix whose handlers hang leaves %s to other prefixes, and to reads",
  async (_, { maxCalls, containerBytes, bytes, calls }) => {
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    let held = 0;
    const hang = () => {
      held++;
      return released;
    };
    const keyStates = {
      "hung/": { initial: {}, onMessage: hang },
      "well/": { initial: {}, onMessage: () => "reply" },
    };
    const store = `sqlite:${join(await temporaryFolder(), "hedgerow.db")}`;
    const options = { ...STALL_PROOF, store, network: memoryNetwork(), shards: 3 };
    const node = await Hedgerow.startIsolable(
      { ...options, statePrefixes: Object.keys(keyStates) },
      {},
      undefined,
      { createAttachServer: (core, runtime) => new WorkerServer(core, runtime) },
    );
    atEnd(() => node.stop());
    node.core.clientMemory.resize(containerBytes); // 1 gives the minimum budget
    const api = createClientApi(node, systemClock(), { maxCalls, maxStreams: 2 }, node.core);
    const listener = serveApp(appFor(node, { api }));
    atEnd(() => listener.stop());
    const addresses = `http://${listener.address}`;
    const worker = await attach(addresses, { keyStates });
    atEnd(() => worker.close());
    atEnd(release);
    const client = createClient({ addresses, retries: 0, timeoutMs: 60_000 });

    const refusals: HedgerowError[] = [];
    const waiting = Array.from({ length: calls }, (_, n) =>
      client
        .sendToOwner({ key: `hung/${n}`, data: new Uint8Array(bytes) })
        .catch((error: unknown) => refusals.push(HedgerowError.from(error))),
    );
    await until("each call waits or is refused", () => held + refusals.length === calls);
    await client.sendToOwner({ key: "well/1" });
    await client.get({ key: "k" });
    expect(refusals.at(-1)).toMatchObject({
      code: "overloaded",
      message: expect.stringContaining(`${held} calls for "hung/"`),
    });
    release();
    await Promise.all(waiting);
    await client.sendToOwner({ key: "hung/1" });
  },
);

test("without workers, one prefix may take all of a node's calls", async () => {
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  let held = 0;
  const hang = () => {
    held++;
    return released;
  };
  const keyStates = { "hung/": { initial: {}, onMessage: hang } };
  const store = `sqlite:${join(await temporaryFolder(), "hedgerow.db")}`;
  const options = { ...STALL_PROOF, store, network: memoryNetwork(), shards: 3, keyStates };
  const node = await Hedgerow.start({ ...options, maxCalls: 20 });
  atEnd(() => node.stop());
  const api = createClientApi(node, systemClock(), { maxCalls: 20, maxStreams: 1 }, node.core);
  const listener = serveApp(appFor(node, { api }));
  atEnd(() => listener.stop());
  atEnd(release);
  const client = createClient({ addresses: `http://${listener.address}`, retries: 0 });
  const calls = Array.from({ length: 20 }, (_, n) => client.sendToOwner({ key: `hung/${n}` }));
  await Promise.race([until("all handlers run", () => held === 20), ...calls]);
  release();
  expect(await Promise.all(calls)).toHaveLength(20);
});
