import type { MessageInitShape } from "@bufbuild/protobuf";
import type { MemberInfo } from "../../api/members.ts";
import { nodeOfAttachment } from "../../attach/attachments.ts";
import type { OutboxResponse } from "../../attach/outbox.ts";
import { HedgerowError } from "../../errors.ts";
import * as wire from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import {
  type ForwardWorkerCallRequestSchema,
  type ForwardWorkerCallResponse,
  ForwardWorkerStreamSchema,
  WorkerService,
} from "../../gen/hedgerow/v1/workers_pb.ts";
import { isUnknownMethod } from "../../rpc/errors.ts";
import { decodeAndKeep } from "../../rpc/kept-encoding.ts";
import { encodeFast } from "../../rpc/plain-codec.ts";
import type { Peers, Received, StreamKind } from "../../rpc/port.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { WorkerDirectory } from "./worker-directory.ts";
import type { WorkerScope } from "./worker-scopes.ts";

export const WORKER_STREAM: StreamKind<typeof ForwardWorkerStreamSchema> = {
  name: "worker",
  opening: ForwardWorkerStreamSchema,
  isExempt: true,
  hasFixedLimit: true,
};
/** Maximum bytes of a response in one message of that stream. A further first byte says whether more parts follow. */
const PART_BYTES = 1024 * 1024;
/**
 * A node that does not reach a home may be cut off itself, so it must not end the attachments of healthy workers. It does so
 * only at this many renewals in a row without success at any node, which take about as long as the worker's grant.
 */
const MAX_FAILED_RENEWALS = 12n;

interface HomeForwarderOptions {
  readonly peers: Peers;
  readonly self: string;
  readonly leaseMs: number;
  readonly directory: WorkerDirectory;
  readonly members: () => readonly MemberInfo[];
}

/** Takes a worker's calls and its stream to its home. Behind a load balancer they reach any node. */
export class HomeForwarder {
  constructor(private readonly options: HomeForwarderOptions) {}

  /** The address of the other node that an attachment's id names; null if it names this node, or none. */
  homeOf(attachment: string): string | null {
    const home = nodeOfAttachment(attachment);
    return home === this.options.self ? null : home;
  }

  /** Throws the home's errors, `claim_lost` if the home is gone, and `unavailable` if another call may reach it. */
  async forward(
    home: string,
    request: MessageInitShape<typeof ForwardWorkerCallRequestSchema>,
    { timeoutMs, signal }: CallOptions,
  ): Promise<ForwardWorkerCallResponse> {
    const { peers } = this.options;
    const { sequence = 0n, applied = 0n } = request.renewal ?? {};
    if (!this.#mayReach(home))
      throw sequence - applied >= MAX_FAILED_RENEWALS ? homeLostError() : unreachedError(home);
    try {
      const { forwardWorkerCall } = WorkerService.method;
      return await peers.unary(home, forwardWorkerCall, request, { timeoutMs, signal });
    } catch (error) {
      throw this.#errorOf(home, error);
    }
  }

  async *watch(
    home: string,
    watch: wire.WatchAttachmentRequest,
    signal: AbortSignal,
    scope: WorkerScope | undefined,
  ): AsyncGenerator<OutboxResponse> {
    const { peers, leaseMs, self: node } = this.options;
    if (!this.#mayReach(home)) throw unreachedError(home);
    try {
      const options = { signal, timeoutMs: leaseMs / 2 };
      yield* decodeResponses(
        await peers.stream(
          home,
          WORKER_STREAM,
          { watch, scope, node, passesActivities: true },
          [],
          options,
        ),
      );
    } catch (error) {
      if (!signal.aborted) throw this.#errorOf(home, error);
    }
  }

  /** The id comes from a client, which must not make this node call an address that is no member's. */
  #mayReach(home: string): boolean {
    const { directory, members } = this.options;
    if (directory.reached(home) !== undefined) return true;
    const isMember = members().some(({ address }) => address === home);
    return isMember && !directory.unreachedHomes.includes(home);
  }

  #errorOf(home: string, error: unknown): unknown {
    if (isUnknownMethod(error)) return homeLostError();
    // A client would take these codes to describe the node that it has called.
    if (!HedgerowError.is(error, "unavailable", "outcome_unknown", "stopped", "wrong_cluster"))
      return error;
    const problem = `the worker's node ${home} did not respond (${error.code})`;
    return new HedgerowError("unavailable", `${problem}: try again`, { cause: error });
  }
}

function unreachedError(home: string): HedgerowError {
  const problem = `this node does not reach the worker's node ${home}`;
  return new HedgerowError("unavailable", `${problem}: try again, perhaps at another node`);
}

export function homeLostError(): HedgerowError {
  const problem = "the worker's node has stopped, or is out of reach";
  return new HedgerowError("claim_lost", `${problem}: attach again`);
}

/** Encodes the responses of a worker's stream for another node. One may be larger than a message between nodes. */
export async function* encodeResponses(
  responses: AsyncIterable<OutboxResponse>,
): AsyncGenerator<Uint8Array> {
  for await (const response of responses) {
    const bytes = encodeFast(wire.WatchAttachmentResponseSchema, response);
    for (let at = 0, hasMore = true; hasMore; at += PART_BYTES) {
      const part = bytes.subarray(at, at + PART_BYTES);
      hasMore = at + PART_BYTES < bytes.length;
      const message = new Uint8Array(1 + part.length);
      message[0] = Number(hasMore);
      message.set(part, 1);
      yield message;
    }
  }
}

async function* decodeResponses(messages: Received): AsyncGenerator<OutboxResponse> {
  let parts: Uint8Array[] = [];
  for await (const message of messages) {
    parts.push(new Uint8Array(message.subarray(1)));
    if (message[0] === 1) continue;
    const bytes = parts.length === 1 ? (parts[0] as Uint8Array) : Buffer.concat(parts);
    parts = [];
    yield decodeAndKeep(wire.WatchAttachmentResponseSchema, bytes);
  }
}
