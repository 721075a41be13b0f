// A PostgreSQL primary with a synchronous replica, and their faults. Imports nothing of src.
import type { LatePromotion } from "../../kit/histories/log-model.ts";
import { PostgresServer } from "../../kit/postgres/server.ts";
import { until } from "../../kit/wait.ts";
import type { StoreSettings } from "../stores.ts";
import type { Endpoint, Route } from "./postgres-routes.ts";

const WAIT_MS = 90_000;
/** The signals of PostgreSQL's shutdown modes. */
const SHUTDOWNS = { fast: "SIGINT", immediate: "SIGQUIT" } as const;
const CLIENTS = `pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()`;

export class ReplicatedPostgres implements AsyncDisposable {
  private constructor(
    private readonly primary: PostgresServer,
    private readonly replica: PostgresServer,
    private readonly endpoint: Endpoint,
    private readonly resources: AsyncDisposableStack,
  ) {}

  static async start(route: Route): Promise<ReplicatedPostgres> {
    await using stack = new AsyncDisposableStack();
    // The replica copies this setting. By default it would reconnect 5 s after a restart of the primary.
    const primary = stack.use(await PostgresServer.start({ wal_retrieve_retry_interval: "100" }));
    const replica = stack.use(await PostgresServer.replica(primary));
    await primary.sql("ALTER SYSTEM SET synchronous_standby_names = 'replica'");
    await primary.sql("SELECT pg_reload_conf()");
    await until(
      "the replica is synchronous",
      async () => {
        const text = "SELECT 1 FROM pg_stat_replication WHERE sync_state = 'sync'";
        return (await primary.sql(text)).length > 0;
      },
      WAIT_MS,
    );
    const endpoint = stack.use(await route.open("127.0.0.1", primary, replica));
    return new ReplicatedPostgres(primary, replica, endpoint, stack.move());
  }

  get settings(): StoreSettings {
    return this.endpoint.settings;
  }

  /** Ends the backends of all clients. A commit that waits for the replica becomes visible. */
  async terminateBackends(): Promise<void> {
    await this.primary.sql(`SELECT pg_terminate_backend(pid) FROM ${CLIENTS}`);
  }

  /** Restarts the primary. A commit that waits for the replica becomes visible. */
  async restart(mode: keyof typeof SHUTDOWNS): Promise<void> {
    await this.primary.stop(SHUTDOWNS[mode]);
    await this.primary.restart();
  }

  /** Waits until at least `count` commits wait for the replica. */
  async commitsWait(count: number): Promise<void> {
    await until(
      "commits wait for the replica",
      async () => {
        const waiting = await this.primary.sql(
          `SELECT 1 FROM ${CLIENTS} AND wait_event = 'SyncRep'`,
        );
        return waiting.length >= count;
      },
      WAIT_MS,
    );
  }

  /** Suspends the replica while `work` runs. */
  async whileReplicaHangs(work: () => Promise<void>): Promise<void> {
    this.replica.pause();
    try {
      await work();
    } finally {
      this.replica.resume();
    }
  }

  /** Stops the primary at once, and promotes the replica. */
  async promote(): Promise<void> {
    await this.primary.stop(SHUTDOWNS.immediate);
    await this.#promoteReplica();
  }

  /** Stops the replica, runs `work`, stops the primary, and promotes the replica, which lacks all commits of that time. */
  async promoteLate(work: () => Promise<void>): Promise<LatePromotion> {
    const replicaLostAt = performance.now();
    await this.replica.stop(SHUTDOWNS.fast);
    await work();
    const primaryStoppingAt = performance.now();
    await this.primary.stop(SHUTDOWNS.immediate);
    const primaryStoppedAt = performance.now();
    await this.replica.restart();
    await this.#promoteReplica();
    return { replicaLostAt, primaryStoppingAt, primaryStoppedAt };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resources.disposeAsync();
  }

  async #promoteReplica(): Promise<void> {
    await this.replica.promote();
    this.endpoint.onPromoted(this.replica);
  }
}
