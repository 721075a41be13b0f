import type { TcpProxy } from "../../kit/tcp-proxy.ts";
import type { Node } from "../../process/processes.ts";
import type { DriverEvent } from "./checks.ts";

/** The way from one driver to one node. */
export interface Route {
  readonly node: Node;
  readonly proxy: TcpProxy;
}

/** A driver's process, with a proxy of its own before each node. */
export class DriverProcess implements AsyncDisposable {
  readonly events: DriverEvent[] = [];
  readonly key: string;
  readonly #child: Bun.Subprocess<"ignore", "pipe", "pipe">;
  #stderr = "";

  constructor(
    command: readonly string[],
    name: string,
    readonly routes: readonly Route[],
  ) {
    this.key = `trial/${name}`;
    const urls = routes.map(({ proxy }) => `http://${proxy.host}`);
    this.#child = Bun.spawn([...command, name, ...urls], {
      stdin: "ignore",
      stdout: "pipe",
      stderr: "pipe",
    });
    void this.#collectEvents();
    void this.#collectLog();
  }

  /** Token of the lock, while the driver has reported no loss. */
  get token(): string | null {
    const last = this.events.findLast(({ event }) => event === "held" || event === "lost");
    return last?.event === "held" ? last.token : null;
  }

  get proxies(): TcpProxy[] {
    return this.routes.map(({ proxy }) => proxy);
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
    const last = Object.values(Object.groupBy(this.events, ({ event }) => event)).map((each) =>
      each.at(-1),
    );
    return `${this.key} has ${this.events.length} events, last ${JSON.stringify(last)}\n${this.#stderr.slice(-2_000)}`;
  }

  requireRunning(): void {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null)
      throw new Error(`the driver of ${this.key} has exited`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.signal("SIGKILL");
    await this.#child.exited;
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
      for (const line of lines) this.events.push(JSON.parse(line));
    }
  }
}
