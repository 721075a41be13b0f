import type { CallOptions } from "../runtime/runtime.ts";
import type { ActorEraser } from "./actor-eraser.ts";
import type { ActorInspector } from "./actor-inspector.ts";
import type { ClientSpillStore } from "./client-spill.ts";
import type { Cluster } from "./cluster.ts";
import type {
  BroadcastOptions,
  BroadcastReply,
  Bytes,
  StreamBroadcastOptions,
  StreamInput,
  StreamOptions,
} from "./messages.ts";
import type { SpillLimits } from "./spill.ts";

/** The result of `connect`. Its locks, permits and ephemeral keys last until it closes, even if nodes stop meanwhile. */
export interface ConnectedClient extends Cluster, ActorEraser, ActorInspector {
  /**
   * Like `broadcast`, but yields each reply as it arrives. The message leaves when the loop begins.
   *
   * @example
   * for await (const reply of connected.broadcastStream("who has user-1?")) {
   *   if ("data" in reply && reply.data.length > 0) break; // the first hit is enough
   * }
   */
  broadcastStream(data: Bytes, options?: BroadcastOptions): AsyncIterableIterator<BroadcastReply>;
  /**
   * Opens a stream to the leader's `onStream` and yields the replies. The stream opens at once, and is full duplex, with
   * back-pressure in both directions. It has no default timeout. Leaving the loop ends it on both sides.
   *
   * The replies end when the handler ends. If the stream fails, the replies that arrived come first, then the error:
   * - `no_leader`, `no_handler`, `handler_failed`, `overloaded`, `timeout`, `canceled`, `stopped`, or the error of `input`.
   * - `not_leader`: another node or process leads now. A stream never moves to a new leader.
   * - `outcome_unknown`: the stream was cut. A crash of a node or of the handler's process gives this code or `not_leader`.
   *   After both, messages may have taken effect.
   * - `too_large`: a message exceeds 4 MiB. Or 16 MiB of unread replies have blocked `input` for 2 s, or for 30 s once you
   *   have read a reply.
   *
   * @example
   * for await (const reply of connected.streamToLeader(["one", "two"])) console.log(textOf(reply));
   */
  streamToLeader(input: StreamInput, options?: StreamOptions): AsyncIterableIterator<Uint8Array>;
  /**
   * Like `streamToLeader`, but to the `onStreamBroadcast` of all members. Each member gets all of `input`, and each reply
   * names its member. If the stream of one member fails, its last reply carries the error, and the other members continue.
   * The slowest member sets the pace.
   *
   * @example
   * for await (const reply of connected.streamBroadcast(["one", "two"])) {
   *   console.log(reply.node, "data" in reply ? reply.data.length : reply.error.message);
   * }
   */
  streamBroadcast(
    input: StreamInput,
    options?: StreamBroadcastOptions,
  ): AsyncIterableIterator<BroadcastReply>;
  /**
   * Opens the called node's spill store of this name, and creates it if necessary. Behind a Service each call may reach
   * another node, so give other processes the store's `handle`, not its name. Throws `other_limit` if the store exists
   * with limits other than the given ones, and `invalid_argument`.
   *
   * @example
   * await using store = await connected.spill("orders", { memoryBytes: 2 ** 26 });
   * await using writer = store.writer();
   * await writer.append("order 1");
   */
  spill(name: string, limits?: SpillLimits): Promise<ClientSpillStore>;
  /**
   * Opens an existing spill store: by its `handle` at any node, or by its name at the called node. Throws `not_found`.
   *
   * @example
   * const { handle } = await connected.spill("orders");
   * const store = await connected.findSpill(handle); // in any process
   */
  findSpill(nameOrHandle: string, options?: CallOptions): Promise<ClientSpillStore>;
  /**
   * Ends the client's tasks, schedules and watches, and releases its locks, permits and ephemeral keys. The signals of
   * held locks and permits abort, and their work has 5 s to end. Otherwise the lock or permit is left to expire. A job,
   * task or handler that awaits `close` continues at once, and other such work must not await it. Later calls
   * throw `stopped`. Idempotent. Disposing does the same.
   *
   * @example
   * const client = connect("http://127.0.0.1:9090");
   * await client.put("greeting", "hello");
   * await client.close();
   */
  close(): Promise<void>;
}
