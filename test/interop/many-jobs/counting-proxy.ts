import {
  AwaitRunsRequestSchema,
  AcquireRunResponseSchema,
  ErrorDetailSchema,
  RenewRunRequestSchema,
  RenewRunsRequestSchema,
} from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";

/** A proxy before one node, which counts the unary calls of schedules. */
export class CountingProxy implements AsyncDisposable {
  /** Calls in flight by method, and the maximum of each so far. */
  readonly open: Record<string, number> = {};
  readonly peak: Record<string, number> = {};
  /** The schedules that were named in a RenewRun that has succeeded. */
  readonly renewedAlone = new Set<string>();
  /** The schedules of each RenewRuns that has succeeded. */
  readonly sharedRenewals: string[][] = [];
  /** The schedules that were named in any AwaitRuns. */
  readonly awaitedTogether = new Set<string>();
  /** Number of the next responses with an attempt that the proxy replaces by an error. */
  grantsToLose = 0;
  /** The proxy refuses each call with this name, as a node does if the token's scope lacks it. */
  nameOutsideScope: string | null = null;
  /** Calls that the proxy has refused, by method. */
  readonly refused: Record<string, number> = {};
  readonly #server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    idleTimeout: 0,
    fetch: (request) => this.#count(request),
  });

  constructor(private readonly target: string) {}

  get url(): string {
    return this.#server.url.origin;
  }

  async #count(request: Request): Promise<Response> {
    const method = request.url.split("/").at(-1) ?? "";
    const open = (this.open[method] ?? 0) + 1;
    this.open[method] = open;
    this.peak[method] = Math.max(this.peak[method] ?? 0, open);
    try {
      return await this.#forward(method, request);
    } catch {
      return new Response(null, { status: 502 }); // the client or the node has left
    } finally {
      this.open[method] = (this.open[method] ?? 0) - 1;
    }
  }

  async #forward(method: string, request: Request): Promise<Response> {
    const { headers, signal } = request;
    const body = await request.bytes();
    const refusal = this.#refusalOf(body);
    if (refusal !== null) {
      this.refused[method] = (this.refused[method] ?? 0) + 1;
      return refusal;
    }
    if (method === "AwaitRuns") {
      for (const { name } of fromBinary(AwaitRunsRequestSchema, body).schedules)
        this.awaitedTogether.add(name);
    }
    const url = this.target + new URL(request.url).pathname;
    const response = await fetch(url, { method: "POST", headers, body, signal });
    const bytes = await response.bytes();
    const passed = {
      status: response.status,
      headers: { "content-type": response.headers.get("content-type") ?? "" },
    };
    if (!response.ok) return new Response(bytes, passed);
    if (method === "RenewRun") this.renewedAlone.add(fromBinary(RenewRunRequestSchema, body).name);
    if (method === "RenewRuns") {
      const { runs } = fromBinary(RenewRunsRequestSchema, body);
      this.sharedRenewals.push(runs.map(({ name }) => name));
    }
    const isGrant =
      method === "AcquireRun" && fromBinary(AcquireRunResponseSchema, bytes).run !== undefined;
    if (!isGrant || this.grantsToLose === 0) return new Response(bytes, passed);
    this.grantsToLose--;
    return new Response(null, { status: 502 });
  }

  #refusalOf(body: Uint8Array): Response | null {
    const key = this.nameOutsideScope;
    if (key === null || !Buffer.from(body).includes(key)) return null;
    const detail = create(ErrorDetailSchema, { code: "forbidden", key });
    const value = toBinary(ErrorDetailSchema, detail).toBase64();
    const details = [{ type: ErrorDetailSchema.typeName, value }];
    const error = { code: "permission_denied", message: "outside the scope", details };
    return Response.json(error, { status: 403 });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#server.stop(true);
  }
}
