import type { Clock, Timer } from "../runtime/runtime.ts";

/** A node as described in its session's row. */
export interface Participant {
  /** `host:port` of the node's peer listener. */
  readonly address: string;
  /**
   * Address to which a gateway sends the node's requests, and by which the node is hashed. null: the node takes no
   * shards.
   */
  readonly endpoint: string | null;
  /** Identifies the process start. Of two processes with the same endpoint, the later one gets the shards. */
  readonly incarnation: number;
  /** Addresses of nodes that renew their sessions but do not respond to this one. */
  readonly missing: readonly string[];
  /** Set if the node grants its shards to attached processes, which may outlive it. */
  readonly grants?: true | undefined;
  /** Grows when the process joins or leaves the placement, and orders its announcements. Absent in stored data of early releases. */
  readonly revision?: number | undefined;
  /** Whether the node is the home of a worker. Absent: the node runs without `--workers`. */
  readonly hasWorker?: boolean | undefined;
}

/** Another node's session, as a renewal has read it. */
export interface SeenSession extends Participant {
  /** Changes with each renewal of the session. */
  readonly heartbeatId: string;
}

/** Whether both are the same start of a node, or both are null. */
export function isSameProcess(a: Participant | null, b: Participant | null): boolean {
  return a?.address === b?.address && a?.incarnation === b?.incarnation;
}

export function encodeParticipant(participant: Participant): string {
  const { address, endpoint, incarnation, missing, grants, revision, hasWorker } = participant;
  return JSON.stringify({ address, endpoint, incarnation, missing, grants, revision, hasWorker });
}

/** Returns null if the text describes no participant. */
export function decodeParticipant(info: string): Participant | null {
  try {
    const fields = JSON.parse(info) as Partial<Participant>;
    const { address, endpoint, incarnation, missing, grants, revision, hasWorker } = fields;
    const isValid =
      typeof address === "string" &&
      typeof incarnation === "number" &&
      Number.isSafeInteger(incarnation) &&
      Array.isArray(missing) &&
      missing.every((each) => typeof each === "string") &&
      (endpoint === null || typeof endpoint === "string");
    if (!isValid) return null;
    const optional = {
      ...(grants === true && { grants }),
      ...(Number.isSafeInteger(revision) && { revision }),
      ...(typeof hasWorker === "boolean" && { hasWorker }),
    };
    return { address, endpoint, incarnation, missing, ...optional };
  } catch {
    return null; // not JSON
  }
}

/** Debounce time in milliseconds: nodes that join within it are added together. */
const DEBOUNCE_MS = 200;
/** Maximum milliseconds until a new node is added. */
const MAX_DELAY_MS = 1_000;

/**
 * The nodes among which shards are placed. Nodes that leave are removed at once. New nodes are added together, so
 * shards do not move once per node.
 */
export class Participants {
  #settled: readonly Participant[] = [];
  #latest: readonly Participant[] = [];
  #settling: { readonly since: number; readonly done: PromiseWithResolvers<void> } | null = null;
  #timer: Timer | null = null;

  constructor(
    private readonly clock: Clock,
    private readonly onSettled: (participants: readonly Participant[]) => void,
  ) {}

  update(latest: readonly Participant[]): void {
    if (isSame(latest, this.#latest)) return;
    this.#latest = latest;
    const known = new Set(this.#settled.map(nameOf));
    const remaining = latest.filter((participant) => known.has(nameOf(participant)));
    if (remaining.length === latest.length) {
      this.#settle();
      return;
    }
    // Nodes that have left are removed at once.
    if (remaining.length < this.#settled.length) this.#adopt(remaining);
    const now = this.clock.now();
    this.#settling ??= { since: now, done: Promise.withResolvers() };
    const dueAt = Math.min(now + DEBOUNCE_MS, this.#settling.since + MAX_DELAY_MS);
    this.#timer?.cancel();
    this.#timer = this.clock.schedule(dueAt - now, () => this.#settle());
  }

  /** Resolves when all new nodes have been added. */
  async settled(): Promise<void> {
    await this.#settling?.done.promise;
  }

  stop(): void {
    this.#timer?.cancel();
    this.#settling?.done.resolve();
  }

  #settle(): void {
    this.#timer?.cancel();
    this.#adopt(this.#latest);
    this.#settling?.done.resolve();
    this.#settling = null;
  }

  #adopt(participants: readonly Participant[]): void {
    this.#settled = participants;
    this.onSettled(participants);
  }
}

function nameOf({ endpoint, incarnation }: Participant): string {
  return `${incarnation} ${endpoint}`;
}

/** A node whose session was replaced counts once, though both of its sessions may be listed for a while. */
function isSame(a: readonly Participant[], b: readonly Participant[]): boolean {
  return new Set(a.map(nameOf)).symmetricDifference(new Set(b.map(nameOf))).size === 0;
}
