import { HedgerowError, messageOf } from "../../errors.ts";
import { type Operation, sleepWithBackoff } from "../../runtime/operation.ts";
import { shellWord } from "../../runtime/printed-command.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import { callOptions, makeGoogleClient } from "./client.ts";
import { Grpc, grpcCode, spannerError } from "./errors.ts";
import type { DatabasePath } from "./path.ts";

/** Back-off between two polls of a long-running operation, in milliseconds. */
const POLL_MS = { first: 100, longest: 5_000 };

/** A long-running operation of Spanner. */
interface Work {
  readonly latestResponse: { readonly done?: boolean | null };
  /** Reads the operation's state again. Throws the error of a failed operation. */
  getOperation(): Promise<unknown>;
}

type GoogleClient = Awaited<ReturnType<typeof makeGoogleClient>>;
/** Starts a long-running operation. The options carry the caller's deadline. */
type Start = (call: ReturnType<typeof callOptions>) => Promise<[Work, ...unknown[]]>;

/** Creates a database and its tables. All calls share the deadline of one `Operation`. */
export class Admin {
  #hasStarted = false;

  constructor(
    private readonly path: DatabasePath,
    private readonly emulatorHost: string | null,
    private readonly operation: Operation,
    private readonly runtime: Runtime,
  ) {}

  /** Whether a long-running operation was started. Spanner may continue it after the deadline. */
  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  /**
   * Creates an instance on the emulator; on Google Cloud an instance costs money. Returns false if it already exists.
   */
  async createInstance(): Promise<boolean> {
    const { name, project, instance } = this.path;
    if (this.emulatorHost === null) {
      const command = `gcloud spanner instances create ${instance} --project=${shellWord(project)} --config=regional-us-central1 --description=${instance} --processing-units=100`;
      const problem = "there is no such instance, and creating one costs money";
      throw new HedgerowError("store_failed", `spanner:${name}: ${problem}: ${command}`);
    }
    const client = await makeGoogleClient("InstanceAdminClient", this.emulatorHost);
    const parent = `projects/${project}`;
    const config = `${parent}/instanceConfigs/emulator-config`;
    const request = {
      parent,
      instanceId: instance,
      instance: { config, displayName: instance, nodeCount: 1 },
    };
    return this.#create(client, (call) => client.createInstance(request, call));
  }

  /** Creates the database without tables. Returns false if it already exists. */
  async createDatabase(): Promise<boolean> {
    const { name, project, instance, database } = this.path;
    const client = await makeGoogleClient("DatabaseAdminClient", this.emulatorHost);
    const request = {
      parent: `projects/${project}/instances/${instance}`,
      createStatement: `CREATE DATABASE \`${database}\``,
    };
    try {
      return await this.#create(client, (call) => client.createDatabase(request, call));
    } catch (error) {
      if (codeOf(error) !== Grpc.PERMISSION_DENIED) throw error;
      const fix = `grant it roles/spanner.databaseAdmin on the instance ${instance}, or create the database by other means`;
      const message = `this account may not create spanner:${name}: ${fix}`;
      throw new HedgerowError("store_failed", message, { cause: error });
    }
  }

  /** Runs the statements in order. If one fails, the earlier ones have taken effect. */
  async updateDdl(statements: readonly string[]): Promise<void> {
    const client = await makeGoogleClient("DatabaseAdminClient", this.emulatorHost);
    const request = { database: this.path.name, statements: [...statements] };
    try {
      await this.#finish(client, (call) => client.updateDatabaseDdl(request, call));
    } catch (error) {
      // Such as another object with a table's name.
      if (codeOf(error) !== Grpc.FAILED_PRECONDITION) throw error;
      const fix = "fix the schema by hand, or name other tables with --lock-table and --log-table";
      throw new HedgerowError("store_failed", `${messageOf(error)}: ${fix}`, { cause: error });
    }
  }

  /** Waits until a resource is created. Returns false if it already exists. */
  async #create(client: GoogleClient, start: Start): Promise<boolean> {
    try {
      await this.#finish(client, start);
      return true;
    } catch (error) {
      if (codeOf(error) === Grpc.ALREADY_EXISTS) return false;
      throw error;
    }
  }

  /** Waits until Spanner has done the work, and closes the client. */
  async #finish(client: GoogleClient, start: Start): Promise<void> {
    const { operation } = this;
    try {
      const call = callOptions(operation, false);
      this.#hasStarted = true;
      const [work] = await operation.race(start(call));
      for (let attempt = 0; !work.latestResponse.done; attempt++) {
        await sleepWithBackoff(this.runtime, attempt, POLL_MS, operation.signal);
        await operation.race(work.getOperation()).catch((error: unknown) => {
          if (grpcCode(error) !== Grpc.UNAVAILABLE) throw error; // the operation continues anyway
        });
      }
      await work.getOperation();
    } catch (error) {
      throw spannerError(operation.what, this.path.name, error);
    } finally {
      await client.close();
    }
  }
}

/** The gRPC status behind a HedgerowError. */
function codeOf(error: unknown): number | null {
  return error instanceof Error ? grpcCode(error.cause) : null;
}
