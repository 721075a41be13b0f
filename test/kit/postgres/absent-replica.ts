// Counts the commits that wait for a synchronous replica. Imports nothing of src.
import { SQL } from "bun";
import { PostgresServer } from "./server.ts";

/** A server whose synchronous replica never responds. Each commit that waits for it is counted, and then released. */
export class AbsentReplica implements AsyncDisposable {
  /** Each wait, by its backend and the start of its statement. */
  readonly #waits = new Set<string>();
  readonly #releasing: Promise<void>;
  #isOpen = true;

  private constructor(readonly primary: PostgresServer) {
    this.#releasing = this.#releaseCommits();
  }

  static async start(): Promise<AbsentReplica> {
    return new AbsentReplica(await PostgresServer.start({ synchronous_standby_names: "'absent'" }));
  }

  /** Includes each commit whose client has its response. */
  get waits(): number {
    return this.#waits.size;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOpen = false;
    await this.#releasing;
    await this.primary[Symbol.asyncDispose]();
  }

  /** PostgreSQL acknowledges a commit whose wait is canceled. */
  async #releaseCommits(): Promise<void> {
    await using client = new SQL(this.primary.url, { max: 1, tls: false });
    for (; this.#isOpen; await Bun.sleep(2)) {
      const waiting = await client`SELECT pid, query_start::text AS start FROM pg_stat_activity
        WHERE wait_event = 'SyncRep'`;
      for (const { pid, start } of waiting) {
        if (this.#waits.has(`${pid} ${start}`)) continue;
        this.#waits.add(`${pid} ${start}`);
        await client`SELECT pg_cancel_backend(${pid})`;
      }
    }
  }
}
