import { HedgerowError, messageOf, systemErrorCode } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import { limitUnsentBytes } from "../runtime/listening-sockets.ts";

export type Server = Bun.Server<undefined>;

export interface BindOptions {
  /** Name or address; "" for all interfaces. */
  readonly host: string;
  /** 0 for any free port. */
  readonly port: number;
  readonly tls?: Bun.TLSOptions | undefined;
  /** Maximum bytes that the kernel queues for a peer that does not read. Default: the kernel's own limit. */
  readonly maxUnsentBytes?: number | undefined;
  /** Gets a warning if the kernel refuses that limit. Default: none. */
  readonly logger?: Logger | undefined;
  readonly fetch: (request: Request, server: Server) => Response | Promise<Response>;
}

/**
 * Seconds without a byte after which the server closes a connection. Clients close theirs earlier
 * (peers/idle-connections.ts).
 */
export const IDLE_SECONDS = 120;

const UNLIMITED_SOCKETS =
  "the kernel refuses TCP_NOTSENT_LOWAT, so each client that does not read may hold 4 MB: leave spare memory for such clients";

/**
 * Opens a server for HTTP/2 and HTTP/1.1 on one port. Throws `unavailable` if the port is in use, and
 * `invalid_argument` if the address cannot be bound. The error is one line and has the fix.
 */
export function bind(options: BindOptions): Server {
  const server = listen(options);
  const { maxUnsentBytes, logger } = options;
  const port = server.port as number;
  if (maxUnsentBytes !== undefined && !limitUnsentBytes(port, maxUnsentBytes))
    logger?.warn(UNLIMITED_SOCKETS, { port });
  return server;
}

function listen({ host, port, tls, fetch }: BindOptions): Server {
  try {
    return Bun.serve({
      fetch,
      port,
      ...(host !== "" && { hostname: host }),
      ...(tls !== undefined && { tls }),
      http2: true,
      idleTimeout: IDLE_SECONDS,
      // The handlers limit each message. Streams have no limit.
      maxRequestBodySize: Number.MAX_SAFE_INTEGER,
      development: false,
      // Otherwise `development: false` shares a busy port with the other process.
      reusePort: false,
    });
  } catch (error) {
    throw isBindable(host) ? bindError(host, port, error) : notAnAddressError(host, error);
  }
}

/** Checks the host after a failure, since Bun reports the code of an earlier error for an unknown name. */
function isBindable(hostname: string): boolean {
  if (hostname === "") return true;
  try {
    void Bun.serve({ hostname, port: 0, fetch: () => new Response() }).stop(true);
    return true;
  } catch {
    return false;
  }
}

function notAnAddressError(host: string, cause: unknown): HedgerowError {
  return new HedgerowError(
    "invalid_argument",
    `${host} is not an address of this machine: give one, or none for all`,
    { cause },
  );
}

/** Whether `bind` or `bindError` made this error for a port that is in use. */
export function isPortInUse(error: unknown): error is HedgerowError {
  return HedgerowError.is(error, "unavailable") && systemErrorCode(error.cause) === "EADDRINUSE";
}

/** Converts an error of binding, as `bind` does. */
export function bindError(host: string, port: number, error: unknown): HedgerowError {
  const extras = { cause: error };
  switch (systemErrorCode(error)) {
    case "EADDRINUSE":
      return new HedgerowError(
        "unavailable",
        `port ${port} is in use: stop what listens there or choose another port`,
        extras,
      );
    case "EACCES":
      return new HedgerowError(
        "forbidden",
        `port ${port} may not be bound by this user: choose one above 1023`,
        extras,
      );
    case "ERR_OUT_OF_RANGE":
      return new HedgerowError("invalid_argument", `port ${port}: give 0 to 65535`, extras);
    case "ENOTFOUND":
    case "EINVAL":
    case "EADDRNOTAVAIL":
      return notAnAddressError(host, error);
    default:
      return new HedgerowError(
        "internal",
        `cannot listen on ${host}:${port}: ${messageOf(error)}`,
        extras,
      );
  }
}
