import { HedgerowError, isOutcomeUnknown, usageError } from "../errors.ts";
import { type Admission, IS_ADMITTED } from "../concurrency/call-gate.ts";
import { CallLimiter } from "../concurrency/call-limiter.ts";
import { withStoreCause } from "../leader/call-leader.ts";
import { fenceRowName, parseToken } from "../lease/row-name.ts";
import { versionOf } from "../portable/keys/version-text.ts";
import { Operation } from "../runtime/operation.ts";
import { checkUserKey } from "../store/reserved-names.ts";
import { type Fence, NO_APPEND_ID } from "../store/ports.ts";
import type {
  DeleteOptions,
  Lifetime,
  PrefixDeleteOptions,
  PutOptions,
  PutResult,
  Transaction,
  TransactionOptions,
} from "../api/keys.ts";
import { VALID_UNTIL, type Validity } from "./commit/log-clock.ts";
import type { WriteSender } from "./commit/write-sender.ts";
import type { LogFormat } from "./log-format.ts";
import { type Mark, markOf } from "./marks.ts";
import { entryLimitsOf, type StoredLogOptions } from "./options.ts";
import type { LogReader } from "./read/log-reader.ts";
import { isHiddenFrom } from "./read/prefix-rules.ts";
import {
  checkStates,
  checkVersionKept,
  RESTORES,
  type Restoration,
} from "./state-prefixes/state-checks.ts";
import { checkEntryId, requireTtl } from "../api/checks/keys.ts";
import {
  type Change,
  type Condition,
  checkWrite,
  isLargeWrite,
  lacksFence,
  mustBypassLeader,
  MAX_WRITE_KEYS,
  type Write,
  writeBytes,
  type WriteParts,
} from "./write.ts";
import { WriteOrder } from "./write-order.ts";

/** Size of the pages in which keys with a prefix are deleted. */
const PREFIX_PAGE = { count: MAX_WRITE_KEYS, bytes: 4 * 1024 * 1024 } as const;
/** Maximum rows of a step without activities: the state, the two rows of alarms, and a call's record. */
const STEP_ROWS = 4;

const TOMBSTONES = { delete: "deleted", purge: "purged" } as const;
type Removal = keyof typeof TOMBSTONES;
type DirectStep = Pick<Write, "queuedCall" | "isLargeStep">;

export interface LogWriterOptions extends StoredLogOptions {
  readonly format: LogFormat;
  readonly sender: WriteSender;
  readonly reader: Pick<LogReader, "get" | "watchStarts">;
}

/** Turns users' calls into checked writes, limits how many are in progress, and hands them to the `WriteSender`. */
export class LogWriter {
  readonly #limiter: CallLimiter;
  /** Direct writes need no leader, so they do not wait behind other writes. */
  readonly #directLimiter: CallLimiter;
  readonly #order = new WriteOrder();

  constructor(private readonly options: LogWriterOptions) {
    const { runtime, shutdown } = options;
    this.#limiter = new CallLimiter(runtime.clock, shutdown);
    this.#directLimiter = new CallLimiter(runtime.clock, shutdown);
  }

  put(key: string, value: string, options: PutOptions): Promise<PutResult> {
    const changes = [{ key, value, mark: markFor("put", options) }];
    return this.#write("put", changes, conditionsOn(key, options), options);
  }

  /** Like `put`, but refuses the condition `-`, and a state that would break its actor. */
  putForUser(key: string, value: string, options: PutOptions = {}): Promise<PutResult> {
    const changes = [{ key, value, mark: markFor("put", options) }];
    checkExactVersion("put", options.ifVersion);
    const unversioned = checkStates(changes, this.options.statePrefixes);
    return this.#write("put", changes, conditionsOn(key, options), options, undefined, unversioned);
  }

  /** Deletes or purges a key. */
  remove(what: Removal, key: string, options: DeleteOptions = {}): Promise<PutResult> {
    checkExactVersion(what, options.ifVersion);
    const changes = [{ key, value: "", mark: TOMBSTONES[what] }];
    return this.#write(what, changes, conditionsOn(key, options), options);
  }

  /** Purges up to 100 keys in one commit. */
  purgeAll(keys: readonly string[], options: TransactionOptions): Promise<PutResult> {
    const changes = keys.map((key) => ({ key, value: "", mark: TOMBSTONES.purge }));
    return this.#write("purge", changes, [], options);
  }

