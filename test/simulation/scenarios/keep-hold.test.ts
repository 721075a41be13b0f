// Clients that hold a lock by a stream to one node, and send heartbeats through any node.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { create } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import type { HandlerContext } from "@connectrpc/connect";
import type { Grant } from "../../../src/client/lease/client-claim.ts";
import { HoldLockRequestSchema } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { holdLock } from "../../../src/http/api/older-holds.ts";
import { confirmedClaim } from "../../kit/confirmed-claim.ts";
import { fakeNode } from "../../kit/http/fake-node.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { Machine, MAX_DRIFT } from "../world/machine.ts";
import { Prng } from "../world/prng.ts";
import { LEASE_MS, Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: Story;
afterEach(() => expect(story.wrong).toEqual([]));

function start(seed = 1) {
  story = new Story({}, seed);
  return story.leaderFirst();
}

/** Opens a stream named `hold` at the node, with a claim. */
function listen({ core }: SimulatedNode, hold: string, heldForMs: number) {
  const session = core.holds.listen(hold);
  session.claim = { signal: new AbortController().signal, heldForMs, release: async () => {} };
  return session;
}

const keep = ({ core }: SimulatedNode, hold = "h") => story.outcome(core.holds.keep(hold));
const forwarded = () => story.count(/ForwardKeepHold$/);

test("a heartbeat through any node reaches its stream, and later heartbeats are forwarded once", () => {
  const nodes = start();
  const session = listen(nodes[1], "h", 1_234);
  story.recordTrace();
  for (const node of nodes) expect(keep(node).value).toBe(1_234);
  expect(forwarded()).toBe(4); // two nodes ask the two others
  for (const node of nodes) keep(node);
  expect(forwarded()).toBe(6); // both nodes ask only the node with the stream
  expect(session.lastHeartbeatAt).toBeWithin(story.now - 10, story.now + 1);
  session[Symbol.dispose]();
  for (const node of nodes) expect(keep(node).error?.code).toBe("not_found");
});

test("the response for a stream that still waits for its claim is null", () => {
  const nodes = start();
  nodes[1].core.holds.listen("h");
  for (const node of nodes) expect(keep(node)).toMatchObject({ value: null, error: null });
});

test("if the node with the stream does not respond, a heartbeat gets `not_found` only once the node is no member", () => {
  const [leader, holder, other] = start();
  listen(holder, "h", 10_000);
  keep(other);
  story.cluster.pause(holder);
  expect(keep(other).error?.code).toBe("unavailable");
  expect(keep(leader).error?.code).toBe("unavailable");
  story.cluster.resume(holder);
  story.settledLeader();
  expect(keep(other).value).toBe(10_000);
  story.cluster.crash(holder);
  story.until("the node is no member", 20_000, () => other.core.members().length === 2);
  expect(keep(other).error?.code).toBe("not_found");
});

test("a node of the first release, which does not know the call, counts as a node without the stream", () => {
  const [leader, holder, other] = start();
  listen(holder, "h", 1_000);
  const { routes, streamRoutes } = leader.core;
  const known = routes.filter(({ method }) => method.name !== "ForwardKeepHold");
  story.cluster.network.listen(leader.address, leader.machine, known, streamRoutes);
  expect(keep(other).value).toBe(1_000);
  expect(keep(other, "unknown").error?.code).toBe("not_found");
});

/** Starts a client that holds the lock by a stream to `holder`. Its heartbeats go to each node in turn. */
async function holdByStream(
  client: Machine,
  nodes: readonly SimulatedNode[],
  holder: SimulatedNode,
) {
  let calls = 0;
  const renew: Grant["renew"] = async ({ timeoutMs }) => {
    const { core, machine } = nodes[calls++ % nodes.length] as SimulatedNode;
    const answered = Promise.withResolvers<number | null>();
    const late = client.schedule(timeoutMs, () => answered.reject(new Error("late")));
    story.cluster.scheduler.after(1, () =>
      machine.arrive(() => {
        const settle = (run: () => void) =>
          story.cluster.scheduler.after(1, () => client.arrive(run));
        core.holds.keep("h", timeoutMs).then(
          (forMs) => settle(() => answered.resolve(forMs)),
          () => settle(() => answered.reject(new Error("refused"))),
        );
      }),
    );
    const forMs = await answered.promise.finally(() => late.cancel());
    return durationFromMs(forMs ?? 0);
  };
  const leave = new AbortController();
  const { core, machine } = holder;
  const request = create(HoldLockRequestSchema, { name: "jobs", leaseMs: LEASE_MS, hold: "h" });
  const node = fakeNode({ lock: core.locks.lock.bind(core.locks) });
  const context = { signal: leave.signal } as HandlerContext;
  const messages = holdLock(node, machine, core.holds, request, context);
  const { value } = await messages.next();
  void (async () => {
    for await (const _ of messages);
  })().catch(() => {}); // the client must notice the loss without this error
  const claim = await confirmedClaim(client, { lease: value?.lease as never, renew });
  return { confirmed: claim !== null, over: claim?.lost };
}

test("with random pauses of nodes and clients, a client stops before another one gets its lock", () => {
  let tookOver = 0;
  for (let seed = 1; seed <= 40; seed++) {
    const nodes = start(seed);
    const prng = new Prng(seed);
    const client = new Machine(story.cluster.scheduler, 1 - MAX_DRIFT);
    let believes = false;
    let next = false;
    void holdByStream(client, nodes, nodes[1]).then(async ({ confirmed, over }) => {
      believes = confirmed;
      await over;
      believes = false;
    });
    story.until("the client holds the lock", 5_000, () => believes);
    void nodes[2].core.locks
      .lock("jobs", { leaseMs: LEASE_MS })
      .acquire()
      .then(() => (next = true));
    const check = story.cluster.scheduler.afterEach;
    // The client reads its clock only after the event that resumes it.
    let resumedAt = 0;
    story.cluster.scheduler.afterEach = () => {
      check();
      const wrong = believes && next && !client.paused && story.now > resumedAt;
      if (wrong) story.violations.push(`seed ${seed}: two hold it`);
    };
    for (const machine of [nodes[0].machine, nodes[1].machine, client]) {
      if (!prng.chance(0.6)) continue;
      story.pass(prng.between(0, LEASE_MS));
      machine.pause();
      story.cluster.scheduler.after(prng.between(100, 2 * LEASE_MS), () => {
        machine.resume();
        resumedAt = story.now;
      });
    }
    story.pass(5 * LEASE_MS);
    if (next) tookOver++;
    else expect(believes).toBe(true);
    expect(story.violations).toEqual([]);
  }
  expect(tookOver).toBeWithin(5, 40);
});
