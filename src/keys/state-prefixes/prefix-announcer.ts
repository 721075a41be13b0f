import { errorFields } from "../../errors.ts";
import { LogService } from "../../gen/hedgerow/v1/log_pb.ts";
import type { LeaderAccess } from "../../leader/call-leader.ts";
import { type Address, type PeerRoute, serve } from "../../rpc/port.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { CallOptions, Timer } from "../../runtime/runtime.ts";

const { comparePrefixes } = LogService.method;

/** Timeout of a comparison in milliseconds. An added prefix waits that long for a dead member. */
const COMPARE_TIMEOUT_MS = 2_000;
/** Pause in milliseconds before a member is asked again. */
const RETRY_MS = 5_000;
/** Milliseconds for which a node that has changed the setting also notifies new members. Gossip brings them much sooner. */
const ANNOUNCE_MS = 60_000;

export interface PrefixAnnouncerOptions extends LeaderAccess {
  /** Addresses of all members. */
  readonly members: () => readonly Address[];
}

/** This node's copy of the setting. */
interface KnownSetting {
  /** null: no prefix was ever added, as far as this node knows. */
  text(): string | null;
  refresh(options: CallOptions): Promise<void>;
}

/** The last comparison with one member. */
interface Comparison {
  readonly text: string;
  phase: "open" | "agreed" | "failed";
}

/**
 * Keeps all members' copies of the setting current, without periodic queries. Two nodes compare their texts, and read
 * the store if these differ. The leader and a node that has changed the setting compare with all members, and every
 * other node with the leader. A node that knows no setting starts no comparison.
 */
export class PrefixAnnouncer {
  readonly routes: readonly PeerRoute[] = [
    serve(comparePrefixes, async ({ setting }) => {
      if (setting !== this.known.text()) await this.#refresh();
      return { setting: this.known.text() ?? "" };
    }),
  ];
  readonly #comparisons = new Map<Address, Comparison>();
  #announcesUntil = -Infinity;
  #retry: Timer | null = null;

  constructor(
    private readonly options: PrefixAnnouncerOptions,
    private readonly known: KnownSetting,
  ) {
    options.directory.onChange(() => void this.compare());
    onAbort(options.shutdown, () => this.#retry?.cancel());
  }

  /** On the leader: a member that may serve reads without knowing of the trimming; null if there is none. */
  get unawareMember(): Address | null {
    return this.#others().find((other) => this.#phaseOf(other) !== "agreed") ?? null;
  }

  memberJoined(address: Address): void {
    this.#comparisons.delete(address);
    void this.compare();
  }

  /** Notifies all members of a change by this node. Resolves when each has responded or timed out once. */
  announce(): Promise<void> {
    this.#announcesUntil = this.options.runtime.clock.now() + ANNOUNCE_MS;
    this.#comparisons.clear();
    return this.compare();
  }

  /** Compares with the members that have not confirmed the current text. Never rejects. */
  async compare(): Promise<void> {
    const { runtime, directory, self, shutdown } = this.options;
    const text = this.known.text();
    if (text === null || shutdown.aborted) return;
    const others = new Set(this.#others());
    for (const member of this.#comparisons.keys())
      if (!others.has(member)) this.#comparisons.delete(member);
    const leader = directory.leader?.address;
    const asksAll = leader === self || runtime.clock.now() < this.#announcesUntil;
    const due = [...others].filter(
      (member) => (asksAll || member === leader) && this.#phaseOf(member) === "failed",
    );
    await Promise.all(due.map((member) => this.#compareWith(member, text)));
  }

  #others(): Address[] {
    return this.options.members().filter((member) => member !== this.options.self);
  }

  /** A member counts as failed if it has had no comparison, or only one with another text. */
  #phaseOf(member: Address): Comparison["phase"] {
    const comparison = this.#comparisons.get(member);
    return comparison?.text === this.known.text() ? comparison.phase : "failed";
  }

  async #compareWith(member: Address, text: string): Promise<void> {
    const { peers, runtime, logger, shutdown } = this.options;
    const comparison: Comparison = { text, phase: "open" };
    this.#comparisons.set(member, comparison);
    try {
      const call = { timeoutMs: COMPARE_TIMEOUT_MS, signal: shutdown };
      const { setting } = await peers.unary(member, comparePrefixes, { setting: text }, call);
      if (setting === text) {
        comparison.phase = "agreed";
        return;
      }
      await this.#refresh();
    } catch (error) {
      // The leader warns if this member delays the trimming.
      logger.debug("cannot compare the state prefixes", { member, ...errorFields(error) });
    }
    comparison.phase = "failed";
    if (shutdown.aborted) return;
    this.#retry ??= runtime.clock.schedule(RETRY_MS, () => {
      this.#retry = null;
      void this.compare();
    });
  }

  #refresh(): Promise<void> {
    return this.known.refresh({ timeoutMs: COMPARE_TIMEOUT_MS, signal: this.options.shutdown });
  }
}
