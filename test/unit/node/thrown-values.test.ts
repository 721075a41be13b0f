import { afterAll, beforeAll, expect, mock, spyOn, test } from "bun:test";
import type { Cluster } from "../../../src/api/cluster.ts";
import { connect } from "../../../src/client/node.ts";
import type { Hedgerow } from "../../../src/hedgerow.ts";
import { type LogFields, type Logger, silentLogger } from "../../../src/observe/logger.ts";
import { SuiteCluster } from "../../kit/cluster-suite/suite-cluster.ts";
import { expectCode } from "../../kit/errors.ts";
import { THROWN_VALUES } from "../../kit/thrown-values.ts";
import { until } from "../../kit/wait.ts";

// A program's callbacks may throw any value, in a node and in a client.

const CALL = { timeoutMs: 60_000 };

let thrown: () => unknown = () => new Error("no luck");
function failingCallback(): never {
  throw thrown();
}

const logged: LogFields[] = [];
const log = (_: string, fields: LogFields = {}) => void logged.push(fields);
const logger: Logger = { ...silentLogger, warn: log, error: log };

let cluster: SuiteCluster;
let node: Hedgerow;
beforeAll(async () => {
  const handlers = { onSend: failingCallback, onKey: failingCallback, onStream: failingCallback };
  cluster = await SuiteCluster.start({ ...handlers, logger, onLeaderChange: failingCallback });
  node = cluster.nodes[1] as Hedgerow;
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** Returns the fields of the log's line after a mirror's `onChange` has thrown. */
async function failInMirror(own: Cluster, prefix: string): Promise<LogFields> {
  await using _ = await own.mirror(prefix, { ...CALL, onChange: failingCallback });
  await own.put(`${prefix}k`, "v", CALL);
  return await until(() =>
    logged.find((each) => each.prefix === prefix && each.code === "handler_failed"),
  );
}

test("a node's callback and a mirror's onChange that throw are logged with their stacks", async () => {
  await using client = connect(node.httpUrl ?? "", { logger });
  const lines = [
    await until(() => logged.find(({ name }) => name === "onLeaderChange")),
    await failInMirror(node, "node/"),
    await failInMirror(client, "client/"),
  ];
  for (const { stack } of lines) expect(stack).toContain("failingCallback");
});

test.each(THROWN_VALUES)(
  "a node's handlers and a mirror's onChange may throw %s",
  async (what, value) => {
    thrown = value;
    for (const sender of cluster.nodes) {
      await expectCode(sender.send("hello", CALL), "handler_failed");
      await expectCode(sender.sendToOwner("k", "hello", CALL), "handler_failed");
      await expectCode(Array.fromAsync(sender.streamToLeader(["hello"], CALL)), "handler_failed");
    }
    await failInMirror(node, `${what}/`);
  },
);

test.each(["node", "client"])(
  "if the logger of a %s throws, a failed task runs again",
  async (kind) => {
    using stderr = spyOn(console, "error").mockImplementation(() => {});
    const throwing = { logger: { ...silentLogger, error: failingCallback } };
    await using own =
      kind === "node" ? await cluster.add(throwing) : connect(node.httpUrl ?? "", throwing);
    const task = mock().mockRejectedValueOnce(new Error("a bug"));
    own.whileLocked(kind, task);
    await until(() => task.mock.calls.length === 2);
    expect(stderr.mock.calls.join("\n")).toMatch(/task failed.*a bug.*loggerError/);
  },
);

const FAULTY_LOGS = {
  rejects: async () => failingCallback(),
  "never settles": () => new Promise<void>(() => {}),
};

test.each(Object.entries(FAULTY_LOGS))(
  "if the logger of a client %s, a failed task runs again, and no rejection is unhandled",
  async (name, error) => {
    using stderr = spyOn(console, "error").mockImplementation(() => {});
    await using client = connect(node.httpUrl ?? "", { logger: { ...silentLogger, error } });
    const task = mock().mockRejectedValueOnce(new Error("a bug"));
    client.whileLocked(name, task);
    await until(() => task.mock.calls.length === 2);
    expect(/a bug.*loggerError/.test(stderr.mock.calls.join("\n"))).toBe(name === "rejects");
  },
);

test("if the console throws, a failed task of a client without a logger keeps its lock", async () => {
  using _ = spyOn(console, "error").mockImplementation(failingCallback);
  await using client = connect(node.httpUrl ?? "");
  const task = mock().mockRejectedValueOnce(new Error("a bug"));
  client.whileLocked("console", task);
  await until(() => task.mock.calls.length === 2);
  expect(task.mock.calls[1]?.[0].token).toBe(task.mock.calls[0]?.[0].token);
});
