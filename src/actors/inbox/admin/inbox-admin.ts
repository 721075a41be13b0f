import type { MessageInitShape } from "@bufbuild/protobuf";
import { errorFields, HedgerowError, usageError } from "../../../errors.ts";
import type {
  DiscardQueuedCallsRequest,
  ImportQueuedCallsRequest,
  ListQueuedCallsRequest,
  ListQueuedCallsResponseSchema,
  RetryQueuedCallsRequest,
  RetryQueuedCallsResponseSchema,
} from "../../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { StatePrefixes } from "../../../keys/state-prefixes/state-prefixes.ts";
import { checkKey } from "../../../limits.ts";
import type { Logger } from "../../../observe/logger.ts";
import type { CallOptions, Clock } from "../../../runtime/runtime.ts";
import { timeLeft } from "../../../store/calls.ts";
import type {
  InboxAdminStore,
  InboxCounts,
  InboxProblem,
} from "../../../store/inbox-admin-ports.ts";
import { rolesByPrefix } from "../../../store/queue-grants.ts";
import { maybeChangedCallsError, mayHaveWritten } from "../../admin/unknown-outcomes.ts";
import {
  callFromWire,
  callToWire,
  formatPosition,
  MAX_PAGE_CALLS,
  parsePosition,
  UUID,
} from "./listed-call.ts";

/** Maximum milliseconds by which the check of the flag's prefixes delays a node's start. */
const FLAG_CHECK_MS = 5_000;

interface InboxAdminOptions {
  /** The items of the flag `--inbox`. */
  readonly flagItems?: readonly string[];
  readonly clock: Clock;
  /** Undefined if this kind of database does not support queued calls. */
  readonly store: InboxAdminStore | undefined;
  readonly statePrefixes: () => Pick<StatePrefixes, "all" | "load" | "foreign">;
}

/**
 * Lets an operator count, list, retry and discard queued calls at any node. The methods need only the database, so they
 * work while the user's program is down, and for keys that no cluster has actors for. All throw the store's errors.
 */
export class InboxAdmin {
  constructor(private readonly options: InboxAdminOptions) {}

