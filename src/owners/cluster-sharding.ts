import { HedgerowError } from "../errors.ts";
import type { LeaseTiming } from "../lease/timing.ts";
import { sleep } from "../runtime/operation.ts";
import type { Runtime } from "../runtime/runtime.ts";
import type { SessionRow } from "../store/shard-ports.ts";
import type { Store } from "../store/ports.ts";
import { decodeParticipant } from "./participants.ts";
import { DEFAULT_SHARDS, type PlacementName, type Sharding } from "./sharding.ts";

// The number of shards and their placement are a setting in the store, which all nodes of the cluster share.

/** Suffix of the setting during a change. No node may start then. */
const CHANGING = " changing";

interface ShardingStore {
  readonly store: Pick<Store, "settings" | "shards">;
  readonly lockName: string;
}

/**
 * Checks this node's sharding against the cluster's. The first node creates the setting. Throws `wrong_cluster` if
 * they differ.
 */
export async function agreeOnSharding(
  { store, lockName }: ShardingStore,
  sharding: Sharding,
): Promise<void> {
  const given = textOf(sharding);
  const current = (await store.settings.change(settingOf(lockName), null, given)) ?? given;
  if (current === given) return;
  const [problem, fix] = current.endsWith(CHANGING)
    ? ["the cluster's shards are changing", 'wait for "hedgerow shards set", or run it again']
    : [`the cluster's shards are ${current}, this node's ${given}`, "use the same on all nodes"];
  throw new HedgerowError("wrong_cluster", `${problem}: ${fix}`);
}

/** The number of shards for a node that names none: the cluster's, or the default for a new cluster. */
export async function findShardCount({ store, lockName }: ShardingStore): Promise<number> {
  const stored = await store.settings.read(settingOf(lockName));
  return stored === null ? DEFAULT_SHARDS : shardingOf(stored).shards;
}

interface ShardingChange extends ShardingStore {
  readonly runtime: Runtime;
  readonly timing: LeaseTiming;
  readonly shards: number;
  /** null: keeps the current placement. */
  readonly placement: PlacementName | null;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Changes the setting while no node runs. Throws `taken` if a node runs. Each shard gets a new token, so no former
 * owner can write afterwards, even if its process was only paused. DESIGN.md shows why nodes that start meanwhile do
 * no harm.
 */
export async function changeSharding(change: ShardingChange): Promise<Sharding> {
  const { store, lockName, runtime, shards } = change;
  const setting = settingOf(lockName);
  const stored = await store.settings.read(setting);
  if (stored === null) {
    const message = "no cluster has shards here yet: start its nodes with --shards, or see --store";
    throw new HedgerowError("not_found", message);
  }
  const current = shardingOf(stored);
  const wanted = { shards, placement: change.placement ?? current.placement };
  const text = textOf(wanted);
  if (stored === text) return wanted;
  const replace = async (from: string, to: string) => {
    if ((await store.settings.change(setting, from, to)) !== to) throw interruptedError();
  };
  // This session takes all shards, which keeps every node from holding one.
  const shardStore = store.shards(lockName);
  const session = { id: runtime.random.id(), info: "" };
  /** Renews this session, and reads all others. */
  const readOthers = async () => {
    const sessions = await shardStore.heartbeat(session);
    if (sessions === null) throw interruptedError();
    return sessions.filter(({ id }) => id !== session.id);
  };
  await shardStore.open(session, null);
  try {
    const silent = await silentSessions(readOthers, change);
    if (silent.length > 0) await shardStore.end(silent);
    const count = Math.max(shards, current.shards);
    const rows = await shardStore.read(Array.from({ length: count }, (_, shard) => shard));
    const taken = await shardStore.take(session.id, rows);
    if (taken.length < count) {
      const [running] = await readOthers();
      throw running === undefined ? interruptedError() : runningError(running);
    }
    const changing = stored.endsWith(CHANGING) ? stored : stored + CHANGING;
    if (changing !== stored) await replace(stored, changing);
    // Sessions opened later belong to nodes that have seen the mark and stop. The others hold no shard, since this
    // session has held all shards since before they were opened.
    for (const { id } of await readOthers()) await shardStore.close(id);
    await readOthers();
    await replace(changing, text);
    return wanted;
  } finally {
    await shardStore.close(session.id); // frees the shards
  }
}

/** Returns the sessions of crashed nodes. Throws `taken` if any session is renewed within a lease. */
async function silentSessions(
  readOthers: () => Promise<readonly SessionRow[]>,
  { runtime, timing, signal }: ShardingChange,
): Promise<readonly SessionRow[]> {
  const { clock } = runtime;
  const first = await readOthers();
  const known = new Set(first.map(heartbeatOf));
  const end = clock.now() + timing.leaseMs;
  for (let now = clock.now(); known.size > 0 && now < end; now = clock.now()) {
    await sleep(clock, Math.min(timing.renewEveryMs / 2, end - now), signal);
    const running = (await readOthers()).find((row) => !known.has(heartbeatOf(row)));
    if (running !== undefined) throw runningError(running);
  }
  return first;
}

function heartbeatOf({ id, heartbeatId }: SessionRow): string {
  return `${id} ${heartbeatId}`;
}

function runningError({ info }: SessionRow): HedgerowError {
  const node = decodeParticipant(info)?.address ?? "another node";
  const message = `${node} is running: stop all nodes before you change their shards`;
  return new HedgerowError("taken", message);
}

function interruptedError(): HedgerowError {
  const message = "another process changed or took the shards meanwhile: try again";
  return new HedgerowError("conflict", message);
}

function settingOf(lockName: string): string {
  return `shards/${lockName}`;
}

function textOf({ shards, placement }: Sharding): string {
  return `${shards} ${placement}`;
}

function shardingOf(text: string): Sharding {
  const [shards, placement] = text.split(" ");
  return { shards: Number(shards), placement: placement as PlacementName };
}
