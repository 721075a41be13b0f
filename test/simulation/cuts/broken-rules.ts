/** Each function breaks a rule in all nodes, until its result is disposed. */
import { spyOn } from "bun:test";
import { SCHEDULE_PREFIX } from "../../../src/api/checks/schedules.ts";
import { ClientWaits } from "../../../src/claims/admin/client-waits.ts";
import { HedgerowError } from "../../../src/errors.ts";
import type { Log } from "../../../src/keys/log.ts";
import { LockLeases } from "../../../src/claims/locks/lock-leases.ts";
import { ClientRuns } from "../../../src/schedules/client-runs.ts";
import { withdrawRun } from "../../../src/schedules/end-run.ts";
import { ScheduleRows } from "../../../src/schedules/schedule-rows.ts";
import {
  type ScheduleParts,
  ScheduleWorker,
  type StartedRun,
} from "../../../src/schedules/schedule-worker.ts";
import { SemaphoreState } from "../../../src/claims/permits/leader/state.ts";
import { PermitLeases } from "../../../src/claims/permits/permit-leases.ts";

const RENEWED_RUN = { heldForMs: 7_000, isTimedOut: false };

/** A node withdraws a stored attempt, and releases its lock, if the call has ended during the start. Release 0.9.0 does that. */
export function withdrawStoredAttempts(): Disposable {
  const { next } = ScheduleWorker.prototype;
  async function withdrawing(this: ScheduleWorker, ...given: Parameters<typeof next>) {
    const polled = (await next.apply(this, given)) as StartedRun | null;
    const [, signal] = given;
    if (polled?.held === undefined || !signal.aborted) return polled;
    const { rows, peers } = Reflect.get(this, "parts") as ScheduleParts;
    const { state, held } = polled;
    const { name } = this.definition;
    await rows.write(name, withdrawRun(state), state.progress, { fence: held });
    held.mayBeUsedByClient = false;
    await held.release();
    peers.hosted.end(name, held.token);
    return null;
  }
  return spyOn(ScheduleWorker.prototype, "next").mockImplementation(withdrawing as typeof next);
}

/** A node releases a granted lock when it notices that the call's connection has broken, although a retry may have the grant. */
export function releaseLocksOfBrokenCalls(): Disposable {
  const broken = new DisposableStack();
  // Without this, the signal of a call would follow its connection only until the response.
  broken.use(spyOn(ClientWaits.prototype, "run").mockImplementation((_, call, wait) => wait(call)));
  const { acquire } = LockLeases.prototype;
  async function releasing(this: LockLeases, ...[request, call]: Parameters<typeof acquire>) {
    const lease = await acquire.call(this, request, call);
    call.signal?.addEventListener("abort", () => void this.release(request.name, lease.token, {}));
    return lease;
  }
  broken.use(spyOn(LockLeases.prototype, "acquire").mockImplementation(releasing));
  return broken;
}

/** The leader lets a node withdraw a permit that a retry has got through another node. */
export function withdrawSharedPermits(): Disposable {
  return spyOn(SemaphoreState.prototype, "mayServeRetry").mockReturnValue(false);
}

/** A node marks an attempt as undelivered even if its row has changed since the read. */
export function markWithoutCondition(): Disposable {
  const { markUndelivered } = ScheduleRows.prototype;
  function marking(this: ScheduleRows, ...given: Parameters<typeof markUndelivered>) {
    const log = Reflect.get(this, "log") as Log;
    const put: Log["put"] = (key, value, options) =>
      log.put(key, value, { ...options, ifVersion: undefined });
    return markUndelivered.apply(
      new ScheduleRows({ put, reader: log.reader, writer: log.writer }),
      given,
    );
  }
  return spyOn(ScheduleRows.prototype, "markUndelivered").mockImplementation(marking);
}

/** A node reports the attempts of a group as renewed, but renews none. */
export function skipRunRenewals(): Disposable {
  return spyOn(ClientRuns.prototype, "renewAll").mockImplementation(async (runs) =>
    runs.map(() => RENEWED_RUN),
  );
}

/** A node reports a lock or attempt of a group as renewed, although its renewal has failed. */
export function hideFailedRenewals(): Disposable {
  const broken = new DisposableStack();
  const [renewLocks, renewRuns] = [LockLeases.prototype.renewAll, ClientRuns.prototype.renewAll];
  const replace = <T>(results: T[], success: T): T[] =>
    results.map((result) => (HedgerowError.is(result, "unavailable") ? success : result));
  async function hidingLocks(this: LockLeases, ...given: Parameters<typeof renewLocks>) {
    const results = await renewLocks.apply(this, given);
    return given[0][0]?.name.startsWith(SCHEDULE_PREFIX) ? results : replace(results, 3_000);
  }
  async function hidingRuns(this: ClientRuns, ...given: Parameters<typeof renewRuns>) {
    return replace(await renewRuns.apply(this, given), RENEWED_RUN);
  }
  broken.use(spyOn(LockLeases.prototype, "renewAll").mockImplementation(hidingLocks));
  broken.use(spyOn(ClientRuns.prototype, "renewAll").mockImplementation(hidingRuns));
  return broken;
}

/** A node reports the locks and permits of a group as renewed, but renews none. */
export function skipGroupRenewals(): Disposable {
  const broken = new DisposableStack();
  const pretend = async (claims: readonly unknown[]): Promise<number[]> => claims.map(() => 3_000);
  broken.use(spyOn(LockLeases.prototype, "renewAll").mockImplementation(pretend));
  broken.use(spyOn(PermitLeases.prototype, "renewAll").mockImplementation(pretend));
  return broken;
}
