// The leader's log names the processes that lack handlers, without being asked.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { PeerService } from "../../../src/gen/hedgerow/v1/peer_pb.ts";
import type { NodeConfig } from "../../../src/node/config.ts";
import { ROLLOUT_MS } from "../../../src/node/handlers/handler-gaps.ts";
import { type LogFields, silentLogger } from "../../../src/observe/logger.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const MINUTE_MS = 60_000;

function owner(...statePrefixes: string[]): Partial<NodeConfig> {
  const run = () => Promise.reject(new Error("no test sends a message"));
  const stepRunner = { prefixes: statePrefixes, alarmTimeoutMs: () => null, run };
  return { sharding: { shards: 7, placement: "rendezvous" }, statePrefixes, stepRunner };
}

/** A node for each configuration. `lines` has the level and problem of all log lines about gaps. */
function storyOf(...configs: Partial<NodeConfig>[]) {
  const lines: string[] = [];
  const record = (level: string) => (_: string, fields?: LogFields) => {
    if (fields?.fix?.toString().includes("--lock-name")) lines.push(`${level}: ${fields.problem}`);
  };
  const logger = { ...silentLogger, info: record("info"), warn: record("warn") };
  const story = new Story({
    nodes: configs.length,
    configure: () => ({ logger, ...configs.shift() }),
  });
  story.settledLeader();
  return { story, lines };
}

test("two services cause one warning for each within seconds, and no more in the next minutes", () => {
  const { story, lines } = storyOf(owner("orders/"), owner("shows/"), owner("shows/"));
  story.until("the leader warns", 6_000, () => lines.length > 0);
  story.pass(3 * MINUTE_MS);
  expect(lines).toEqual([
    expect.stringMatching(/^warn: \S+ and \S+ lack the handler of "orders\/"/),
    expect.stringMatching(/^warn: \S+ lacks the handler of "shows\/"/),
  ]);
});

test("a new prefix causes no warning until its rollout has lasted 15 minutes", () => {
  const { story, lines } = storyOf(owner("orders/"), owner("orders/", "shows/"));
  story.pass(ROLLOUT_MS - MINUTE_MS);
  expect(lines).toEqual([expect.stringMatching(/^info: \S+ lacks the handler of "shows\/"/)]);
  story.pass(3 * MINUTE_MS);
  expect(lines.slice(1)).toEqual([expect.stringMatching(/^warn: \S+ lacks the handler of "shows/)]);
});

test("without shards, the log names a node that may lead without onSend", () => {
  const { story, lines } = storyOf({ onSend: () => undefined }, { onSend: undefined });
  story.pass(MINUTE_MS);
  expect(lines).toEqual([expect.stringMatching(/^info: \S+ lacks onSend/)]);
});

test.each([
  ["with shards costs each follower one request a minute", owner("orders/"), 3 * 4],
  ["without shards costs no request", {}, 0],
])("a cluster of equal nodes %s", (_, config, requests) => {
  const { story, lines } = storyOf(...Array(5).fill(config));
  story.pass(10_000);
  const served = story.cluster.nodes.flatMap(({ core }) =>
    core.routes
      .filter(({ method }) => method === PeerService.method.listProcesses)
      .map((route) => spyOn(route, "handle")),
  );
  story.pass(3 * MINUTE_MS);
  expect([served.flatMap(({ mock }) => mock.calls).length, lines]).toEqual([requests, []]);
});
