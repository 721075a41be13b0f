import type { ErasedActor } from "../../api/actors.ts";
import type { StepRunner } from "../../api/step-runner.ts";
import { HedgerowError } from "../../errors.ts";
import type { ChangeAlarmRequest } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Caller } from "../../owners/callers.ts";
import type { OwnTurn } from "../../owners/key-messages.ts";
import type { Owners } from "../../owners/owners.ts";
import { CALLER_MARGIN_MS, type Operation } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { AlarmAttempts } from "../alarms/attempts/alarm-attempts.ts";
import { describeAlarm, PLAIN_ALARM } from "../alarms/key-alarms.ts";
import type { StoredKeys } from "../steps/stored-keys.ts";
import type { ActorRows, ActorWriter } from "./actor-rows.ts";
import {
  type AlarmChangeResult,
  describeChoice,
  editOneAlarm,
  retryAllAlarms,
  wallMsOf,
} from "./alarm-edits.ts";
import { editAlarmOnce } from "./edit-alarm-once.ts";

interface OwnedActorsOptions {
  readonly clock: Clock;
  readonly owners: Pick<Owners, "messages" | "observe" | "shardHolder" | "keyShards">;
  readonly keys: StoredKeys;
  readonly attempts: Pick<AlarmAttempts, "mayCommit" | "onFired">;
  readonly runner: StepRunner;
}

/** An operator's call on one actor. */
export interface ActorCall {
  readonly key: string;
  /** The prefix, such as `games/`, that makes the key an actor. */
  readonly prefix: string;
  readonly rows: ActorRows;
  readonly operation: Operation;
  /**
   * The chain of handlers whose calls have led to this call, if it is an erasure. If the actor's own handler is among
   * them, the erasure and that handler wait for each other. Default: none.
   */
  readonly callers?: readonly Caller[];
}

/**
 * Runs an operator's calls on the key's owner. Each call waits for the key's turn, as a message does. A write during
 * a running handler would make that handler's commit fail, and the handler would then run again. The methods throw
 * `moved` if the key has left this node, and `unavailable` if it stays busy.
 */
export class OwnedActors {
  constructor(private readonly options: OwnedActorsOptions) {}

