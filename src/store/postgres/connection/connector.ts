import { SQL } from "bun";
import { HedgerowError } from "../../../errors.ts";
import type { Logger } from "../../../observe/logger.ts";
import { Operation } from "../../../runtime/operation.ts";
import type { Runtime, Timer } from "../../../runtime/runtime.ts";
import { addressName, type PostgresAddress, type PostgresHost } from "./address.ts";
import { Connection, type PostgresConnectOptions, type SqlClientFactory } from "./connection.ts";
import { isRefusedParameter, isTransient, isRefusedAnyway } from "../errors.ts";
import { HostResolver } from "./host-resolver.ts";
import { OrphanedBackends } from "./orphaned-backends.ts";
import type { PrimaryServer, ServerReader } from "./server-reader.ts";
import { UsedServers } from "./used-servers.ts";

/** Milliseconds without a response after which the next host is also tried. */
const NEXT_HOST_MS = 250;

/** Connects to the primary among the hosts of an address. */
export class Connector {
  readonly servers = new UsedServers();
  readonly orphans: OrphanedBackends;
  /** Name of the database in errors, without user and password. */
  readonly name: string;
  /** In the order in which they are tried, the last primary first. */
  #hosts: readonly PostgresHost[];
  /** Hosts that have refused or dropped the mark. */
  readonly #poolers = new Set<PostgresHost>();
  /** Hosts that have returned the mark. */
  readonly #directHosts = new Set<PostgresHost>();
  readonly #resolver: HostResolver;
  readonly #tagSuffix: string;
  #hasConnected = false;
  readonly #replaced = Promise.withResolvers<HedgerowError>();
  #replacedError: HedgerowError | null = null;

  constructor(
    readonly address: PostgresAddress,
    readonly reader: ServerReader,
    readonly runtime: Runtime,
    readonly logger: Logger,
    /** Identifies the cluster in the census of connections; null if the connections are not part of the budget. */
    readonly cluster: string | null,
    private readonly createClient: SqlClientFactory = (url, options) => new SQL(url, options),
  ) {
    this.name = addressName(address);
    this.#hosts = address.hosts;
    this.#tagSuffix = cluster === null ? "" : `:${runtime.random.id()}:${cluster}`;
    this.#resolver = new HostResolver(runtime.clock);
    this.orphans = new OrphanedBackends(runtime.clock);
  }

  /** Resolves when the address leads to another database than before. */
  get replaced(): Promise<HedgerowError> {
    return this.#replaced.promise;
  }

  /** Whether `replaced` has resolved. No connection is opened any more. */
  get isReplaced(): boolean {
    return this.#replacedError !== null;
  }

