// A TCP relay with little bandwidth and large buffers: the sender is done long before its data has arrived. Imports
// nothing of src.
import { connect, createServer, type Server, type Socket } from "node:net";

export class NarrowRelay implements AsyncDisposable {
  /** Bandwidth of each connection and direction. */
  bytesPerMs = Infinity;
  /** Bytes that the target has sent. */
  responseBytes = 0;
  readonly #sockets = new Set<Socket>();

  private constructor(private readonly listener: Server) {}

  /** `target` is host:port. */
  static async listen(target: string): Promise<NarrowRelay> {
    const listener = createServer({ noDelay: true });
    const relay = new NarrowRelay(listener);
    const { hostname, port } = new URL(`http://${target}`);
    listener.on("connection", (client) => {
      const server = connect({ host: hostname, port: Number(port), noDelay: true });
      server.on("data", (chunk: Buffer) => (relay.responseBytes += chunk.length));
      relay.#pass(client, server);
      relay.#pass(server, client);
    });
    await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
    return relay;
  }

  get host(): string {
    return `127.0.0.1:${(this.listener.address() as { port: number }).port}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.listener.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #pass(from: Socket, to: Socket): void {
    let due = 0;
    let passed = Promise.resolve();
    this.#sockets.add(from);
    from.on("data", (chunk: Buffer) => {
      due = Math.max(due, performance.now()) + chunk.length / this.bytesPerMs;
      const at = due;
      passed = passed.then(async () => {
        await Bun.sleep(Math.max(0, at - performance.now()));
        to.write(chunk);
      });
    });
    from.on("error", () => {}); // "close" follows
    from.on("close", () => to.destroy());
  }
}
