import { create, type MessageInitShape, type MessageShape } from "@bufbuild/protobuf";
import type { TransferCalls } from "../../../src/client/transport/transfer-calls.ts";
import { type ErrorCode, HedgerowError } from "../../../src/errors.ts";
import { HedgerowService } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { RateLimitedWarner } from "../../../src/observe/rate-limited-warner.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import { BatchBuilder, BatchItems, type WireBatch } from "../../../src/rpc/byte-batch.ts";
import { onAbort } from "../../../src/runtime/abort.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { RecordingLogger } from "../../kit/rpc/nodes.ts";

type Name = Parameters<TransferCalls["call"]>[0];
type Methods = typeof HedgerowService.method;

/** A call whose outcome the test decides. Both methods resolve when the client has reacted. */
export interface ScriptedCall<N extends Name> {
  /** A copy, as the node would have received it. */
  readonly request: MessageShape<Methods[N]["input"]>;
  respond(response?: MessageInitShape<Methods[N]["output"]>): Promise<void>;
  fail(code: ErrorCode): Promise<void>;
}

/** The calls of spill stores and streams on a manual clock. */
export class ScriptedTransfers implements TransferCalls {
  readonly clock = new ManualClock();
  readonly logger = new RecordingLogger();
  readonly warner = new RateLimitedWarner(this.clock, this.logger);
  readonly shutdown = new AbortController().signal;
  readonly #calls: { readonly name: Name; readonly call: unknown }[] = [];

  readonly call: TransferCalls["call"] = (name, given, { signal } = {}) =>
    new Promise((resolve, reject) => {
      if (signal?.aborted) return reject(signal.reason);
      if (signal) onAbort(signal, () => reject(signal.reason));
      const { input, output } = HedgerowService.method[name];
      const call = {
        request: structuredClone(create(input, given as never)),
        respond: (response: never) => settled(resolve(create(output, response) as never)),
        fail: (code: ErrorCode) => settled(reject(new HedgerowError(code, "scripted"))),
      };
      this.#calls.push({ name, call });
    });

  /** All calls of a method so far. */
  all<N extends Name>(name: N): ScriptedCall<N>[] {
    return this.#calls.flatMap((each) =>
      each.name === name ? [each.call as ScriptedCall<N>] : [],
    );
  }

  last<N extends Name>(name: N): ScriptedCall<N> {
    const call = this.all(name).at(-1);
    if (call === undefined) throw new Error(`no call of ${name}`);
    return call;
  }

  pass(ms: number): Promise<void> {
    return settled(this.clock.pass(ms));
  }
}

/** Resolves when the promise reactions to `_cause` have run. */
export function settled(_cause?: unknown): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

export function batchOf(...items: readonly (string | Uint8Array)[]): WireBatch {
  const builder = new BatchBuilder();
  for (const item of items) builder.add(typeof item === "string" ? Buffer.from(item) : item);
  return builder.toWire();
}

export function textsOf(batch: WireBatch | undefined): string[] {
  return [...new BatchItems(batch)].map(textOf);
}

/** The texts that an iteration yields, and then the code of its error, or "end". */
export async function outcomeOf(items: AsyncIterable<Uint8Array>): Promise<string[]> {
  const texts: string[] = [];
  try {
    for await (const item of items) texts.push(textOf(item));
    return [...texts, "end"];
  } catch (error) {
    return [...texts, HedgerowError.is(error) ? error.code : String(error)];
  }
}
