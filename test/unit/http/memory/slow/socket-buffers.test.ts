// The kernel's memory for clients that do not read, which cgroup v2 charges to the node's container.
import { expect, spyOn, test } from "bun:test";
import { readFileSync } from "node:fs";
import { Hedgerow } from "../../../../../src/hedgerow.ts";
import { silentLogger } from "../../../../../src/observe/logger.ts";
import * as socketBuffers from "../../../../../src/runtime/listening-sockets.ts";
import { atEnd } from "../../../../kit/at-end.ts";
import { testFolder } from "../../../../kit/cli/process-kit.ts";
import { RecordingLogger } from "../../../../kit/rpc/nodes.ts";
import { STALL_PROOF } from "../../../../kit/started.ts";
import { until } from "../../../../kit/wait.ts";
import { envelope } from "../../../../../src/rpc/envelopes.ts";

const KIB = 1024;

/** The send queues of the connections that a port has accepted, in bytes. */
function sendQueuesAt(port: number): number[] {
  const rows = readFileSync("/proc/net/tcp", "utf8").trim().split("\n").slice(1);
  return rows.flatMap((row) => {
    const [, local = "", , state, queues = ""] = row.trim().split(/\s+/);
    const isAccepted = state === "01" && Number.parseInt(local.split(":")[1] ?? "", 16) === port;
    return isAccepted ? Number.parseInt(queues, 16) : [];
  });
}

test.skipIf(process.platform !== "linux")(
  "a frozen subscriber over HTTP/1.1 holds at most 192 KiB in the node's socket",
  async () => {
    const node = await Hedgerow.start({
      store: `sqlite:${await testFolder()}/hedgerow.db`,
      address: "127.0.0.1:0",
      http: { listen: "127.0.0.1:0" },
      logger: silentLogger,
      ...STALL_PROOF,
    });
    atEnd(() => node.stop());
    const port = Number(new URL(node.httpUrl ?? "").port);
    const subscribed = Promise.withResolvers<void>();
    const socket = await Bun.connect({
      hostname: "127.0.0.1",
      port,
      socket: { data: () => subscribed.resolve() },
    });
    atEnd(() => void socket.terminate());
    const body = envelope(Buffer.from('{"topic":"news"}'));
    socket.write(
      "POST /hedgerow.v1.HedgerowService/Subscribe HTTP/1.1\r\nhost: localhost\r\n" +
        `content-type: application/connect+json\r\ncontent-length: ${body.length}\r\n\r\n`,
    );
    socket.write(body);
    await subscribed.promise;
    socket.pause();
    for (let i = 0; i < 200; i++) {
      await node.publish("news", new Uint8Array(32 * KIB));
      await Bun.sleep(1);
    }
    await until("the socket is full", () => (sendQueuesAt(port)[0] ?? 0) > 0);
    expect(sendQueuesAt(port)[0]).toBeLessThanOrEqual(192 * KIB);
  },
);

test.each([true, false])(
  "a node warns only if its sockets get no limit: refused is %p",
  async (isRefused) => {
    using limit = spyOn(socketBuffers, "limitUnsentBytes");
    if (isRefused) limit.mockReturnValue(false);
    const logger = new RecordingLogger();
    const store = `sqlite:${await testFolder()}/hedgerow.db`;
    const listening = { address: "127.0.0.1:0", http: { listen: "127.0.0.1:0" } };
    await (await Hedgerow.start({ store, logger, ...listening, ...STALL_PROOF })).stop();
    expect(logger.lines.some((line) => line.includes("TCP_NOTSENT_LOWAT"))).toBe(isRefused);
  },
);
