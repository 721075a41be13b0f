import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import type { MemberHandlers } from "../../../../src/client/attach/delivery-runner.ts";
import { AttachedMember } from "../../../../src/client/attach/attached-member.ts";
import type { AttachmentCalls } from "../../../../src/client/attach/attachment-calls.ts";
import { type ErrorCode, HedgerowError } from "../../../../src/errors.ts";
import * as wire from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import type { LogFields, Logger } from "../../../../src/observe/logger.ts";
import { onAbort } from "../../../../src/runtime/abort.ts";
import { webRandom } from "../../../../src/runtime/web.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";

export const LEASE_MS = 8_000;
export const GRANT_MS = 3_000;
export const RENEW_AFTER_MS = 400;

type WatchResponse = MessageInitShape<typeof wire.WatchAttachmentResponseSchema>;
type DeliveryInit = Partial<Omit<wire.Delivery, "$typeName">>;

/** A clock that also passes time without running its timers, like a paused process. */
class PausingClock extends ManualClock {
  #pausedMs = 0;

  override now(): number {
    return super.now() + this.#pausedMs;
  }

  pause(ms: number): void {
    this.#pausedMs += ms;
  }
}

/** A renewal whose response the test sends. */
interface Renewal {
  readonly request: wire.RenewAttachmentRequest;
  readonly timeoutMs: number;
  respond(): void;
}

/**
 * An `AttachedMember` on a manual clock, before a node that follows the test's script. It produces the orders of events
 * that a real node has only by chance. The node has one shard.
 */
export class ScriptedNode implements AttachmentCalls {
  readonly clock = new PausingClock();
  readonly process: AttachedMember;
  /** The process's warnings and errors. */
  readonly logged: string[] = [];
  /** The fields of each line of `logged`. */
  readonly loggedFields: LogFields[] = [];
  readonly renewals: Renewal[] = [];
  readonly watches: wire.WatchAttachmentRequest[] = [];
  readonly finishes: wire.DeliveryResult[][] = [];
  readonly detaches: wire.DetachRequest[] = [];
  attaches = 0;
  flags = { leaderLock: "leader", shards: 1 };
  /** The tokens that the next renewals list. */
  leaderToken = "";
  shardToken = "";
  /** false: a renewal waits for its `respond`. */
  responds = true;
  /** The error of each call of a method. */
  errors: Partial<Record<keyof AttachmentCalls, ErrorCode>> = {};
  /** `FinishDeliveries` responds when this resolves. */
  finishing: Promise<void> = Promise.resolve();
  #stream: ReadableStreamDefaultController<WatchResponse> | null = null;
  #delivered = 0n;

  constructor(handlers: MemberHandlers = {}) {
    const log = (message: string, fields: LogFields = {}) => {
      this.logged.push(message);
      this.loggedFields.push(fields);
    };
    const logger: Logger = { debug() {}, info() {}, warn: log, error: log };
    const runtime = { clock: this.clock, random: webRandom() };
    this.process = new AttachedMember({ runtime, logger, handlers, calls: this, process: "test" });
  }

  /** Returns a node whose process is attached, and holds the leadership and the shard with the token "1". */
  static async granting(handlers: MemberHandlers = {}): Promise<ScriptedNode> {
    const node = new ScriptedNode(handlers);
    node.leaderToken = node.shardToken = "1";
    await Promise.all([node.process.start(), node.pass(0)]);
    return node;
  }

  get lastRenewal(): wire.RenewAttachmentRequest {
    return (this.renewals.at(-1) as Renewal).request;
  }

  /** The results so far, such as "1 reply done" and "2 refused". */
  get results(): string[] {
    return this.finishes.flat().map(({ number, result: { case: kind, value } }) => {
      const text = value instanceof Uint8Array ? Buffer.from(value).toString() : value;
      return kind === "refused" ? `${number} refused` : `${number} ${kind} ${text}`.trim();
    });
  }

  /** Passes time in small steps, and runs all work that is due. */
  async pass(ms: number): Promise<void> {
    for (let left = ms, settled = 0; settled < 6; left -= 20) {
      this.clock.pass(Math.max(0, Math.min(left, 20)));
      await new Promise((resolve) => setImmediate(resolve));
      if (left <= 0) settled++;
    }
  }

  enqueue(response: WatchResponse): void {
    this.#stream?.enqueue(response);
  }

