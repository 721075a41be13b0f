import type { DescMessage, DescMethodUnary, MessageInitShape } from "@bufbuild/protobuf";
import type { LogEntry } from "../../api/keys.ts";
import type { ErasedActor } from "../../api/actors.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import { OwnedActorService } from "../../gen/hedgerow/v1/actors_pb.ts";
import type { ChangeAlarmRequest } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Log } from "../../keys/log.ts";
import { callNode, type LeaderAccess } from "../../leader/call-leader.ts";
import { replyMarginMs } from "../../messaging/handler-runner.ts";
import { callOwner } from "../../owners/call-owner.ts";
import { checkCallers, currentCallers } from "../../owners/callers.ts";
import type { Owners } from "../../owners/owners.ts";
import { checkAlarmName } from "../../portable/actors/alarm-policies.ts";
import { erasedActorOf } from "../../portable/actors/erased-actor.ts";
import { type PeerRoute, serve } from "../../rpc/port.ts";
import { Operation } from "../../runtime/operation.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { LogStore } from "../../store/ports.ts";
import { type AlarmRow, alarmRowOf } from "../alarms/alarm-rows.ts";
import { PLAIN_ALARM } from "../alarms/key-alarms.ts";
import { keyMovedError } from "../../owners/step-errors.ts";
import { findStatePrefix, noActorError } from "./actor-key.ts";
import { ActorRows, type ActorRowsOptions } from "./actor-rows.ts";
import {
  type AlarmChangeResult,
  checkAlarmChange,
  editOneAlarm,
  retryAllAlarms,
  wallMsOf,
} from "./alarm-edits.ts";
import { editAlarmOnce } from "./edit-alarm-once.ts";
import type { ActorCall, OwnedActors } from "./owned-actors.ts";
import { OwnerlessWriter } from "./ownerless-writer.ts";
import { maybeChangedError, mayHaveWritten, partlyErasedError } from "./unknown-outcomes.ts";

const { getDeclaredAlarms, changeOwnedAlarm, retryOwnedAlarms, eraseOwnedActor } =
  OwnedActorService.method;

/** Default timeout of a call, in milliseconds: as long as an alarm's handler may run by default. */
const TIMEOUT_MS = 30_000;
/** Milliseconds for which `get` waits for the key's owner to list the alarms that its service declares. */
const DECLARED_TIMEOUT_MS = 2_000;
/** Milliseconds within which an erasure must reach the key's owner, if its caller has set no last valid time. */
const ERASURE_VALID_MS = 45_000;

interface ActorAdminOptions extends LeaderAccess, ActorRowsOptions {
  readonly store: ActorRowsOptions["store"] & Pick<LogStore, "time">;
  readonly log: Pick<Log, "reader" | "writer" | "statePrefixes">;
  /** Throws `not_supported` if this node runs without shards, and so knows no owners of keys. */
  readonly owners: () => Pick<Owners, "shardHolder" | "keyShards" | "ownerOf">;
  /** Runs the calls for the keys that this node owns; null if it runs without shards, and so owns none. */
  readonly owned: OwnedActors | null;
}

export interface StoredActor {
  /** null: the key has no state. */
  readonly state: LogEntry | null;
  readonly alarmRows: readonly AlarmRow[];
  /** The owner's address; null if none is known. */
  readonly owner: string | null;
  /** The names of the alarms that the owner's service declares; null if they are unknown. */
  readonly declared: string[] | null;
}

/**
 * An operator's calls on one actor, at any node. They go to the key's owner, where `OwnedActors` runs them. While the key
 * has no owner, this node writes by itself.
 *
 * All throw `invalid_argument` for a key that is no actor. Those that write throw `not_supported` if this node
 * knows no owners, and the errors of `OwnedActors`.
 */
export class ActorAdmin {
  /** Handlers for requests from other nodes. */
  readonly routes: readonly PeerRoute[];

