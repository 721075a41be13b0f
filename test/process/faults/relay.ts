// A TCP relay that delays data. It delays some chunks for longer, as a network that loses packets does, and all later
// chunks wait. Imports nothing of src.
import { connect, createServer, type Server, type Socket } from "node:net";

/** Faults of the connection. */
export interface Quality {
  /** Maximum delay of a chunk, in milliseconds. */
  readonly delayMs: number;
  /** Share of chunks that are lost, and sent again after LOST_MS. */
  readonly lost: number;
  /** Share of chunks that break the connection. */
  readonly broken: number;
}

export const PERFECT: Quality = { delayMs: 0, lost: 0, broken: 0 };
/** Linux' minimum time before it repeats a packet. */
const LOST_MS = 200;

export class Relay implements AsyncDisposable {
  quality = PERFECT;
  /** Chunks that were lost, and connections that broke. */
  lost = 0;
  broken = 0;
  readonly #sockets = new Set<Socket>();
  /** Data of the target that is held back. */
  #kept: (() => void)[] | null = null;

  private constructor(
    private readonly address: string,
    private readonly server: Server,
  ) {}

  /** `target` is host:port. */
  static async listen(address: string, target: string): Promise<Relay> {
    const server = createServer();
    const relay = new Relay(address, server);
    const { hostname, port } = new URL(`http://${target}`);
    server.on("connection", (client) => relay.#join(client, connect(Number(port), hostname)));
    await new Promise<void>((resolve, reject) => {
      server.once("error", reject);
      server.listen(0, address, resolve);
    });
    return relay;
  }

  /** host:port */
  get host(): string {
    const bound = this.server.address();
    if (bound === null || typeof bound === "string") throw new Error("the relay does not listen");
    return `${this.address}:${bound.port}`;
  }

  /** Holds back the target's data until the returned function is called. */
  holdBack(): () => void {
    this.#kept = [];
    return () => {
      const kept = this.#kept ?? [];
      this.#kept = null;
      for (const pass of kept) pass();
    };
  }

  /** Number of chunks that are held back. */
  get heldBack(): number {
    return this.#kept?.length ?? 0;
  }

  /** Breaks all connections. New ones are accepted. */
  breakAll(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise((resolve) => this.server.close(resolve));
    this.breakAll();
    await closed;
  }

  #join(client: Socket, server: Socket): void {
    for (const [from, to] of [
      [client, server],
      [server, client],
    ] as const) {
      const write = (chunk: Buffer) => {
        if (from === server && this.#kept !== null) this.#kept.push(() => to.write(chunk));
        else to.write(chunk);
      };
      this.#sockets.add(from);
      from.setNoDelay(true);
      this.#pass(from, write);
      from.on("error", () => {}); // "close" follows
      from.on("close", () => {
        this.#sockets.delete(from);
        to.destroy();
      });
    }
  }

  #pass(from: Socket, write: (chunk: Buffer) => void): void {
    let lastDue = 0;
    from.on("data", (chunk: Buffer) => {
      const { delayMs, lost, broken } = this.quality;
      if (Math.random() < broken) {
        this.broken++;
        from.destroy();
        return;
      }
      const isLost = Math.random() < lost;
      if (isLost) this.lost++;
      const now = performance.now();
      const due = now + Math.random() * delayMs + (isLost ? LOST_MS : 0);
      lastDue = Math.max(lastDue, due);
      if (lastDue <= now) write(chunk);
      else setTimeout(() => write(chunk), lastDue - now);
    });
  }
}
