import { messageOf } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { CALLS, isConnectionRefused, MOVE_WAIT_MS, type SpillPeers } from "./wire.ts";

/** Milliseconds from the start of a stop after which it no longer waits for moves. The manifests leave it 35 s. */
export const DEPARTURE_MS = 25_000;
/** Milliseconds without progress after which a stop gives up on an owner: if nothing fits, and if it is silent or its moves fail. */
const FULL_MS = 3_000;
export const SILENT_MS = 10_000;
const CALL_TIMEOUT_MS = MOVE_WAIT_MS + 3_000;
const PAUSE_MS = 500;

export interface DepartureOptions extends Pick<SpillPeers, "peers" | "self"> {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns the addresses of the nodes that have segments here. */
  readonly owners: () => Set<string>;
}

/** The state of one owner's moves. */
interface Progress {
  /** Number of its records here, by its last response; undefined before the first. */
  records: number | undefined;
  /** Time at which that number last fell, by the clock's `now`. */
  at: number;
}

/** Why an owner's moves have stalled, and the milliseconds for which a stop waits for them. */
interface Stall {
  readonly why: string;
  readonly patienceMs: number;
}

/** The stop of a host: it asks each owner to move its segments away. `Relocations` is the owner's side. */
export class Departure {
  readonly #startedAt: number;
  readonly #asked: Promise<unknown>;
  readonly #outOfTime = new AbortController();
  /** Whether the node has nothing else to do. Until then stalled moves are retried, since capacity may appear. */
  #isAwaited = false;

  constructor(private readonly options: DepartureOptions) {
    this.#startedAt = options.clock.now();
    this.#asked = Promise.all([...options.owners()].map((owner) => this.#handOver(owner)));
  }

  /** Resolves when all segments have moved, or the log names those that have not. */
  async finish(): Promise<void> {
    const { clock } = this.options;
    this.#isAwaited = true;
    const leftMs = Math.max(0, this.#startedAt + DEPARTURE_MS - clock.now());
    const limit = clock.schedule(leftMs, () => this.#outOfTime.abort());
    await this.#asked;
    limit.cancel();
  }

  async #handOver(owner: string): Promise<void> {
    const { clock, logger, owners } = this.options;
    const progress: Progress = { records: undefined, at: this.#startedAt };
    let stall: Stall | null = null;
    while (owners().has(owner)) {
      const isOverdue = stall !== null && clock.now() - progress.at >= stall.patienceMs;
      if (this.#outOfTime.signal.aborted || (isOverdue && this.#isAwaited)) {
        const why = stall?.why ?? `the stop waits at most ${DEPARTURE_MS / 1e3} s for them`;
        const fields = { owner, records: progress.records, why };
        return logger.warn("another node's spilled records are lost with this node", fields);
      }
      const outcome = await this.#ask(owner, progress);
      if (outcome === "done") return;
      stall = outcome === "moving" ? null : outcome;
      if (stall !== null) await sleep(clock, PAUSE_MS);
    }
  }

  async #ask(owner: string, progress: Progress): Promise<"done" | "moving" | Stall> {
    const { clock, logger, peers, self: host } = this.options;
    const { signal } = this.#outOfTime;
    try {
      const options = { timeoutMs: CALL_TIMEOUT_MS, signal };
      const response = await peers.unary(owner, CALLS.moveSpill, { host }, options);
      const records = Number(response.records);
      if (records < (progress.records ?? Infinity)) progress.at = clock.now();
      progress.records = records;
      if (response.isMoving) return "moving";
      if (records > 0 && response.problem !== "")
        return { why: `that node cannot move them: ${response.problem}`, patienceMs: SILENT_MS };
      if (records > 0) return { why: "no other node has space for them", patienceMs: FULL_MS };
      logger.info("another node has moved its spilled records away", { owner });
      return "done";
    } catch (error) {
      if (signal.aborted) return "moving";
      if (isConnectionRefused(error)) return "done"; // its stores have ended with it
      return { why: `that node does not respond: ${messageOf(error)}`, patienceMs: SILENT_MS };
    }
  }
}
