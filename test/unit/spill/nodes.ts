import { systemRuntime } from "../../../src/runtime/system.ts";
import { systemScratch } from "../../../src/runtime/system-scratch.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { ClusterId } from "../../../src/peers/cluster-id.ts";
import { startPeerListener } from "../../../src/peers/listener.ts";
import { connectPeers } from "../../../src/peers/peer-clients.ts";
import type { PeerRoute, StreamKind, StreamRoute } from "../../../src/rpc/port.ts";
import type { Compression } from "../../../src/spill/limits.ts";
import type { NoticePublisher } from "../../../src/spill/remote/wire.ts";
import { Spill } from "../../../src/spill/spill.ts";
import { atEnd } from "../../kit/at-end.ts";
import { freePort } from "../../kit/ports.ts";
import { withoutLong } from "../../kit/manual-clock.ts";
import { Folder } from "../../kit/spill.ts";
import type { Clock } from "../../../src/runtime/runtime.ts";

export const MB = 1 << 20;
export const RECORD_BYTES = 1_000;

export interface NodeSettings {
  /** Default: 4 MB of memory and 2 MB of disk. */
  readonly memoryBytes?: number;
  readonly diskBytes?: number;
  readonly compression?: Compression;
  /** Whether timers of a second or more never fire. Default: false. */
  readonly patient?: boolean;
  /** Default: the system's. */
  readonly clock?: Clock;
}

/** Nodes with spill stores in this process, each with its own listener. They stop after the test. */
export class SpillCluster {
  readonly nodes: SpillNode[] = [];
  readonly members = new Set<string>();
  readonly notices = new NoticeBoard();
  readonly folder = new Folder();

  constructor(
    count: number,
    private readonly settings: NodeSettings = {},
  ) {
    atEnd(async () => {
      for (const node of this.nodes) await node.stop();
      this.folder[Symbol.dispose]();
    });
    for (let i = 0; i < count; i++) this.add();
  }

  /** The node whose stores are tested. */
  get owner(): SpillNode {
    return this.nodes[0] as SpillNode;
  }

  /** The first node that stores segments for the owner. */
  get host(): SpillNode {
    return this.nodes[1] as SpillNode;
  }

  /** Number of requests for capacity or incarnation. */
  get asked(): number {
    return this.nodes.reduce((sum, { asked }) => sum + asked, 0);
  }

  add(settings: NodeSettings = {}, port?: number): SpillNode {
    const node = new SpillNode(this, { ...this.settings, ...settings }, port);
    this.nodes.push(node);
    return node;
  }

  /** Starts another process at the address of a killed one. */
  restart({ address }: SpillNode): void {
    this.add({}, Number(address.split(":")[1]));
  }
}

/** Replaces gossip: all nodes get each notice at once, and new nodes get the earlier ones. */
class NoticeBoard {
  /** Number of notices by address. */
  readonly counts = new Map<string, number>();
  /** Whether notices are lost. */
  isSilent = false;
  readonly #last = new Map<string, { readonly body: Uint8Array; readonly stamp: number }>();
  readonly #readers = new Map<string, Spill>();
  #stamp = 0;

  readBy(address: string, spill: Spill): void {
    this.#readers.set(address, spill);
    if (this.isSilent) return;
    for (const [from, { body, stamp }] of this.#last) spill.receiveCapacity(from, body, stamp);
  }

  of(address: string): NoticePublisher {
    const stamp = () => ++this.#stamp;
    return {
      stamp,
      publish: (body) => {
        const notice = { body, stamp: stamp() };
        this.#last.set(address, notice);
        this.counts.set(address, (this.counts.get(address) ?? 0) + 1);
        if (this.isSilent) return;
        for (const [to, spill] of this.#readers) {
          if (to !== address) spill.receiveCapacity(address, body, notice.stamp);
        }
      },
    };
  }
}

let incarnations = 1n;

export class SpillNode {
  readonly address: string;
  readonly spill: Spill;
  /** Number of requests for its capacity or incarnation. */
  asked = 0;
  /** Number of open streams that `stall` has suspended. */
  stalled = 0;
  #stall: { readonly kind: StreamKind; readonly from: string } | null = null;
  readonly #peers;
  readonly #listener;

  constructor(
    { members, notices, folder }: SpillCluster,
    {
      patient = false,
      memoryBytes = 4 * MB,
      diskBytes = 2 * MB,
      compression,
      clock: given,
    }: NodeSettings,
    port = freePort(), // the stores need the address before the listener is open
  ) {
    const runtime = systemRuntime();
    const clock = given ?? (patient ? withoutLong(runtime.clock) : runtime.clock);
    const shared = { clock, logger: silentLogger, cluster: new ClusterId("spill") };
    const address = `127.0.0.1:${port}`;
    this.address = address;
    this.#peers = connectPeers({ ...shared, tls: () => null });
    this.spill = new Spill({
      memoryBytes,
      diskBytes,
      compression,
      clock,
      logger: silentLogger,
      files: systemScratch(folder.path),
      cluster: {
        peers: this.#peers,
        self: address,
        incarnation: incarnations++,
        others: () => [...members].filter((member) => member !== address),
        notices: notices.of(address),
      },
    });
    this.#listener = startPeerListener({
      ...shared,
      runtime: { ...runtime, clock },
      host: "127.0.0.1",
      port,
      tls: null,
      routes: [
        ...this.spill.host.routes.map((route) => this.#counted(route)),
        ...this.spill.routes,
      ],
      streamRoutes: this.spill.host.streamRoutes.map((route) => this.#stallable(route)),
      graceMs: 0,
    });
    members.add(address);
    notices.readBy(address, this.spill);
    this.spill.start();
  }

  /** From now on, streams of this kind get no response, or no message after it. */
  stall(kind: StreamKind, from: "opening" | "replies"): void {
    this.#stall = { kind, from };
  }

  /** Serves new streams again. Those that `stall` has suspended stay so. */
  resume(): void {
    this.#stall = null;
  }

  /** Ends the node's connections without a message to other nodes, like a crash. */
  async kill(): Promise<void> {
    await this.#peers.close();
    await this.#listener.stop();
  }

  async stop(): Promise<void> {
    await this.spill.stop();
    await this.kill();
  }

  #counted(route: PeerRoute): PeerRoute {
    if (route.method.name !== "Room") return route;
    const handle: PeerRoute["handle"] = (...given) => {
      this.asked++;
      return route.handle(...given);
    };
    return { ...route, handle };
  }

  #stallable(route: StreamRoute): StreamRoute {
    const handle: StreamRoute["handle"] = (opening, input, stream) => {
      if (route.kind !== this.#stall?.kind) return route.handle(opening, input, stream);
      this.stalled++;
      const { promise: ended, resolve } = Promise.withResolvers<void>();
      stream.signal.addEventListener("abort", () => resolve());
      void ended.then(() => this.stalled--);
      const nothing = (async function* () {
        await ended;
        yield* [];
      })();
      return this.#stall.from === "opening" ? ended.then(() => nothing) : nothing;
    };
    return { ...route, handle };
  }
}

/** Bytes that a node uses for its own and other nodes' segments. */
export const used = ({ spill }: SpillNode) => spill.memory.used + spill.disk.used;
