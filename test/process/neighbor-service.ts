// The user's service on the nodes' PostgreSQL. Imports nothing of src.
import { SQL } from "bun";

const PAUSE_MS = 50;
const TOO_MANY_CONNECTIONS = "53300";

/** Keeps some connections, and opens a further one all the time. */
export class NeighborService implements AsyncDisposable {
  attempts = 0;
  refusals = 0;
  /** The greatest number of the nodes' backends that it has seen. */
  peak = 0;
  #isStopped = false;
  readonly #loops: Promise<unknown>;

  private constructor(
    private readonly url: string,
    private readonly kept: readonly SQL[],
  ) {
    this.#loops = Promise.all([
      this.#repeat(() => this.#open()),
      this.#repeat(() => this.#count()),
    ]);
  }

  /** `connections` is at least 2. */
  static async start(url: string, connections: number): Promise<NeighborService> {
    const kept = Array.from({ length: connections }, () => createClient(url));
    for (const client of kept) await client`SELECT 1`;
    return new NeighborService(url, kept);
  }

  /** Locks the nodes' tables, as a migration of the service might. */
  async lockTables(seconds: number): Promise<void> {
    // An attempt gives way, since its order of tables could deadlock with a node's.
    const lock = `DO $$BEGIN
      LOOP BEGIN
        SET LOCAL lock_timeout = 500;
        LOCK locktable_last, locktable, logtable_keys, logtable;
        EXIT;
      EXCEPTION WHEN lock_not_available OR deadlock_detected THEN END; END LOOP;
      PERFORM pg_sleep(${seconds});
    END$$`;
    await (this.kept[1] as SQL).unsafe(lock);
  }

  /** Returns the figures since the last call. */
  takeFigures(): { attempts: number; refusals: number; peak: number } {
    const { attempts, refusals, peak } = this;
    this.attempts = this.refusals = this.peak = 0;
    return { attempts, refusals, peak };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await this.#loops;
    await Promise.all(this.kept.map((client) => client.close()));
  }

  async #repeat(step: () => Promise<void>): Promise<void> {
    while (!this.#isStopped) {
      await step();
      await Bun.sleep(PAUSE_MS);
    }
  }

  async #open(): Promise<void> {
    const client = createClient(this.url);
    try {
      await client`SELECT 1`;
    } catch (error) {
      if (!(error instanceof SQL.PostgresError) || error.errno !== TOO_MANY_CONNECTIONS)
        throw error;
      this.refusals++;
    } finally {
      this.attempts++;
      await client.close();
    }
  }

  async #count(): Promise<void> {
    const client = this.kept[0] as SQL;
    const backends = await client`SELECT FROM pg_stat_activity WHERE application_name = 'hedgerow'`;
    this.peak = Math.max(this.peak, backends.length);
  }
}

/** Without a timeout, Bun does not repeat a refused attempt. */
function createClient(url: string): SQL {
  return new SQL(url, { max: 1, tls: false, connectionTimeout: 0 });
}
