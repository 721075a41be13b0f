import { tmpdir } from "node:os";
import type * as z from "zod/mini";
import en from "zod/v4/locales/en.js";
import { usageError } from "../../errors.ts";
import { statePrefixesProblem } from "../../keys/state-prefixes/prefix-checks.ts";
import type { Retention } from "../../keys/options.ts";
import { GOSSIP_PROFILES, type GossipTiming } from "../../members/timing.ts";
import { checkShards, type Sharding } from "../../owners/sharding.ts";
import { DEFAULT_STREAM_LIMITS } from "../../peers/link/limits.ts";
import { checkedPrefixes } from "../../portable/actors/checked-prefixes.ts";
import type { TlsFiles } from "../../tls/tls.ts";
import { findAdapter, NO_STORE } from "../../store/open.ts";
import { spanner } from "../../store/spanner/adapter.ts";
import { passiveError } from "../passive.ts";
import { sharedSettings } from "./settings.ts";
import { DEFAULT_DISK_BYTES, defaultMemoryBytes } from "../spill/spill-capacity.ts";
import { ambiguousUnitWarning } from "../../runtime/duration.ts";
import { type GivenOptions, type gossipSchema, optionsSchema } from "./options-schema.ts";
import type { GossipPace, HedgerowOptions } from "./options.ts";

export type CheckedOptions = ReturnType<typeof checkOptions>;

/**
 * Checks and completes the options, except the address, which start.ts resolves. Throws `invalid_argument` with one
 * line that names the option and the fix.
 */
export function checkOptions(options: HedgerowOptions) {
  const parsed = optionsSchema.safeParse(options, {
    error: en().localeError,
    jitless: true, // compiling the schema takes longer than using it once
  });
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    const where = issue?.path.join(".") ?? "";
    throw usageError(`${where || "options"}: ${issue?.message}`);
  }
  const { data } = parsed;
  if (data.hedgePeers) checkHedgePeers(data);
  if (data.inbox.length > 0) checkInbox(data);
  const statePrefixes = statePrefixesOf(data);
  const { sharder, maxMessage: maxMessageBytes, maxStreams, syncInterval: syncIntervalMs } = data;
  return {
    ...data,
    address: options.address === undefined ? null : data.address, // a memory network has another default
    name: data.name ?? undefined,
    logTable: data.logTable ?? "",
    leaseMs: data.lease,
    gossip: timingOf(data.gossip, options.syncInterval === undefined ? {} : { syncIntervalMs }),
    retention: retentionOf(data),
    scheduleMetrics: data.scheduleMetrics,
    sharedSettings: sharedSettings(data),
    spill: {
      folder: data.spillDir || tmpdir(),
      memoryBytes: data.spillMemory ?? defaultMemoryBytes(data.memoryLimit ?? undefined),
      diskBytes: data.spillDisk ?? DEFAULT_DISK_BYTES,
      compression: data.spillCompression,
    },
    limits: { ...DEFAULT_STREAM_LIMITS, maxMessageBytes, maxStreams },
    sharding: shardingOf(data, statePrefixes),
    statePrefixes,
    sharder: typeof sharder === "string" ? { algorithm: sharder } : sharder,
    tls: tlsOf(data),
    ...(data.passive && passiveOptions(options)),
  };
}

/** Returns a warning for each valid option that may mean something else. */
export function optionWarnings({ lease, syncInterval, route }: HedgerowOptions): string[] {
  return Object.entries({ lease, syncInterval, "route.drain": route?.drain }).flatMap(
    ([name, given]) => ambiguousUnitWarning(`${name} ${given}`, String(given)) ?? [],
  );
}

/** Throws `invalid_argument` unless nodes of hedge can share the store, and reach a port of this node. */
function checkHedgePeers({ store, listen, network }: GivenOptions): void {
  const option = "hedgePeers (--hedge-peers)";
  if (!spanner.owns(store)) {
    throw usageError(
      `${option}: hedge runs only on Spanner: give the store ${spanner.form}, or leave it out`,
    );
  }
  if (listen && network === undefined) return;
  const other = listen ? "network" : "listen: false";
  throw usageError(`${option}: Go nodes need a peer port of this node's own: leave out ${other}`);
}

/** Throws `invalid_argument` unless the store can queue calls. */
function checkInbox({ store, logTable }: GivenOptions): void {
  const option = "inbox (--inbox)";
  if (findAdapter(store)?.inboxStatement === undefined)
    throw usageError(
      `${option}: only PostgreSQL has queued calls: give such a store, or leave it out`,
    );
  if (logTable === null)
    throw usageError(`${option}: states are kept in the log table, and there is none: name one`);
}

