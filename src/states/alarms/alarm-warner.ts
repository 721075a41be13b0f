import { errorFields } from "../../errors.ts";
import type { LogFields, Logger } from "../../observe/logger.ts";
import { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import type { Participant } from "../../owners/participants.ts";
import type { Clock } from "../../runtime/runtime.ts";

/** The causes of late alarms, each with its fix. */
const CAUSES = {
  "no-shards":
    "the leader runs without shards, and knows no owner: give all nodes the same --shards",
  "no-owner": "no node owns their keys: start a service with keyStates, or see `hedgerow doctor`",
  "no-handler":
    "their owner has no handler for them: start its service with onAlarm for the prefix",
  "older-owner": "their owner has a release before 0.6.0: update that node",
  unreachable: "their owner does not respond: check that node and the network",
  error: "their owner cannot read or store them: see the error",
  busy: "their owner runs its maximum of alarm handlers: make them faster, or add nodes",
  waiting:
    "their owner waits for the key's turn, its service or the database: look for a slow handler",
  stuck: "a handler of their key has not ended: end it at its signal, or restart its process",
  deferred:
    "they run one at a time after two attempts without a result: look for a handler that crashes its process",
  "not-due": "they are not due by their owner's clock: set the clocks of the nodes",
  backlog: "they were due during an outage, or too many at once: add nodes if this lasts",
} as const;

export type LateCause = keyof typeof CAUSES;

/** The leader's warnings about alarms, for all prefixes together. */
export class AlarmWarner {
  readonly #limited: RateLimitedWarner;
  /** The processes of an older release that a warning has named. */
  readonly #olderOwners = new Set<string>();

  constructor(
    clock: Clock,
    private readonly logger: Logger,
  ) {
    this.#limited = new RateLimitedWarner(clock, logger);
  }

  warnOfLateAlarms(cause: LateCause, fields: LogFields): void {
    this.#limited.warn(cause, `alarms are late, since ${CAUSES[cause]}`, fields);
  }

  /** Warns once for each process. */
  warnOfOlderOwner({ address, incarnation }: Participant): void {
    const process = `${address} ${incarnation}`;
    if (this.#olderOwners.has(process)) return;
    this.#olderOwners.add(process);
    const message = "an owner of keys has a release before 0.6.0, so its alarms wait: update it";
    this.logger.warn(message, { owner: address });
  }

  warnOfForgottenAlarms(prefix: string): void {
    const problem = "the leader cannot keep all alarms in memory, so some may be late";
    const fix = "cancel unneeded alarms, and retry failed ones";
    this.#limited.warn("forgotten", `${problem}: ${fix}`, { prefix });
  }

  /** `what` is one of a few texts, such as "read alarms". */
  warnOfFailure(what: string, prefix: string, error: unknown): void {
    this.#limited.warn(what, `cannot ${what}: retrying`, { prefix, ...errorFields(error) });
  }
}
