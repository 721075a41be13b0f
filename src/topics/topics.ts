import { checkTopic } from "../api/checks/topics.ts";
import { HedgerowError } from "../errors.ts";
import { TopicService } from "../gen/hedgerow/v1/topics_pb.ts";
import { checkText } from "../limits.ts";
import { outsideTraces } from "../observe/trace-context.ts";
import { untilEnded } from "../portable/claims/held-task.ts";
import { type PeerRoute, type StreamRoute, serve } from "../rpc/port.ts";
import { onAbort } from "../runtime/abort.ts";
import { RecentMap } from "../runtime/recent-map.ts";
import type { Timer } from "../runtime/runtime.ts";
import { otherMembers, type TopicContext } from "./context.ts";
import { FollowedRings } from "./followed-rings.ts";
import { BacklogReadBudget } from "./hand-over/backlog-read-budget.ts";
import { BacklogServer } from "./hand-over/backlog-server.ts";
import { CHECKPOINT_MS } from "./hand-over/delivery-checkpoint.ts";
import { DepartedRings } from "./hand-over/departed-rings.ts";
import { ReplayCache } from "./hand-over/replay-cache.ts";
import { LibraryTopics } from "./library-topics.ts";
import { checkPublishRequest, type PublishFields } from "./publish-request.ts";
import { MAX_PUBLISHERS } from "./publisher-order.ts";
import { ANNOUNCE_RING_MS } from "./ring-announcer.ts";
import { RingServer } from "./ring-server.ts";
import { Subscribers, type TopicListener } from "./subscribers.ts";
import { TopicStats } from "./topic-stats.ts";

/** Milliseconds that a node keeps following after its last subscriber. A browser that reloads then waits for no stream. */
export const LINGER_MS = 30_000;
/** Maximum bytes of a resume token. Later releases may issue longer ones than this release does. */
const MAX_TOKEN_BYTES = 256;

/**
 * The topics of a node. `RingServer` has what was published through this node. While the node has `Subscribers`,
 * `FollowedRings` brings them the messages of all members. `BacklogServer` and `ReplayCache` move subscriptions between nodes.
 */
export class Topics {
  readonly stats = new TopicStats();
  readonly routes: readonly PeerRoute[];
  readonly streamRoutes: readonly StreamRoute[];
  /** The library's `publish` and `subscribe`. */
  readonly library: LibraryTopics;
  readonly #server: RingServer;
  readonly #departed: DepartedRings;
  readonly #backlog: BacklogServer;
  readonly #subscribers = new Subscribers(this.stats);
  /** The sequence of each publisher's last request through this node. */
  readonly #lastSequences = new RecentMap<string, number>(MAX_PUBLISHERS);
  #followed: FollowedRings | null = null;
  #replays: ReplayCache | null = null;
  /** The last checkpoint's token, which further streams share while the subscribers have this `version`. */
  #lastToken: { readonly token: string; readonly version: number; readonly until: number } | null =
    null;
  #linger: Timer | null = null;

  constructor(private readonly context: TopicContext) {
    this.#server = new RingServer(context);
    this.#backlog = new BacklogServer(context, this.#server);
    this.#departed = new DepartedRings(context);
    this.library = new LibraryTopics(this, context);
    this.streamRoutes = [this.#server.route, this.#backlog.streamRoute];
    this.routes = [
      this.#backlog.route,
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
    this.#followed?.add(entry, this.#server.name, this.#server.end - 1);
  }

  /**
   * Calls `listener` with the confirmation, never synchronously, and then with each delivery. Returns an idempotent
   * function that unsubscribes. Throws `invalid_argument`, `too_large`, and `unavailable` after `close`.
   * `resumeToken` is a result of another node's `issueResumeToken`.
   */
  subscribe(topic: string, listener: TopicListener, resumeToken = ""): () => void {
    checkTopic(topic);
    checkText("resume_token", resumeToken, MAX_TOKEN_BYTES);
    if (this.#server.isClosed) throw stoppingError("subscribe");
    this.#linger?.cancel();
    this.#followed ??= outsideTraces(
      () => new FollowedRings(this.context, this.#subscribers, this.#server),
    );
    const remove =
      resumeToken === ""
        ? this.#subscribers.add(topic, listener)
        : this.#resume(this.#followed, topic, listener, resumeToken);
    if (this.#followed.isReady) queueMicrotask(() => this.#subscribers.confirm());
    return () => {
      if (!remove() || this.stats.subscriptions > 0 || this.#followed === null) return;
      this.#linger = this.context.runtime.clock.schedule(LINGER_MS, () => this.#stopFollowing());
    };
  }

  /**
   * Returns a token with which a confirmed subscriber continues at another node, after the deliveries so far. Returns
   * null if no other node could get its checkpoint.
   */
  issueResumeToken(): string | null {
    const { version } = this.#subscribers;
    const now = this.context.runtime.clock.now();
    if (this.#lastToken?.version === version && now < this.#lastToken.until)
      return this.#lastToken.token;
    if (this.#followed === null || this.#server.isClosed) return null;
    if (otherMembers(this.context).length === 0) return null;
    const checkpoint = this.#followed.takeCheckpoint();
    this.#backlog.addCheckpoint(checkpoint);
    this.#lastToken = { token: checkpoint.token, version, until: now + CHECKPOINT_MS / 10 };
    return checkpoint.token;
  }

  onMembersChange(): void {
    this.#departed.onMembersChange();
    const followed = this.#followed;
    if (followed !== null) outsideTraces(() => followed.onMembersChange());
  }

  /** Called repeatedly while a running node is not a member, so no follower reads its ring. */
  onPartition(): void {
    this.#subscribers.reportGap("unreachable");
  }

  /** Refuses further calls. See RingServer.close and BacklogServer.requestAdoption. The subscribers get messages until the shutdown. */
  close(): Promise<void> | null {
    const drained = this.#server.close();
    const adopted = outsideTraces(() => this.#backlog.requestAdoption());
    // A node at which subscriptions resume may begin to follow during the adoption, and must get the ring's end too.
    return adopted?.then(() => this.#server.close() ?? undefined) ?? drained;
  }

  /** Like Subscribers.add. */
  #resume(
    followed: FollowedRings,
    topic: string,
    listener: TopicListener,
    token: string,
  ): () => boolean {
    const subscribers = this.#subscribers;
    this.#replays ??= new ReplayCache({
      context: this.context,
      followed,
      backlog: this.#backlog,
      readBudget: new BacklogReadBudget(this.context.runtime.clock),
      departed: this.#departed,
      subscribers,
    });
    const replays = this.#replays;
    const replay = outsideTraces(() => replays.replayFor(token));
    const { resume, remove } = subscribers.addResuming(topic, listener);
    void Promise.resolve(replay?.settled).then(() => {
      resume(replay?.messagesOf(topic) ?? null);
      if (this.#followed?.isReady === true) subscribers.confirm();
    });
    return remove;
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
    this.#replays?.stop();
    this.#replays = null;
  }
}

function stoppingError(what: string): HedgerowError {
  return new HedgerowError("unavailable", `${what}: the node is stopping: use another node`);
}
