import type { TcpProxy } from "../../kit/tcp-proxy.ts";
import type { Endpoint } from "../../process/faults/recorder.ts";
import type { Answer } from "../../process/processes.ts";

/** Time beyond a call's timeout after which the driver counts as hung. It may be paused, or still starting. */
const HUNG_MS = 120_000;

/** A driver's process, with a proxy of its own before each node. */
export class Driver<Event extends { readonly event: string }> implements Endpoint, AsyncDisposable {
  readonly events: Event[] = [];
  readonly #child: Bun.Subprocess<"pipe", "pipe", "pipe">;
  /** The calls in progress, by number. */
  readonly #calls = new Map<number, (answer: Answer<unknown>) => void>();
  #nextCall = 0;
  #stderr = "";

  constructor(
    command: readonly string[],
    readonly name: string,
    readonly proxies: readonly TcpProxy[],
    urls = proxies.map(({ host }) => `http://${host}`),
  ) {
    this.#child = Bun.spawn([...command, name, ...urls], {
      stdin: "pipe",
      stdout: "pipe",
      stderr: "pipe",
    });
    void this.#collectEvents();
    void this.#collectLog();
  }

  get pid(): number {
    return this.#child.pid;
  }

  get running(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Calls a method of the client. `cancel` cancels the call. If the driver hangs or exits, the code is `internal`. */
  async call<T>(
    method: string,
    request: object,
    timeoutMs?: number | null,
    cancel?: AbortSignal,
  ): Promise<Answer<T>> {
    const call = this.#nextCall++;
    const { promise, resolve } = Promise.withResolvers<Answer<unknown>>();
    this.#calls.set(call, resolve);
    timeoutMs ??= 10_000;
    const onHung = () =>
      resolve({
        ok: false,
        code: "internal",
        message: `${method} has not returned: ${this.report}`,
      });
    const timer = setTimeout(onHung, timeoutMs + HUNG_MS);
    this.send({ call, method, request, timeoutMs, isCancelable: cancel !== undefined });
    cancel?.addEventListener("abort", () => this.send({ call, method: "Cancel" }));
    const answer = await promise;
    clearTimeout(timer);
    this.#calls.delete(call);
    return answer as Answer<T>;
  }

  /** Loses all requests until `reconnect`. Responses still pass. */
  dropRequests(): void {
    for (const proxy of this.proxies) proxy.dropsRequests = true;
  }

  /** Breaks all connections. New ones work, without delay or loss. */
  reconnect(): void {
    for (const proxy of this.proxies) {
      Object.assign(proxy, { responseDelayMs: 0, dropsRequests: false });
      proxy.breakAll();
    }
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** The last events and log lines, for a failure's message. */
  get report(): string {
    const last = [...new Map(this.events.map((each) => [each.event, each])).values()];
    return `${this.name} has ${this.events.length} events, last ${JSON.stringify(last)}\n${this.#stderr.slice(-2_000)}`;
  }

  requireRunning(): void {
    if (!this.running) throw new Error(`the driver of ${this.name} has exited`);
  }

  /** The exit code, which is above 128 after a signal that killed the driver. */
  exited(): Promise<number> {
    return this.#child.exited;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.signal("SIGKILL");
    await this.exited();
  }

  protected send(command: object): void {
    if (!this.running) return;
    const { stdin } = this.#child;
    const write = async () =>
      Promise.all([stdin.write(`${JSON.stringify(command)}\n`), stdin.flush()]);
    write().catch((error: NodeJS.ErrnoException) => {
      // A killed driver closes its pipe before its exit is reported. Its calls end with its output.
      if (error.code !== "EPIPE") throw error;
    });
  }

  #receive(line: string): void {
    const event = JSON.parse(line, (_, value) => value ?? undefined);
    if (event.event !== "returned") this.events.push(event);
    else if (event.code === undefined) this.#calls.get(event.call)?.({ ok: true, value: event });
    else this.#calls.get(event.call)?.({ ok: false, message: "", ...event });
  }

  async #collectLog(): Promise<void> {
    for await (const text of this.#child.stderr.pipeThrough(new TextDecoderStream()))
      this.#stderr += text;
  }

  async #collectEvents(): Promise<void> {
    let rest = "";
    for await (const text of this.#child.stdout.pipeThrough(new TextDecoderStream())) {
      const lines = (rest + text).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) this.#receive(line);
    }
    for (const end of this.#calls.values())
      end({ ok: false, code: "internal", message: `the driver has exited: ${this.report}` });
  }
}
