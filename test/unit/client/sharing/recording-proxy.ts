import { fromBinary } from "@bufbuild/protobuf";
import { BatchReadsRequestSchema } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { httpServer } from "../client-kit.ts";

export interface SeenRequest {
  readonly method: string;
  /** The methods of a batch's calls; empty for other requests. */
  readonly calls: readonly string[];
  readonly body: Buffer;
  readonly headers: Headers;
  readonly signal: AbortSignal;
}

/** Responds instead of the proxy, which forwards the request if this returns nothing. */
export type Fault = (
  request: SeenRequest,
  forward: () => Promise<Response>,
) => Promise<Response | undefined> | Response | undefined;

/** An HTTP proxy before a node, until the test ends. */
export class RecordingProxy {
  readonly url: string;
  requests: SeenRequest[] = [];
  fault: Fault = () => undefined;

  constructor(target: string) {
    this.url = httpServer(async (request) => {
      const { pathname } = new URL(request.url);
      const { headers, signal } = request;
      const method = pathname.slice(pathname.lastIndexOf("/") + 1);
      const body = Buffer.from(await request.arrayBuffer());
      const seen = { method, calls: callsIn(method, body), body, headers, signal };
      const passed = new Headers(headers);
      for (const name of ["host", "transfer-encoding"]) passed.delete(name);
      const forward = () => fetch(target + pathname, { method: "POST", headers: passed, body });
      this.requests.push(seen);
      return (await this.fault(seen, forward)) ?? (await forward());
    }).url;
  }

  get batches(): SeenRequest[] {
    return this.requests.filter(isBatch);
  }

  /** Number of the method's calls that went as requests of their own. */
  alone(method: string): number {
    return this.requests.filter((request) => request.method === method).length;
  }

  /** Number of the method's calls that went in batches. */
  batched(method: string): number {
    return this.batches.flatMap(({ calls }) => calls).filter((call) => call === method).length;
  }

  /** Whether any request has contained the text. */
  saw(text: string): boolean {
    return this.requests.some(({ body }) => body.includes(text));
  }

  /** Applies the fault to the next batch only. */
  atNextBatch(fault: Fault): void {
    this.fault = (request, forward) => {
      if (!isBatch(request)) return undefined;
      this.fault = () => undefined;
      return fault(request, forward);
    };
  }
}

export function isBatch({ method }: Pick<SeenRequest, "method">): boolean {
  return method.startsWith("Batch");
}

/** The three requests have the same fields. */
function callsIn(method: string, body: Buffer): string[] {
  if (!isBatch({ method })) return [];
  return fromBinary(BatchReadsRequestSchema, body.subarray(5)).calls.map((call) => call.method);
}
