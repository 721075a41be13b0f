import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { ErrorDetailSchema } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { atEnd } from "../../kit/at-end.ts";

export type Texts = "real" | "replaced" | "replaced, without reasons";

/** Each replacement is a text that suggests the opposite. */
export const FOR_UNKNOWN_METHOD = "start it with --attach";
export const FOR_OTHER_ERRORS = "nothing is served at /hedgerow.v1.HedgerowService/Other";

interface ErrorBody {
  readonly code: string;
  readonly details: readonly [{ readonly type: string; readonly value: string }];
}

/**
 * Starts a relay for unary calls, which may replace the messages of a node's errors. With `lacksMethods` it renames each
 * method, so the node refuses it as one of a later release. Returns the relay's URL.
 */
export function startTextRelay(node: string, texts: Texts, lacksMethods: boolean): string {
  const server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    http2: true,
    idleTimeout: 0,
    async fetch(request) {
      const path = new URL(request.url).pathname + (lacksMethods ? "OfALaterRelease" : "");
      const headers = new Headers(request.headers);
      headers.delete("host");
      const body = await request.bytes();
      const response = await fetch(node + path, { method: "POST", headers, body });
      const { status } = response;
      if (!response.ok && texts !== "real")
        return Response.json(replacedError((await response.json()) as ErrorBody, texts), {
          status,
        });
      const type = { "content-type": response.headers.get("content-type") ?? "" };
      return new Response(await response.bytes(), { status, headers: type });
    },
  });
  atEnd(() => server.stop(true));
  return server.url.origin;
}

function replacedError({ code, details: [{ type, value }] }: ErrorBody, texts: Texts): object {
  const detail = fromBinary(ErrorDetailSchema, Buffer.from(value, "base64"));
  const message = detail.reason === "unknown_method" ? FOR_UNKNOWN_METHOD : FOR_OTHER_ERRORS;
  const sent = texts === "replaced" ? detail : { ...detail, reason: undefined, facts: undefined };
  const encoded = toBinary(ErrorDetailSchema, sent).toBase64({ omitPadding: true });
  return { code, message, details: [{ type, value: encoded }] };
}
