import { errorFields, HedgerowError, usageError } from "../../errors.ts";
import type { EndActivityRequest } from "../../gen/hedgerow/v1/activities_pb.ts";
import type { Log } from "../../keys/log.ts";
import { checkText } from "../../limits.ts";
import type { Logger } from "../../observe/logger.ts";
import { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import { MAX_STATE_KEY_BYTES } from "../alarms/stored-alarm.ts";
import type { KeySteps } from "../steps/key-steps.ts";
import { isActivityId } from "./stored-activity.ts";

/** Milliseconds after which a notice gets its response although the step still runs. */
const RESPONSE_MS = 1_000;
/** Maximum ending steps of a prefix in progress. Each holds its key's turn, also while it waits for a slot. */
const MAX_ENDING = 256;

interface ActivityEnderOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly log: Pick<Log, "statePrefixes">;
  /** null if this node owns no keys. */
  readonly steps: Pick<KeySteps, "endActivity"> | null;
}

/** Takes the leader's notices at a key's owner, and begins one ending step of a key at a time. */
export class ActivityEnder {
  /** The steps in progress, by prefix and key. Each resolves to whether the owner has accepted it. */
  readonly #running = new Map<string, Map<string, Promise<boolean>>>();
  readonly #warner: RateLimitedWarner;

  constructor(private readonly options: ActivityEnderOptions) {
    this.#warner = new RateLimitedWarner(options.runtime.clock, options.logger);
  }

  /** Resolves to false if the step cannot run now. */
  async serve(notice: EndActivityRequest): Promise<boolean> {
    const { runtime, log } = this.options;
    const { key, id } = notice;
    checkText("endActivity: the key", key, MAX_STATE_KEY_BYTES);
    if (!isActivityId(id))
      throw usageError("endActivity: the id is invalid: give an activity's id");
    const prefix = log.statePrefixes.prefixOf(key) ?? "";
    const running = this.#running.getOrInsertComputed(prefix, () => new Map());
    if (running.has(key) || running.size >= MAX_ENDING) return false;
    const step = this.#end(notice).finally(() => running.delete(key));
    running.set(key, step);
    const late = Promise.withResolvers<boolean>();
    const timer = runtime.clock.schedule(RESPONSE_MS, () => late.resolve(true));
    return await Promise.race([step, late.promise]).finally(() => timer.cancel());
  }

  async #end({ key, id, isFresh }: EndActivityRequest): Promise<boolean> {
    try {
      return (await this.options.steps?.endActivity({ key, id }, { isFresh })) === "ended";
    } catch (error) {
      if (!HedgerowError.is(error, "moved", "stopped"))
        this.#warner.warn("end", "cannot end an activity: retrying", {
          key,
          ...errorFields(error),
        });
      return false;
    }
  }
}
