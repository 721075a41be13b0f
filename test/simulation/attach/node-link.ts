import {
  create,
  type DescMessage,
  type DescMethodUnary,
  type MessageInitShape,
  type MessageShape,
} from "@bufbuild/protobuf";
import type { AttachmentCalls } from "../../../src/client/attach/attachment-calls.ts";
import { HedgerowError } from "../../../src/errors.ts";
import * as wire from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import type { Core } from "../../../src/node/core.ts";
import { Operation } from "../../../src/runtime/operation.ts";
import type { CallOptions } from "../../../src/runtime/runtime.ts";
import type { SimulatedCluster, SimulatedNode } from "../world/cluster.ts";
import type { Machine } from "../world/machine.ts";
import type { Prng } from "../world/prng.ts";
import { type Connect, connectTo, type Endpoint } from "./node-endpoint.ts";

const { method } = wire.HedgerowService;

/** The faults of one direction. */
export interface LinkFaults {
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  /** Probability that a message is lost. A stream is silent from its first lost response on. */
  readonly loss: number;
}

export const NO_LINK_FAULTS: LinkFaults = { minDelayMs: 0.05, maxDelayMs: 1, loss: 0 };

/** The part of a link that faults change. */
export type FaultyLink = Pick<
  NodeLink,
  "requests" | "responses" | "onRenewing" | "stallStreams" | "breakStream"
>;

type StreamItem = wire.WatchAttachmentResponse | HedgerowError | "end";

/** Carries the calls of one process to its node or balancer. Calls overtake each other; the responses of a stream do not. */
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
  readonly #connect: Connect;

  constructor(
    private readonly cluster: SimulatedCluster,
    target: SimulatedNode | Connect,
    private readonly process: { readonly name: string; readonly machine: Machine },
    private readonly prng: Prng,
  ) {
    this.#connect = typeof target === "function" ? target : connectTo(target);
  }

  readonly attach = this.#unary(method.attach);

  readonly renewAttachment: AttachmentCalls["renewAttachment"] = async (request, options) => {
    const renew = this.#unary(method.renewAttachment);
    const responded = renew(request, options);
    this.onRenewing();
    const response = await responded;
    this.onRenewed(request, response);
    return response;
  };

  readonly finishDeliveries = this.#unary(method.finishDeliveries);

  readonly detach = this.#unary(method.detach);

  /** One attempt of any call. The node may serve it after the caller has given up. */
  call<T>(what: string, serve: (core: Core) => T | Promise<T>, options: CallOptions): Promise<T> {
    return this.#call(what, ({ core }) => serve(core), options);
  }

  async #call<T>(what: string, serve: (to: Endpoint) => T | Promise<T>, options: CallOptions) {
    using operation = new Operation(this.process.machine, what, options, Infinity);
    operation.check();
    const endpoint = this.#connect(what);
    const { machine } = endpoint;
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const respond = (settle: () => void) =>
      this.#send(`${what} response`, this.responses, machine, this.process.machine, settle);
    this.#send(what, this.requests, this.process.machine, machine, () => {
      (async () => serve(endpoint))().then(
        (response) => respond(() => resolve(response)),
        (error: unknown) => respond(() => reject(HedgerowError.from(error))),
      );
    });
    return await operation.race(promise);
  }

  async *watchAttachment(
    ...[request, { idleMs, signal }]: Parameters<AttachmentCalls["watchAttachment"]>
  ): AsyncGenerator<wire.WatchAttachmentResponse> {
    const endpoint = this.#connect("WatchAttachment");
    const { machine } = endpoint;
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
      const responses = streamOf(endpoint, request, left.signal);
      void this.#carry(responses, machine, receive);
    });
    try {
      for (;;) {
        using idle = new Operation(own, "WatchAttachment", { signal }, idleMs);
        if (inbox.length === 0) await idle.race(arrived.promise);
        arrived = Promise.withResolvers();
        const item = inbox.shift() as StreamItem;
        if (item === "end") return;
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
    called: DescMethodUnary<Input, Output>,
  ) {
    return async (
      init: MessageInitShape<Input>,
      options: CallOptions & { readonly timeoutMs: number },
    ): Promise<MessageShape<Output>> => {
      const request = create(called.input, init);
      const serve = (to: Endpoint) => to.serve(called, request, options.timeoutMs);
      const response = await this.#call(called.name, serve, options);
      return create(called.output, response as MessageInitShape<Output>);
    };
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

/** The node's side of a stream: its responses and heartbeats, then its error or its end. */
async function* streamOf(
  endpoint: Endpoint,
  init: MessageInitShape<typeof wire.WatchAttachmentRequestSchema>,
  signal: AbortSignal,
): AsyncGenerator<StreamItem> {
  try {
    const request = create(wire.WatchAttachmentRequestSchema, init);
    for await (const response of endpoint.watch(request, signal))
      yield create(wire.WatchAttachmentResponseSchema, response as wire.WatchAttachmentResponse);
    if (!signal.aborted) yield "end";
  } catch (error) {
    yield HedgerowError.from(error);
  }
}
