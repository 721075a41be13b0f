import type { Finding } from "../observe/finding.ts";
import type { Logger } from "../observe/logger.ts";
import type { CallOptions, Runtime } from "../runtime/runtime.ts";
import type { LoginThrottle } from "./login-throttle.ts";
import type { Store } from "./ports.ts";

export interface TableNames {
  readonly lockTable: string;
  /** Empty: no log and no semaphores. */
  readonly logTable: string;
}

export interface OpenOptions extends TableNames {
  readonly runtime: Runtime;
  /** Default: no logging. */
  readonly logger?: Logger | undefined;
  /** Maximum milliseconds that other processes may keep a SQLite file locked. Default 10,000. */
  readonly lockedMs?: number | undefined;
  /** false: a SQLite file on a network share is refused. Default: it gets a warning. */
  readonly sqliteOnShare?: boolean | undefined;
  /** Returns the PostgreSQL password for each new connection. Default: the URL's. */
  readonly storePassword?: (() => string | Promise<string>) | undefined;
  /** Remembers a refused password from one attempt to open the store to the next. Default: each attempt logs in. */
  readonly loginThrottle?: LoginThrottle | undefined;
  /** Whether a node opens the store. It then gets `Store.migrate`, and fails if its user may not migrate. Default: false. */
  readonly migrates?: boolean | undefined;
  /** Lock name of the node's cluster. A node that gives it must call `Store.shareConnections`. Default: no node asks. */
  readonly clusterName?: string | undefined;
  /** The items of a node's flag `--inbox`, for which the store creates functions. Needs `migrates`. Default: none. */
  readonly inbox?: readonly string[] | undefined;
  /** Ends the opening with `canceled`. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Describes a kind of database to the rest of the program. Descriptions are always loaded, so their functions import
 * the rest of the adapter.
 */
export interface Adapter {
  /** Name in messages, such as `SQLite`. */
  readonly name: string;
  /** Form of the URLs, such as `sqlite:PATH`. */
  readonly form: string;
  /** Whether only processes on one machine can share a database. */
  readonly isLocal: boolean;
  /** Whether a URL may contain a password, so it must not appear in arguments and manifests. */
  readonly hasPassword: boolean;
  /** Whether the URL is of this kind. It may still be invalid. */
  owns(url: string): boolean;
  /** Problem and fix of a URL that `owns` accepts; null if the URL is valid. */
  problem(url: string): string | null;
  /** The URL for logs and errors, without user and password. */
  shown(url: string): string;
  /** The URL for programs in other directories. Default: `shown`. */
  absolute?(url: string): string;
  /** The URL that a node reports to `doctor`, which connects with it. Default: `absolute`. */
  reported?(url: string): string;
  /** The URL with which `doctor` connects, given the one that a node has reported. Default: the same. */
  fromReport?(reported: string): string;
  /** Whether `open` would create the database. Default: false. */
  isMissing?(url: string): boolean;
  open(url: string, options: OpenOptions): Promise<Store>;
  /** null: nodes create the tables. */
  readonly schema: Schema | null;
  /** The statement that creates a view of the keys with a prefix. Uses no database. Default: the store has no views. */
  viewStatement?(url: string, view: PrefixObject): Promise<string>;
  /** The statement that creates the inbox, and a function that queues calls. Uses no database. Default: the store has no inbox. */
  inboxStatement?(url: string, queuer: PrefixObject): Promise<string>;
  /** Checks a database for `hedgerow doctor`, without changing it. */
  check(url: string, options: CheckOptions): Promise<StoreReport>;
  /** Copies a whole database into an empty file. Default: the database has its own backups. */
  copy?(url: string, file: string): Promise<void>;
  /** Whether a write can begin now. Default: no process can block the writes of others. */
  takesWrites?(url: string): Promise<boolean>;
  /** The Google Cloud project whose service accounts reach the database. Default: access needs no such account. */
  googleProject?(url: string): string;
}

/** Creates tables for `hedgerow schema`. Throws `invalid_argument` for invalid table names. */
export interface Schema {
  /** The statements that create all tables. Uses no database. */
  print(tables: TableNames, url: string): Promise<readonly string[]>;
  /** Creates what a database lacks. Returns what was added, as in `table locktable`. */
  apply(
    url: string,
    options: TableNames & Pick<OpenOptions, "runtime" | "logger">,
    call: CallOptions,
  ): Promise<readonly string[]>;
}

/** An object in SQL for the keys with a prefix: a view of their values, or a function that queues their calls. */
export interface PrefixObject {
  readonly prefix: string;
  /** `NAME` or `SCHEMA.NAME`, as the user typed it. */
  readonly name: string;
  readonly tables: TableNames;
}

export interface CheckOptions extends TableNames {
  readonly runtime: Runtime;
  /** Opens the store like a node, which creates missing tables on some databases. */
  open(): Promise<OpenedStore>;
}

/** A store whose tables exist, as `doctor` sees it. */
export interface OpenedStore {
  /** Response time in milliseconds. */
  readonly pingMs: number;
  /** Address of the node in the lock's row, if its lease has not expired. */
  readonly leader: string | null;
  /** Findings about the leader's lease and the store's speed. */
  readonly lease: readonly Finding[];
}

export interface StoreReport {
  readonly findings: readonly Finding[];
  /** Time of the last write to the file, milliseconds since the epoch; null without a file. */
  readonly writtenMs: number | null;
  readonly leader: OpenedStore["leader"];
}
