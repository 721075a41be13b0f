import type { SQL } from "bun";
import { HedgerowError } from "../../../errors.ts";
import type { Operation } from "../../../runtime/operation.ts";
import type { Clock, Runtime } from "../../../runtime/runtime.ts";
import type { Login } from "../../login-throttle.ts";
import { addressName, type PostgresAddress, type PostgresHost } from "./address.ts";
import { isConnectionLost, lacksTls } from "../errors.ts";
import {
  guardedRead,
  isServerChanged,
  type PrimaryServer,
  serverChangedError,
  type ServerReader,
  type TextRow,
} from "./server-reader.ts";
import { DURABLE, fromStored, TIMELINE, toStored } from "../sql.ts";
import { checksCertificate, readPemFiles, requiresTls } from "./tls-settings.ts";

export type Value = string | number | boolean | null | readonly (string | number | null)[];
/** A row by column. PostgreSQL's bigint values are strings. */
export type Row = Readonly<Record<string, string | number | boolean | null>>;

/** Startup parameter that distinguishes a server from a pooler: only a server returns its value. */
const MARK = "hedgerow.mark";
/** Settings of each session. DESIGN.md explains them. */
const SETTINGS: Readonly<Record<string, string>> = {
  client_connection_check_interval: "500",
  plan_cache_mode: "force_generic_plan",
  enable_seqscan: "off",
  jit: "off",
};
/** Settings for a statement that takes long, and that should continue if this process ends. */
const LONG_SETTINGS: Readonly<Record<string, string>> = {
  client_connection_check_interval: "0",
  statement_timeout: "0",
  lock_timeout: "0",
  transaction_timeout: "0",
};
/** Time without a response before a connection is inspected: this many round trips, within these limits. */
const INSPECT_AFTER = { minMs: 250, maxMs: 2_000, roundTrips: 4 };
/** Milliseconds after which a timeline from the lock table's rows is read again. */
const ROWS_TIMELINE_MS = 2_000;

/** The part of Bun's client that a connection uses. */
export interface SqlClient {
  connect(): Promise<unknown>;
  unsafe(text: string, values?: Value[]): PromiseLike<unknown> & { simple(): PromiseLike<unknown> };
  close(options: { timeout: number }): Promise<void>;
}

/** Creates the client of one connection. The simulation replaces Bun's. */
export type SqlClientFactory = (url: string, options: SQL.PostgresOrMySQLOptions) => SqlClient;

export interface PostgresConnectOptions {
  readonly createClient: SqlClientFactory;
  readonly address: PostgresAddress;
  readonly host: PostgresHost;
  /** End of the connection's tag: `:NODE:CLUSTER` if the node shares the budget of connections, or else empty. */
  readonly tagSuffix: string;
  /** The address of the host's name; null: Bun resolves the name. */
  readonly ip: string | null;
  readonly login: Login;
  readonly runtime: Runtime;
  readonly reader: ServerReader;
  /** Whether the host is known to be a pooler. Otherwise the mark is sent, and statements are prepared by name. */
  readonly isPooled: boolean;
  /** Limits the time for opening the connection. */
  readonly operation: Operation;
  /** Called when the host has accepted the login, before the first statement. */
  readonly onLogin: () => void;
  /** Called once, when a connection that has logged in is closed. `isLost`: by the server or the network. */
  readonly onClose: (connection: Connection, isLost: boolean) => void;
}

/** One connection to the primary. */
export class Connection {
  /** Begins each statement, so `pg_stat_activity` shows the connection's backend, also behind a pooler. */
  readonly tag: string;
  readonly host: PostgresHost;
  readonly user: string;
  readonly isPooled: boolean;
  /** Whether the session refused writes when it was opened. */
  isReadOnly = false;
  /** End of the last statement, by the node's clock. */
  usedAt = 0;
  /** Milliseconds within which a quick statement has its response. */
  inspectAfterMs = INSPECT_AFTER.maxMs;
  readonly #client: SqlClient;
  readonly #clock: Clock;
  readonly #reader: ServerReader;
  /** The statements as they are sent, by their texts. */
  readonly #statements = new Map<string, string>();
  /** The same for `read`. */
  readonly #reads = new Map<string, string>();
  #server: PrimaryServer | null = null;
  /** Whether the tables were still to be created when the connection was opened. Its statements do not check them. */
  #isForSetup = false;
  #checkedAt = 0;
  #closed = false;
  #onClose: PostgresConnectOptions["onClose"] | null = null;

