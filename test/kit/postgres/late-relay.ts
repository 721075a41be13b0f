// A TCP relay that delivers a statement after its client has closed the connection, as a kernel does after packet loss.
// Imports nothing of src.
import { connect, createServer, type Server, type Socket } from "node:net";

/** ReadyForQuery outside of a transaction, which ends each response. */
const READY = "Z\0\0\0\x05I";
/** A Query message. As its backend's last statement, it keeps the node from finding the backend and terminating it. */
const DISGUISE = "Q\0\0\0\x0dSELECT 1\0";

/** The message at which the server commits a statement. */
const SYNC = "S\0\0\0\x04";

interface Withheld {
  readonly client: Socket;
  readonly server: Socket;
  readonly chunks: Buffer[];
  /** Resolves when the server has responded to `DISGUISE`. */
  readonly disguised: Promise<string>;
}

export class LateRelay implements AsyncDisposable {
  readonly #sockets = new Set<Socket>();
  #marker: string | null = null;
  #cutMarker: string | null = null;
  #withheld: Withheld | null = null;

  private constructor(private readonly listener: Server) {}

  /** `target` is host:port. */
  static async listen(target: string): Promise<LateRelay> {
    const listener = createServer();
    const relay = new LateRelay(listener);
    const { hostname, port } = new URL(`http://${target}`);
    listener.on("connection", (client) => relay.#join(client, connect(Number(port), hostname)));
    await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
    return relay;
  }

  get host(): string {
    return `127.0.0.1:${(this.listener.address() as { port: number }).port}`;
  }

  /** Withholds the next chunk with this text, and all later chunks of its connection. */
  withhold(marker: string): void {
    this.#marker = marker;
  }

  /** Passes the next statement with this text up to its Sync message, and nothing more of its client. */
  cutBeforeSync(marker: string): void {
    this.#cutMarker = marker;
  }

  get isWithholding(): boolean {
    return this.#withheld !== null;
  }

  /** Breaks the client's side of the withheld connection. */
  breakWithheld(): void {
    this.#withheld?.client.destroy();
  }

  /** Delivers the withheld chunks. Resolves to the server's response. */
  async deliver(): Promise<string> {
    if (this.#withheld === null) throw new Error(`no chunk had the text ${this.#marker}`);
    const { server, chunks, disguised } = this.#withheld;
    // Without the client's Terminate, at which a pooler would drop the response.
    const late = chunks.filter((chunk) => chunk.toString("latin1") !== "X\0\0\0\x04");
    try {
      await disguised;
      return await ask(server, Buffer.concat(late));
    } finally {
      this.#withheld = null;
      server.destroy();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise((resolve) => this.listener.close(resolve));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #join(client: Socket, server: Socket): void {
    for (const socket of [client, server]) {
      this.#sockets.add(socket);
      socket.setNoDelay(true);
      socket.on("error", () => {}); // "close" follows
    }
    const isWithheld = () => this.#withheld?.server === server;
    client.on("data", (chunk: Buffer) => {
      if (this.#marker !== null && chunk.includes(this.#marker)) {
        this.#marker = null;
        const disguised = ask(server, Buffer.from(DISGUISE, "latin1"));
        disguised.catch(() => {}); // `deliver` throws the error
        this.#withheld = { client, server, chunks: [], disguised };
      }
      if (this.#cutMarker !== null && chunk.includes(this.#cutMarker)) {
        this.#cutMarker = null;
        server.write(chunk.subarray(0, chunk.lastIndexOf(SYNC)));
        this.#withheld = { client, server, chunks: [], disguised: Promise.resolve("") };
      }
      if (isWithheld()) this.#withheld?.chunks.push(chunk);
      else server.write(chunk);
    });
    server.on("data", (chunk: Buffer) => isWithheld() || client.destroyed || client.write(chunk));
    client.on("close", () => isWithheld() || server.destroy());
    server.on("close", () => client.destroy());
  }
}

/** Sends messages to the server. Resolves to its response. */
function ask(server: Socket, messages: Buffer): Promise<string> {
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  let response = "";
  const onClose = () => reject(new Error(`the server closed after ${JSON.stringify(response)}`));
  if (server.destroyed) onClose();
  server.on("close", onClose);
  server.on("data", (chunk: Buffer) => {
    response += chunk.toString("latin1");
    if (response.includes(READY)) resolve(response);
  });
  server.write(messages);
  return promise;
}
