// A TCP proxy before the emulator, which loses messages that the tests choose by a text. Imports nothing of src.
import { connect, createServer, type Server, type Socket } from "node:net";

/** Characters of the last chunk that are searched again, since a text may be in two chunks. */
const LONGEST_TEXT = 200;

/** A request whose connection passes no responses any more. */
export interface LostReply {
  /** Resolves when the request has passed. */
  readonly passed: Promise<void>;
  /** Passes the held responses, and later ones at once. */
  release(): void;
  /** Breaks the connection, and so loses the held responses. */
  cut(): void;
}

/** Called for each chunk of a client. Returns "break" to lose the chunk and break the connection. */
type Watch = (link: Link, has: (text: string) => boolean) => "pass" | "break";

/** A connection of a client, with its connection to the emulator. */
class Link {
  /** Held responses; null: responses pass. */
  #held: Buffer[] | null = null;
  #silent = false;
  #tail = "";

  constructor(
    private readonly client: Socket,
    private readonly emulator: Socket,
    private readonly watch: Watch,
    private readonly delayMs: () => number,
    ended: (link: Link) => void,
  ) {
    client.on("data", (chunk: Buffer) => this.#request(chunk));
    emulator.on("data", (chunk: Buffer) => this.#reply(chunk));
    client.on("close", () => {
      emulator.destroy();
      ended(this);
    });
    // The client of a silent connection does not learn that the emulator has ended.
    emulator.on("close", () => {
      if (!this.#silent) client.destroy();
    });
    for (const socket of [client, emulator]) socket.on("error", () => {}); // "close" follows
  }

  hold(): void {
    this.#held ??= [];
  }

  release(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const chunk of held) this.client.write(chunk);
  }

  /** Loses all data from now on, in both directions. */
  silence(): void {
    this.#silent = true;
  }

  destroy(): void {
    this.client.destroy();
    this.emulator.destroy();
  }

  #request(chunk: Buffer): void {
    if (this.#silent) return;
    const { length } = this.#tail;
    const sent = this.#tail + chunk.toString("latin1");
    this.#tail = sent.slice(-LONGEST_TEXT);
    // Ignores texts that were complete before this chunk.
    const has = (text: string) => sent.includes(text, Math.max(0, length - text.length + 1));
    if (this.watch(this, has) === "break") this.destroy();
    else this.emulator.write(chunk);
  }

  #reply(chunk: Buffer): void {
    const delayMs = this.delayMs();
    if (delayMs > 0) setTimeout(() => this.#pass(chunk), delayMs);
    else this.#pass(chunk);
  }

  #pass(chunk: Buffer): void {
    if (this.#silent) return;
    if (this.#held === null) this.client.write(chunk);
    else this.#held.push(chunk);
  }
}

export class TcpProxy implements AsyncDisposable {
  readonly #links = new Set<Link>();
  readonly #watches = new Set<Watch>();
  readonly #server: Server;
  #port = 0;
  /** Whether new connections are silent. */
  #silent = false;
  /** Number of connections since the start. */
  connections = 0;
  /** Delay of each response in milliseconds. */
  delayMs = 0;

  private constructor(target: string) {
    const { hostname, port } = new URL(`http://${target}`);
    this.#server = createServer((client) => {
      this.connections++;
      const watch: Watch = (link, has) => {
        const broken = [...this.#watches].filter((each) => each(link, has) === "break");
        return broken.length > 0 ? "break" : "pass";
      };
      const ended = (link: Link) => void this.#links.delete(link);
      const emulator = connect(Number(port), hostname);
      const link = new Link(client, emulator, watch, () => this.delayMs, ended);
      if (this.#silent) link.silence();
      this.#links.add(link);
    });
  }

  static async before(target: string): Promise<TcpProxy> {
    const proxy = new TcpProxy(target);
    await proxy.accept();
    return proxy;
  }

  /** `host:port` for SPANNER_EMULATOR_HOST. */
  get host(): string {
    return `127.0.0.1:${this.#port}`;
  }

  /** Accepts connections, after `refuse` on the same port. */
  async accept(): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.#server.once("error", reject);
      this.#server.listen(this.#port, "127.0.0.1", resolve);
    });
    const address = this.#server.address();
    if (address !== null && typeof address === "object") this.#port = address.port;
  }

  /** Breaks all connections, and refuses new ones. */
  async refuse(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const link of this.#links) link.destroy();
    await closed;
  }

  /** Silences all current connections. New ones work. */
  silence(): void {
    for (const link of this.#links) link.silence();
  }

  /** Silences all connections, also new ones until `heal`. */
  blackHole(): void {
    this.#silent = true;
    this.silence();
  }

  heal(): void {
    this.#silent = false;
  }

  /** Passes the next request with this text, and holds all later responses on its connection. */
  loseReplyTo(text: string): LostReply {
    const { promise, resolve } = Promise.withResolvers<Link>();
    const watch: Watch = (link, has) => {
      if (has(text)) {
        this.#watches.delete(watch);
        link.hold();
        resolve(link);
      }
      return "pass";
    };
    this.#watches.add(watch);
    return {
      passed: promise.then(() => {}),
      release: () => void promise.then((link) => link.release()),
      cut: () => void promise.then((link) => link.destroy()),
    };
  }

  /** Loses the next request with this text, and breaks its connection. Resolves then. */
  loseRequest(text: string): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const watch: Watch = (_link, has) => {
      if (!has(text)) return "pass";
      this.#watches.delete(watch);
      resolve();
      return "break";
    };
    this.#watches.add(watch);
    return promise;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.refuse();
  }
}