  /**
   * Whether to try again after an error of `connect`. Settings that have worked once are no mistake: a refused password
   * or certificate is then an outage, as during a rotation.
   */
  isRetryable(error: unknown): boolean {
    return !this.isReplaced && (this.#hasConnected || isTransient(error));
  }

  /**
   * Connects to the first primary that responds. If there is none, throws the most specific error. `closed` ends all
   * attempts.
   */
  connect(closed: AbortSignal): Promise<Connection> {
    if (this.#replacedError !== null) return Promise.reject(this.#replacedError);
    const hosts = this.#hosts;
    const { promise, resolve, reject } = Promise.withResolvers<Connection>();
    const failures: unknown[] = [];
    let asked = 0;
    let isFound = false;
    let timer: Timer | null = null;
    const askNext = () => {
      timer?.cancel();
      const host = hosts[asked];
      if (host === undefined || isFound) return;
      asked++;
      timer = this.runtime.clock.schedule(NEXT_HOST_MS, askNext);
      this.#open(host, closed).then(
        (connection) => {
          if (isFound) return connection.close();
          isFound = true;
          timer?.cancel();
          resolve(connection);
        },
        (error: unknown) => {
          failures.push(error);
          if (failures.length < hosts.length) return askNext();
          reject(this.#chooseError(failures));
        },
      );
    };
    askNext();
    return promise;
  }

  /** Chooses the most specific of the hosts' errors. */
  #chooseError(failures: readonly unknown[]): unknown {
    const replaced = failures.find((failure) => failure instanceof OtherDatabaseError);
    if (replaced === undefined)
      return failures.find((failure) => !isTransient(failure)) ?? failures[0];
    this.#replacedError = replaced;
    this.#replaced.resolve(replaced);
    return replaced;
  }

  async #open(host: PostgresHost, closed: AbortSignal): Promise<Connection> {
    const { createClient, address, runtime, reader } = this;
    using operation = new Operation(runtime.clock, "connect", {}, address.connectTimeoutMs, closed);
    let hasLoggedIn = false;
    const onLogin = (): void => {
      hasLoggedIn = true;
    };
    try {
      const password = await operation.race(askPassword(address));
      const ip = await operation.race(this.#resolver.resolve(host, operation.signal));
      const onClose = this.orphans.onClose.bind(this.orphans);
      const options = {
        createClient,
        address,
        host,
        tagSuffix: this.#tagSuffix,
        ip,
        password,
        runtime,
        reader,
        operation,
        onLogin,
        onClose,
      };
      return this.#accept(host, await this.#openDirectOrPooled(options));
    } catch (error) {
      this.#resolver.onFailure(host);
      if (error !== operation.ended) throw error;
      this.orphans.onAttemptLost();
      if (hasLoggedIn) throw noStatementError(this.#nameOf(host), operation.timeoutMs);
      const problem = `${this.#nameOf(host)} cannot be reached within ${operation.timeoutMs} ms`;
      throw new HedgerowError("unavailable", `${problem}: check address, port and network`);
    }
  }

  /** Tries the mark first. A pooler may drop it, or refuse it with any error or by closing the connection. */
  async #openDirectOrPooled(
    options: Omit<PostgresConnectOptions, "isPooled">,
    isRetry = false,
  ): Promise<Connection> {
    const { host } = options;
    let isPooler = true;
    if (!this.#poolers.has(host)) {
      try {
        const direct = await Connection.open({ ...options, isPooled: false });
        if (direct !== null) {
          this.#directHosts.add(host);
          return direct;
        }
      } catch (error) {
        if (error instanceof HedgerowError || isRefusedAnyway(error)) throw error;
        if (this.#directHosts.has(host)) {
          // A lost connection is more likely than a new pooler.
          this.orphans.onAttemptLost();
          if (!isRetry) return this.#openDirectOrPooled(options, true);
        }
        isPooler = isRefusedParameter(error); // after other errors, the next connection tries the mark again
      }
    }
    const pooled = (await Connection.open({ ...options, isPooled: true })) as Connection;
    if (isPooler) this.#poolers.add(host);
    return pooled;
  }

  /** Closes the connection and throws if its server has another database, or is a former primary. */
  #accept(host: PostgresHost, connection: Connection): Connection {
    const error = this.#refusal(host, connection.server);
    if (error !== null) {
      connection.close();
      throw error;
    }
    if (connection.isReadOnly) this.#resolver.onFailure(host);
    this.#hasConnected = true;
    this.servers.add(connection.server);
    this.#hosts = [host, ...this.address.hosts.filter((other) => other !== host)];
    return connection;
  }

  #refusal(host: PostgresHost, server: PrimaryServer): HedgerowError | null {
    const name = this.#nameOf(host);
    if (this.servers.isOtherDatabase(server)) return new OtherDatabaseError(name);
    if (!this.servers.isFormerPrimary(server)) return null;
    const problem = `${name} was the primary before a replica was promoted`;
    const fix = "stop it, or restart the nodes if it is a restored backup";
    return new HedgerowError("unavailable", `${problem}: ${fix}`);
  }

  #nameOf(host: PostgresHost): string {
    return addressName({ hosts: [host], database: this.address.database });
  }
}

class OtherDatabaseError extends HedgerowError {
  constructor(name: string) {
    const problem = `${name} is another database than before, as after a restore or an upgrade`;
    super("store_failed", `${problem}: restart this node`);
  }
}

/** A pooler without a free connection accepts the login, and queues the statements. In session mode, idle nodes free none. */
function noStatementError(name: string, timeoutMs: number): HedgerowError {
  const problem = `${name} accepted the login, but ran no statement within ${timeoutMs} ms, like a pooler without a free connection`;
  const fix =
    "use the pooler's transaction mode (PgBouncer: pool_mode = transaction; Supabase: port 6543), or enlarge its pool";
  return new HedgerowError("unavailable", `${problem}: ${fix}`);
}

async function askPassword({ password }: PostgresAddress): Promise<string> {
  try {
    return await password();
  } catch (error) {
    if (error instanceof HedgerowError) throw error;
    throw new HedgerowError("unavailable", "storePassword failed: it must return the password", {
      cause: error,
    });
  }
}
