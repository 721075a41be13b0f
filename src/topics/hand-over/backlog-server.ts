import { HedgerowError, messageOf } from "../../errors.ts";
import { TopicService } from "../../gen/hedgerow/v1/topics_pb.ts";
import { type MemberRecord, PeerState } from "../../members/member.ts";
import { untilEnded } from "../../portable/claims/held-task.ts";
import { type PeerRoute, type StreamRoute, serve, serveStream } from "../../rpc/port.ts";
import { onAbort } from "../../runtime/abort.ts";
import { Operation } from "../../runtime/operation.ts";
import type { Timer } from "../../runtime/runtime.ts";
import { otherMembers, type TopicContext } from "../context.ts";
import type { RingServer } from "../ring-server.ts";
import {
  BACKLOG_STREAM,
  type Backlog,
  type BacklogWanted,
  encodeBacklog,
  endOf,
  type RingSlice,
  readBacklog,
} from "./backlog-wire.ts";
import { CHECKPOINT_MS, type DeliveryCheckpoint } from "./delivery-checkpoint.ts";

/** Maximum bytes that a node keeps for stopped members: four full rings. */
export const MAX_ADOPTED_BYTES = 16 * 1024 * 1024;
/** Timeout of AdoptBacklog. The caller's stop waits no longer. */
const ADOPTION_MS = 1_000;
/** Milliseconds after which a stopping node also asks the next member. Two adopters of one backlog only cost memory. */
const SLOW_ADOPTER_MS = 500;
/** Maximum members that a stopping node asks in turn. A member refuses if it is full or stopping too. */
const MAX_ASKED_MEMBERS = 8;

/**
 * Serves this node's checkpoints and ring to the nodes at which subscriptions resume. A stopping node has usually ended
 * before its clients get there, so one member adopts its backlog, and serves that too.
 */
export class BacklogServer {
  readonly streamRoute: StreamRoute = serveStream(BACKLOG_STREAM, ({ wanted }) =>
    encodeBacklog(this.read(wanted), this.context.runtime.clock.now()),
  );
  readonly route: PeerRoute = serve(TopicService.method.adoptBacklog, async ({ address }) => {
    await this.#adopt(address);
    return {};
  });
  /** Own checkpoints and adopted backlogs, each with the timer that drops it. */
  readonly #kept = new Map<Backlog, Timer>();
  #adoptedBytes = 0;

