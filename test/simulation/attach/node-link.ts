import {
  create,
  type DescMessage,
  type DescMethodUnary,
  type MessageInitShape,
  type MessageShape,
} from "@bufbuild/protobuf";
import type { AttachServer } from "../../../src/attach/attach-server.ts";
import type { AttachmentCalls } from "../../../src/client/attach/attachment-calls.ts";
import { HedgerowError } from "../../../src/errors.ts";
import * as wire from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { withHeartbeats } from "../../../src/http/feed/heartbeats.ts";
import type { Core } from "../../../src/node/core.ts";
import { Operation } from "../../../src/runtime/operation.ts";
import type { CallOptions } from "../../../src/runtime/runtime.ts";
import type { SimulatedCluster, SimulatedNode } from "../world/cluster.ts";
import type { Machine } from "../world/machine.ts";
import type { Prng } from "../world/prng.ts";

const { method } = wire.HedgerowService;
const HEARTBEAT_MS = 1_000;

/** The faults of one direction. */
export interface LinkFaults {
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  /** Probability that a message is lost. A stream is silent from its first lost response on. */
  readonly loss: number;
}

export const NO_LINK_FAULTS: LinkFaults = { minDelayMs: 0.05, maxDelayMs: 1, loss: 0 };

type StreamItem = wire.WatchAttachmentResponse | HedgerowError;

/** The nodes that have started. They serve their processes until their own end, also while they stop. */
const listening = new WeakSet<Core>();