  constructor(private readonly options: ActorAdminOptions) {
    this.routes = [
      serve(getDeclaredAlarms, ({ key }, call) =>
        this.#withActor("getActor", key, call, async (actor) => ({
          names: this.#owned(actor).declaredAlarms(actor),
        })),
      ),
      serve(changeOwnedAlarm, async ({ request }, call) => {
        if (request === undefined) throw usageError("changeAlarm: no request: give one");
        checkAlarmChange(request, this.#now());
        const response = await this.#withActor("changeAlarm", request.key, call, (actor) =>
          this.#owned(actor).changeAlarm(actor, request),
        );
        return { response };
      }),
      serve(retryOwnedAlarms, ({ key }, call) =>
        this.#withActor("retryAlarms", key, call, async (actor) => ({
          retried: await this.#owned(actor).retryAlarms(actor),
        })),
      ),
      serve(eraseOwnedActor, async ({ key, callers, validUntil = Infinity }, call) => {
        checkCallers({ callers }, "eraseActor");
        return await this.#withActor("eraseActor", key, call, async (actor) => {
          await this.#checkValid(validUntil, actor.operation);
          return { response: await this.#owned(actor).erase({ ...actor, callers }) };
        });
      }),
    ];
  }

  get(key: string, call: CallOptions): Promise<StoredActor> {
    return this.#withActor("getActor", key, call, async ({ rows, operation }) => {
      const entries = (await rows.readEntries()).map((entry) => (entry?.deleted ? null : entry));
      const [state = null, ...alarms] = entries;
      const owner = this.options.owned && this.options.owners().ownerOf(key);
      const alarmRows = alarms.flatMap((entry) => (entry ? [alarmRowOf(entry)] : []));
      const declared = owner ? await this.#askDeclared(owner.address, key, operation) : null;
      return { state, alarmRows, owner: owner?.address ?? null, declared };
    });
  }

  /**
   * Asks the key's owner for the names of the declared alarms. Resolves to null if the owner fails,
   * since an operator must be able to see an actor while its owner is down.
   */
  async #askDeclared(owner: string, key: string, operation: Operation): Promise<string[] | null> {
    const timeoutMs = Math.min(DECLARED_TIMEOUT_MS, operation.remainingMs() / 2);
    const call = { ...operation.limits(), timeoutMs, what: operation.what };
    try {
      return (await callNode(this.options, owner, getDeclaredAlarms, { key }, call)).names ?? [];
    } catch (error) {
      if (HedgerowError.is(error)) return null;
      throw error;
    }
  }

  /**
   * Retries, sets or cancels one alarm. After an unknown outcome the request is not sent again, since the alarm may
   * have fired meanwhile and would fire twice.
   */
  changeAlarm(request: ChangeAlarmRequest, call: CallOptions): Promise<AlarmChangeResult> {
    const { key, name, change } = request;
    return this.#withActor("changeAlarm", key, call, async (actor) => {
      checkAlarmChange(request, this.#now());
      if (change.case === "set" && name !== PLAIN_ALARM) checkAlarmName("changeAlarm", name);
      try {
        const { response = {} } = await this.#askOwner(
          actor,
          changeOwnedAlarm,
          { request },
          async (writer) => ({
            response: await editAlarmOnce(actor.rows, writer, request, (rows) =>
              editOneAlarm(request, rows, false, this.#now()),
            ),
          }),
        );
        return response;
      } catch (error) {
        throw mayHaveWritten(error) ? maybeChangedError(key, error) : error;
      }
    });
  }

  /** Retries all of the key's alarms that have failed at least once. Returns their number. */
  retryAlarms(key: string, call: CallOptions): Promise<number> {
    return this.#withActor("retryAlarms", key, call, async (actor) => {
      const { retried = 0 } = await this.#askOwner(
        actor,
        retryOwnedAlarms,
        { key },
        async (writer) => ({
          retried: await actor.rows.edit(writer, (rows) => retryAllAlarms(rows, this.#now())),
        }),
      );
      return retried;
    });
  }

  /**
   * Erases an actor. It also accepts a key whose state prefix was removed, if its alarms, its activities or the
   * results of its calls remain. Throws `expired`, and erases nothing, if the log's clock is after `validUntil`, in microseconds.
   */
  async erase(key: string, call: CallOptions, validUntil = Infinity): Promise<ErasedActor> {
    const { log } = this.options;
    using operation = this.#operation("eraseActor", call);
    const prefix = await findStatePrefix(log.statePrefixes, key, operation.limits());
    const rows = new ActorRows(this.options, key, operation);
    // Refuse a key with no trace of an actor. Otherwise a typing mistake could purge an ordinary key.
    if (prefix === null && !(await rows.hasCompanionRows()))
      throw noActorError(
        log.statePrefixes,
        key,
        ", or erase an ordinary key with `hedgerow purge`",
      );
    const time = await this.#checkValid(validUntil, operation);
    const validAtOwner = Math.min(validUntil, time + ERASURE_VALID_MS * 1e3);
    try {
      return prefix === null
        ? await eraseUntilEmpty(rows, new OwnerlessWriter(log, key, operation))
        : await this.#eraseAtOwner({ key, prefix, rows, operation }, validAtOwner);
    } catch (error) {
      throw mayHaveWritten(error) ? partlyErasedError(key, error) : error;
    }
  }

  /**
   * Returns the log's time. A request's timeout starts only when a node reads it. So without this check, a request
   * that has waited in the socket of a frozen node could erase an actor that was created again long after.
   */
  async #checkValid(validUntil: number, operation: Operation): Promise<number> {
    const time = await this.options.store.time(operation.limits());
    if (time <= validUntil) return time;
    const problem = "eraseActor: the request arrived after its last valid time, and erased nothing";
    throw new HedgerowError("expired", `${problem}: erase the actor again`);
  }

  async #eraseAtOwner(actor: ActorCall, validUntil: number): Promise<ErasedActor> {
    const { key, rows } = actor;
    const request = { key, callers: [...(await currentCallers())], validUntil };
    const { response } = await this.#askOwner(actor, eraseOwnedActor, request, async (writer) => ({
      response: await eraseUntilEmpty(rows, writer),
    }));
    return erasedActorOf(response ?? {});
  }

  async #withActor<T>(
    what: string,
    key: string,
    call: CallOptions,
    use: (actor: ActorCall) => Promise<T>,
  ): Promise<T> {
    const { statePrefixes } = this.options.log;
    using operation = this.#operation(what, call);
    const prefix = await findStatePrefix(statePrefixes, key, operation.limits());
    if (prefix === null) throw noActorError(statePrefixes, key);
    return await use({ key, prefix, rows: new ActorRows(this.options, key, operation), operation });
  }

  #operation(what: string, call: CallOptions): Operation {
    const { runtime, shutdown } = this.options;
    return new Operation(runtime.clock, what, call, TIMEOUT_MS, shutdown);
  }

  /**
   * Sends the request to the key's owner, or calls `withoutOwner` if no node owns the key. Retries only after errors
   * that prove that nothing was changed.
   */
  #askOwner<I extends DescMessage, O extends DescMessage>(
    { key, operation }: ActorCall,
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    withoutOwner: (writer: OwnerlessWriter) => Promise<MessageInitShape<O>>,
  ): Promise<MessageInitShape<O>> {
    const { runtime, log } = this.options;
    const { shardHolder, keyShards } = this.options.owners();
    const mayRetry = (error: HedgerowError) =>
      HedgerowError.is(error, "moved", "unavailable", "overloaded");
    const ownerCall = { shardHolder, shard: keyShards.shardOf(key), runtime, operation, mayRetry };
    return callOwner(ownerCall, async (owner) => {
      if (owner === null) return await withoutOwner(new OwnerlessWriter(log, key, operation));
      const marginMs = replyMarginMs(operation.remainingMs());
      const call = { ...operation.limits(), what: operation.what, marginMs };
      // If this node is the owner, the call runs locally, where it may wait for a commit beyond its timeout.
      // `operation.race` ends the wait in that case too.
      const response = operation.race(callNode(this.options, owner.address, method, request, call));
      return (await response) as MessageInitShape<O>;
    });
  }

  #owned({ key }: ActorCall): OwnedActors {
    if (this.options.owned === null) throw keyMovedError(key);
    return this.options.owned;
  }

  #now(): number {
    return wallMsOf(this.options.runtime.clock);
  }
}

/**
 * Erases an actor that has no known owner, and repeats that until no row is left. Nothing here keeps the actor's
 * handlers from running, so an owner that this node does not know yet may write new rows during a pass.
 */
async function eraseUntilEmpty(rows: ActorRows, writer: OwnerlessWriter): Promise<ErasedActor> {
  const total = { found: false, hadState: false, alarms: 0, ids: 0 };
  for (let queuedCalls = 0, activities = 0; ;) {
    const { foundRows, hadState, alarms, ids, ...pass } = await rows.erase(writer);
    queuedCalls += pass.queuedCalls ?? 0;
    total.found ||= pass.found === true;
    activities += pass.activities ?? 0;
    if (!foundRows) return erasedActorOf({ ...total, queuedCalls, activities });
    total.hadState ||= hadState;
    total.alarms += alarms;
    total.ids += ids;
  }
}
