// A plain TCP load balancer: each connection goes to the next server that takes it. Imports nothing of src.
import { connect, createServer, type Server, type Socket } from "node:net";

export class TcpBalancer implements AsyncDisposable {
  readonly #open = new Set<Socket>();
  #next = 0;
  #url = "";

  private constructor(
    private readonly targets: readonly string[],
    private readonly server: Server,
  ) {
    server.on("connection", (client) => this.#pass(client, targets.length));
  }

  /** `targets`: `host:port` of the servers. */
  static async start(targets: readonly string[]): Promise<TcpBalancer> {
    const balancer = new TcpBalancer(targets, createServer());
    await balancer.#listen(0);
    return balancer;
  }

  get url(): string {
    return this.#url;
  }

  /** Closes all connections and the port for this time. */
  async fail(forMs: number): Promise<void> {
    await this.#close();
    await Bun.sleep(forMs);
    await this.#listen(Number(new URL(this.#url).port));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#close();
  }

  async #listen(port: number): Promise<void> {
    await new Promise<void>((listening) => this.server.listen(port, "127.0.0.1", listening));
    const address = this.server.address();
    if (address === null || typeof address === "string") throw new Error("it has no port");
    this.#url = `http://127.0.0.1:${address.port}`;
  }

  async #close(): Promise<void> {
    const closed = new Promise((resolve) => this.server.close(resolve));
    for (const socket of this.#open) socket.destroy();
    await closed;
  }

  #pass(client: Socket, attempts: number): void {
    const target = this.targets[this.#next++ % this.targets.length] as string;
    const [host, port] = target.split(":");
    const server = connect({ host: host as string, port: Number(port) });
    let connected = false;
    server.once("connect", () => {
      connected = true;
      client.pipe(server);
      server.pipe(client);
    });
    for (const [socket, other] of [
      [client, server],
      [server, client],
    ] as const) {
      this.#open.add(socket);
      socket.on("error", () => {}); // "close" follows
      socket.once("close", () => {
        this.#open.delete(socket);
        if (socket === client || connected) other.destroy();
        else if (attempts > 1) this.#pass(client, attempts - 1);
        else client.destroy();
      });
    }
  }
}
