import type { DescMethod } from "@bufbuild/protobuf";
import { type Duration, durationMs } from "@bufbuild/protobuf/wkt";
import type { ClientMemory } from "../../concurrency/client-memory.ts";
import { CLIENT_METHODS } from "../../rpc/client-services.ts";
import type { PeerRoute } from "../../rpc/port.ts";

const { acquireLock, acquireSemaphore, acquireRun, awaitRuns } = CLIENT_METHODS;
const MAY_WAIT: ReadonlySet<DescMethod> = new Set([
  acquireLock,
  acquireSemaphore,
  acquireRun,
  awaitRuns,
]);

/** Memory of a call that waits, with its entry in the queue. */
const WAITER_BYTES = 16 * 1024;
/** Memory of each schedule in AwaitRuns. */
const SCHEDULE_BYTES = 2 * 1024;

/** The renewal of a lock has a token, and that of a permit does not wait. */
interface AcquireRequest {
  readonly token?: string;
  readonly wait?: Duration;
  readonly schedules?: readonly unknown[];
}

/** Counts the calls that may wait for a lock, a permit or a run. Renewals use the same methods, and always pass. */
export function withWaitMemory(route: PeerRoute, memory: ClientMemory): PeerRoute {
  if (!MAY_WAIT.has(route.method)) return route;
  const handle: PeerRoute["handle"] = async (request, call) => {
    const { token = "", wait, schedules = [] } = request as AcquireRequest;
    if (token !== "" || (wait !== undefined && durationMs(wait) === 0))
      return await route.handle(request, call);
    if (!memory.hasCapacity("streams")) throw memory.refusalError();
    const bytes = WAITER_BYTES + schedules.length * SCHEDULE_BYTES;
    memory.take("streams", bytes);
    try {
      return await route.handle(request, call);
    } finally {
      memory.release("streams", bytes);
    }
  };
  return { ...route, handle };
}
