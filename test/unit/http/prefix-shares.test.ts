// The calls that wait for one state prefix, at the listener of a real node.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { createClient } from "../../../src/client/index.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { createClientApi } from "../../../src/http/api/client-api.ts";
import { Hedgerow, memoryNetwork } from "../../../src/index.ts";
import { systemClock } from "../../../src/runtime/system.ts";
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
    const options = { ...STALL_PROOF, store, network: memoryNetwork(), shards: 3, keyStates };
    const node = await Hedgerow.start(options);
    atEnd(() => node.stop());
    node.core.clientMemory.resize(containerBytes); // 1 gives the minimum budget
    const api = createClientApi(node, systemClock(), { maxCalls, maxStreams: 1 }, node.core);
    const listener = serveApp(appFor(node, { api }));
    atEnd(() => listener.stop());
    atEnd(release);
    const addresses = `http://${listener.address}`;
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
