import { HedgerowError, systemErrorCode } from "../errors.ts";
import type { Gossip } from "./gossip.ts";
import { shuffled } from "./peer-selection.ts";
import type { Logger } from "../observe/logger.ts";
import { isCertificateRejected } from "../rpc/errors.ts";
import { Operation } from "../runtime/operation.ts";
import { backoffMs, type Runtime, type Timer } from "../runtime/runtime.ts";

const ROUND_TIMEOUT_MS = 2_000;
/** Pauses between rounds in milliseconds. Each pause is twice the previous one. */
const FIRST_PAUSE_MS = 1_000;
const LONGEST_PAUSE_MS = 60_000;
/**
 * Milliseconds before the node contacts an address again that responded but belongs to no member. The address may later
 * lead to nodes beyond a partition. Together with the next back-off this is at most ten minutes.
 */
const NON_MEMBER_PAUSE_MS = 540_000;
/** Maximum number of addresses to join through. */
const MAX_SEEDS = 256;
/** Maximum number of nodes behind one name to ask in one round. The first node that responds names the others. */
const MAX_ASKED = 16;

/** Returns the addresses behind a `host:port`; a name can resolve to many nodes. Throws if there are none. */
export type ResolveAddress = (address: string) => Promise<readonly string[]>;

export interface SeedJoinerOptions {
  readonly gossip: Pick<Gossip, "members" | "sync">;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly address: string;
  /** Default: addresses are not resolved. */
  readonly resolve?: ResolveAddress | undefined;
  readonly onSeedResponse: () => void;
  /** Called when this node's settings differ from the cluster's. */
  readonly onFatal: (error: HedgerowError) => void;
}

/** The state of an address to join through, between two rounds. */
interface Seed {
  readonly timer: Timer;
  /** No node responded in the last round. */
  readonly silent: boolean;
}

/** Joins other nodes through given addresses, and finds them again after a partition. */
export class SeedJoiner {
  readonly #seeds = new Map<string, Seed>();
  /** Addresses that responded, with the time at which they may be asked again. */
  readonly #nonMembers = new Map<string, number>();
  /** Whether this node has ever met another node. */
  #met = false;
  #stopped = false;

  constructor(private readonly options: SeedJoinerOptions) {}

