import { createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { atEnd } from "../at-end.ts";

interface Attribute {
  readonly key: string;
  readonly value: { readonly stringValue: string };
}

export interface Span {
  readonly name: string;
  readonly kind: number;
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly startTimeUnixNano: string;
  readonly endTimeUnixNano: string;
  readonly attributes: readonly Attribute[];
  /** The code is 2 for errors. */
  readonly status?: { readonly code: number };
  /** Attributes of the process. */
  readonly resource: Readonly<Record<string, string>>;
  /** `service.instance.id` of the process. */
  readonly instance: string;
}

interface ExportRequest {
  readonly resourceSpans: readonly {
    readonly resource: { readonly attributes: readonly Attribute[] };
    readonly scopeSpans: readonly { readonly spans: readonly Span[] }[];
  }[];
}

export interface ReceivedExport {
  readonly path: string;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body: Buffer;
}

/** Receives traces like an OpenTelemetry collector, by OTLP over HTTP. */
export class Collector implements Disposable {
  /** Spans of the accepted exports in JSON. */
  readonly spans: Span[] = [];
  readonly exports: ReceivedExport[] = [];
  /** Statuses for the next exports. The collector accepts the exports after them. */
  readonly refusals: number[] = [];
  readonly #server: Bun.Server<undefined>;

  constructor(tls?: Bun.TLSOptions) {
    const fetch = (request: Request) => this.#receive(request);
    this.#server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch, ...(tls && { tls }) });
  }

  get url(): string {
    return this.#server.url.origin;
  }

  [Symbol.dispose](): void {
    void this.#server.stop(true);
  }

  async #receive(request: Request): Promise<Response> {
    const headers = request.headers.toJSON();
    const sent = await request.bytes();
    const body = Buffer.from(headers["content-encoding"] === "gzip" ? Bun.gunzipSync(sent) : sent);
    const { pathname: path } = new URL(request.url);
    this.exports.push({ path, headers, body });
    const status = path.endsWith("/traces") ? this.refusals.shift() : 404;
    if (status !== undefined) return new Response(null, { status });
    if (headers["content-type"] !== "application/json") return new Response();
    this.spans.push(...spansOf(JSON.parse(body.toString()) as ExportRequest));
    return Response.json({});
  }
}

function spansOf({ resourceSpans }: ExportRequest): Span[] {
  return resourceSpans.flatMap(({ resource: { attributes }, scopeSpans }) => {
    const resource = Object.fromEntries(
      attributes.map((each) => [each.key, each.value.stringValue]),
    );
    const instance = resource["service.instance.id"] ?? "";
    return scopeSpans.flatMap(({ spans }) =>
      spans.map((span) => ({ ...span, resource, instance })),
    );
  });
}

/** Receives traces by OTLP over gRPC, until the test ends. */
export async function grpcCollector(): Promise<Pick<Collector, "url" | "exports">> {
  const exports: ReceivedExport[] = [];
  const server = createServer(async (request, response) => {
    const body = Buffer.concat(await Array.fromAsync<Buffer>(request));
    exports.push({ path: request.url, headers: request.headers, body });
    response.setHeader("content-type", "application/grpc");
    response.addTrailers({ "grpc-status": "0" });
    response.end(Buffer.alloc(5)); // an empty message
  });
  server.on("session", (session) => atEnd(() => session.destroy()));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  atEnd(() => server.close());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, exports };
}