  /** Sends a response on the stream, and lets the process handle it. */
  send(response: WatchResponse): Promise<void> {
    this.enqueue(response);
    return this.pass(0);
  }

  /** Sends deliveries in one response, by default for the key "k". */
  deliver(...given: DeliveryInit[]): Promise<void> {
    const usual = {
      kind: wire.DeliveryKind.KEY,
      key: "k",
      token: this.shardToken,
      timeoutMs: 60_000,
    };
    return this.send({
      deliveries: given.map((each) => ({ ...usual, number: ++this.#delivered, ...each })),
    });
  }

  /** Lists other tokens, and asks for a renewal. */
  grant(token: string): Promise<void> {
    this.leaderToken = this.shardToken = token;
    return this.send({ renewNow: true });
  }

  breakStream(code: ErrorCode): Promise<void> {
    this.#stream?.error(new HedgerowError(code, "the stream broke"));
    return this.pass(0);
  }

  readonly attach: AttachmentCalls["attach"] = async () => {
    this.#failIfScripted("attach");
    return create(wire.AttachResponseSchema, {
      ...{ attachment: `a${++this.attaches}`, lease: durationFromMs(LEASE_MS), ...this.flags },
      ...{ shardLockPrefix: "shard/", maxMessageBytes: 200_000 },
    });
  };

  readonly renewAttachment: AttachmentCalls["renewAttachment"] = async (given, { timeoutMs }) => {
    const response = create(wire.RenewAttachmentResponseSchema, {
      held: {
        leaderToken: this.leaderToken,
        shardTokens: this.shardToken ? { 0: this.shardToken } : {},
      },
      ...{ leaderLease: durationFromMs(GRANT_MS), shardsLease: durationFromMs(2 * GRANT_MS) },
      ...{ renewAfter: durationFromMs(RENEW_AFTER_MS), leader: "node:1" },
    });
    const { promise, resolve: respond } = Promise.withResolvers<void>();
    const request = create(wire.RenewAttachmentRequestSchema, given);
    this.renewals.push({ request, timeoutMs, respond });
    this.#failIfScripted("renewAttachment");
    if (!this.responds) await promise;
    return response;
  };

  readonly watchAttachment: AttachmentCalls["watchAttachment"] = (request, { signal }) => {
    this.watches.push(create(wire.WatchAttachmentRequestSchema, request));
    this.#failIfScripted("watchAttachment");
    const responses = new ReadableStream<WatchResponse>({
      start: (stream) => {
        this.#stream = stream;
        stream.enqueue({ members: [{ address: "node:1", state: "participant" }] });
        onAbort(signal, () => stream.error(signal.reason));
      },
    });
    return (async function* () {
      for await (const each of responses) yield create(wire.WatchAttachmentResponseSchema, each);
    })();
  };

  readonly finishDeliveries: AttachmentCalls["finishDeliveries"] = async (request) => {
    this.#failIfScripted("finishDeliveries");
    this.finishes.push(create(wire.FinishDeliveriesRequestSchema, request).results);
    await this.finishing;
    return create(wire.FinishDeliveriesResponseSchema);
  };

  readonly detach: AttachmentCalls["detach"] = async (request) => {
    this.detaches.push(create(wire.DetachRequestSchema, request));
    return create(wire.DetachResponseSchema);
  };

  #failIfScripted(method: keyof AttachmentCalls): void {
    const code = this.errors[method];
    if (code !== undefined) throw new HedgerowError(code, `${method} has failed`);
  }
}

/** Work that runs until the test ends it. */
export class Blocker {
  /** The signal of each run so far. */
  readonly signals: AbortSignal[] = [];
  readonly #ends: (() => void)[] = [];

  readonly task = ({ signal }: { signal: AbortSignal }): Promise<undefined> => {
    this.signals.push(signal);
    return new Promise((resolve) => this.#ends.push(() => resolve(undefined)));
  };

  readonly handler = (_: Uint8Array, context: { signal: AbortSignal }) => this.task(context);

  /** The code of each run's abort; undefined for a signal that has not aborted. */
  get reasons(): (string | undefined)[] {
    return this.signals.map(({ reason }) => reason?.code);
  }

  /** Ends the oldest run. */
  end(): void {
    this.#ends.shift()?.();
  }
}
