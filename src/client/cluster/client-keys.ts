import { durationFromMs } from "@bufbuild/protobuf/wkt";
import type { CallOptions as WireCallOptions } from "@connectrpc/connect";
import type {
  KeyPage,
  KeysOptions,
  ListOptions,
  ListPage,
  LogEntry,
  PageOptions,
  VersionPage,
} from "../../api/keys.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import type * as api from "../../api/index.ts";
import { checkEntryId, requireTtl } from "../../api/checks/keys.ts";
import { RENEWS_SNAPSHOT, type SnapshotRenewal } from "../../portable/keys/renews-snapshot.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { HedgerowClient } from "../api.ts";
import { entryFromWire, keyFromWire, resultFromWire } from "./from-wire.ts";

type NamedFence = NonNullable<api.TransactionOptions["fence"]>;

export interface ClientKeysOptions {
  readonly client: HedgerowClient;
  /** Returns the client's own lock, for ephemeral keys without a fence. */
  ephemeralFence(what: string, call: CallOptions): Promise<NamedFence>;
  /** Called when the database rejected a write with this fence. */
  onFenced(fence: NamedFence): void;
}

/** The library's methods for keys, as calls of the client API. The caller has checked the kinds of all arguments. */
export class ClientKeys {
  readonly #client: HedgerowClient;

  constructor(private readonly options: ClientKeysOptions) {
    this.#client = options.client;
  }

  async put(key: string, value: string, options: api.PutOptions = {}): Promise<api.PutResult> {
    const { ifVersion, noAppend = false, ttl, ephemeral } = options;
    if (ttl !== undefined || ephemeral === true) {
      const conditions = ifVersion === undefined ? [] : [{ key, version: ifVersion }];
      const transaction = { if: conditions, put: [{ key, value, ttl, ephemeral }] };
      return await this.transact(transaction, options, "put");
    }
    const request = { key, value, ifVersion, noAppend, ...writeFields(options) };
    return resultFromWire(await this.#write(request, this.#client.put, options));
  }

  async transact(
    transaction: api.Transaction,
    options: api.PutOptions = {},
    what = "transaction",
  ): Promise<api.PutResult> {
    const puts = (transaction.put ?? []).map(({ key, value, ttl, ephemeral = false }) => {
      const duration = ttl === undefined ? undefined : durationFromMs(requireTtl(what, ttl));
      return { key, value, ttl: duration, ephemeral };
    });
    const request = {
      conditions: [...(transaction.if ?? [])],
      puts,
      deletes: [...(transaction.delete ?? [])],
      noAppend: options.noAppend ?? false,
      ...writeFields(options),
    };
    if (request.fence === undefined && puts.some(({ ephemeral }) => ephemeral))
      request.fence = fenceOf(await this.options.ephemeralFence(what, callOf(options)));
    return resultFromWire(await this.#write(request, this.#client.transact, options));
  }

  async remove(what: "delete" | "purge", key: string, options: api.DeleteOptions = {}) {
    const request = { key, ifVersion: options.ifVersion, ...writeFields(options) };
    return resultFromWire(
      await this.#write(request, (...call) => this.#remove(what, ...call), options),
    );
  }

  async removePrefix(
    what: "delete" | "purge",
    { prefix, partial }: api.KeyPrefix,
    options: api.PrefixDeleteOptions = {},
  ) {
    const request = { prefix, partial, ...writeFields(options) };
    return (
      (await this.#write(request, (...call) => this.#remove(what, ...call), options)).count ?? 0
    );
  }

  async get(key: string, options: api.GetOptions = {}): Promise<LogEntry[]> {
    const request = { key, limit: BigInt(options.limit ?? 0) };
    return (await this.#client.get(request, callOf(options))).entries.map(entryFromWire);
  }

  async getPage(key: string, options: PageOptions = {}): Promise<VersionPage<LogEntry>> {
    const request = { key, limit: BigInt(options.limit ?? 0), pageToken: options.pageToken ?? "" };
    const { entries, nextPageToken } = await this.#client.get(request, callOf(options));
    return { entries: entries.map(entryFromWire), nextPageToken: nextPageToken || null };
  }

  async keys(options: KeysOptions = {}): Promise<KeyPage> {
    const page = await this.#client.keys(pageRequest("keys", options), callOf(options));
    return { keys: page.keys.map(keyFromWire), nextPageToken: page.nextPageToken || null };
  }

  async list(options: ListOptions & SnapshotRenewal = {}): Promise<ListPage> {
    const request = { ...pageRequest("list", options), renewSnapshot: options[RENEWS_SNAPSHOT] };
    const page = await this.#client.list(request, callOf(options));
    const { entries, cursor, nextPageToken } = page;
    return { entries: entries.map(entryFromWire), cursor, nextPageToken: nextPageToken || null };
  }

  async #remove(what: "delete" | "purge", request: object, call: WireCallOptions) {
    return await this.#client[what](request, call);
  }

  async #write<Request extends { fence: NamedFence | undefined }, Response>(
    request: Request,
    send: (request: Request, call: WireCallOptions) => Promise<Response>,
    options: CallOptions,
  ): Promise<Response> {
    try {
      return await send(request, callOf(options));
    } catch (error) {
      if (request.fence && HedgerowError.is(error, "fenced")) this.options.onFenced(request.fence);
      throw error;
    }
  }
}

/** The options of a call of the client API. */
export function callOf({ timeoutMs, signal }: CallOptions = {}): WireCallOptions {
  return { ...(timeoutMs !== undefined && { timeoutMs }), ...(signal && { signal }) };
}

function writeFields({ id, directWrite = false, fence }: api.TransactionOptions) {
  if (id === "") checkEntryId(id); // in a request it would mean a new id
  return { id: id ?? "", directWrite, fence: fence && fenceOf(fence) };
}

function fenceOf({ name, token }: NamedFence): NamedFence {
  return { name, token };
}

function pageRequest(what: string, { prefix = "", limit, pageToken = "" }: KeysOptions) {
  if (limit !== undefined && limit < 1) throw usageError(`${what}: limit ${limit}: give 1 to 1000`);
  return { prefix, limit: limit ?? 0, pageToken };
}
