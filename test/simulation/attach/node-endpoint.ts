import { create, type DescMethodUnary, type Message } from "@bufbuild/protobuf";
import type { AttachServer } from "../../../src/attach/attach-server.ts";
import { HedgerowError } from "../../../src/errors.ts";
import * as wire from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { withHeartbeats } from "../../../src/http/feed/heartbeats.ts";
import type { Core } from "../../../src/node/core.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import type { Machine } from "../world/machine.ts";

const { method } = wire.HedgerowService;
const HEARTBEAT_MS = 1_000;

/** The far end of one connection of a process. */
export interface Endpoint {
  readonly machine: Machine;
  /** The node that gets the request. */
  readonly core: Core;
  /** Returns the response to a unary call of an attachment, or a promise of it. */
  serve(called: DescMethodUnary, request: Message, timeoutMs: number): unknown;
  /** Yields the responses of a stream, with heartbeats. `signal` aborts when the process has left. */
  watch(request: wire.WatchAttachmentRequest, signal: AbortSignal): AsyncIterable<unknown>;
}

/** Opens a connection for a call with this name. Throws `unavailable` if nothing listens. */
export type Connect = (call: string) => Endpoint;

/** The nodes that have started. */
const listening = new WeakSet<Core>();

/** Whether the node serves attached processes. It does so until its end, also while it stops. */
export function isListening({ core, machine }: SimulatedNode): boolean {
  if (core.running) listening.add(core);
  return machine.alive && listening.has(core);
}

export function refusedError(): HedgerowError {
  return new HedgerowError("unavailable", "the connection is refused");
}

/** Connects to the current process of one node with `--attach`. */
export function connectTo(node: SimulatedNode): Connect {
  return () => {
    if (!isListening(node)) throw refusedError();
    const { core, machine } = node;
    return {
      core,
      machine,
      serve: (called, request) => serve(serverOf(core), called, request),
      watch: (request, signal) =>
        withHeartbeats(machine, serverOf(core).watch(request, signal), () => ({}), HEARTBEAT_MS),
    };
  };
}

function serve(server: AttachServer, called: DescMethodUnary, request: Message): unknown {
  if (called === method.attach) return server.attach(request as wire.AttachRequest);
  if (called === method.renewAttachment)
    return server.renew(request as wire.RenewAttachmentRequest);
  if (called === method.finishDeliveries) server.finish(request as wire.FinishDeliveriesRequest);
  else server.detach(request as wire.DetachRequest);
  return create(called.output);
}

function serverOf({ attachServer }: Core): AttachServer {
  if (attachServer === null) throw new Error("the node runs without --attach");
  return attachServer;
}
