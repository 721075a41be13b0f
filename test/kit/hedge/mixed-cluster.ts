import type { Hedgerow } from "../../../src/hedgerow.ts";
import type { HedgerowOptions } from "../../../src/node/options/options.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { atEnd } from "../at-end.ts";
import { freePort } from "../ports.ts";
import { freshDatabase } from "../spanner/database.ts";
import { Sql } from "../spanner/sql.ts";
import { withHost } from "../spanner/with-host.ts";
import { start } from "../started.ts";
import { until } from "../wait.ts";
import { testReply } from "./lines.ts";
import { HedgeStandIn } from "./stand-in.ts";

export const textOf = (bytes: Uint8Array) => new TextDecoder().decode(bytes);

/** The lease of tests that wait for no expiry. It outlasts the stalls of a busy machine. */
const LONG_LEASE_MS = 20_000;

/** A database with the Go system's tables, for nodes of both kinds. All end with the test. */
export async function mixedCluster(leaseMs = LONG_LEASE_MS) {
  const database = await freshDatabase();
  const sql = new Sql(database.host, database.path);
  for (const opened of [database, sql]) atEnd(() => opened[Symbol.asyncDispose]());

  function startGo(address?: string): HedgeStandIn {
    const node = new HedgeStandIn(sql, leaseMs, address);
    atEnd(() => node[Symbol.asyncDispose]());
    return node;
  }

  /** Starts a node with `hedgePeers`, and waits until it is ready. */
  async function startOwn(options: HedgerowOptions = {}): Promise<Hedgerow> {
    const { address = `127.0.0.1:${freePort()}` } = options;
    const handlers: HedgerowOptions = {
      onSend: (data) => testReply("send", address, textOf(data)),
      onBroadcast: (data) => testReply("broadcast", address, textOf(data)),
    };
    const node = await withHost(database.host, () =>
      start({
        store: `spanner:${database.path}`,
        lockName: "demo",
        lease: leaseMs,
        gossip: "lan", // suspects a node later on a busy machine
        hedgePeers: true,
        logger: silentLogger,
        address,
        ...(options.passive !== true && handlers),
        ...options,
      }),
    );
    const isReady = () =>
      node.ready().then(
        () => true,
        () => false,
      );
    await until("the node is ready", isReady);
    return node;
  }

  async function startGoLeader(): Promise<HedgeStandIn> {
    const node = startGo();
    await node.lead();
    return node;
  }

  return { database, sql, startGo, startGoLeader, startOwn };
}

/** Waits until the node lists exactly these members. */
export async function untilMembers(
  node: Hedgerow,
  members: readonly { readonly address: string }[],
): Promise<void> {
  const listOf = (all: typeof members) => `${all.map(({ address }) => address).sort()}`;
  await until(
    `the members are ${listOf(members)}`,
    () => listOf(node.members()) === listOf(members),
  );
}
