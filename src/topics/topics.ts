import { checkTopic } from "../api/checks/topics.ts";
import { HedgerowError } from "../errors.ts";
import { TopicService } from "../gen/hedgerow/v1/topics_pb.ts";
import { outsideTraces } from "../observe/trace-context.ts";
import { untilEnded } from "../portable/held-task.ts";
import { type PeerRoute, type StreamRoute, serve } from "../rpc/port.ts";
import { onAbort } from "../runtime/abort.ts";
import { RecentMap } from "../runtime/recent-map.ts";
import type { Timer } from "../runtime/runtime.ts";
import type { TopicContext } from "./context.ts";
import { FollowedRings } from "./followed-rings.ts";
import { LibraryTopics } from "./library-topics.ts";
import { checkPublishRequest, type PublishFields } from "./publish-request.ts";
import { MAX_PUBLISHERS } from "./publisher-order.ts";
import { ANNOUNCE_RING_MS } from "./ring-announcer.ts";
import { RingServer } from "./ring-server.ts";
import { Subscribers, type TopicListener } from "./subscribers.ts";
import { TopicStats } from "./topic-stats.ts";

/** Milliseconds that a node keeps following after its last subscriber. A browser that reloads then waits for no stream. */
export const LINGER_MS = 30_000;

/**
 * The topics of a node. `RingServer` has what was published through this node. While the node has `Subscribers`,
 * `FollowedRings` brings them the messages of all members.
 */
export class Topics {
  readonly stats = new TopicStats();
  readonly routes: readonly PeerRoute[];
  readonly streamRoutes: readonly StreamRoute[];
  /** The library's `publish` and `subscribe`. */
  readonly library: LibraryTopics;
  readonly #server: RingServer;
  readonly #subscribers = new Subscribers(this.stats);
  /** The sequence of each publisher's last request through this node. */
  readonly #lastSequences = new RecentMap<string, number>(MAX_PUBLISHERS);
  #followed: FollowedRings | null = null;
  #linger: Timer | null = null;

  constructor(private readonly context: TopicContext) {
    this.#server = new RingServer(context);
    this.library = new LibraryTopics(this, context);
    this.streamRoutes = [this.#server.route];
    this.routes = [
      serve(TopicService.method.announceRing, async ({ address, incarnation }) => {
        await this.#awaitRing(address, Number(incarnation));
        return {};
      }),
    ];
    onAbort(context.shutdown, () => this.#stopFollowing());
  }

  get hasPublished(): boolean {
    return this.#server.hasPublished;
  }

  /** Number of members whose messages this node's subscribers do not get now. */
  get unreachableMembers(): number {
    return this.#followed?.unreachable ?? 0;
  }

  /**
   * Takes all messages of a request, or none. The caller must not reuse their memory. Throws `invalid_argument`,
   * `too_large`, and `unavailable` after `close`.
   */
  publish(request: PublishFields): void {
    checkPublishRequest(request);
    if (this.#server.isClosed) throw stoppingError("publish");
    const { messages, publisher } = request;
    const sequence = Number(request.sequence);
    const continues = this.#lastSequences.get(publisher) === sequence - 1;
    if (publisher !== "") this.#lastSequences.set(publisher, sequence);
    const entry = { messages, publisher, sequence, continues };
    this.#server.append(entry);
    this.stats.published += messages.length;
    this.#followed?.addOwn(entry);
  }

  /**
   * Calls `listener` with the confirmation, never synchronously, and then with each delivery. Returns an idempotent
   * function that unsubscribes. Throws `invalid_argument`, `too_large`, and `unavailable` after `close`.
   */
  subscribe(topic: string, listener: TopicListener): () => void {
    checkTopic(topic);
    if (this.#server.isClosed) throw stoppingError("subscribe");
    this.#linger?.cancel();
    this.#followed ??= outsideTraces(() => new FollowedRings(this.context, this.#subscribers));
    const remove = this.#subscribers.add(topic, listener);
    if (this.#followed.isReady) queueMicrotask(() => this.#subscribers.confirm());
    return () => {
      if (!remove() || this.stats.subscriptions > 0 || this.#followed === null) return;
      this.#linger = this.context.runtime.clock.schedule(LINGER_MS, () => this.#stopFollowing());
    };
  }

  onMembersChange(): void {
    const followed = this.#followed;
    if (followed !== null) outsideTraces(() => followed.onMembersChange());
  }

  /** Called repeatedly while a running node is not a member, so no follower reads its ring. */
  onPartition(): void {
    this.#subscribers.reportGap("unreachable");
  }

  /** Refuses further calls. See RingServer.close. The subscribers get messages until the shutdown. */
  close(): Promise<void> | null {
    return this.#server.close();
  }

  async #awaitRing(address: string, incarnation: number): Promise<void> {
    const { gossip, runtime } = this.context;
    const isListed = gossip
      .members()
      .some((member) => member.address === address && member.incarnation === incarnation);
    if (!isListed) await gossip.sync(address, ANNOUNCE_RING_MS);
    const opened = this.#followed?.opened(address, incarnation);
    if (opened !== undefined) await untilEnded(runtime.clock, [opened], ANNOUNCE_RING_MS);
  }

  #stopFollowing(): void {
    this.#linger?.cancel();
    this.#followed?.stop();
    this.#followed = null;
  }
}

function stoppingError(what: string): HedgerowError {
  return new HedgerowError("unavailable", `${what}: the node is stopping: use another node`);
}
