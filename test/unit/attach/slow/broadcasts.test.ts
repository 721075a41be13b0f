import { expect, test } from "bun:test";
import { NODE_COMMANDS } from "../../../../src/cli/dev/node-commands.ts";
import { SERVICE_BOUNDS } from "../../../../src/messaging/service-bounds.ts";
import { until } from "../../../kit/wait.ts";
import { attachingNode, WITHOUT_STORE } from "./nodes.ts";
import { type Api, bytes, LISTENER, outcomeOf, RawProcess, textOf } from "./raw-process.ts";

/** The reply or error of each node. */
async function broadcast(api: Api, text = "", onlySendTo: string[] = []): Promise<string[]> {
  const responses = await Array.fromAsync(
    api.broadcast({ data: bytes(text), onlySendTo }, { timeoutMs: 60_000 }),
  );
  return responses.map(({ outcome }) =>
    outcome.case === "data" ? textOf(outcome.value) : `error: ${outcome.value}`,
  );
}

test("a broadcast reaches every process that handles broadcasts, and the node replies after the last", async () => {
  const { api, url } = await attachingNode(WITHOUT_STORE);
  const other = await RawProcess.attach(url, {});
  expect(await broadcast(api)).toEqual([""]);
  const first = await RawProcess.attach(url, LISTENER);
  const second = await RawProcess.attach(url, LISTENER);

  const replied = broadcast(api);
  await second.reply(await second.next(), "second");
  await first.reply(await first.next(), "first");
  expect(await replied).toEqual(["first"]);

  const failed = broadcast(api);
  await first.reply(await first.next(), "first");
  await second.finish(await second.next(), { case: "failure", value: "no cache" });
  expect(await failed).toEqual(["error: no cache"]);
  expect([other.deliveries, first.gaps, second.gaps]).toEqual([[], 0, 0]);
});

test("a process without a stream is not waited for, and its next stream reports a gap", async () => {
  const { api, url } = await attachingNode(WITHOUT_STORE);
  const { attachment } = await api.attach({});
  await api.renewAttachment({ attachment, sequence: 1n, roles: LISTENER });
  const present = await RawProcess.attach(url, LISTENER);
  const replied = broadcast(api);
  await present.reply(await present.next(), "present");
  expect(await replied).toEqual(["present"]);
  const { value } = await api.watchAttachment({ attachment })[Symbol.asyncIterator]().next();
  expect(value).toMatchObject({ gap: true, deliveries: [] });
});

test("a process with too many unfinished broadcasts misses the next, and the others get it", async () => {
  // Without a store the lease has 5 s, and the large message may stall a busy process for longer.
  const { api, url } = await attachingNode(["--max-message", "64MiB"]);
  const slow = await RawProcess.attach(url, LISTENER);
  const leave = new AbortController();
  const data = new Uint8Array(SERVICE_BOUNDS.waitingBytes);
  void outcomeOf(
    Array.fromAsync(api.broadcast({ data }, { signal: leave.signal, timeoutMs: 60_000 })),
  );
  await slow.next();
  leave.abort();
  const quick = await RawProcess.attach(url, LISTENER);
  const replied = broadcast(api);
  await quick.reply(await quick.next(), "");
  expect(await replied).toEqual([expect.stringContaining("1 unfinished broadcasts")]);
  await until(() => slow.gaps === 1);
  expect([slow.deliveries.length, quick.gaps]).toEqual([1, 0]);
});

test("a broadcast that exceeds the node's limit is a gap for its processes", async () => {
  const node = await attachingNode([...WITHOUT_STORE, "--max-message", "1KiB"]);
  const sender = await attachingNode([...WITHOUT_STORE, "--join", node.peer]);
  const process = await RawProcess.attach(node.url, LISTENER);
  expect(await broadcast(sender.api, "x".repeat(2_000), [node.peer])).toEqual([
    expect.stringMatching(/^error: /),
  ]);
  await until(() => process.gaps > 0);
});

test("a node that was cut off reports a gap when it is back", async () => {
  const node = await attachingNode([...WITHOUT_STORE, "--stop-with-stdin"]);
  // The first handler changes the node's record. Such news would end a suspicion before the node hears of it.
  await RawProcess.attach(node.url, LISTENER);
  const other = await attachingNode([...WITHOUT_STORE, "--join", node.peer]);
  const command = async (line: string) => {
    node.process.child.stdin.write(`${line}\n`);
    await node.process.child.stdin.flush();
  };
  const isSeenAs = (state: string) => async () => {
    const { members } = await other.api.status({});
    return members.some((member) => member.address === node.peer && member.state === state);
  };
  await until(isSeenAs("participant"));
  const process = await RawProcess.attach(node.url, LISTENER);
  await command(NODE_COMMANDS.cutOff);
  await until(isSeenAs("suspect"));
  expect(process.gaps).toBe(0);
  await command(NODE_COMMANDS.reconnect);
  await until(() => process.gaps > 0);
});

test("the reply of a late process names the timeout, and no cancellation", async () => {
  const { api, url } = await attachingNode(WITHOUT_STORE);
  await RawProcess.attach(url, LISTENER);
  const headers = { "connect-timeout-ms": "500" }; // a deadline for the node alone
  const [reply] = await Array.fromAsync(api.broadcast({}, { headers }));
  expect(reply?.outcome.value).toMatch(/not done within \d+ ms/);
});
