import { expect } from "bun:test";
import { create } from "@bufbuild/protobuf";
import { PeerService } from "../../src/gen/hedgerow/v1/peer_pb.ts";
import { WorkerService } from "../../src/gen/hedgerow/v1/workers_pb.ts";
import { decode, encode } from "../../src/rpc/codec.ts";
import { Prng } from "../simulation/world/prng.ts";
import { LEASE_MS } from "../simulation/scenarios/world.ts";
import { expectTyped } from "./kit/errors.ts";
import { hostileBytes } from "./kit/messages.ts";
import { CLIENT_SERVICES } from "../../src/rpc/client-services.ts";
import { PeerWorld, withoutFalseLeader } from "./kit/peer-world.ts";
import { rounds, test } from "./kit/rounds.ts";
import { nameOf, SERVICES } from "./schemas.ts";

const MESSAGES = 150;
/** Maximum simulated milliseconds of a call. */
const LONGEST_MS = 60_000;

test("a node serves all methods between nodes", () => {
  const served = new PeerWorld(1).leader.core.routes.map(({ method }) => nameOf(method));
  // Only nodes with --workers serve WorkerService: see worker-routes.test.ts.
  const others = [...CLIENT_SERVICES, WorkerService];
  const peers = SERVICES.filter(
    (service) =>
      service.typeName.startsWith("hedgerow.") && !others.some((each) => each === service),
  );
  const methods = peers.flatMap((service) => service.methods.map(nameOf));
  // Frames of links are not decoded by routes: stream-frames.test.ts.
  const expected = methods.filter((name) => name !== nameOf(PeerService.method.link));
  expect(served.sort()).toEqual(expected.sort());
});

test("a message with a longer list than any node sends is rejected", () => {
  const { story, leader } = new PeerWorld(1);
  const { address, core } = leader;
  const many = (item: unknown) => Array.from({ length: 20_000 }, () => item);
  const self = { name: address, address, incarnation: 1n, liveness: 1, state: 2 };
  const cluster = { label: "simulated", leaseMs: LEASE_MS };
  const lists: Readonly<Record<string, Record<string, unknown>>> = {
    Sync: { cluster, self, members: many(self) },
    Ping: { label: "simulated", target: address, self, updates: many(self) },
    Commit: { writes: many({ id: "id", changes: [{ key: "key" }] }) },
    AwaitCommits: { keys: many("key"), prefixes: many("prefix") },
    ReportCommits: { keys: many("key") },
    AwaitPermits: { holder: address, incarnation: 1n, grants: many("grant") },
    RenewSpill: { owners: many({ address, incarnation: 1n, store: 1n }) },
    DeliverToOwner: { key: "key", callers: many({ key: "key", id: "id" }) },
    EraseOwnedActor: { key: "games/1", callers: many({ key: "key", id: "id" }) },
    ReleaseShards: { shards: many({ shard: 1, token: 1 }) },
    RenewPermits: { claims: many({ semaphore: "s", owner: "o", grant: "grant" }) },
    ReservePositions: { member: address, reservations: many({ name: "name", waitId: "id" }) },
    ReportSteps: { prefixes: many("games/"), keys: many("games/1") },
    FindLockQueues: { names: many("name") },
    RingAlarms: { prefix: "games/", notices: many({ key: "games/1" }) },
    RingNamedAlarms: { prefix: "games/", notices: many({ key: "games/1" }) },
    FindRunningAlarms: { keys: many("games/1") },
    TakeQueuedKeys: { owner: address, prefixes: many({ prefix: "games/" }) },
    LocksReleased: { locks: many({ name: "name", token: 1n }) },
  };
  const repeated = core.routes.filter(({ method }) =>
    method.input.fields.some(({ fieldKind }) => fieldKind === "list"),
  );
  expect(repeated.map(({ method }) => method.name).sort()).toEqual(Object.keys(lists).sort());
  for (const { method, handle } of repeated) {
    const request = create(method.input, lists[method.name]);
    const { error } = story.outcome(handle(request, { timeoutMs: 100 }));
    expect(error).toMatchObject({ code: "invalid_argument" });
  }
});

test("any message to any route gets a response or an error, and the cluster continues", async () => {
  const succeeded = new Set<string>();
  const failed = new Set<string>();
  /** `only` is the name of the round's single route. Default: all routes. */
  const round = (prng: Prng, only?: string) => {
    const world = new PeerWorld(prng.seed);
    const { story } = world;
    const open = new Set<string>();
    const wrong: unknown[] = [];
    /** Sends one message. A rejected message must change nothing. */
    const send = () => {
      const node = prng.pick([world.leader, world.leader, world.follower]);
      const { method, handle } = only ? world.route(node, only) : prng.pick(node.core.routes);
      const bytes = hostileBytes(prng, method.input, world.plausible());
      const what = `${method.name} of ${Buffer.from(bytes).toString("hex").slice(0, 400)}`;
      const before = world.snapshot();
      let isRejected = false;
      const reject = (error: unknown) => {
        isRejected = true;
        failed.add(method.name);
        expectTyped(error, what);
      };
      const call = async () => {
        const message = decode(method.input, bytes);
        withoutFalseLeader(message, world.leader.core.token);
        return handle(message, { timeoutMs: prng.pick([1, 100, 5_000]) });
      };
      const accept = (reply: unknown) => {
        encode(method.output, reply as Record<string, unknown>);
        succeeded.add(method.name);
      };
      open.add(what);
      call()
        .then(accept, reject)
        .catch((error: unknown) => wrong.push(error))
        .finally(() => open.delete(what));
      story.pass(0);
      if (isRejected && world.snapshot() !== before)
        throw new Error(`${what}: rejected, but it changed something`);
      if (prng.chance(0.1)) story.pass(prng.int(2_000));
    };
    for (let i = 0; i < MESSAGES; i++) send();
    story.cluster.scheduler.runUntilDone(story.now + LONGEST_MS, () => open.size === 0);
    expect([...open, ...wrong]).toEqual([]);
    world.checkUsable();
  };
  await rounds(40, round);
  const names = new PeerWorld(1).leader.core.routes.map(({ method }) => method.name).sort();
  // The simulated store has no inbox. queued-calls.test.ts sends wrong requests to a node on PostgreSQL.
  const canSucceed = names.filter((name) => !["RunQueuedCall", "TakeQueuedKeys"].includes(name));
  // Each new route moves the random picks, which may then miss a route's rare outcome.
  for (const name of canSucceed)
    for (let seed = 1; seed <= 30 && !(succeeded.has(name) && failed.has(name)); seed++)
      round(new Prng(seed), name);
  expect([...succeeded].sort()).toEqual(canSucceed);
  expect([...failed].sort()).toEqual(names);
});
