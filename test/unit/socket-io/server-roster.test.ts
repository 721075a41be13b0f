import { expect, mock, test } from "bun:test";
import { PendingRequest } from "../../../src/socket-io/pending-request.ts";
import { MESSAGE_TYPE, WHOLE_SERVER } from "../../../src/socket-io/server-messages.ts";
import { ServerRoster } from "../../../src/socket-io/server-roster.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

const HEARTBEAT = { nsp: WHOLE_SERVER, type: MESSAGE_TYPE.heartbeat };
const GREETING = { nsp: WHOLE_SERVER, type: MESSAGE_TYPE.greeting };

function newRoster() {
  const [clock, onRemoved] = [new ManualClock(), mock()];
  return { clock, onRemoved, roster: new ServerRoster(clock, onRemoved) };
}

test("a request during the roll call awaits the servers that run, but none that starts after it", async () => {
  const { clock, roster } = newRoster();
  const responders = roster.respondersIn("/", 2_500);
  clock.pass(1_000);
  roster.onEcho();
  roster.onMessage("starting", GREETING);
  clock.pass(499);
  await Bun.sleep(0);
  for (const server of ["running", "starting"]) roster.onMessage(server, HEARTBEAT);
  clock.pass(1);
  expect(await responders).toEqual(["running"]);
  expect(await roster.respondersIn("/", 2_500)).toEqual(["starting", "running"]);
});

test("without a node, a request waits for its limit, and after 5 s not at all", async () => {
  const { clock, roster } = newRoster();
  await Promise.all([roster.respondersIn("/", 50), clock.pass(50)]);
  clock.pass(4_950);
  expect(await roster.respondersIn("/", 2_500)).toEqual([]);
});

test.each<[string, (roster: ServerRoster, clock: ManualClock) => void]>([
  ["is blocked before its greeting returns", (_, clock) => clock.block(6_000)],
  [
    "is blocked during the roll call",
    (roster, clock) => {
      roster.onEcho();
      clock.block(1_000);
    },
  ],
  [
    "reaches its first node late",
    (roster, clock) => {
      clock.pass(8_000);
      roster.onEcho();
    },
  ],
])("if a process %s, its request still awaits the servers that run", async (_, begin) => {
  const { clock, roster } = newRoster();
  begin(roster, clock);
  const responders = roster.respondersIn("/", 2_500);
  await Bun.sleep(0);
  roster.onEcho();
  roster.onMessage("running", HEARTBEAT);
  clock.pass(500);
  expect(await responders).toEqual(["running"]);
});

test("a server is removed after 10 s of silence, but not after a block of this process", () => {
  const { clock, roster, onRemoved } = newRoster();
  roster.onMessage("other", HEARTBEAT);
  clock.block(60_000);
  clock.pass(4_000);
  roster.onEcho();
  clock.pass(5_000);
  roster.onEcho();
  expect(onRemoved).not.toHaveBeenCalled();
  clock.pass(1_000);
  expect(onRemoved.mock.calls).toEqual([["other"]]);
});

test("a request ends when its last server leaves, and else times out with the cause", () => {
  const [clock, onResponses] = [new ManualClock(), mock()];
  const [left, silent, lost] = [1, 2, 3].map(() => {
    const request = new PendingRequest(clock, "/", 5_000, { onResponses }, mock());
    request.expect(["a", "b"], () => true);
    request.onResponse("a", { nsp: "/", type: MESSAGE_TYPE.serverSideAck, data: { packet: 1 } });
    return request;
  });
  left?.onServerLeft("b");
  silent?.onServerLeft("a");
  lost?.onResponsesLost();
  clock.pass(5_000);
  expect(onResponses.mock.calls.map(([error, responses]) => [error?.message, responses])).toEqual([
    [undefined, [{ packet: 1 }]],
    ["timeout reached: missing 1 responses", [{ packet: 1 }]],
    [expect.stringContaining("exceed 32 MiB together"), [{ packet: 1 }]],
  ]);
});

test("a request waits only a second for a silent server, unless that server has the namespace by then", () => {
  const clock = new ManualClock();
  const having = new Set<string>();
  const calls = ["lacking", "greeting"].map((server) => {
    const onResponses = mock();
    const request = new PendingRequest(clock, "/room", 5_000, { onResponses }, mock());
    request.expect([server], (each) => having.has(each));
    return onResponses.mock.calls;
  });
  clock.pass(999);
  expect(calls).toEqual([[], []]);
  having.add("greeting");
  clock.pass(1);
  expect(calls).toEqual([[[null, []]], []]);
});