  /** Deletes or purges the keys that have a prefix now, page by page. Returns their number. */
  async removePrefix(
    what: Removal,
    prefix: string,
    options: PrefixDeleteOptions = {},
  ): Promise<number> {
    if (prefix === "")
      throw usageError(`${what}: the prefix is empty: name the keys, as in "orders/"`);
    checkUserKey(prefix);
    const { store, format } = this.options;
    const { timeoutMs, signal } = options;
    const call = { timeoutMs, signal };
    const mark = TOMBSTONES[what];
    await format.requireMarks(what, call);
    const end = await store.end(call);
    let count = 0;
    let start: string | null = null;
    try {
      do {
        const page = await store.newest(prefix, end, start, PREFIX_PAGE, call);
        // A purge also hides the history of a key that is only deleted.
        const changes = page.entries
          .filter(({ key }) => !isHiddenFrom(prefix, key))
          .filter(({ leader }) => markOf(leader) !== mark && markOf(leader) !== "purged")
          .map(({ key }) => ({ key, value: "", mark }));
        // A long removal outlasts its last valid time, which limits only its start.
        const step = count === 0 ? options : { ...options, [VALID_UNTIL]: Infinity };
        if (changes.length > 0) await this.#write(what, changes, [], step);
        count += changes.length;
        start = page.next;
      } while (start !== null);
    } catch (error) {
      throw count === 0 ? error : partialRemovalError(what, count, HedgerowError.from(error));
    }
    return count;
  }

  transact(transaction: Transaction, options: TransactionOptions = {}): Promise<PutResult> {
    const { changes, conditions } = partsOf(transaction);
    return this.#write("transaction", changes, conditions, options);
  }

  /**
   * Like `transact`, with the higher limits of a step. This node commits by itself what `Commit` cannot carry: a write
   * beyond the limits of users, and the deletion of a queued call.
   */
  transactStep(
    transaction: Transaction,
    options: TransactionOptions,
    queuedCall?: string,
  ): Promise<PutResult> {
    const parts = partsOf(transaction);
    let step: DirectStep | undefined = queuedCall === undefined ? undefined : { queuedCall };
    if (parts.changes.length > STEP_ROWS && isLargeWrite(parts))
      step = { ...step, isLargeStep: true };
    return this.#write("transaction", parts.changes, parts.conditions, options, step);
  }

  /** Like `transact`, with the checks of `putForUser`. An import may restore any state. */
  transactForUser(
    transaction: Transaction,
    options: TransactionOptions & Restoration = {},
  ): Promise<PutResult> {
    const { changes, conditions } = partsOf(transaction);
    for (const { version } of conditions) checkExactVersion("transaction", version);
    const unversioned = options[RESTORES] ? null : checkStates(changes, this.options.statePrefixes);
    return this.#write("transaction", changes, conditions, options, undefined, unversioned);
  }

