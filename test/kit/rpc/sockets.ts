import { atEnd } from "./nodes.ts";

export interface RawServer {
  readonly address: string;
  /** Received chunks of all connections. */
  readonly received: Uint8Array[];
  readonly connections: () => number;
  /** Number of open connections. */
  readonly open: () => number;
}

type Reaction = (socket: Bun.Socket<undefined>, chunk: Buffer, nth: number) => void;

interface RawServerOptions {
  readonly tls?: Bun.TLSOptions | undefined;
  readonly hostname?: string;
}

/** A server of TCP or TLS that calls `react` with received data. Default: it never responds. */
export function rawServer(
  react: Reaction = () => {},
  { tls, hostname = "127.0.0.1" }: RawServerOptions = {},
): RawServer {
  const received: Uint8Array[] = [];
  const open = new Set<Bun.Socket<undefined>>();
  let connections = 0;
  const server = Bun.listen({
    hostname,
    port: 0,
    ...(tls !== undefined && { tls }),
    socket: {
      open(socket) {
        connections++;
        open.add(socket);
      },
      data(socket, chunk) {
        received.push(new Uint8Array(chunk));
        react(socket, chunk, received.length);
      },
      close: (socket) => void open.delete(socket),
      error() {}, // a client may reject the server's certificate
    },
  });
  atEnd(() => server.stop(true));
  return {
    address: `${hostname.includes(":") ? `[${hostname}]` : hostname}:${server.port}`,
    received,
    connections: () => connections,
    open: () => open.size,
  };
}

/** Starts an HTTP server for the test, and returns its address. */
export function httpServer(fetch: (request: Request) => Response | Promise<Response>): string {
  const server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  atEnd(() => server.stop(true));
  return `127.0.0.1:${server.port}`;
}
