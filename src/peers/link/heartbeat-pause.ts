import { MAX_PAUSE_MS } from "./limits.ts";

/** The operations of a link that a pause needs. */
export interface PauseHost {
  sendFrame(frame: { readonly pauseMs: number }): void;
  /** Stops the heartbeats and the count of silence for this time. */
  pauseHeartbeats(ms: number): void;
  /** Ends a pause early. Does nothing without a pause. */
  resumeHeartbeats(): void;
}

/** One side of the agreement to pause a link's heartbeats. See `StreamFrame.pause_ms` in peer.proto. */
export interface HeartbeatPause {
  /** Asks for a pause of up to `ms`. With 0, withdraws the last request. */
  request(ms: number): void;
  receive(pauseMs: number): void;
}

/** The side that opens streams. It pauses only after the other side has agreed. */
export class CallerPause implements HeartbeatPause {
  #requestedMs = 0;

  constructor(private readonly link: PauseHost) {}

  request(ms: number): void {
    if (ms === 0 && this.#requestedMs === 0) return;
    this.#requestedMs = Math.min(ms, MAX_PAUSE_MS);
    this.link.sendFrame({ pauseMs: this.#requestedMs });
    if (ms === 0) this.link.resumeHeartbeats();
  }

  /** The response may belong to an earlier request, which was longer or was withdrawn. */
  receive(agreedMs: number): void {
    const pauseMs = Math.min(agreedMs, this.#requestedMs);
    if (pauseMs > 0) this.link.pauseHeartbeats(pauseMs);
  }
}

/** The serving side. It pauses twice as long as the caller, whose next request then arrives in time. */
export class ServerPause implements HeartbeatPause {
  constructor(
    private readonly link: PauseHost,
    private readonly maxPauseMs = MAX_PAUSE_MS,
  ) {}

  /** Only the caller asks. */
  request(): void {}

  receive(requestedMs: number): void {
    if (requestedMs === 0) {
      this.link.resumeHeartbeats();
      return;
    }
    const pauseMs = Math.min(requestedMs, this.maxPauseMs);
    this.link.sendFrame({ pauseMs });
    this.link.pauseHeartbeats(2 * pauseMs);
  }
}