  /**
   * Counts the queued calls under each key prefix of the cluster's actors, and those under no cluster's prefix.
   * Resolves to null if the database has no inbox.
   */
  count(call: CallOptions): Promise<InboxCounts | null> {
    return this.#withInbox(call, async (store, rest) => {
      const prefixes = this.options.statePrefixes();
      await prefixes.load(rest());
      const foreign = (await prefixes.foreign.read(rest())).map(({ prefix }) => prefix);
      return await store.count(prefixes.all(), foreign, rest());
    });
  }

  /** Tells this inbox from all others. Resolves to "" if this kind of database has no queued calls. */
  async readId(call: CallOptions): Promise<string> {
    return (await this.options.store?.readId(call)) ?? "";
  }

  /** How the SQL functions, their grants and the state prefixes differ from this node's flag `--inbox`. */
  async findProblems(call: CallOptions): Promise<InboxProblem[]> {
    const rest = timeLeft(this.options.clock, call);
    const problems = (await this.options.store?.findProblems(rest())) ?? [];
    return [...problems, ...(await this.#findFlagProblems(rest()))];
  }

  /** Logs each prefix of the flag `--inbox` that matches no state prefix, or seems to lack its role. Never rejects. */
  async warnOfFlagProblems(logger: Logger): Promise<void> {
    try {
      const problems = await this.#findFlagProblems({ timeoutMs: FLAG_CHECK_MS });
      for (const { problem, fix } of problems) logger.warn(`${problem}: ${fix}`);
    } catch (error) {
      logger.warn("cannot compare --inbox with the state prefixes", errorFields(error));
    }
  }

  /** These are only warnings, since a state prefix may be added later. Another cluster's prefix matches too. */
  async #findFlagProblems(call: CallOptions): Promise<InboxProblem[]> {
    const { clock, flagItems = [], statePrefixes } = this.options;
    if (flagItems.length === 0) return [];
    const [prefixes, rest] = [statePrefixes(), timeLeft(clock, call)];
    await prefixes.load(rest());
    const foreign = (await prefixes.foreign.read(rest())).map(({ prefix }) => prefix);
    const known = [...prefixes.all(), ...foreign];
    const roles = rolesByPrefix(flagItems);
    const [someRole] = [...roles.values()].flat();
    return [...roles].flatMap(([prefix, ownRoles]) => {
      if (!known.some((each) => prefix.startsWith(each) || each.startsWith(prefix))) {
        const problem = `--inbox names ${prefix}, which matches no state prefix, so its calls would wait`;
        const fix = 'correct the flag, or add the prefix with "hedgerow states add"';
        return { problem, fix, isWarning: true };
      }
      if (ownRoles.length > 0 || someRole === undefined) return [];
      // In `a/,b/=shop` the role looks as if it applied to both prefixes.
      const problem = `--inbox names no role for ${prefix}, so it grants nothing for that prefix`;
      const fix = `give each prefix its own role, as in ${prefix}=${someRole}`;
      return { problem, fix, isWarning: true };
    });
  }

  /** Creates the SQL functions of these state prefixes, for a node in development. Never rejects. */
  async addFunctions(prefixes: readonly string[]): Promise<void> {
    await this.options.store?.addFunctions(prefixes.filter((prefix) => /.[/:]$/.test(prefix)));
  }

  async list(
    { key, troubled, after, limit, ...request }: ListQueuedCallsRequest,
    call: CallOptions,
  ): Promise<MessageInitShape<typeof ListQueuedCallsResponseSchema>> {
    if (key !== "" && request.prefix !== "")
      throw usageError("listQueuedCalls: it has a key and a prefix: give only one");
    const prefix = key || request.prefix;
    const query = {
      prefix,
      isKey: key !== "",
      troubled,
      after: after === "" ? null : parsePosition(after, prefix),
      limit: Math.min(limit || MAX_PAGE_CALLS, MAX_PAGE_CALLS),
    };
    const page = await this.#withInbox(call, (store, rest) => store.list(query, rest()));
    if (page === null) return {};
    const last = page.calls.at(-1);
    return {
      calls: page.calls.map(callToWire),
      next: page.hasMore && last ? formatPosition(last) : "",
    };
  }

  /** Retries the calls of one key, or one page of the calls under a prefix. */
  async retry(
    { key, id, prefix, after }: RetryQueuedCallsRequest,
    call: CallOptions,
  ): Promise<MessageInitShape<typeof RetryQueuedCallsResponseSchema>> {
    if (prefix === "") return { retried: await this.#change("retry", key, id, call) };
    if (key !== "" || id !== "")
      throw usageError("retryQueuedCalls: it has a prefix and a key or id: give only one");
    const query = {
      prefix,
      after: after === "" ? null : parsePosition(after, prefix),
      limit: MAX_PAGE_CALLS,
    };
    const page = await this.#withInbox(call, (store, rest) => store.retryPage(query, rest()));
    return { retried: page?.retried ?? 0, next: page?.next ? formatPosition(page.next) : "" };
  }

  /** Resolves to the number of deleted calls. */
  async discard(request: DiscardQueuedCallsRequest, call: CallOptions): Promise<number> {
    const { key, id, all, prefix = "", chosen } = request;
    if (prefix !== "" || chosen !== undefined) return await this.#discardAmong(request, call);
    if (all === (id !== ""))
      throw usageError("it is unclear which calls to discard: give either `id` or `all`");
    return await this.#change("discard", key, id, call);
  }

  /** Resolves to the ids of the calls that were new. Throws `not_supported` if the database has no inbox. */
  async importCalls(request: ImportQueuedCallsRequest, call: CallOptions): Promise<string[]> {
    if (request.calls.length > MAX_PAGE_CALLS)
      throw usageError(`importQueuedCalls: it has too many calls: give at most ${MAX_PAGE_CALLS}`);
    const calls = request.calls.map(callFromWire);
    const ids = calls.map(({ id }) => id);
    const newIds = await this.#withInbox(call, (store, rest) =>
      request.dryRun ? store.findNew(ids, rest()) : store.importCalls(calls, rest()),
    );
    if (newIds !== null) return newIds;
    const fix = "run the nodes on PostgreSQL with --inbox";
    throw new HedgerowError("not_supported", `this database has no inbox: ${fix}`);
  }

  async #discardAmong(
    { key, id, all, prefix = "", chosen }: DiscardQueuedCallsRequest,
    call: CallOptions,
  ): Promise<number> {
    if (prefix === "" || key !== "" || id !== "" || all)
      throw usageError("it is unclear which calls to discard: give only `prefix` and `chosen`");
    const ids = chosen?.ids ?? [];
    if (ids.length === 0 || ids.length > MAX_PAGE_CALLS || !ids.every((each) => UUID.test(each)))
      throw usageError(`\`ids\` is invalid: give 1 to ${MAX_PAGE_CALLS} UUIDs`);
    const discarded = await this.#withInbox(call, (store, rest) =>
      store.discardAmong(prefix, ids, rest()),
    );
    return discarded ?? 0;
  }

  async #change(
    change: "retry" | "discard",
    key: string,
    id: string,
    call: CallOptions,
  ): Promise<number> {
    checkKey(key);
    if (id !== "" && !UUID.test(id))
      throw usageError(
        "the id of the call is not a UUID: give one that `hedgerow inbox calls` lists",
      );
    const changed = await this.#withInbox(call, (store, rest) =>
      store[change](key, id || null, rest()).catch((error: unknown) => {
        throw mayHaveWritten(error) ? maybeChangedCallsError(key, error) : error;
      }),
    );
    return changed ?? 0;
  }

  async #withInbox<T>(
    call: CallOptions,
    use: (store: InboxAdminStore, rest: () => CallOptions) => Promise<T>,
  ): Promise<T | null> {
    const { clock, store } = this.options;
    const rest = timeLeft(clock, call);
    return store !== undefined && (await store.exists(rest())) ? await use(store, rest) : null;
  }
}
