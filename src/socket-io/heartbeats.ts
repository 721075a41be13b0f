import type { Clock, Timer } from "../runtime/runtime.ts";
import { MESSAGE_TYPE, type ServerMessage } from "./server-messages.ts";
import { SpacedCall } from "./spaced-call.ts";

export const HEARTBEAT_INTERVAL_MS = 5_000;
/** After a gap, each server greets all others. A heartbeat for each greeting would flood the topic, and cause the next gap. */
const MIN_HEARTBEAT_INTERVAL_MS = 250;

/** Tells the other servers that this one runs, and which namespaces it has. `WHOLE_SERVER` is announced like a namespace. */
export class Heartbeats {
  /** The response to greetings, for each announced namespace. */
  readonly #responses = new Map<string, SpacedCall>();
  #timer: Timer | null = null;

  constructor(
    private readonly clock: Clock,
    private readonly send: (message: ServerMessage) => void,
  ) {}

  has(nsp: string): boolean {
    return this.#responses.has(nsp);
  }

  add(nsp: string): void {
    if (this.has(nsp)) return;
    const beat = () => this.send({ nsp, type: MESSAGE_TYPE.heartbeat });
    this.#responses.set(nsp, new SpacedCall(this.clock, MIN_HEARTBEAT_INTERVAL_MS, beat));
    this.#timer ??= this.#scheduleRound();
    this.send({ nsp, type: MESSAGE_TYPE.greeting });
  }

  remove(nsp: string): void {
    if (!this.has(nsp)) return;
    this.#responses.get(nsp)?.cancel();
    this.#responses.delete(nsp);
    this.send({ nsp, type: MESSAGE_TYPE.closeNotice });
  }

  onGreeting(nsp: string): void {
    this.#responses.get(nsp)?.request();
  }

  greetAgain(): void {
    for (const nsp of this.#responses.keys()) this.send({ nsp, type: MESSAGE_TYPE.greeting });
  }

  stop(): void {
    this.#timer?.cancel();
    for (const nsp of this.#responses.keys()) this.remove(nsp);
  }

  #scheduleRound(): Timer {
    return this.clock.schedule(HEARTBEAT_INTERVAL_MS, () => {
      this.#timer = this.#scheduleRound();
      for (const nsp of this.#responses.keys()) this.send({ nsp, type: MESSAGE_TYPE.heartbeat });
    });
  }
}
