import type { Gossip } from "../../members/gossip.ts";
import type { Logger } from "../../observe/logger.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { HandlerGap } from "./handler-gaps.ts";

/** Milliseconds between two checks. */
const CHECK_EVERY_MS = 60_000;
/** Delay of the check after a member has joined or a term has begun: at most 10 requests a second during a rollout. */
const SOON_MS = { min: 5_000, perMember: 100 } as const;
/** Milliseconds for which the log does not repeat a cause. */
const SILENCE_MS = 60 * 60_000;

const MESSAGES: Readonly<Record<HandlerGap["cause"], string>> = {
  prefix:
    "processes have a handler whose state prefix is missing, so its keys fail with no_handler",
  services: "owners of keys have unrelated handlers, so some keys fail with no_handler",
  lasting: "processes have had different handlers for longer than a rollout",
  rollout: "processes have different handlers, as in a rollout",
};

interface HandlerGapWarnerOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly shutdown: AbortSignal;
  readonly gossip: Pick<Gossip, "members">;
  /** Whether keys have owners. */
  readonly hasShards: boolean;
  /** Whether this node runs with `--workers`, and a node without that flag owns keys. */
  readonly isBesideSidecars: () => boolean;
  /** Asks all members. Never rejects. */
  readonly findGaps: () => Promise<readonly HandlerGap[]>;
}

/**
 * Logs the gaps in the cluster's handlers. The leader checks, so the traffic is linear, and one log has the lines. Nodes
 * with `--workers` also check while sidecars own keys, since a sidecar that leads may be of a release without workers.
 */
export class HandlerGapWarner {
  #leads = false;
  #next: { readonly at: number; readonly timer: Timer } | null = null;
  /** By role and cause, since a gap's text changes with each restart of a process. */
  readonly #loggedAt = new Map<string, number>();

  constructor(private readonly options: HandlerGapWarnerOptions) {
    onAbort(options.shutdown, () => this.#next?.timer.cancel());
  }

  /** A change of leader does not move a scheduled check, so short terms do not postpone it for ever. */
  onLeaderChange(leads: boolean): void {
    this.#leads = leads;
    this.#checkSoon();
  }

  memberJoined(): void {
    this.#checkSoon();
  }

  /** Called when this node has gained or lost shards. */
  onShardsMoved(): void {
    if (this.options.isBesideSidecars()) this.#checkSoon();
  }

  get #checks(): boolean {
    return this.#leads || this.options.isBesideSidecars();
  }

  #checkSoon(): void {
    if (!this.#checks) return;
    const { length } = this.options.gossip.members();
    this.#checkWithin(Math.max(SOON_MS.min, SOON_MS.perMember * length));
  }

  #checkWithin(ms: number): void {
    const { clock, shutdown } = this.options;
    const at = clock.now() + ms;
    if (shutdown.aborted || (this.#next?.at ?? Infinity) <= at) return;
    this.#next?.timer.cancel();
    this.#next = { at, timer: clock.schedule(ms, () => void this.#check()) };
  }

  async #check(): Promise<void> {
    this.#next = null;
    if (!this.#checks) return;
    this.#checkWithin(CHECK_EVERY_MS);
    if (this.#mayDiffer) this.#log(await this.options.findGaps());
  }

  /** Gossip has the kinds of each member's handlers, but no state prefixes. */
  get #mayDiffer(): boolean {
    const { hasShards, gossip } = this.options;
    const active = gossip.members().filter(({ passive }) => !passive);
    return hasShards || new Set(active.map(({ handlers }) => handlers)).size > 1;
  }

  #log(gaps: readonly HandlerGap[]): void {
    const { clock, logger } = this.options;
    const now = clock.now();
    for (const [kind, alike] of Map.groupBy(gaps, ({ role, cause }) => `${role} ${cause}`)) {
      if (now - (this.#loggedAt.get(kind) ?? -Infinity) < SILENCE_MS) continue;
      this.#loggedAt.set(kind, now);
      for (const { cause, problem, fix } of alike)
        logger[cause === "rollout" ? "info" : "warn"](MESSAGES[cause], { problem, fix });
    }
  }
}