  /** `unversioned` has the keys whose stored states must have no version. */
  async #write(
    what: string,
    changes: readonly Change[],
    conditions: readonly Condition[],
    options: PutOptions & Admission & Validity,
    directStep?: DirectStep,
    unversioned: readonly string[] | null = null,
  ): Promise<PutResult> {
    const { runtime, shutdown, putTimeoutMs, sender, format, onFenced, reader } = this.options;
    let write: Write = { id: this.#idFor(options), changes, conditions, fence: fenceOf(options) };
    if (directStep !== undefined) write = { ...write, ...directStep };
    checkWrite(write, entryLimitsOf(this.options));
    const operation = new Operation(runtime.clock, what, options, putTimeoutMs, shutdown);
    const { watchStarts } = reader;
    const started = watchStarts.isEmpty ? null : watchStarts.before(changes.map(({ key }) => key));
    // A write that needs nothing must not await here: a later write of its key would overtake it.
    const mustWait = started !== null || unversioned !== null || this.#order.isBehind(write);
    if (mustWait || !format.allows(write) || lacksFence(write)) {
      using ticket = this.#order.takeTicket(write);
      const turn = started?.then(() => ticket.reached) ?? ticket.reached;
      if (unversioned) await this.#checkVersionsKept(unversioned, operation);
      write = await this.#prepare(write, operation, turn);
    }
    const isDirect =
      options.directWrite === true || directStep !== undefined || mustBypassLeader(write);
    const bytes = writeBytes(write);
    const send = () =>
      sender.send(write, bytes, operation, isDirect, options[VALID_UNTIL] ?? Infinity);
    const limiter = isDirect ? this.#directLimiter : this.#limiter;
    try {
      const timestamp = await (options[IS_ADMITTED] ? send() : limiter.run(operation, bytes, send));
      return { id: write.id, version: versionOf({ id: write.id, timestamp }), timestamp };
    } catch (error) {
      if (write.fence !== null && HedgerowError.is(error, "fenced")) onFenced(write.fence);
      throw withStoreCause(error, this.options.leadership);
    }
  }

  /**
   * Waits for a format that allows the write, for the node's lock of ephemeral keys, and for `turn`. Returns the write
   * with that lock as its fence, if it needs one.
   */
  async #prepare(write: Write, operation: Operation, turn: Promise<unknown>): Promise<Write> {
    const { runtime, shutdown, format, ephemeralFence } = this.options;
    const { what, callerSignal: signal } = operation;
    const limits = () => ({ timeoutMs: operation.remainingMs(), signal });
    if (!format.allows(write)) await format.requireMarks(what, limits());
    const fence = lacksFence(write)
      ? fenceOf({ fence: await ephemeralFence(what, limits()) })
      : write.fence;
    using waiting = new Operation(
      runtime.clock,
      what,
      { signal },
      operation.remainingMs(),
      shutdown,
    );
    await waiting.race(turn);
    return { ...write, fence };
  }

  /** A failed read has written nothing, so its error must not suggest an unknown outcome. */
  async #checkVersionsKept(keys: readonly string[], operation: Operation): Promise<void> {
    const read = (key: string) => this.options.reader.get(key, operation.limits());
    const entries = await Promise.all(keys.map(read)).catch((cause: unknown) => {
      if (!HedgerowError.is(cause) || !isOutcomeUnknown(cause)) throw cause;
      const message = `${operation.what}: cannot read the stored state (${cause.message}): try again`;
      throw new HedgerowError("unavailable", message, { cause });
    });
    for (const { key, value } of entries.flat()) checkVersionKept(key, value);
  }

  #idFor({ id, noAppend }: PutOptions): string {
    if (noAppend === true) {
      if (id === undefined || id === NO_APPEND_ID) return NO_APPEND_ID;
      throw usageError("put: noAppend and id exclude each other: drop one");
    }
    if (id !== undefined) checkEntryId(id);
    return id ?? this.options.runtime.random.id();
  }
}

function partsOf(transaction: Transaction): WriteParts {
  const changes: Change[] = [
    ...(transaction.put ?? []).map((put) => ({
      key: put.key,
      value: put.value,
      mark: markFor("transaction", put),
    })),
    ...(transaction.delete ?? []).map((key) => ({ key, value: "", mark: TOMBSTONES.delete })),
  ];
  const conditions = (transaction.if ?? []).map(({ key, version }) => ({ key, version }));
  return { changes, conditions };
}

/** The id `-` as a condition would hold after every `noAppend` put, and so lose updates. */
function checkExactVersion(what: string, version: string | undefined): void {
  if (version !== NO_APPEND_ID) return;
  const problem = 'the condition "-" would hold after every noAppend put';
  throw usageError(`${what}: ${problem}: give the entry's version, not its id`);
}

function conditionsOn(key: string, { ifVersion }: DeleteOptions): Condition[] {
  return ifVersion === undefined ? [] : [{ key, version: ifVersion }];
}

function fenceOf({ fence }: TransactionOptions): Fence | null {
  if (fence === undefined) return null;
  return { name: fenceRowName(fence.name), token: parseToken("fence token", fence.token) };
}

function markFor(what: string, { ttl, ephemeral }: Lifetime): Mark {
  if (ttl === undefined) return ephemeral === true ? "ephemeral" : "";
  if (ephemeral === true)
    throw usageError(`${what}: ttl and ephemeral exclude each other: drop one`);
  return `ttl=${requireTtl(what, ttl)}`;
}

/** The error of a removal by prefix that has removed `count` keys. Most codes would say that nothing was done. */
function partialRemovalError(what: Removal, count: number, cause: HedgerowError): HedgerowError {
  if (isOutcomeUnknown(cause) || cause.code === "canceled") return cause;
  const message = `${what}: failed after ${count} keys (${cause.message}): repeat the call`;
  return new HedgerowError("outcome_unknown", message, { cause });
}
