import { expect, test } from "bun:test";
import { EventReporter, LeaderTracker, NodeEvents } from "../../../src/cli/dev/events.ts";
import { LocalNode, type NodeProcess } from "../../../src/cli/dev/local-node.ts";
import type { NodeRow, NodeState } from "../../../src/cli/dev/node-row.ts";
import { devView } from "../../../src/cli/dev/view.ts";
import { SECOND_SERVICE_FIX } from "../../../src/messaging/second-service.ts";
import { createLogger } from "../../../src/observe/format.ts";
import { systemRuntime } from "../../../src/runtime/system.ts";
import { until } from "../../kit/wait.ts";

function row(node: number, state: NodeState, given: Partial<NodeRow> = {}): NodeRow {
  const unknown = { http: "", peer: "", role: "", token: "", members: null, note: "" } as const;
  return { ...unknown, node, state, pid: node, ...given };
}

const leads = (node: number, token: number, state: NodeState = "ready") =>
  row(node, state, { role: "leader", token: `${token}` });
const noTrouble = () => null;

test("a start causes no event; each problem and its end cause one", () => {
  const events = new NodeEvents();
  const told = (state: NodeState, note = "") => events.observe([row(1, state, { note })]);
  expect([told("starting"), told("joining"), told("ready")]).toEqual([[], [], []]);
  expect(told("dead", "SIGKILL: last words")).toEqual(["node 1 was killed"]);
  expect(told("dead", "SIGKILL: last words")).toEqual([]);
  expect([told("starting"), told("ready")]).toEqual([[], ["node 1 is ready again"]]);
  expect(told("dead", "exit code 1: no\ndisk")).toEqual(["node 1 died: exit code 1: no\\ndisk"]);
  expect(told("cut off")).toEqual(["node 1 was cut off from its peers and the store"]);
});

test("a takeover is timed from the start of the former leader's problem", () => {
  const leadership = new LeaderTracker();
  expect(leadership.observe([leads(1, 1), row(2, "ready")], 0, noTrouble)).toBeNull();
  expect(leadership.leader).toBe(1);
  // The poll at 1100 shows a problem that began at 1000.
  const failingSince = (node: number) => (node === 1 ? 1_000 : null);
  expect(leadership.observe([row(1, "dead"), row(2, "ready")], 1_100, failingSince)).toBeNull();
  expect(leadership.leader).toBeNull();
  const takeover = leadership.observe([row(1, "dead"), leads(2, 2)], 6_500, failingSince);
  expect(takeover).toEqual({ node: 2, afterMs: 5_500 });
});

test("a former leader that was cut off has lost to the node with a higher token", () => {
  const leadership = new LeaderTracker();
  leadership.observe([leads(1, 1), row(2, "ready")], 0, noTrouble);
  expect(leadership.observe([leads(1, 1, "cut off"), row(2, "ready")], 10, noTrouble)).toBeNull();
  const takeover = leadership.observe([leads(1, 1), leads(2, 2)], 20, noTrouble);
  expect(takeover).toEqual({ node: 2, afterMs: 10 });
});

test("a leader that was paused for a moment still leads: no takeover", () => {
  const leadership = new LeaderTracker();
  leadership.observe([leads(1, 1)], 0, noTrouble);
  leadership.observe([row(1, "paused")], 10, noTrouble);
  expect(leadership.observe([leads(1, 1)], 20, noTrouble)).toBeNull();
  expect(leadership.leader).toBe(1);
});

test.each([
  ["a terminal", true],
  ["a pipe", false],
])("a node's warning of a second service reaches %s, and others do not", async (_, isTerminal) => {
  const { clock } = systemRuntime();
  const log: string[] = [];
  const write = (line: string) => void log.push(line);
  const logger = createLogger({ clock, level: "warn", format: "pretty", write });
  logger.warn("a member is suspect");
  logger.warn("processes have different handlers", { fix: SECOND_SERVICE_FIX });
  const child = { stderr: new Blob(log).stream() } as unknown as NodeProcess;
  const planned = { number: 2, httpPort: 1, peerPort: 2, grpcPort: null };
  const node = new LocalNode(
    planned,
    clock,
    () => child,
    async () => true,
  );
  const shown: string[] = [];
  const show = (text: string) => void shown.push(text);
  const output = { isTerminal, write: show, draw: show };
  const view = devView(output as Parameters<typeof devView>[0], false, {});
  const reporter = new EventReporter(clock, [node], view, new AbortController().signal);
  await until("the log's end", () => node.exit !== null);
  const event = `node 2 warns: processes have different handlers  fix="${SECOND_SERVICE_FIX}"`;
  expect(reporter.latest.map(({ text }) => text)).toEqual([event]);
  expect(shown.join("")).toContain(event);
});
