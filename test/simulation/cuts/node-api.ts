import type { DescMethod, Message } from "@bufbuild/protobuf";
import type { HandlerContext } from "@connectrpc/connect";
import type { HedgerowNode } from "../../../src/api/node.ts";
import { Deadlines } from "../../../src/concurrency/deadlines.ts";
import {
  type BatchClaimsRequest,
  HedgerowService,
  type WatchAttachmentRequest,
} from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { activityWorkerRoutes } from "../../../src/http/api/activity-workers.ts";
import { attachmentRoutes, watchAttachment } from "../../../src/http/api/attachments.ts";
import { batchedClaimRoutes, claimRoutes } from "../../../src/http/api/claims.ts";
import { renewClaimsHandler } from "../../../src/http/api/renew-claims.ts";
import { scheduleRoutes } from "../../../src/http/api/schedules.ts";
import { batchKinds } from "../../../src/http/batch/batch-methods.ts";
import { type BatchKind, CallBatch } from "../../../src/http/batch/call-batch.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { type PeerRoute, serve } from "../../../src/rpc/port.ts";
import { CallInProgress, LATE_MS } from "../../../src/rpc/server.ts";
import type { SimulatedNode } from "../world/cluster.ts";

const { method } = HedgerowService;

/** One process's real handlers for locks, permits, attempts, attachments and activities. Only the HTTP server is missing. */
export class NodeApi {
  readonly #routes: ReadonlyMap<DescMethod, PeerRoute>;
  readonly #deadlines: Deadlines;
  readonly #claimBatches: BatchKind;

  constructor(private readonly node: SimulatedNode) {
    const { address, core, machine } = node;
    const routes = [
      ...claimRoutes(address, core),
      ...scheduleRoutes(core.schedules, core.waits, () => ""),
      ...attachmentRoutes({} as HedgerowNode, core),
      ...activityWorkerRoutes(core),
      // Before it asks for a permit, a client checks that the node reports settings, which the oldest release does not.
      serve(method.status, async () => ({ node: address, settings: {} })),
    ];
    this.#routes = new Map(routes.map((route) => [route.method, route]));
    this.#deadlines = new Deadlines(machine);
    const options = { clock: machine, logger: silentLogger, timeoutMs: 10_000 };
    const batched = batchedClaimRoutes(address, core);
    const kinds = batchKinds(batched, renewClaimsHandler(core), core.batchSizes, options);
    this.#claimBatches = kinds.get(method.batchClaims) as BatchKind;
  }

  /** Yields the responses of a call. `signal` aborts when the node notices that the client has left. */
  async *serve(called: DescMethod, request: Message, timeoutMs: number, signal: AbortSignal) {
    const { core, machine } = this.node;
    if (called === method.watchAttachment) {
      const context = { signal } as HandlerContext;
      return yield* watchAttachment(core, machine, request as WatchAttachmentRequest, context);
    }
    if (called === method.batchClaims) {
      const { calls } = request as BatchClaimsRequest;
      const batch = new CallBatch(this.#claimBatches, {
        calls,
        timeoutMs: undefined,
        reply: undefined,
      });
      signal.addEventListener("abort", () => batch.end());
      while (!batch.isDone) yield { results: await batch.next() };
      return;
    }
    const route = this.#routes.get(called);
    if (route === undefined) throw new Error(`${called.name} is not simulated`);
    const deadline = machine.now() + timeoutMs + LATE_MS;
    const caller = { signal, headers: new Headers() } as Request;
    const call = new CallInProgress(this.#deadlines, deadline, timeoutMs, caller);
    yield await call.within(() => route.handle(request, call));
  }
}