  private constructor(
    {
      createClient,
      address,
      host,
      tagSuffix,
      ip,
      login,
      runtime,
      reader,
      isPooled,
    }: PostgresConnectOptions,
    tlsName: string | undefined,
  ) {
    this.tag = `hedgerow:${runtime.random.id()}${tagSuffix}`;
    this.host = host;
    this.user = login.user;
    this.isPooled = isPooled;
    this.#clock = runtime.clock;
    this.#reader = reader;
    const query = new URLSearchParams({ ...address.tls });
    const pem = readPemFiles(address.tls);
    if (pem.ca !== undefined) query.delete("sslrootcert");
    for (const name of ["sslcert", "sslkey", "sslpassword"]) query.delete(name);
    const tls = {
      ...pem,
      ...(tlsName !== undefined && { serverName: tlsName }),
      ...(checksCertificate(address.tls) && { rejectUnauthorized: true }), // whatever NODE_TLS_REJECT_UNAUTHORIZED says
    };
    // An explicit URL, since Bun would otherwise use DATABASE_URL.
    this.#client = createClient(`postgres://localhost?${query}`, {
      hostname: ip ?? host.host,
      port: host.port,
      ...(Object.keys(tls).length > 0 && { tls }), // even an empty object would require TLS
      username: login.user,
      password: login.password,
      database: address.database,
      max: 1,
      prepare: !isPooled,
      connectionTimeout: 0, // with a timeout, Bun repeats an attempt that a pooler refuses by closing the connection
      connection: { ...address.startup, ...(!isPooled && { [MARK]: this.tag }) },
      onclose: () => this.#close(true), // Bun would reconnect, perhaps to another server
    });
  }

  /** Connects to a host, which must be the primary. Returns null if a pooler has dropped the mark. */
  static async open(options: PostgresConnectOptions): Promise<Connection | null> {
    const { host, ip, address } = options;
    const { sslmode } = address.tls;
    if (ip === null || sslmode === "disable") return Connection.#open(options, host.tlsName);
    try {
      return await Connection.#open(options, host.host); // certificates and proxies need the name
    } catch (error) {
      if (requiresTls(sslmode) || !lacksTls(error)) throw error;
      return Connection.#open(options, undefined);
    }
  }

  static async #open(
    options: PostgresConnectOptions,
    tlsName: string | undefined,
  ): Promise<Connection | null> {
    const connection = new Connection(options, tlsName);
    let isStarted = false;
    try {
      isStarted = await options.operation.race(connection.#start(options));
      return isStarted ? connection : null;
    } finally {
      if (!isStarted) connection.close();
    }
  }

  get isOpen(): boolean {
    return !this.#closed;
  }

  /** Whether the tables were created after the connection was opened. It cannot check them, so it must be closed. */
  get predatesTables(): boolean {
    return this.#isForSetup && this.#reader.expectsTables;
  }

  /** The server when the connection was opened. */
  get server(): PrimaryServer {
    if (this.#server === null)
      throw new HedgerowError("internal", "the connection has not started");
    return this.#server;
  }

  /**
   * Runs one statement, which is its own transaction. If the statement contains `TIMELINE` or `DURABLE` and reaches
   * another server, it does nothing and throws `unavailable`.
   */
  run<R>(statement: string, values: readonly Value[]): Promise<R[]> {
    const text = this.#statements.getOrInsertComputed(statement, () => this.#adapt(statement));
    return this.#send(text, values);
  }

  /** Runs one SELECT. Throws `unavailable` if it reaches another server, such as a replica behind a pooler. */
  read<R>(select: string, values: readonly Value[]): Promise<R[]> {
    const guard = () => this.#adapt(guardedRead(select, this.server));
    return this.#send(this.#reads.getOrInsertComputed(select, guard), values);
  }

  async #send<R>(text: string, values: readonly Value[]): Promise<R[]> {
    const sentAt = this.#clock.now();
    try {
      const stored = values.map(storedValue);
      const bound = this.isPooled ? stored.map(withArrayAsText) : stored;
      const rows = (await this.#client.unsafe(text, bound)) as Row[];
      this.#recordRoundTrip(sentAt);
      rows.forEach(restoreTexts);
      return rows as R[];
    } catch (error) {
      if (!isServerChanged(error)) throw error;
      this.close();
      throw serverChangedError();
    }
  }

  /** Runs statements without values as one transaction. */
  async runScript(script: string): Promise<void> {
    await this.#query(script);
  }

  /** Runs a statement without the session's time limits, unless a pooler is in between. Closes the connection. */
  async runLong(statement: string): Promise<void> {
    try {
      if (!this.isPooled) await this.#applySettings(Object.entries(LONG_SETTINGS));
      await this.#query(statement);
    } finally {
      this.close();
    }
  }

  /** Whether another node may have written a newer timeline than the one that this connection took from the rows. */
  isTimelineOld(now: number): boolean {
    const { timelineSource, tables } = this.server;
    return timelineSource === "rows" && tables !== null && now - this.#checkedAt > ROWS_TIMELINE_MS;
  }

  /** Throws unless the server responds. Closes the connection if the timeline has changed. */
  async check(): Promise<void> {
    const now = this.#clock.now();
    const isOld = this.isTimelineOld(now);
    const [row] = isOld
      ? await this.read<Row>(`SELECT ${this.#reader.newestTimeline} AS timeline`, [])
      : await this.run<Row>(`SELECT ${TIMELINE} AS timeline`, []);
    if (row?.timeline !== this.server.timeline) this.close();
    if (isOld) this.#checkedAt = now;
  }

  /** Closes the connection at once. Pending statements fail. */
  close(): void {
    this.#close(false);
  }

  #close(isLost: boolean): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#client.close({ timeout: 0 }).catch(() => {}); // the connection is closed in any case
    this.#onClose?.(this, isLost);
  }

  /** Returns false if a pooler has dropped the mark. */
  async #start({ address, host, onLogin, onClose }: PostgresConnectOptions): Promise<boolean> {
    await this.#client.connect();
    if (this.#closed) await this.#client.close({ timeout: 0 }); // closed while it connected
    this.#onClose = onClose;
    onLogin();
    const { expectsTables } = this.#reader;
    const { replica, read_only, mark, started, database, tables } = await this.#query(
      `SELECT pg_is_in_recovery()::text AS replica, current_setting('transaction_read_only') AS read_only,
        current_setting('${MARK}', true) AS mark, ${this.#reader.columns}`,
    );
    this.isReadOnly = read_only === "on";
    // A single host that is read-only still serves reads.
    if (replica === "true" || (this.isReadOnly && address.hosts.length > 1)) {
      const name = addressName({ hosts: [host], database: address.database });
      if (replica === "true" && mark !== this.tag) throw new PooledReplicaError(name);
      const problem = replica === "true" ? "is a replica" : "has default_transaction_read_only on";
      throw new HedgerowError("unavailable", `${name} ${problem}: add the primary to the URL`);
    }
    if (!this.isPooled && mark !== this.tag) return false;
    const basic = { started: String(started), database: String(database), tables: tables ?? null };
    this.#isForSetup = !expectsTables && basic.tables === null;
    this.#server = await this.#reader.read((text) => this.#query(text), basic);
    // Behind a pooler, a setting would reach other programs' statements, or pin the session.
    if (!this.isPooled) await this.#applySettings(Object.entries(SETTINGS));
    this.usedAt = this.#checkedAt = this.#clock.now();
    return true;
  }

  /** Applies the settings that the server accepts. No guarantee depends on them. */
  async #applySettings(
    settings: readonly (readonly [name: string, value: string])[],
  ): Promise<void> {
    const calls = settings.map(([name, value]) => `set_config('${name}', '${value}', false)`);
    try {
      await this.#query(`SELECT ${calls.join(" || ")}`);
    } catch (error) {
      if (isConnectionLost(error)) throw error;
      if (settings.length > 1) for (const setting of settings) await this.#applySettings([setting]);
    }
  }

  /** Not prepared, since the server may be a pooler. */
  async #query(text: string): Promise<TextRow> {
    const sentAt = this.#clock.now();
    const [row = {}] = (await this.#client
      .unsafe(`/* ${this.tag} */ ${text}`)
      .simple()) as TextRow[];
    this.#recordRoundTrip(sentAt);
    return row;
  }

  /** The fastest statement counts, since a busy machine delays the others. */
  #recordRoundTrip(sentAt: number): void {
    const ms = INSPECT_AFTER.roundTrips * (this.#clock.now() - sentAt);
    this.inspectAfterMs = Math.max(INSPECT_AFTER.minMs, Math.min(this.inspectAfterMs, ms));
  }

  /** Adds the tag, and replaces the timeline's functions, which the server may refuse, by a check of the server. */
  #adapt(statement: string): string {
    const timeline = this.#reader.guardedTimeline(this.server, !this.#isForSetup);
    const guarded = statement
      .replaceAll(TIMELINE, () => timeline)
      .replaceAll(DURABLE, () => `(${timeline} IS NOT NULL AND ${DURABLE})`);
    return `/* ${this.tag} */ ${guarded}`;
  }
}

export class PooledReplicaError extends HedgerowError {
  constructor(name: string) {
    const problem = `${name} is a pooler that sends statements to a replica`;
    super("unavailable", `${problem}: give it only the primary, or add the primary to the URL`);
  }
}

function storedValue(value: Value): Value {
  if (typeof value === "string") return toStored(value);
  return Array.isArray(value) ? (value.map(storedValue) as Value) : value;
}

/** Bun asks the server for the type of an array. Without a prepared statement that costs a round trip each time. */
function withArrayAsText(value: Value): Value {
  if (typeof value !== "object" || value === null) return value;
  const quote = (item: string | number | null) =>
    typeof item === "string" ? `"${item.replace(/["\\]/g, "\\$&")}"` : String(item ?? "NULL");
  return `{${value.map(quote).join(",")}}`;
}

function restoreTexts(row: Record<string, Row[string]>): void {
  for (const column in row) {
    const value = row[column];
    if (typeof value === "string") row[column] = fromStored(value);
  }
}
