import { usageError } from "../../errors.ts";
import { namedRowName } from "../../lease/row-name.ts";
import { acquireWithin } from "../../portable/claims/held-claim.ts";
import { Operation } from "../../runtime/operation.ts";
import { RecentMap } from "../../runtime/recent-map.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { LockRow } from "../../store/ports.ts";
import type { LockGrant } from "./free-locks.ts";
import type { LocksOptions } from "./locks-options.ts";

/** Maximum grants to remember. The retry of an older one waits for its lease. */
const MAX_GRANTS = 10_000;
/** Characters of an id. The minimum refuses a counter or a short label, which two callers could share. */
const ID_LENGTH = { min: 16, max: 64 };

export type LeasedGrant = Omit<LockGrant, "sentAt">;

/** One call of an acquisition. */
export interface AcquisitionCall {
  readonly name: string;
  /** Random id that all calls of one acquisition share. Default: none, so a retry counts as another caller. */
  readonly acquisitionId?: string | undefined;
  /** Maximum wait in milliseconds; 0: try once; undefined: until the call's deadline. */
  readonly waitMs: number | undefined;
  /** Milliseconds that the caller has already waited. */
  readonly waitedMs: number;
}

interface SentGrant extends LeasedGrant {
  readonly acquisitionId: string;
  /** A time after the takeover's commit, by the clock's `now`. */
  readonly grantedAt: number;
}

/** The grants whose responses may be lost. A retry with the id of its acquisition gets the same grant. */
export class UnconfirmedGrants {
  /** By the lock's name. */
  readonly #grants = new RecentMap<string, SentGrant>(MAX_GRANTS);
  /** The call in progress of each acquisition. The promise resolves at its end. */
  readonly #calls = new Map<string, Promise<void>>();

  constructor(private readonly options: Pick<LocksOptions, "store" | "runtime" | "shutdown">) {}

  /** Whether `acquire` would first wait for an earlier call, whose broken connection the node has not noticed. */
  hasCall(request: AcquisitionCall): boolean {
    return this.#calls.has(keyOf(request));
  }

  /** Returns the grant of an earlier call of this acquisition, or else the result of `take`. */
  async acquire<Request extends AcquisitionCall, Taken extends LeasedGrant | null>(
    request: Request,
    call: CallOptions,
    take: (request: Request) => Promise<Taken>,
  ): Promise<LeasedGrant | Taken> {
    const { name, acquisitionId = "" } = request;
    if (acquisitionId === "") return await take(request);
    checkAcquisitionId(acquisitionId);
    const { clock } = this.options.runtime;
    const key = keyOf(request);
    const since = clock.now();
    const isRetry = this.#calls.has(key) || this.#grantOf(request) !== undefined;
    for (let earlier = this.#calls.get(key); earlier; earlier = this.#calls.get(key))
      await this.#awaitWithinWait(requestAfterWait(request, clock.now() - since), call, earlier);
    const ended = Promise.withResolvers<void>();
    this.#calls.set(key, ended.promise);
    try {
      const sent = isRetry ? await this.#findUnused(request, call) : null;
      if (sent !== null) return sent;
      const taken = await take(isRetry ? requestAfterWait(request, clock.now() - since) : request);
      if (taken !== null) {
        const { token, deadline, takeoverId } = taken;
        const grantedAt = clock.now();
        this.#grants.set(name, { token, deadline, takeoverId, acquisitionId, grantedAt });
      }
      return taken;
    } finally {
      this.#calls.delete(key);
      ended.resolve();
    }
  }

  /** Called when a client names the token, which proves that it has got the grant. */
  confirm(name: string, token: number): void {
    if (this.#grants.get(name)?.token === token) this.#grants.delete(name);
  }

  #grantOf({ name, acquisitionId }: AcquisitionCall): SentGrant | undefined {
    const grant = this.#grants.get(name);
    return grant?.acquisitionId === acquisitionId ? grant : undefined;
  }

  /** Reads the lock's row, since any node may have renewed, released or revoked the grant. */
  async #findUnused(request: AcquisitionCall, call: CallOptions): Promise<SentGrant | null> {
    const { store, runtime } = this.options;
    const grant = this.#grantOf(request);
    if (grant === undefined) return null;
    const minAgeMs = runtime.clock.now() - grant.grantedAt;
    const row = await this.#awaitWithinWait(
      request,
      call,
      store.read(namedRowName(request.name), call),
    );
    const isValid = this.#grantOf(request) === grant && runtime.clock.now() < grant.deadline;
    return isValid && row && isUnchanged(row, grant, minAgeMs) ? grant : null;
  }

  /** Throws `not_acquired` when the request's wait is over. */
  #awaitWithinWait<T>(request: AcquisitionCall, call: CallOptions, work: Promise<T>) {
    const { runtime, shutdown } = this.options;
    return acquireWithin(isTry(request) ? undefined : request.waitMs, call, async (timeoutMs) => {
      const what = `lock ${JSON.stringify(request.name)}`;
      const limits = { signal: call.signal, timeoutMs };
      using operation = new Operation(runtime.clock, what, limits, Infinity, shutdown);
      return await operation.race(work);
    });
  }
}

export function isTry({ waitMs }: AcquisitionCall): boolean {
  return waitMs !== undefined && waitMs <= 0;
}

/** Whether the row still has the takeover's heartbeat. A store without ids shows that by the heartbeat's age. */
function isUnchanged(row: LockRow, grant: SentGrant, minAgeMs: number): boolean {
  if (row.token !== grant.token || row.ageMs === Infinity) return false;
  if (row.takeoverId !== undefined) return row.takeoverId === grant.takeoverId;
  return row.ageMs !== null && row.ageMs >= minAgeMs;
}

/** The request after it has waited for `ms`. A wait never becomes a try. */
function requestAfterWait<Request extends AcquisitionCall>(request: Request, ms: number): Request {
  const { waitMs, waitedMs } = request;
  if (isTry(request)) return request;
  return { ...request, waitMs: waitMs && Math.max(1, waitMs - ms), waitedMs: waitedMs + ms };
}

function keyOf({ name, acquisitionId = "" }: AcquisitionCall): string {
  return `${acquisitionId.length} ${acquisitionId}${name}`;
}

/** Throws `invalid_argument`. */
export function checkAcquisitionId({ length }: string): void {
  const { min, max } = ID_LENGTH;
  if (length < min || length > max)
    throw usageError(`acquisition_id must have ${min} to ${max} characters: give a new UUID`);
}
