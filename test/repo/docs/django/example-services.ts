// Mocks of the services that examples/django calls.
import { brotliDecompressSync, gunzipSync, zstdDecompressSync } from "node:zlib";
import { atEnd } from "../../../kit/at-end.ts";

const DECOMPRESS: Readonly<Record<string, (body: Uint8Array) => Uint8Array>> = {
  br: brotliDecompressSync,
  gzip: gunzipSync,
  zstd: zstdDecompressSync,
};

/** Returns the server's host and port. */
function listen(fetch: (request: Request) => Response | Promise<Response>): string {
  const server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  atEnd(() => server.stop(true));
  return server.url.host;
}

export interface Provider {
  readonly url: string;
  /** The idempotency key of each request. */
  readonly keys: (string | null)[];
  isDown: boolean;
}

/** The payment provider is down at first. */
export function startProvider(): Provider {
  const host = listen(({ headers }) => {
    provider.keys.push(headers.get("idempotency-key"));
    return new Response(null, { status: provider.isDown ? 503 : 200 });
  });
  const provider: Provider = { url: `http://${host}/charges`, keys: [], isDown: true };
  return provider;
}

/** `errors` has the class of each reported exception, and its task. */
export function startSentry(): { readonly dsn: string; readonly errors: string[] } {
  const errors: string[] = [];
  const host = listen(async (request) => {
    const body = await request.bytes();
    const envelope = DECOMPRESS[request.headers.get("content-encoding") ?? ""]?.(body) ?? body;
    for (const line of new TextDecoder().decode(envelope).trim().split("\n")) {
      const item: { exception?: { values: { type: string }[] }; tags?: { task?: string } } =
        JSON.parse(line);
      errors.push(
        ...(item.exception?.values.map(({ type }) => `${type} in ${item.tags?.task}`) ?? []),
      );
    }
    return new Response();
  });
  return { dsn: `http://key@${host}/1`, errors };
}
