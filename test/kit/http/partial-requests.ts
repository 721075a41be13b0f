// Requests whose senders stop in the middle of a message, in each protocol of the client API.
import { request as http1Request } from "node:http";
import type { Writable } from "node:stream";
import { envelope } from "../../../src/rpc/envelopes.ts";
import { StallingClient } from "./stalling-client.ts";

export interface UploadForm {
  readonly type: string;
  readonly isHttp1?: true;
  readonly declaresLength?: true;
}

/** The forms that frame their messages. */
export const STREAM_FORMS = {
  gRPC: { type: "application/grpc" },
  "gRPC-Web": { type: "application/grpc-web+proto" },
  "gRPC-Web in base64": { type: "application/grpc-web-text+proto" },
  Connect: { type: "application/connect+proto" },
  "Connect with a length": { type: "application/connect+proto", declaresLength: true },
  "Connect in HTTP/1.1": { type: "application/connect+proto", isHttp1: true },
} satisfies Record<string, UploadForm>;

export const UNARY_FORMS = {
  gRPC: STREAM_FORMS.gRPC,
  "gRPC-Web": STREAM_FORMS["gRPC-Web"],
  Connect: { type: "application/proto" },
  "Connect with a length": { type: "application/proto", declaresLength: true },
  "Connect in HTTP/1.1": { type: "application/proto", isHttp1: true },
} satisfies Record<string, UploadForm>;

export class PartialRequests implements Disposable {
  readonly #stack = new DisposableStack();

  constructor(private readonly urls: { readonly http: string; readonly grpc: string }) {}

  /** Begins `count` requests, and sends all of `message` but its last bytes. `first` is a whole message before it. */
  send(method: string, form: UploadForm, count: number, message: Uint8Array, first?: Uint8Array) {
    const { type } = form;
    const messages = first === undefined ? [message] : [first, message];
    const framed =
      type === "application/proto"
        ? message
        : Buffer.concat(messages.map((each) => envelope(each)));
    const body = type.includes("-text") ? Buffer.from(framed.toBase64()) : framed;
    const path = method.startsWith("/") ? method : `/hedgerow.v1.HedgerowService/${method}`;
    const headers = {
      "content-type": type,
      "connect-timeout-ms": "100000",
      ...(form.declaresLength && { "content-length": `${body.length}` }),
    };
    const url = type === "application/grpc" ? this.urls.grpc : this.urls.http;
    const client = form.isHttp1 ? null : this.#stack.use(new StallingClient(url));
    const open = (): Writable =>
      client?.request(method, { ...headers, ":path": path }).resume() ??
      this.#stack.adopt(
        http1Request(url + path, { method: "POST", headers, agent: false }).on("error", () => {}),
        (request) => void request.destroy(),
      );
    for (let i = 0; i < count; i++) open().write(body.subarray(0, -8));
  }

  [Symbol.dispose](): void {
    this.#stack.dispose();
  }
}
