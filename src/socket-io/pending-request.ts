import { HedgerowError } from "../errors.ts";
import type { Clock, Timer } from "../runtime/runtime.ts";
import { MESSAGE_TYPE, type MessageData, type ServerMessage } from "./server-messages.ts";

/** Maximum wait for a server that seems to lack the namespace. If it has just created the namespace, its greeting arrives within this time. */
const MAX_GREETING_MS = 1_000;

export interface RequestListener {
  /** Called once: when each server has responded or ended, or else with an error. */
  onResponses(error: Error | null, responses: readonly MessageData[]): void;
  /** Called for each acknowledgement of a client at a server that has responded. */
  onAck?(value: unknown): void;
}

/** Collects the other servers' responses to one request. */
export class PendingRequest {
  readonly #responses: MessageData[] = [];
  readonly #responders = new Set<string>();
  /** The servers whose responses are missing; null until the roster has named them. */
  #missing: Set<string> | null = null;
  #missingAcks = 0;
  #isSettled = false;
  #mayHaveLostResponse = false;
  readonly #timeout: Timer;
  #greetingWait: Timer | null = null;

  /** `onEnd` is called when the request needs no further message. */
  constructor(
    private readonly clock: Clock,
    readonly nsp: string,
    private readonly timeoutMs: number,
    private readonly listener: RequestListener,
    private readonly onEnd: () => void,
  ) {
    this.#timeout = clock.schedule(timeoutMs, () => {
      this.#missingAcks = 0;
      this.settle(this.#timeoutError());
    });
  }

  /** A server without the namespace has no sockets in it, so its crash or its blocked process must not fail the request. */
  expect(servers: readonly string[], hasNamespace: (server: string) => boolean): void {
    if (this.#isSettled) return;
    this.#missing = new Set(servers.filter((server) => !this.#responders.has(server)));
    this.#greetingWait = this.clock.schedule(Math.min(MAX_GREETING_MS, this.timeoutMs / 3), () => {
      for (const server of servers) if (!hasNamespace(server)) this.onServerLeft(server);
    });
    this.#settleIfComplete();
  }

  onResponse(server: string, { type, data = {} }: ServerMessage): void {
    if (data.error !== undefined) {
      this.settle(new HedgerowError(data.error.code, data.error.error));
      return;
    }
    if (type === MESSAGE_TYPE.clientAck) {
      if (!this.#responders.has(server)) return;
      this.#missingAcks--;
      this.listener.onAck?.(data.packet);
    } else if (!this.#isSettled && !this.#responders.has(server)) {
      this.#responders.add(server);
      this.#missing?.delete(server);
      this.#missingAcks += data.clientCount ?? 0;
      if (type !== MESSAGE_TYPE.noNamespace) this.#responses.push(data);
    }
    this.#settleIfComplete();
  }

  onServerLeft(server: string): void {
    if (this.#missing?.delete(server)) this.#settleIfComplete();
  }

  onResponsesLost(): void {
    this.#mayHaveLostResponse = true;
  }

  /** Only the first call reaches the listener. Acknowledgements that are still missing may follow. */
  settle(error: Error | null): void {
    if (this.#missingAcks <= 0) {
      this.#timeout.cancel();
      this.onEnd();
    }
    if (this.#isSettled) return;
    this.#isSettled = true;
    this.#greetingWait?.cancel();
    this.listener.onResponses(error, this.#responses);
  }

  #settleIfComplete(): void {
    if (this.#missing?.size === 0) this.settle(null);
  }

  /** It begins like the error of Socket.IO's cluster adapter, which programs may look for. */
  #timeoutError(): HedgerowError {
    const problem = `timeout reached: missing ${this.#missing?.size ?? "all"} responses`;
    const cause =
      ", which a gap has dropped, as when they exceed 32 MiB together or this server falls 4 MiB behind: ask for less at once, or try again";
    return new HedgerowError("timeout", this.#mayHaveLostResponse ? problem + cause : problem);
  }
}
