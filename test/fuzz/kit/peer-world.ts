import type { Message } from "@bufbuild/protobuf";
import { SpillFreeRequestSchema } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import type { LeaderHint } from "../../../src/gen/hedgerow/v1/peer_pb.ts";
import { encode } from "../../../src/rpc/codec.ts";
import type { PeerRoute } from "../../../src/rpc/port.ts";
import { ALARM_ROWS } from "../../../src/actors/alarms/stored-alarm.ts";
import { stepRunnerOf } from "../../kit/step-runner.ts";
import { LEASE_MS, Story } from "../../simulation/scenarios/world.ts";
import type { SimulatedNode } from "../../simulation/world/cluster.ts";
import type { Plausible } from "./messages.ts";

export const LOCK = "fuzzed-lock";
export const SEMAPHORE = "fuzzed-semaphore";
export const LIMIT = 2;
const SHARDS = 7;

/** Maximum simulated milliseconds until the cluster has recovered from forged messages. */
const RECOVERY_MS = 200_000;

/** A cluster with a put, a lock and permits, and with a waiter for both. */
export class PeerWorld {
  readonly story: Story;
  readonly leader: SimulatedNode;
  readonly follower: SimulatedNode;
  /** Ids of a feed at each node. */
  readonly #feeds: string[];
  /** A client's request with the handle of a spill store at each node. Its bytes fit all calls with a handle. */
  readonly #spillRequests: Uint8Array[];
  /** The key of an actor with an alarm. The leader or the follower owns it. */
  readonly #actor: string;

