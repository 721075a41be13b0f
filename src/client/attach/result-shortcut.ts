import { connect, type Socket } from "node:net";
import { create, toBinary } from "@bufbuild/protobuf";
import { FinishDeliveriesRequestSchema } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { onAbort } from "../../runtime/abort.ts";
import { isLoopbackUrl } from "../../runtime/hosts.ts";
import type { OpenResultShortcut } from "./attachment-calls.ts";

const PATH = "/hedgerow.v1.HedgerowService/FinishDeliveries";
/** The parts of a node's response to a successful call, in lower case. */
const SUCCESS = [
  "\r\ncontent-type: application/proto\r\n",
  "\r\ncontent-length: 0\r\n",
  "\r\n\r\n",
];

/**
 * Sends `FinishDeliveries` by HTTP/1.1 over plain sockets. On Node an HTTP/2 request costs more than the rest of a
 * delivery. Serves only plain HTTP on loopback, and understands only success.
 */
export const openResultShortcut: OpenResultShortcut = (address, headers) => {
  const url = new URL(address + PATH);
  if (url.protocol !== "http:" || !isLoopbackUrl(url)) return null;
  const target = { host: url.hostname.replace(/^\[|\]$/g, ""), port: Number(url.port || 80) };
  const start = `POST ${url.pathname} HTTP/1.1\r\nhost: ${url.host}\r\ncontent-type: application/proto\r\n`;
  const idle: ResultSocket[] = [];
  return async (given, { timeoutMs, signal }) => {
    const request = create(FinishDeliveriesRequestSchema, given);
    const body = toBinary(FinishDeliveriesRequestSchema, request);
    let head = `${start}hedgerow-attachment: ${request.attachment}\r\n`;
    for (const [name, value] of await headers()) head += `${name}: ${value}\r\n`;
    head += `connect-protocol-version: 1\r\ncontent-length: ${body.length}\r\n\r\n`;
    if (signal.aborted) return false;
    while (idle.at(-1)?.isClosed) idle.pop();
    const socket = idle.pop() ?? new ResultSocket(connect(target), timeoutMs, signal);
    const isSuccess = await socket.post(Buffer.concat([Buffer.from(head, "latin1"), body]));
    if (isSuccess) idle.push(socket);
    return isSuccess;
  };
};

/** A connection for one request at a time. It closes at any failure, at `signal`, and after `idleMs` without a byte. */
class ResultSocket {
  #settle: ((isSuccess: boolean) => void) | null = null;

  constructor(
    private readonly socket: Socket,
    idleMs: number,
    signal: AbortSignal,
  ) {
    const close = () => void socket.destroy();
    const unfollow = onAbort(signal, close);
    socket.setNoDelay().setTimeout(idleMs, close).unref();
    socket.on("error", close); // the caller's next attempt reports the error
    socket.on("data", (chunk: Buffer) => this.#read(chunk.toString("latin1").toLowerCase()));
    socket.on("close", () => {
      unfollow();
      this.#settle?.(false);
    });
  }

  get isClosed(): boolean {
    return !this.socket.writable;
  }

  /** Resolves with whether the call has succeeded. Never rejects. */
  post(request: Uint8Array): Promise<boolean> {
    return new Promise((resolve) => {
      this.#settle = resolve;
      this.socket.write(request);
    });
  }

  /** A response in several chunks counts as a failure. */
  #read(response: string): void {
    const isSuccess =
      response.startsWith("http/1.1 200 ") && SUCCESS.every((part) => response.includes(part));
    const isLast = response.includes("\r\nconnection: close\r\n");
    if (!isSuccess || isLast || this.#settle === null) this.socket.destroy();
    this.#settle?.(isSuccess);
    this.#settle = null;
  }
}
