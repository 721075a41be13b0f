import type { DescMethodUnary } from "@bufbuild/protobuf";
import { ForwardService } from "../gen/hedgerow/v1/forward_pb.ts";
import { WorkerService } from "../gen/hedgerow/v1/workers_pb.ts";
import { MAX_FORWARDED_BYTES } from "../rpc/limits.ts";

/** Whether the method carries a client's call. A small request may get a large reply, so all use the bulk link. */
export function isForwarded(method: DescMethodUnary): boolean {
  return method === ForwardService.method.forwardCall;
}

/** Maximum bytes of a request, and of a reply, if other methods allow `maxCallBytes`. */
export function maxBytesOf(method: DescMethodUnary, maxCallBytes: number): number {
  // A step has its key's state beside the largest message, and a result has it beside the largest reply.
  const isLarger = isForwarded(method) || method.parent.typeName === WorkerService.typeName;
  return isLarger ? MAX_FORWARDED_BYTES : maxCallBytes;
}
