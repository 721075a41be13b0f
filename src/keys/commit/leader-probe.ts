import { HedgerowError, type LeaderHint } from "../../errors.ts";
import { LogService } from "../../gen/hedgerow/v1/log_pb.ts";
import type { LeaderAccess } from "../../leader/call-leader.ts";
import { outsideTraces } from "../../observe/trace-context.ts";

/** Milliseconds between pings. */
const PING_MS = 250;
/** Number of these intervals without a response after which the leader counts as silent. */
const SILENT_INTERVALS = 4;

export interface LeaderProbeOptions extends LeaderAccess {
  /** Whether a write waits for the leader's response. */
  readonly isWaiting: () => boolean;
  /** Called when the leader has been silent for a second while writes waited. */
  readonly onSilence: () => void;
}

/**
 * Detects whether the leader accepts writes. It pings a leader whose response is late, so a slow database does not
 * count as silence. It also pings an unreachable leader until that leader responds. A node without writes sends no
 * pings.
 */
export class LeaderProbe {
  /** Token of the leader that failed or was silent; 0: none. */
  #unreachable = 0;
  #isRunning = false;
  /** Events of the current interval. */
  #hadWrite = false;
  #hadResponse = false;
  #hadPong = false;
  #silentIntervals = 0;

  constructor(private readonly options: LeaderProbeOptions) {}

  isReachable({ token }: LeaderHint): boolean {
    return token !== this.#unreachable;
  }

  /** Called when this node has writes, and another node leads. */
  onWrite(): void {
    this.#hadWrite = true;
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#scheduleCheck();
  }

  /** Called when the leader has responded to writes. */
  onResponse(): void {
    this.#hadResponse = true;
  }

  /** Called when the leader could not take a write. */
  onFailure({ token }: LeaderHint): void {
    this.#unreachable = Math.max(this.#unreachable, token);
    this.options.onLeaderUnreachable();
  }

  #scheduleCheck(): void {
    outsideTraces(() => this.options.runtime.clock.schedule(PING_MS, () => this.#check()));
  }

  /** Counts intervals instead of time, since a pause of this process is no silence of the leader. */
  #check(): void {
    const { directory, self, shutdown, isWaiting, onSilence } = this.options;
    const { leader } = directory;
    const isLate = isWaiting() && !this.#hadResponse;
    this.#silentIntervals = isLate && !this.#hadPong ? this.#silentIntervals + 1 : 0;
    this.#isRunning = !shutdown.aborted && (this.#hadWrite || isWaiting());
    this.#hadWrite = this.#hadResponse = this.#hadPong = false;
    if (!this.#isRunning) return;
    this.#scheduleCheck();
    if (leader !== null && leader.address !== self && (isLate || !this.isReachable(leader))) {
      void this.#ping(leader);
    }
    if (this.#silentIntervals < SILENT_INTERVALS) return;
    if (leader !== null) this.onFailure(leader);
    onSilence();
  }

  async #ping(leader: LeaderHint): Promise<void> {
    const { peers, directory, onLeaderUnreachable } = this.options;
    try {
      const timeoutMs = PING_MS * SILENT_INTERVALS;
      await peers.unary(leader.address, LogService.method.commit, {}, { timeoutMs });
    } catch (thrown) {
      directory.learn(HedgerowError.from(thrown).leader);
      return onLeaderUnreachable();
    }
    this.#hadPong = true;
    if (!this.isReachable(leader)) this.#unreachable = 0;
  }
}