  constructor(
    private readonly context: TopicContext,
    private readonly ownRing: Pick<RingServer, "isClosed" | "wasUsed" | "name" | "sliceFrom">,
  ) {
    onAbort(context.shutdown, () => {
      for (const timer of this.#kept.values()) timer.cancel();
    });
  }

  addCheckpoint(checkpoint: DeliveryCheckpoint): void {
    this.#keep({ checkpoints: [checkpoint], slices: [] }, 0);
  }

  read(wanted: BacklogWanted): Backlog {
    const { ownRing } = this;
    const now = this.context.runtime.clock.now();
    // Each adoption starts a new timer, so the timers alone would keep a backlog for a whole rollout.
    const isRecent = (at: number | null) => at !== null && now - at <= CHECKPOINT_MS;
    const kept = [...this.#kept.keys()];
    const checkpoints = kept
      .flatMap((each) => each.checkpoints)
      .filter(({ takenAt }) => isRecent(takenAt));
    const adopted = kept.flatMap((each) => each.slices).filter(({ endedAt }) => isRecent(endedAt));
    switch (wanted.case) {
      case "token":
        return {
          checkpoints: checkpoints.filter(({ token }) => token === wanted.value),
          slices: [],
        };
      case "entries": {
        const { firstIndexes = {}, maxEndedMs = 0 } = wanted.value;
        const slices = [ownRing.sliceFrom(firstIndexes[ownRing.name] ?? 0), ...adopted].map(
          (slice) => wantedPart(slice, firstIndexes[slice.ring], now - maxEndedMs),
        );
        return { checkpoints: [], slices };
      }
      case "everything":
        return { checkpoints, slices: [ownRing.sliceFrom(0), ...adopted] };
      default:
        throw new HedgerowError("not_supported", "topics: the query is unknown: update this node");
    }
  }

  /** Makes a member adopt the backlog, after the ring has closed. Never rejects. Returns null if no subscription can need it. */
  requestAdoption(): Promise<void> | null {
    return this.ownRing.wasUsed || this.#kept.size > 0 ? this.#askMembers() : null;
  }

  /** A slow member's request stays open, since a large backlog takes as long at the next member. */
  async #askMembers(): Promise<void> {
    const { clock } = this.context.runtime;
    const members = otherMembers(this.context).sort(byExpectedLifetime);
    const adopted = Promise.withResolvers<void>();
    let isAdopted = false;
    const requests: Promise<void>[] = [];
    for (const { address } of members.slice(0, MAX_ASKED_MEMBERS)) {
      const request = this.#askMember(address, () => {
        isAdopted = true;
        adopted.resolve();
      });
      requests.push(request);
      await untilEnded(clock, [Promise.race([adopted.promise, request])], SLOW_ADOPTER_MS);
      if (isAdopted) return;
    }
    await Promise.race([adopted.promise, Promise.all(requests)]);
  }

  async #askMember(address: string, onAdopted: () => void): Promise<void> {
    const { peers, logger, self, shutdown } = this.context;
    const options = { timeoutMs: ADOPTION_MS, signal: shutdown };
    try {
      await peers.unary(address, TopicService.method.adoptBacklog, { address: self }, options);
      onAdopted();
    } catch (error) {
      // A subscription that needs the backlog gets a gap, and its new node logs why.
      logger.debug("backlog of topics not adopted", { member: address, error: messageOf(error) });
    }
  }

  async #adopt(address: string): Promise<void> {
    const { runtime, shutdown } = this.context;
    this.#checkRunning();
    using operation = new Operation(runtime.clock, "AdoptBacklog", {}, ADOPTION_MS, shutdown);
    let bytes = 0;
    const reserve = (more: number) => {
      if (this.#adoptedBytes + more > MAX_ADOPTED_BYTES)
        throw new HedgerowError("overloaded", "topics: this node is full: ask another member");
      bytes += more;
      this.#adoptedBytes += more;
    };
    try {
      const read = { signal: operation.signal, reserve };
      const backlog = await readBacklog(
        this.context,
        address,
        { case: "everything", value: true },
        read,
      );
      this.#checkRunning();
      this.#keep(backlog, bytes);
    } catch (error) {
      this.#adoptedBytes -= bytes;
      throw error;
    }
  }

  /** A node whose ring is closed has passed on its backlog, so a further backlog would be lost at its end. */
  #checkRunning(): void {
    if (!this.ownRing.isClosed) return;
    throw new HedgerowError("unavailable", "topics: this node is stopping: ask another member");
  }

  #keep(backlog: Backlog, adoptedBytes: number): void {
    const timer = this.context.runtime.clock.schedule(CHECKPOINT_MS, () => {
      this.#kept.delete(backlog);
      this.#adoptedBytes -= adoptedBytes;
    });
    this.#kept.set(backlog, timer);
  }
}

function wantedPart(slice: RingSlice, first: number | undefined, minEndedAt: number): RingSlice {
  const isTooOld = first === undefined && slice.endedAt !== null && slice.endedAt < minEndedAt;
  const updates = isTooOld ? [] : slice.updates.slice(Math.max(0, (first ?? 0) - slice.start));
  return { ...slice, start: endOf(slice) - updates.length, updates, isTooOld };
}

/** The newest member comes first, since a rollout does not replace it. A passive member may be a short script. */
function byExpectedLifetime(a: MemberRecord, b: MemberRecord): number {
  const rank = ({ state, passive }: MemberRecord) =>
    state === PeerState.TERMINATING ? 2 : Number(passive === true);
  return rank(a) - rank(b) || b.incarnation - a.incarnation;
}
