import { HedgerowError, messageOf } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import { RecentMap } from "../runtime/recent-map.ts";
import type { Clock } from "../runtime/runtime.ts";
import type { ServerHistory } from "../store/ports.ts";
import type { Address } from "../rpc/port.ts";

/** On every request: the cluster's label. */
const LABEL_HEADER = "hedgerow-label";
/** On every request and reply: a hash of the database's identity and the lock. A node whose identity is incomplete sends none. */
const ID_HEADER = "hedgerow-cluster-id";
/** Like ID_HEADER, with the basic identity of a `ServerHistory`. */
const BASIC_ID_HEADER = "hedgerow-basic-cluster-id";
/** On requests and replies of nodes whose store has a `ServerHistory`. */
const SERVERS_HEADER = "hedgerow-store-servers";

const ID_DIGITS = 32;

/** Milliseconds for which an address counts as another cluster's after such a reply. */
const FOREIGN_MS = 10_000;
/** Maximum number of remembered addresses of other clusters. */
const MAX_FOREIGN = 256;
/** Minimum milliseconds between two reads of the database's identity. */
const REREAD_MS = 1_000;

type HeaderValues = Pick<Headers, "get">;

/** The cluster's lock, and the database that contains it. */
interface LockSource {
  /** See `Store.identity`. */
  readonly identity: () => Promise<string>;
  /** See `Store.servers`. */
  readonly servers?: ServerHistory | undefined;
  readonly lockTable: string;
  readonly lockName: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Identifies a node's cluster. Only this class compares clusters. Nodes form one cluster if they have the same label
 * and, with a store, use the same lock in the same database.
 */
export class ClusterId {
  /** Headers that change only with the database's identity. */
  readonly #headers: Record<string, string> = {};
  /** Addresses whose nodes replied for another cluster, and the time of that reply. */
  readonly #foreign = new RecentMap<Address, number>(MAX_FOREIGN);
  /** `#headers` and the store's servers; null after a change of `#headers`. */
  #current: Readonly<Record<string, string>> | null = null;
  #readAt = Number.NEGATIVE_INFINITY;

  /** Without a label, requests with any label are accepted. `source` is null for nodes without a store. */
  constructor(
    private readonly label?: string | undefined,
    private readonly source: LockSource | null = null,
  ) {
    // A label may contain any character.
    if (label !== undefined) this.#headers[LABEL_HEADER] = encodeURIComponent(label);
  }

  /** The database servers that this node has used, if the store reports them. */
  get servers(): string | undefined {
    return this.source?.servers?.text;
  }

  /** Headers for every request. Returns the same object until they change. */
  get headers(): Readonly<Record<string, string>> {
    const { servers } = this;
    if (this.#current === null || this.#current[SERVERS_HEADER] !== servers) {
      this.#current = {
        ...this.#headers,
        ...(servers !== undefined && { [SERVERS_HEADER]: servers }),
      };
    }
    return this.#current;
  }

  /** Reads the database's identity. Throws the store's errors. */
  async read(): Promise<void> {
    if (this.source === null) return;
    const { identity, servers, lockTable, lockName, clock } = this.source;
    this.#readAt = clock.now();
    const idOf = (database: string) =>
      Bun.SHA256.hash(JSON.stringify([database, lockTable, lockName]), "hex").slice(0, ID_DIGITS);
    const id = idOf(await identity());
    if (servers?.isIdentityComplete !== false) this.#headers[ID_HEADER] = id;
    if (servers !== undefined) this.#headers[BASIC_ID_HEADER] = idOf(servers.basicIdentity);
    this.#current = null;
  }

  /**
   * Asks the store if the headers of a request or reply may be from a copy of this node's database; null otherwise. Wait
   * for it before `refusal` and `isForeignReply`.
   */
  verify(headers: Headers): Promise<void> | null {
    const history = this.source?.servers;
    if (history === undefined) return null;
    const servers = headers.get(SERVERS_HEADER);
    return servers === null ? null : history.verify(servers);
  }

  /** Returns the error for a request from another cluster, before anything is done, or null. */
  refusal({ headers }: { readonly headers: HeaderValues }): HedgerowError | null {
    if (this.label !== undefined && headers.get(LABEL_HEADER) !== this.#headers[LABEL_HEADER]) {
      const message = `this is a node of ${this.label}, and the caller is not`;
      return new HedgerowError("other_cluster", message);
    }
    if (!this.#isOther(headers)) return null;
    const message = "the caller uses another database or lock than this node";
    return new HedgerowError("other_cluster", message);
  }

  /** Adds this cluster's headers to a reply. */
  mark(reply: Response): Response {
    const { headers } = this;
    for (const name of [ID_HEADER, BASIC_ID_HEADER, SERVERS_HEADER]) {
      const value = headers[name];
      if (value !== undefined) reply.headers.set(name, value);
    }
    return reply;
  }

  /** Whether a reply is from another cluster. If so, remembers its address. */
  isForeignReply(from: Address, headers: Headers): boolean {
    const isOther = this.#isOther(headers);
    if (this.#foreign.size > 0) this.#foreign.delete(from);
    if (!isOther || this.source === null) return false;
    this.#foreign.set(from, this.source.clock.now());
    return true;
  }

  /** Whether the node at this address has recently replied for another cluster. The leader is then not there. */
  isForeign(address: Address): boolean {
    const since = this.#foreign.get(address);
    if (since === undefined || this.source === null) return false;
    return this.source.clock.now() - since < FOREIGN_MS;
  }

  /** Nodes without a store send no id. Then only the labels are compared. */
  #isOther(headers: HeaderValues): boolean {
    if (this.#differs(headers, ID_HEADER) ?? this.#differs(headers, BASIC_ID_HEADER)) {
      this.#readAgain();
      return true;
    }
    const servers = headers.get(SERVERS_HEADER);
    return servers !== null && this.source?.servers?.isOther(servers) === true;
  }

  /** null unless both nodes have this header. */
  #differs(headers: HeaderValues, name: string): boolean | null {
    const own = this.#headers[name];
    const theirs = own === undefined ? null : headers.get(name);
    return theirs === null ? null : theirs !== own;
  }

  /** The database may have been created again while this node runs. The other node then has the new identity. */
  #readAgain(): void {
    if (this.source === null) return;
    const { clock, logger } = this.source;
    if (clock.now() - this.#readAt < REREAD_MS) return;
    this.read().catch((error: unknown) =>
      logger.warn("identity of the store not readable", { error: messageOf(error) }),
    );
  }
}
