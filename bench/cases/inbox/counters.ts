import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { SQL } from "bun";
import type { PostgresServer } from "../../../test/kit/postgres/server.ts";
import { killProcess, track, waitUntil } from "../../harness/processes.ts";

export const COUNTERS = "counters/";
export const PODS = 3;
/** A round fails if its calls take longer. */
export const GIVE_UP_MS = 240_000;
/** Connections of the callers: ten for each pod, the default of `pg`. */
const POOL_SIZE = 10 * PODS;

/** Milliseconds since the epoch, as the handlers print them. */
export const now = (): number => performance.timeOrigin + performance.now();

/** A contender of `bench inbox`: processes whose handlers add 1 to a stored counter for each call. */
export abstract class Counters implements AsyncDisposable {
  /** The start of each call's handler, by the call's number. */
  readonly starts = new Map<number, number>();
  readonly pool: SQL;
  protected readonly resources = new AsyncDisposableStack();
  protected calls = 0;

  constructor(server: PostgresServer) {
    this.resources.use(server);
    this.pool = new SQL(server.url, { max: POOL_SIZE, tls: false });
    this.resources.defer(() => this.pool.close({ timeout: 0 }));
  }

  /** Queues a call in the session's transaction, or else in one of its own. Returns the call's number. */
  abstract queue(key: string, session?: SQL): Promise<number>;

  protected abstract readStoredSum(): Promise<number>;

  /** Waits until the effects of all calls are stored. Throws if there are more effects than calls. */
  async untilStored(): Promise<void> {
    await waitUntil("all handlers start", GIVE_UP_MS, () => this.starts.size >= this.calls);
    await waitUntil("all calls are stored", GIVE_UP_MS, async () => {
      const sum = await this.readStoredSum();
      if (sum > this.calls) throw new Error(`${this.calls} calls have had ${sum} effects`);
      return sum === this.calls;
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resources.disposeAsync();
  }

  protected startHandlers(command: string[]): Bun.Subprocess {
    const child = Bun.spawn(command, { stdin: "ignore", stderr: "inherit" });
    track(child);
    this.resources.defer(() => killProcess(child));
    createInterface({ input: Readable.from(child.stdout) }).on("line", (line) => {
      const [call, time] = line.split(" ");
      this.starts.set(Number(call), Number(time));
    });
    return child;
  }
}