  /**
   * Asks all nodes behind these addresses. Retries in the background, with growing pauses, until all are members.
   * Throws `wrong_cluster` and `invalid_argument`. Does not throw if no node responds.
   */
  async join(addresses: readonly string[]): Promise<void> {
    const { address: self, logger } = this.options;
    const seeds = [...new Set(addresses)].filter((address) => address !== self);
    this.#checkSeedLimit(seeds);
    const failures = await Promise.all(
      seeds.map(async (seed) => this.#handleFailure(seed, await this.#contact(seed))),
    );
    if (this.#stopped) return;
    this.#checkSeedLimit(seeds); // another call may have added addresses meanwhile
    for (const [i, seed] of seeds.entries()) this.#scheduleRetry(seed, failures[i] ?? null, 1);
    const silent = seeds.filter((_, i) => failures[i] !== null);
    if (silent.length === 0) return;
    const first = failures.find((failure) => failure !== null);
    const message = "cannot join through these addresses yet: retrying in the background";
    const fields = { seeds: silent.join(), error: first?.message };
    if (this.#isAlone()) logger.warn(message, fields);
    else logger.info(message, fields);
  }

  /**
   * Joins through the node at this address. Returns null, or the reason for the failure. Throws errors that a retry
   * would not fix.
   */
  async meet(address: string): Promise<HedgerowError | null> {
    return this.#handleFailure(address, await this.#sync(address, ROUND_TIMEOUT_MS));
  }

  /** Like `meet`, for an address where any program may listen. A failure gets no warning. */
  async meetQuietly(address: string): Promise<void> {
    const failure = await this.#sync(address, ROUND_TIMEOUT_MS);
    if (failure !== null && isPermanent(failure)) throw failure;
  }

  /** Throws errors that a retry would not fix, and logs others. */
  #handleFailure(seed: string, failure: HedgerowError | null): HedgerowError | null {
    if (failure === null) return null;
    if (isPermanent(failure)) throw failure;
    // A refused connection is normal: the node has ended. A node that responds but refuses this node needs a fix.
    const hasResponded =
      failure.code === "outcome_unknown" ||
      failure.code === "other_cluster" ||
      isCertificateRejected(failure.cause);
    const fix = isCertificateOutOfDate(failure.cause)
      ? "set the clocks of both machines, by which the other's certificate is not valid now"
      : "start all nodes with the same --store, --lock-name, --label and --tls";
    const fields = { seed, error: failure.message };
    if (hasResponded) this.options.logger.warn(`not joined: ${fix}`, fields);
    else this.options.logger.debug("cannot join through this address", fields);
    return failure;
  }

  /** Addresses that do not respond, while this node has met no other node. Empty: this node has joined. */
  get awaited(): string[] {
    if (this.#met || !this.#isAlone()) return [];
    return [...this.#seeds].filter(([, seed]) => seed.silent).map(([address]) => address);
  }

  /** Marks this node as joined once it has had another member, even if that member made the first contact. */
  onMembersChange(): void {
    if (!this.#isAlone()) this.#met = true;
  }

  stop(): void {
    this.#stopped = true;
    for (const { timer } of this.#seeds.values()) timer.cancel();
  }

  /** Asks the address again after a pause, which grows with the number of past rounds. */
  #scheduleRetry(seed: string, failure: HedgerowError | null, rounds: number): void {
    const { clock, random } = this.options.runtime;
    const pauseMs = backoffMs(random, rounds - 1, FIRST_PAUSE_MS, LONGEST_PAUSE_MS);
    const ask = () => void this.#retry(seed, rounds);
    this.#seeds.get(seed)?.timer.cancel();
    this.#seeds.set(seed, { timer: clock.schedule(pauseMs, ask), silent: failure !== null });
    if (failure === null) this.options.onSeedResponse();
  }

  async #retry(seed: string, rounds: number): Promise<void> {
    const { logger, onFatal } = this.options;
    const wasAlone = this.#isAlone();
    const failure = await this.#contact(seed);
    if (this.#stopped) return;
    const isAlone = this.#isAlone();
    if (failure === null && wasAlone && !isAlone) logger.info("joined", { through: seed });
    if (failure !== null)
      logger.debug("cannot join through this address", { seed, error: failure.message });
    if (failure === null || !isPermanent(failure))
      return this.#scheduleRetry(seed, failure, rounds + 1);
    if (isAlone) return onFatal(failure);
    // This node has other members, so it keeps running.
    this.#seeds.delete(seed);
    logger.error("cannot join through this address: it is not retried", {
      seed,
      error: failure.message,
    });
  }

  /**
   * Asks the nodes behind an address that are not members yet. Returns null if one responded or there are none, else
   * the reason for the failure.
   */
  async #contact(seed: string): Promise<HedgerowError | null> {
    const { gossip, runtime, resolve } = this.options;
    const { clock, random } = runtime;
    using round = new Operation(clock, `join ${seed}`, {}, ROUND_TIMEOUT_MS);
    let found: readonly string[] = [seed];
    try {
      if (resolve !== undefined) found = await round.race(resolve(seed));
    } catch (error) {
      return HedgerowError.from(error);
    }
    const members = new Set(gossip.members().map(({ address }) => address)); // includes this node
    const now = clock.now();
    const nonMembers = found.filter(
      (address) => !members.has(address) && now >= (this.#nonMembers.get(address) ?? now),
    );
    const failures = await Promise.all(
      shuffled(nonMembers, random)
        .slice(0, MAX_ASKED)
        .map((address) => this.#sync(address, round.remainingMs())),
    );
    return failures.includes(null) ? null : (failures[0] ?? null);
  }

  async #sync(address: string, timeoutMs: number): Promise<HedgerowError | null> {
    const { gossip, runtime } = this.options;
    try {
      await gossip.sync(address, timeoutMs);
    } catch (error) {
      return HedgerowError.from(error);
    }
    this.onMembersChange();
    this.#nonMembers.delete(address);
    // A node that is still alone has reached itself: the address may resolve to all nodes.
    const isMember = gossip.members().some((member) => member.address === address);
    if (this.#isAlone() || isMember) return null;
    const pauseMs = backoffMs(runtime.random, 0, NON_MEMBER_PAUSE_MS, NON_MEMBER_PAUSE_MS);
    this.#nonMembers.set(address, runtime.clock.now() + pauseMs);
    return null;
  }

  /** Throws `too_large` for more addresses than the limit. */
  #checkSeedLimit(seeds: readonly string[]): void {
    if (new Set([...seeds, ...this.#seeds.keys()]).size <= MAX_SEEDS) return;
    throw new HedgerowError("too_large", `join: give at most ${MAX_SEEDS} addresses`);
  }

  #isAlone(): boolean {
    return this.options.gossip.members().length < 2;
  }
}

/** Whether a retry cannot help: another lease, or a name that another member has. */
function isPermanent({ code }: HedgerowError): boolean {
  return code === "wrong_cluster" || code === "invalid_argument";
}

/** Whether the other node's certificate is expired or not yet valid by this machine's clock. */
function isCertificateOutOfDate(cause: unknown): boolean {
  const code = systemErrorCode(cause);
  return code === "CERT_HAS_EXPIRED" || code === "CERT_NOT_YET_VALID";
}
