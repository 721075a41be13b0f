// Rejections of plain handlers, from the handler through the node to the sender.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { attach } from "../../../src/client/index.ts";
import { type ClusterMember, Hedgerow, Rejected, silentLogger } from "../../../src/index.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { serve } from "../../kit/cli/serve-kit.ts";
import { Collector } from "../../kit/observe/collector.ts";
import { failureOf } from "../../kit/wait.ts";

const TIMEOUT_MS = 120_000;
const CALL = { timeoutMs: 60_000 };

function reject(): never {
  throw new Rejected("closed", "come back later");
}

const HANDLERS = {
  onSend: (data: Uint8Array) => (data.length === 0 ? reject() : Promise.any([Promise.try(reject)])),
  onBroadcast: reject,
  onKey: (_: Uint8Array, { key, node }: { key: string; node: ClusterMember }) =>
    key === "forwards" ? node.sendToOwner("rejects", "", CALL) : reject(),
};

async function expectRejections(node: ClusterMember): Promise<void> {
  const rejected = { code: "rejected", rejection: { code: "closed", text: "come back later" } };
  const failed = { code: "handler_failed", message: "closed: come back later" };
  expect(await failureOf(node.sendToOwner("rejects", "", CALL))).toMatchObject(rejected);
  expect(await failureOf(node.send("", CALL))).toMatchObject(rejected);
  expect(await failureOf(node.send("in an AggregateError", CALL))).toMatchObject(rejected);
  // A rejection that a handler has received is not its own.
  expect(await failureOf(node.sendToOwner("forwards", "", CALL))).toMatchObject(failed);
}

test(
  "in the library, only a key's and the leader's own handlers reject, and no span shows that as an error",
  async () => {
    using collector = new Collector();
    {
      await using node = await Hedgerow.start({
        store: `sqlite:${join(await temporaryFolder(), "hedgerow.db")}`,
        address: "127.0.0.1:0",
        shards: 7,
        lease: "60s",
        logger: silentLogger,
        otlpEndpoint: collector.url,
        ...HANDLERS,
      });
      await expectRejections(node);
      // Other members may have handled a broadcast. Only the library gets the code of a member's error.
      expect(await node.broadcast("", CALL)).toMatchObject([{ error: { code: "handler_failed" } }]);
    }
    const errorTypes = collector.spans
      .flatMap(({ attributes = [] }) => attributes)
      .filter(({ key }) => key === "error.type")
      .map(({ value }) => value);
    expect(errorTypes).toContainEqual({ stringValue: "handler_failed" });
    expect(errorTypes).not.toContainEqual({ stringValue: "rejected" });
  },
  TIMEOUT_MS,
);

test(
  "in an attached process, the handlers of keys and of the leader reject",
  async () => {
    const flags = ["--attach", "--shards", "7", "--lease", "60s"];
    const { url } = await serve(await temporaryFolder(), flags);
    await using service = await attach(url, { ...HANDLERS, logger: silentLogger });
    await expectRejections(service);
  },
  TIMEOUT_MS,
);
