import { HedgerowError } from "../../errors.ts";
import type { AppendRequest } from "../../gen/hedgerow/v1/peer_pb.ts";
import type { ServedCall } from "../../rpc/port.ts";
import { entryLimitsOf, type LogOptions } from "../options.ts";
import { checkWrite, type Write } from "../write.ts";
import type { Committer } from "./committer.ts";
import type { LogClock } from "./log-clock.ts";
import { fenceFromWire } from "./write-wire.ts";

// `Append` carries the puts of Go's hedge to the leader's commits.

interface AppendOptions extends Pick<LogOptions, "runtime" | "mayHaveGoReaders"> {
  readonly logClock: LogClock;
  /** Commits with the leader's fence. */
  readonly committer: Committer;
}

/**
 * Commits the put of an `Append`, and returns its timestamp. The request has no last valid time. So the leader sets
 * one, and renews it if it was too early.
 */
export async function commitAppend(
  options: AppendOptions,
  request: AppendRequest,
  call: ServedCall,
): Promise<number> {
  const { runtime, logClock, committer } = options;
  const { key, value, id, ifVersion } = request;
  const conditions = ifVersion === undefined ? [] : [{ key, version: ifVersion }];
  const write: Write = {
    id,
    changes: [{ key, value, mark: "" }],
    conditions,
    fence: fenceFromWire(request),
  };
  checkWrite(write, entryLimitsOf(options));
  const deadline = runtime.clock.now() + call.timeoutMs;
  for (;;) {
    try {
      return await committer.write(write, { deadline, validUntil: logClock.validUntil() });
    } catch (thrown) {
      if (!HedgerowError.is(thrown, "expired")) throw thrown;
    }
  }
}
