// A plain load balancer, which sends each request to the next server. Imports nothing of src.
import {
  createServer,
  type IncomingMessage,
  request,
  type Server,
  type ServerResponse,
} from "node:http";

export class Balancer implements AsyncDisposable {
  readonly #passed: { readonly target: string; readonly path: string }[] = [];
  #next = 0;

  private constructor(
    readonly url: string,
    private readonly server: Server,
  ) {}

  /** `targets`: `host:port` of the servers. */
  static async start(targets: readonly string[]): Promise<Balancer> {
    let balancer: Balancer | null = null;
    const server = createServer((incoming, answer) => {
      void balancer?.pass(targets, incoming, answer);
    });
    await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
    const address = server.address();
    const port = address !== null && typeof address === "object" ? address.port : 0;
    balancer = new Balancer(`http://127.0.0.1:${port}`, server);
    return balancer;
  }

  /** The server of each request so far for this method of the client API. */
  targetsOf(method: string): string[] {
    return this.#passed
      .filter(({ path }) => path.endsWith(`/${method}`))
      .map(({ target }) => target);
  }

  /** Skips servers without a listener. */
  async pass(targets: readonly string[], incoming: IncomingMessage, answer: ServerResponse) {
    const chunks: Buffer[] = [];
    try {
      for await (const chunk of incoming) chunks.push(chunk as Buffer);
    } catch {
      return; // the client has left in the middle of its request
    }
    for (let attempt = 0; attempt < targets.length; attempt++) {
      const target = targets[this.#next++ % targets.length] as string;
      if (!(await forward(target, incoming, Buffer.concat(chunks), answer))) continue;
      this.#passed.push({ target, path: incoming.url ?? "" });
      return;
    }
    answer.writeHead(503, { "content-type": "text/html" });
    answer.end("<html><body><h1>503 Service Unavailable</h1></body></html>\n");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.server.closeAllConnections();
    await new Promise((closed) => this.server.close(closed));
  }
}

/** Returns false if there is no listener. */
function forward(
  target: string,
  { method, url, headers }: IncomingMessage,
  body: Buffer,
  answer: ServerResponse,
): Promise<boolean> {
  return new Promise((resolve) => {
    const { "transfer-encoding": _, ...passed } = headers;
    const length = body.length === 0 && method === "GET" ? {} : { "content-length": body.length };
    const [host, port] = target.split(":");
    const outgoing = request(
      { host, port, method, path: url, headers: { ...passed, ...length } },
      (response) => {
        answer.writeHead(response.statusCode ?? 502, response.headers);
        resolve(true);
        answer.flushHeaders();
        response.pipe(answer);
        response.on("error", () => answer.destroy());
        response.on("close", () => response.complete || answer.destroy());
      },
    );
    outgoing.on("error", (error) => {
      const refused = "code" in error && error.code === "ECONNREFUSED";
      if (!refused) answer.destroy();
      resolve(!refused);
    });
    answer.on("close", () => outgoing.destroy());
    outgoing.end(body);
  });
}
