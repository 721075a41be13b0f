import type { MemberRecord } from "../members/member.ts";
import type { GoNodesHost, GoNodes, GoNodesOptions } from "../node/go-nodes.ts";
import type { PeerListener } from "../peers/listener.ts";
import type { HostPort } from "../router/application.ts";
import type { PeerRoute, Peers } from "../rpc/port.ts";
import { permitTiming } from "../claims/permits/timing.ts";
import type { Store } from "../store/ports.ts";
import type { HedgeContext } from "./context.ts";
import { GoCalls } from "./go-calls.ts";
import { GoHolders } from "./go-holders.ts";
import { GoMembers } from "./go-members.ts";
import { HedgeClient } from "./hedge-client.ts";
import { HedgeServer } from "./hedge-server.ts";
import { mixedPeers } from "./mixed-peers.ts";
import { sharedPermitRows } from "./permit-rows.ts";
import { lineBytesFor } from "./protocol.ts";
import { SharedPort } from "./shared-port.ts";

/** Maximum bytes of a put's JSON: Spanner's largest value, with some escaped characters. */
const MAX_ENTRY_BYTES = 12 * 1024 * 1024;

interface Parts {
  readonly context: HedgeContext;
  readonly members: GoMembers;
  readonly holders: GoHolders;
  readonly calls: GoCalls;
}

/**
 * Joins this node and the nodes of Go's hedge into one cluster.
 *
 * The node uses this class's `store` and `peers` in place of its own. They keep permits in rows that both kinds of
 * nodes manage, and pass calls for Go nodes to `GoCalls`. In the other direction, `SharedPort` accepts the connections
 * of both kinds, and `HedgeServer` serves those of Go nodes. `GoMembers` lists the Go nodes, and `GoHolders` manages
 * their permits.
 */
export class HedgePeers implements GoNodes {
  readonly store: Store;
  readonly peers: Peers;
  #parts: Parts | null = null;

  constructor(private readonly options: GoNodesOptions) {
    const { store, peers } = options;
    this.store = { ...store, semaphores: store.semaphores && sharedPermitRows(store.semaphores) };
    this.peers = mixedPeers(peers, () => this.#parts?.calls ?? null);
  }

  attach(node: GoNodesHost): void {
    const { lockName, leaseMs, maxMessageBytes } = this.options;
    const { runtime, shutdown } = node;
    const context = {
      ...node,
      client: new HedgeClient({ clock: runtime.clock, shutdown, maxMessageBytes }),
      lockName,
      locks: this.store.lock,
      permits: this.store.semaphores,
      timing: permitTiming(leaseMs),
    };
    const members = new GoMembers(context);
    const calls = new GoCalls(context, members);
    this.#parts = { context, members, calls, holders: new GoHolders(context) };
  }

  members(): readonly MemberRecord[] {
    return this.#parts?.members.records ?? [];
  }

  memberJoined(address: string): void {
    this.#parts?.members.memberJoined(address);
  }

  /** Also starts the heartbeats and renewals, which end when the node stops. */
  listen(
    address: HostPort,
    routes: readonly PeerRoute[],
    openOwn: (address: HostPort) => PeerListener,
  ): Pick<PeerListener, "endpoint" | "stop"> {
    const { context, members, holders, calls } = this.#parts as Parts; // the node exists before it listens
    const { logger, runtime } = context;
    const server = new HedgeServer({ ...context, members, holders, routes: () => routes });
    const host = "127.0.0.1";
    using opening = new DisposableStack();
    const own = opening.adopt(openOwn({ host, port: 0 }), (listener) => void listener.stop());
    const port = new SharedPort({
      ...address,
      clock: runtime.clock,
      logger,
      inner: { host, port: own.port },
      maxLineBytes: lineBytesFor(Math.max(MAX_ENTRY_BYTES, this.options.maxMessageBytes)),
      respond: (line, from) => server.respond(line, from),
    });
    opening.move();
    const problem = "hedge's protocol has no encryption and does not check who calls";
    logger.warn(`${problem}: remove --hedge-peers when the last Go node has gone`);
    for (const part of [members, holders, calls]) void part.run();
    const stop = async () => {
      port.stopAccepting();
      await own.stop();
      await port.close();
    };
    return { endpoint: own.endpoint, stop };
  }
}
