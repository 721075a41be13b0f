import type { MessageInitShape } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { messageOf } from "../errors.ts";
import type { HandlerFailureSchema } from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { MAX_ERROR_CHARACTERS } from "../messaging/service-bounds.ts";
import type { Clock } from "../runtime/runtime.ts";
import { maskSecrets } from "../runtime/secrets.ts";
import { truncate } from "../runtime/truncate.ts";

/** Maximum characters of an error in a report, which the dashboard reads every 2 s. */
const MAX_REPORTED_CHARACTERS = 300;

export type HandlerKind = "send" | "key" | "broadcast" | "stream" | "stream_broadcast";

interface Failure {
  readonly kind: HandlerKind;
  /** Name of the process. */
  readonly process: string;
  readonly error: string;
  readonly key?: string | undefined;
  readonly isStep?: true | undefined;
  /** Empty: the alarm without a name. undefined: the handler had a message. */
  readonly alarm?: string | undefined;
}

/** The text of a handler's error that its sender gets. */
export function failureText(thrown: unknown): string {
  return truncate(messageOf(thrown), MAX_ERROR_CHARACTERS) || "the handler failed";
}

/** Counts the messages and streams whose handlers have failed in attached processes, and keeps the last error for the dashboard. */
export class HandlerFailures {
  readonly counts = { send: 0, key: 0, broadcast: 0, stream: 0, stream_broadcast: 0 };
  #last: { readonly failure: Failure; readonly at: number } | null = null;

  constructor(private readonly clock: Clock) {}

  add(failure: Failure): void {
    this.counts[failure.kind]++;
    this.#last = { failure, at: this.clock.now() };
  }

  /** Returns undefined if no handler has failed. */
  reportLast(): MessageInitShape<typeof HandlerFailureSchema> | undefined {
    if (this.#last === null) return undefined;
    const { failure, at } = this.#last;
    return {
      ...failure,
      error: truncate(maskSecrets(failure.error), MAX_REPORTED_CHARACTERS),
      age: durationFromMs(Math.round(this.clock.now() - at)),
      count: BigInt(this.counts[failure.kind]),
    };
  }
}