  /**
   * Retries, sets or cancels one alarm. Throws `no_handler` if the service does not declare the alarm to set, and the
   * errors of `editOneAlarm`. Throws `conflict` if the change was not made and is unsafe to retry, since the alarm may
   * have fired while the change waited.
   */
  async changeAlarm(call: ActorCall, request: ChangeAlarmRequest): Promise<AlarmChangeResult> {
    const { attempts, owners } = this.options;
    let fired = false;
    using _ = attempts.onFired((key, name) => {
      fired ||= key === request.key && name === request.name;
    });
    // Track the newest fencing token of the key's shard, for `mayCommit` below. An attempt whose process was killed may
    // still be listed as running. It cannot commit once this node has taken the shard again with a newer token, so it
    // is then no reason to report a conflict.
    let newestToken = 0;
    const readToken = () => {
      const claim = owners.shardHolder.claim(owners.keyShards.shardOf(call.key));
      newestToken = claim?.token ?? newestToken;
    };
    readToken();
    const stopObserving = owners.observe(readToken);
    try {
      return await this.#inTurn(call, (writer) => {
        if (request.change.case === "set") this.#checkDeclared(call, request.name);
        return editAlarmOnce(call.rows, writer, request, (rows) =>
          editOneAlarm(request, rows, fired, this.#now()),
        );
      });
    } catch (error) {
      // The caller retries after these three codes. A retry would not know that the alarm has fired, and would set it
      // to run a second time. So they become `conflict` if it has fired, or its attempt may still commit.
      if (!HedgerowError.is(error, "moved", "unavailable", "overloaded")) throw error;
      if (fired) throw firedError(request, error);
      const mayCommit = error.code === "moved" && attempts.mayCommit(call.key, newestToken);
      throw mayCommit ? movedAttemptError(request, error) : error;
    } finally {
      stopObserving();
    }
  }

  retryAlarms(call: ActorCall): Promise<number> {
    return this.#inTurn(call, (writer) =>
      call.rows.edit(writer, (rows) => retryAllAlarms(rows, this.#now())),
    );
  }

  /**
   * Erases the actor. Throws `conflict` if the actor's own handler has asked for the erasure and waits for it, since
   * that handler holds the turn that the erasure needs.
   */
  erase(call: ActorCall): Promise<ErasedActor> {
    return this.#inTurn(call, (writer) => call.rows.erase(writer));
  }

  /** The names of the alarms that this node's service has handlers for. Needs no turn. Throws `unavailable`. */
  declaredAlarms({ key, prefix }: ActorCall): string[] {
    const { runner } = this.options;
    if (runner.awaitsProcess?.(prefix)) {
      const problem = `the owner of ${JSON.stringify(key)} waits for a process with actors of ${prefix}`;
      throw new HedgerowError("unavailable", `${problem}: start that service, and try again`);
    }
    return [
      ...(runner.alarmTimeoutMs(prefix, key) === null ? [] : [PLAIN_ALARM]),
      ...(runner.namedAlarms?.(prefix)?.keys() ?? []),
    ];
  }

  async #inTurn<T>(call: ActorCall, work: (writer: ActorWriter) => Promise<T>): Promise<T> {
    const { clock, keys } = this.options;
    const turn = await this.#takeTurn(call);
    const { owned } = turn;
    const read = { token: owned.token, checkedAt: clock.now() };
    try {
      turn.enterStage("commit");
      return await work({
        commit: async (rows, change) =>
          (await keys.commit(owned, { ...rows, ...read }, change)) !== null,
        purge: (rows) => keys.purge(owned, rows),
      });
    } finally {
      // Drop the key from the cache. This call always reads the row of named alarms, and its commit caches that row. A
      // later step must not get the row unless its handler declares named alarms.
      keys.forget(call.key);
      turn.release();
    }
  }

  async #takeTurn({ key, operation, callers }: ActorCall): Promise<OwnTurn> {
    const { what, callerSignal } = operation;
    try {
      const { messages } = this.options.owners;
      return await messages.takeTurn(key, what, operation.remainingMs(), callerSignal, callers);
    } catch (error) {
      if (HedgerowError.is(error, "conflict")) throw ownErasureError(key, error);
      if (!HedgerowError.is(error, "timeout", "handler_failed", "unavailable")) throw error;
      const cause = error.facts?.why ?? error.message;
      const message = `${JSON.stringify(key)} is busy, and nothing was changed, since ${cause}`;
      // Ask for a retry delay beyond the caller's timeout, so the caller does not retry. A retry would wait for the
      // busy key until that timeout, and then report an unknown outcome although nothing was changed.
      const retryDelayMs = Math.ceil(operation.timeoutMs) + CALLER_MARGIN_MS;
      throw new HedgerowError("unavailable", message, { cause: error, retryDelayMs });
    }
  }

  #checkDeclared(call: ActorCall, name: string): void {
    const declared = this.declaredAlarms(call);
    if (declared.includes(name)) return;
    const problem = `the service that owns ${JSON.stringify(call.key)} does not declare ${describeAlarm(name)}`;
    const fix =
      declared.length === 0 ? "roll out its handler first" : `give ${describeChoice(declared)}`;
    throw new HedgerowError("no_handler", `${problem}: ${fix}`);
  }

  #now(): number {
    return wallMsOf(this.options.clock);
  }
}

function ownErasureError(key: string, cause: HedgerowError): HedgerowError {
  const problem = `the erasure of ${JSON.stringify(key)} waits for the handler that has asked for it, and nothing was erased`;
  const fix = "call the step's delete() instead, or let the alarm of another actor erase this one";
  return new HedgerowError("conflict", `${problem}: ${fix}`, { cause });
}

const CHECK_FIRST = "check with `hedgerow actor show` before you repeat the change";
const PARTICIPLES = { set: "set", cancel: "canceled", retry: "retried" } as const;

function firedError({ key, name }: ChangeAlarmRequest, cause: HedgerowError): HedgerowError {
  const problem = `${describeAlarm(name)} of ${JSON.stringify(key)} has fired while the change waited, and nothing was changed`;
  return new HedgerowError("conflict", `${problem}: ${CHECK_FIRST}`, {
    cause,
    reason: "alarm_fired",
  });
}

function movedAttemptError(
  { key, name, change }: ChangeAlarmRequest,
  cause: HedgerowError,
): HedgerowError {
  const problem = `${describeAlarm(name)} of ${JSON.stringify(key)} was not ${PARTICIPLES[change.case ?? "set"]}, since its owner lost the key during an attempt`;
  const effect =
    "It will fire again unless that attempt was stored, and the attempt may have had effects outside, such as a charge";
  return new HedgerowError("conflict", `${problem}. ${effect}: ${CHECK_FIRST}`, {
    cause,
    reason: "alarm_fired",
  });
}
