import { HedgerowError } from "../errors.ts";
import type { Election } from "../leader/election.ts";
import type { SeedJoiner } from "../members/seed-joiner.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import type { Store } from "../store/ports.ts";

/** Default timeout of the store's ping in milliseconds. A slower store counts as not ready. Probes give less. */
const READY_TIMEOUT_MS = 2_000;

/** The parts on which a node's readiness depends. */
export interface ReadinessParts {
  /** null without a store, like `election`. */
  readonly store: Pick<Store, "ping"> | null;
  readonly election: Pick<Election, "checkReady" | "checkFirstJoin"> | null;
  readonly joining: Pick<SeedJoiner, "awaited">;
  /** Whether the node has started, and has not begun to stop. */
  readonly isRunning: () => boolean;
}

/**
 * Decides whether a node is ready, and whether it serves. Each check throws the first missing condition. `Hedgerow` adds
 * the health of the service behind a route, and `http/health.ts` turns the result into the response to a probe.
 */
export class Readiness {
  #isStopAnnounced = false;

  constructor(private readonly parts: ReadinessParts) {}

  /** Fails both checks from now on, although the node still serves. A proxy can then drain the node before its port closes. */
  announceStop(): void {
    this.#isStopAnnounced = true;
  }

  /**
   * Whether this node has found its cluster. A node that has not met the others would consider itself the only owner of
   * all keys. With a store it has always joined: the lock's row names the others.
   */
  get hasJoined(): boolean {
    const { store, joining } = this.parts;
    return store !== null || joining.awaited.length === 0;
  }

  /** Rejects unless the node can work now: it also needs its store, and a leader. */
  async checkReady({ timeoutMs = READY_TIMEOUT_MS, signal }: CallOptions = {}): Promise<void> {
    const { store, election } = this.parts;
    this.#checkRunning();
    await store?.ping({ timeoutMs, signal });
    election?.checkReady();
    this.#checkJoined();
  }

  /** Throws before the first join, and during a stop. Needs no I/O, and passes during an outage of the store. */
  checkServing(): void {
    this.#checkRunning();
    this.parts.election?.checkFirstJoin();
    this.#checkJoined();
  }

  #checkRunning(): void {
    if (this.#isStopAnnounced || !this.parts.isRunning())
      throw new HedgerowError("stopped", "the node is stopping");
  }

  #checkJoined(): void {
    if (this.hasJoined) return;
    const awaited = this.parts.joining.awaited.join();
    throw new HedgerowError("unavailable", `not joined yet: no response from ${awaited}`);
  }
}