/** Throws `invalid_argument` for an option that has no effect on a passive node. */
function passiveOptions(given: HedgerowOptions) {
  const idle = ["onSend", "onStream", "onBroadcast", "onStreamBroadcast", "onKey"] as const;
  const name = idle.find((handler) => given[handler] !== undefined);
  if (name !== undefined) throw passiveError(name);
  if (given.state === "participant") throw passiveError("state");
  return { state: "viewer" as const };
}

/** The prefixes of `statePrefixes`, `keyStates` and `actors`. Throws `invalid_argument`, also if the node cannot keep states. */
function statePrefixesOf(given: GivenOptions): readonly string[] {
  const { keyStates, statePrefixes, store, logTable, passive } = given;
  const handled = [...checkedPrefixes("", given).keys()];
  const handlers = keyStates === undefined ? "actors" : "keyStates";
  const prefixes = [...new Set([...statePrefixes, ...handled])];
  if (prefixes.length === 0) return prefixes;
  if (passive && handled.length > 0) throw passiveError(handlers);
  const option = handled.length > 0 ? handlers : "statePrefixes (--state-prefix)";
  const problem = statePrefixesProblem(prefixes);
  if (problem !== null) throw usageError(`${option}: ${problem}`);
  if (store === NO_STORE)
    throw usageError(`${option}: states are kept in the store, and there is none: name one`);
  if (logTable === null)
    throw usageError(`${option}: states are kept in the log table, and there is none: name one`);
  return prefixes;
}

/**
 * Undefined without `shards`: state prefixes then imply them, in `findCluster`. Throws `invalid_argument` for an invalid
 * number of shards, and for options that need shards without any.
 */
function shardingOf(given: GivenOptions, statePrefixes: readonly string[]): Sharding | undefined {
  const { store, shards, placement, onKey, route } = given;
  if (shards === null) {
    const dependent = onKey !== undefined ? "onKey" : route !== undefined ? "route" : null;
    if (dependent === null || statePrefixes.length > 0) return undefined;
    const message = `${dependent}: keys have owners only with the option shards: give all nodes one, such as 251`;
    throw usageError(message);
  }
  if (store === NO_STORE) {
    const message =
      "shards: owners of keys are kept in the store, and there is none: name one, or leave out shards";
    throw usageError(message);
  }
  checkShards(shards);
  return { shards, placement };
}

/**
 * Throws `invalid_argument` if `tls` is "auto" without a table to store the CA, or without a port of the node's own.
 */
function tlsOf(given: GivenOptions): "auto" | "none" | TlsFiles {
  const { store, network, listen, tls = "auto", logTable } = given;
  if (network !== undefined) {
    if (tls === "auto" || tls === "none") return "none";
    throw usageError(
      "tls: a memory network has no connections to encrypt: leave out tls or network",
    );
  }
  if (tls !== "auto") return tls;
  if (!listen) {
    throw usageError(
      "listen: false: your server cannot use the certificates of tls auto: give the same tls files to the node and your server, or tls none",
    );
  }
  const stored = store !== NO_STORE;
  if (stored && logTable !== null) return "auto";
  const lacking = stored ? "in the log table: name one, or" : "in the store, and there is none:";
  throw usageError(
    `tls auto keeps the cluster's authority ${lacking} choose { cert, key, ca } (--tls files) or "none" (--tls none)`,
  );
}

/** Throws `invalid_argument` if the constants contradict each other. */
function timingOf(
  given: GossipPace | z.infer<typeof gossipSchema>,
  sync: Partial<GossipTiming>,
): GossipTiming {
  const { profile: named = "fast", ...own } =
    typeof given === "string" ? { profile: given } : given;
  const defined = Object.entries(own).filter(([, value]) => value !== undefined);
  const timing: GossipTiming = {
    ...GOSSIP_PROFILES[named],
    ...(Object.fromEntries(defined) as Partial<GossipTiming>),
    ...sync,
  };
  if (timing.probeTimeoutMs < timing.probeIntervalMs) return timing;
  throw usageError(
    "gossip.probeTimeoutMs: must be below probeIntervalMs, which leaves time to ask others",
  );
}

function retentionOf({ keepVersions, keepAge }: GivenOptions): Retention | null {
  if (keepVersions === null && keepAge === null) return null;
  return { keepVersions: keepVersions ?? 1, keepAgeMs: keepAge };
}