  constructor(seed: number) {
    const sharding = { shards: SHARDS, placement: "rendezvous" } as const;
    const stepRunner = stepRunnerOf({ keyStates: { other: { initial: {}, onMessage() {} } } });
    const states = { statePrefixes: ["other"], stepRunner };
    this.story = new Story(
      { configure: () => ({ sharding, ...states, onKey: (data) => data }) },
      seed,
    );
    this.leader = this.story.settledLeader();
    this.follower = this.story.follower();
    const { core } = this.follower;
    this.story.outcome(core.log.put("key", "value", { id: "version" }));
    this.story.outcome(core.locks.lock(LOCK).acquire());
    for (let held = 0; held < LIMIT; held++) {
      const owner = `owner-${held}`;
      this.story.outcome(core.semaphores.semaphore(SEMAPHORE, LIMIT).acquire({ owner }));
    }
    const feed = { token: null, change() {}, countItems: () => ({ items: 0, sharedWatches: 0 }) };
    this.#feeds = this.story.cluster.nodes.map(({ core }) => core.feeds.add(feed));
    this.#spillRequests = this.story.cluster.nodes.map(({ core }) =>
      encode(SpillFreeRequestSchema, { handle: core.spill.store("fuzzed").handle }),
    );
    const waiter = this.story.follower(1).core;
    const quietly = { timeoutMs: 600_000 };
    waiter.locks
      .lock(LOCK)
      .acquire(quietly)
      .catch(() => {});
    waiter.semaphores
      .semaphore(SEMAPHORE, LIMIT)
      .acquire(quietly)
      .catch(() => {});
    this.story.pass(1_500); // the shards settle
    this.#actor = this.#addActor();
  }

  #addActor(): string {
    const { owners, log } = this.leader.core;
    const keys = Array.from({ length: 10 * SHARDS }, (_, i) => `other/actor-${i}`);
    const called = [this.leader.address, this.follower.address];
    const isCalled = (key: string) => called.includes(owners.ownerOf(key)?.address ?? "");
    const key = keys.find(isCalled) ?? "other/actor";
    const alarm = { key: ALARM_ROWS + key, value: '{"error":"failed"}' };
    this.story.outcome(log.writer.transact({ put: [{ key, value: "{}" }, alarm] }));
    return key;
  }

  get routes(): readonly PeerRoute[] {
    return this.leader.core.routes;
  }

  route(node: SimulatedNode, name: string): PeerRoute {
    const found = node.core.routes.find(({ method }) => method.name === name);
    if (found === undefined) throw new Error(`no route ${name}`);
    return found;
  }

  /** Values that exist in this cluster. */
  plausible(): Plausible {
    const { nodes, database } = this.story.cluster;
    const addresses = nodes.map(({ address }) => address);
    const own = nodes.map(({ core }) =>
      core.members().find(({ name }) => name === core.config.name),
    );
    const tokens = [...database.locks.rows.values()].map(({ token }) => BigInt(token ?? 0));
    const incarnations = own.map((member) => BigInt(member?.incarnation ?? 1));
    return {
      address: [...addresses, "10.0.0.9:8080"],
      name: [...addresses, LOCK, "10.0.0.9:8080", ""],
      target: addresses,
      member: addresses,
      holder: addresses,
      feed: this.#feeds,
      method: ["SpillFind", "SpillAppend", "SpillFetch", "SpillFree", "Status"],
      data: this.#spillRequests,
      shard: Array.from({ length: SHARDS + 1 }, (_, shard) => shard),
      told: ["", "contender"],
      contender: ["contender", "another"],
      label: ["simulated"],
      lease_ms: [LEASE_MS],
      incarnation: [...incarnations, ...incarnations.map((incarnation) => incarnation + 1n)],
      version: [0, 1, 2, 3, 100],
      stamp: [1n, 10n ** 15n, 2n ** 53n - 1n],
      token: tokens,
      key: ["key", "other", "other/1", this.#actor],
      call_id: ["call"],
      ttl_ms: [60_000],
      max_reply_bytes: [0],
      keys: ["key", "other"],
      id: ["-", "version", "new", "00000000-0000-4000-8000-000000000000"],
      worker: ["worker"],
      if_version: ["", "version", "-"],
      fence_name: ["", LOCK],
      fence_token: tokens,
      semaphore: [SEMAPHORE, "another"],
      owner: ["owner-0", "owner-1", "owner-2"],
      grant: ["grant", "another"],
      grants: ["grant", "another"],
      limit: [1, LIMIT],
      wait_ms: [0, 10, 1_000],
      waited_ms: [0, 10, 1_000],
      timeout_ms: [1, 100],
      cron: ["* * * * *"],
      time_zone: ["UTC"],
    };
  }

  /** State that a rejected message must not change: each node's members and leader, and the locks. */
  snapshot(): string {
    const { nodes, database } = this.story.cluster;
    const known = nodes.map(({ core }) => ({
      members: core.members(),
      leader: core.leader,
      token: core.token,
      leads: core.isLeader,
    }));
    return JSON.stringify([known, [...database.locks.rows]]);
  }

  /** Fails unless the cluster recovers, and each node can put, lock, get a permit and send. */
  checkUsable(): void {
    const { story } = this;
    const whole = () => {
      const [leader] = story.cluster.leaders();
      return story.cluster.nodes.every(
        ({ core }) =>
          leader !== undefined &&
          core.leader === leader.address &&
          story.cluster.nodes.every(({ address }) =>
            core.members().some((member) => member.address === address && !member.suspect),
          ),
      );
    };
    if (!story.cluster.scheduler.runUntilDone(story.now + RECOVERY_MS, whole)) {
      throw new Error(`not whole ${RECOVERY_MS} ms later: ${this.snapshot()}`);
    }
    for (const [i, { core, address }] of story.cluster.nodes.entries()) {
      const calls = {
        put: core.log.put(`after-${i}`, "value"),
        lock: core.locks.lock(`after-${i}`).acquire({ timeoutMs: 30_000 }),
        permit: core.semaphores.semaphore(`after-${i}`, 1).acquire({ timeoutMs: 30_000 }),
        send: core.messaging.send("hello"),
      };
      for (const [what, call] of Object.entries(calls)) {
        const { error } = story.outcome<unknown>(call);
        if (error !== null) throw new Error(`${what} at ${address} afterwards: ${error.message}`);
      }
    }
    if (story.violations.length > 0) throw new Error(story.violations.join("\n"));
  }
}

/**
 * Changes a false hint about the leader that is as new as the true one. Members believe each other's hints, so the
 * cluster could not recover from it.
 */
export function withoutFalseLeader(message: Message, newest: string | null): void {
  const { leader } = message as Message & { leader?: LeaderHint | undefined };
  if (leader !== undefined && leader.token >= BigInt(newest ?? 0)) leader.token = 1n;
}