/** Carries the calls of one process to its node. Calls overtake each other; the responses of a stream do not. */
export class NodeLink implements AttachmentCalls {
  requests = NO_LINK_FAULTS;
  responses = NO_LINK_FAULTS;
  /** Called when the process has sent a renewal. */
  onRenewing: () => void = () => {};
  /** Called when the process gets the response to a renewal. */
  onRenewed: (
    request: MessageInitShape<typeof wire.RenewAttachmentRequestSchema>,
    response: wire.RenewAttachmentResponse,
  ) => void = () => {};
  /** Simulated time before which no response of a stream arrives. */
  #stalledUntil = 0;
  /** The newest stream. `leave` tells the node of its end. */
  #stream: { receive(item: StreamItem): void; leave(): void } | null = null;

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly node: SimulatedNode,
    private readonly process: { readonly name: string; readonly machine: Machine },
    private readonly prng: Prng,
  ) {}

  readonly attach = this.#unary(method.attach, (server, request) => server.attach(request));

  readonly renewAttachment: AttachmentCalls["renewAttachment"] = async (request, options) => {
    const renew = this.#unary(method.renewAttachment, (server, sent) => server.renew(sent));
    const responded = renew(request, options);
    this.onRenewing();
    const response = await responded;
    this.onRenewed(request, response);
    return response;
  };

  readonly finishDeliveries = this.#unary(method.finishDeliveries, (server, request) => {
    server.finish(request);
    return {};
  });

  readonly detach = this.#unary(method.detach, (server, request) => {
    server.detach(request);
    return {};
  });

  /** One attempt of any call. The node may serve it after the caller has given up. */
  async call<T>(what: string, serve: (core: Core) => T | Promise<T>, options: CallOptions) {
    using operation = new Operation(this.process.machine, what, options, Infinity);
    operation.check();
    const { core, machine } = this.#connect();
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const respond = (settle: () => void) =>
      this.#send(`${what} response`, this.responses, machine, this.process.machine, settle);
    this.#send(what, this.requests, this.process.machine, machine, () => {
      (async () => serve(core))().then(
        (response) => respond(() => resolve(response)),
        (error: unknown) => respond(() => reject(HedgerowError.from(error))),
      );
    });
    return await operation.race(promise);
  }

  async *watchAttachment(
    ...[request, { idleMs, signal }]: Parameters<AttachmentCalls["watchAttachment"]>
  ): AsyncGenerator<wire.WatchAttachmentResponse> {
    const { core, machine } = this.#connect();
    const own = this.process.machine;
    const inbox: StreamItem[] = [];
    let arrived = Promise.withResolvers<void>();
    const receive = (item: StreamItem) => {
      inbox.push(item);
      arrived.resolve();
    };
    const left = new AbortController();
    const leave = () =>
      this.#send("end of stream", this.requests, own, machine, () => left.abort());
    this.#stream = { receive, leave };
    this.#send("WatchAttachment", this.requests, own, machine, () => {
      const responses = streamOf(core, machine, request, left.signal);
      void this.#carry(responses, machine, receive);
    });
    try {
      for (;;) {
        using idle = new Operation(own, "WatchAttachment", { signal }, idleMs);
        if (inbox.length === 0) await idle.race(arrived.promise);
        arrived = Promise.withResolvers();
        const item = inbox.shift() as StreamItem;
        if (item instanceof HedgerowError) throw item;
        yield item;
      }
    } finally {
      leave();
    }
  }

  /** Holds back the responses of streams. Other calls go on. */
  stallStreams(ms: number): void {
    this.#stalledUntil = this.cluster.scheduler.now + ms;
  }

  /** Breaks the stream's connection. Its responses in flight are lost. */
  breakStream(): void {
    const error = new HedgerowError("outcome_unknown", "the connection is broken");
    this.process.machine.arrive(() => this.#stream?.receive(error));
  }

  /** Tells the node that the stream has ended, as the kernel does when the process ends. */
  closeConnections(): void {
    this.#stream?.leave();
  }

  #unary<Input extends DescMessage, Output extends DescMessage>(
    { name, input, output }: DescMethodUnary<Input, Output>,
    serve: (server: AttachServer, request: MessageShape<Input>) => MessageInitShape<Output>,
  ) {
    return (init: MessageInitShape<Input>, options: CallOptions) => {
      const request = create(input, init);
      return this.call(name, (core) => create(output, serve(serverOf(core), request)), options);
    };
  }

  /** The node's current process. Throws `unavailable` if that does not listen. */
  #connect(): Pick<SimulatedNode, "core" | "machine"> {
    const { core, machine } = this.node;
    if (core.running) listening.add(core);
    if (machine.alive && listening.has(core)) return { core, machine };
    throw new HedgerowError("unavailable", "the connection is refused");
  }

  #send(what: string, faults: LinkFaults, from: Machine, to: Machine, receive: () => void): void {
    const { scheduler, trace } = this.cluster;
    from.arrive(() => {
      if (this.prng.chance(faults.loss)) return;
      scheduler.after(this.#delayMs(faults), () => {
        trace.add(scheduler.now, `${this.process.name}: ${what}`);
        to.arrive(receive);
      });
    });
  }

  #delayMs({ minDelayMs, maxDelayMs }: LinkFaults): number {
    return this.prng.between(minDelayMs, maxDelayMs);
  }

  /** Passes a stream's responses on, in their order. */
  async #carry(
    items: AsyncIterable<StreamItem>,
    from: Machine,
    receive: (item: StreamItem) => void,
  ): Promise<void> {
    const { scheduler, trace } = this.cluster;
    const inFlight: StreamItem[] = [];
    let isSilent = false;
    for await (const item of items) {
      isSilent ||= !from.alive || this.prng.chance(this.responses.loss);
      if (isSilent) continue;
      inFlight.push(item);
      const arrivesAt = scheduler.now + this.#delayMs(this.responses);
      scheduler.at(Math.max(arrivesAt, this.#stalledUntil), () => {
        trace.add(scheduler.now, `${this.process.name}: WatchAttachment response`);
        this.process.machine.arrive(() => receive(inFlight.shift() as StreamItem));
      });
    }
  }
}

function serverOf({ attachServer }: Core): AttachServer {
  if (attachServer === null) throw new Error("the node runs without --attach");
  return attachServer;
}

/** The node's side of a stream: its responses and heartbeats, then its error. */
async function* streamOf(
  core: Core,
  machine: Machine,
  init: MessageInitShape<typeof wire.WatchAttachmentRequestSchema>,
  signal: AbortSignal,
): AsyncGenerator<StreamItem> {
  try {
    const news = serverOf(core).watch(create(wire.WatchAttachmentRequestSchema, init), signal);
    for await (const response of withHeartbeats(machine, news, () => ({}), HEARTBEAT_MS)) {
      yield create(wire.WatchAttachmentResponseSchema, response);
    }
  } catch (error) {
    yield HedgerowError.from(error);
  }
}
