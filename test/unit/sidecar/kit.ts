import { createServer, type Socket } from "node:net";
import type { MessageContext } from "../../../src/api/messages.ts";
import { systemRuntime } from "../../../src/runtime/system.ts";
import { Callback, type CallbackOptions } from "../../../src/sidecar/callback.ts";
import { atEnd } from "../../kit/at-end.ts";
import { RecordingLogger } from "../../kit/rpc/nodes.ts";

export const runtime = systemRuntime();

export { atEnd };

/** Starts a service with these responses. Returns its URL. */
export function service(fetch: (request: Request) => Response | Promise<Response>, port = 0): URL {
  const server = Bun.serve({ port, hostname: "127.0.0.1", fetch, development: false });
  atEnd(() => server.stop(true));
  return new URL(`http://127.0.0.1:${server.port}/messages`);
}

/** Starts a TCP server. Returns its URL. */
export async function rawService(onData: (socket: Socket, text: string) => void): Promise<URL> {
  const server = createServer((socket) => {
    socket.on("error", () => {});
    socket.on("data", (data) => onData(socket, data.toString()));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  atEnd(() => server.close());
  const { port } = server.address() as { port: number };
  return new URL(`http://127.0.0.1:${port}/`);
}

/** A complete response that keeps the connection open. */
export const OK = "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok";

export function callback(url: URL, replaced: Partial<CallbackOptions> = {}) {
  const logger = new RecordingLogger();
  const made = new Callback({
    kind: "send",
    url,
    keys: () => [],
    concurrency: 12,
    graceMs: 60_000,
    nodeHeaders: async () => ({
      label: "a label/ü",
      node: "10.0.0.1:8080",
      token: "1735787045123456",
    }),
    runtime,
    logger,
    ...replaced,
  });
  atEnd(() => made.close());
  return { handle: made.handle, runStep: made.runStep, close: () => made.close(), logger };
}

/** The context that messaging gives a handler. */
export function context(replaced: Partial<MessageContext> = {}): MessageContext {
  const { signal } = new AbortController();
  return { signal, timeoutMs: 60_000, id: "ID", attempt: 1, from: "10.0.0.2:8080", ...replaced };
}

export const bytes = (text: string) => new TextEncoder().encode(text);

/** The message of the error that `work` fails with; `none` if it succeeds. */
export async function problemOf(work: Promise<unknown>): Promise<string> {
  return work.then(
    () => "none",
    (error: Error) => error.message,
  );
}
