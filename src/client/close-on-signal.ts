import { onAbort } from "../runtime/abort.ts";
import {
  isProgramListener,
  programListens,
  SignalListener,
  stopDespiteErrors,
} from "../runtime/signal-listener.ts";
import type { StopSignal } from "../runtime/signals.ts";
import { webRuntime } from "../runtime/web.ts";

/** A client with the option `closeOnSignal`. */
interface ClosableClient {
  readonly close: () => Promise<void>;
  /** Milliseconds that the close may take in addition, for scheduled jobs and activities. */
  readonly graceMs: () => number;
}

/** The clients of this process that close at SIGTERM and SIGINT. The process listens only while it has one. */
class SignaledClients {
  readonly #clients = new Set<ClosableClient>();
  /** The events that have lost a listener of the program since the last microtask. */
  readonly #justRemoved = new Set<string | symbol>();
  readonly #clock = webRuntime().clock;
  readonly #listener = new SignalListener(this.#clock, ["SIGTERM", "SIGINT"], (signal) =>
    this.#onSignal(signal),
  );

  add(client: ClosableClient): void {
    if (this.#clients.size === 0) {
      this.#listener.listen("first");
      globalThis.process.on("removeListener", this.#onListenerRemoved);
    }
    this.#clients.add(client);
  }

  delete(client: ClosableClient): void {
    this.#clients.delete(client);
    if (this.#clients.size > 0) return;
    this.#listener.unlisten();
    globalThis.process.off("removeListener", this.#onListenerRemoved);
  }

  /** Deno runs listeners of signals by their age. So one of `process.once` may be gone when `#onSignal` runs, and still counts. */
  readonly #onListenerRemoved = (event: string | symbol, listener: object): void => {
    if (!isProgramListener(listener)) return;
    this.#justRemoved.add(event);
    void Promise.resolve().then(() => this.#justRemoved.delete(event));
  };

  #onSignal(signal: StopSignal): void {
    const clients = [...this.#clients];
    const closes = clients.map(({ close }) => close);
    const closeAll = () => stopDespiteErrors(this.#clock, closes);
    const graceMs = Math.max(0, ...clients.map((client) => client.graceMs()));
    if (programListens(signal) || this.#justRemoved.has(signal)) void closeAll();
    else this.#listener.stopAndEnd(signal, closeAll, graceMs);
  }
}

let signaledClients: SignaledClients | null = null;

/** Implements the option `closeOnSignal` for a client, until `closed` aborts. */
export function closeAtSignals(client: ClosableClient, closed: AbortSignal): void {
  signaledClients ??= new SignaledClients();
  signaledClients.add(client);
  onAbort(closed, () => signaledClients?.delete(client));
}
