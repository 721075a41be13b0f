// Databases in the emulator, which Google's administration clients create. Imports nothing of src.
import { DatabaseAdminClient, InstanceAdminClient, SpannerClient } from "@google-cloud/spanner-api";
import { credentials } from "@grpc/grpc-js";
import { sharedEmulator } from "./emulator.ts";

/** Statements that create the tables of the Go system. */
export const GO_SYSTEM_TABLES = [
  `CREATE TABLE locktable (
    name STRING(MAX) NOT NULL,
    heartbeat TIMESTAMP OPTIONS (allow_commit_timestamp=true),
    token TIMESTAMP OPTIONS (allow_commit_timestamp=true),
    writer STRING(MAX),
  ) PRIMARY KEY (name)`,
  `CREATE TABLE logtable (
    id STRING(MAX),
    key STRING(MAX),
    value STRING(MAX),
    leader STRING(MAX),
    timestamp TIMESTAMP OPTIONS (allow_commit_timestamp=true),
  ) PRIMARY KEY (key, id)`,
] as const;

export interface DatabaseName {
  readonly project: string;
  readonly instance: string;
  readonly database: string;
}

const CALL = { timeout: 10_000 };
const ALREADY_EXISTS = 6;

/** Options of Google's clients for the emulator at `host`. */
export function emulatorOptions(host: string) {
  const url = new URL(`http://${host}`);
  return {
    servicePath: url.hostname,
    port: Number(url.port),
    sslCreds: credentials.createInsecure(),
    projectId: "emulator",
    // Without this, Google's library would ask a metadata server for the same value.
    clientOptions: { universe_domain: "googleapis.com" },
    "grpc.use_local_subchannel_pool": 1,
    "grpc.initial_reconnect_backoff_ms": 20,
    "grpc.max_reconnect_backoff_ms": 100,
  };
}

export function databasePath({ project, instance, database }: DatabaseName): string {
  return `projects/${project}/instances/${instance}/databases/${database}`;
}

/** Creates a database, and its instance if it is missing. Returns the path. An instance has at most 100 databases. */
export async function createDatabase(
  host: string,
  name: DatabaseName,
  statements: readonly string[] = GO_SYSTEM_TABLES,
): Promise<string> {
  await createInstance(host, name);
  const admin = new DatabaseAdminClient(emulatorOptions(host));
  try {
    const parent = `projects/${name.project}/instances/${name.instance}`;
    const createStatement = `CREATE DATABASE \`${name.database}\``;
    const request = { parent, createStatement, extraStatements: [...statements] };
    const [operation] = await admin.createDatabase(request, CALL);
    await operation.promise();
    return databasePath(name);
  } finally {
    await admin.close();
  }
}

/** Creates the instance if it is missing. */
async function createInstance(
  host: string,
  { project, instance }: Omit<DatabaseName, "database">,
): Promise<void> {
  const admin = new InstanceAdminClient(emulatorOptions(host));
  try {
    const parent = `projects/${project}`;
    const config = `${parent}/instanceConfigs/emulator-config`;
    const request = { config, displayName: instance, nodeCount: 1 };
    const [operation] = await admin.createInstance(
      { parent, instanceId: instance, instance: request },
      CALL,
    );
    await operation.promise();
  } catch (error) {
    if (!(error instanceof Error && "code" in error && error.code === ALREADY_EXISTS)) throw error;
  } finally {
    await admin.close();
  }
}

/** Deletes an instance with its databases, if it exists. `name`: `projects/P/instances/I`. */
export async function deleteInstance(host: string, name: string): Promise<void> {
  const admin = new InstanceAdminClient(emulatorOptions(host));
  try {
    await admin.deleteInstance({ name }, CALL);
  } finally {
    await admin.close();
  }
}

/** Runs DDL statements. */
export async function changeSchema(
  { host, path }: Pick<FreshDatabase, "host" | "path">,
  ...statements: string[]
): Promise<void> {
  const admin = new DatabaseAdminClient(emulatorOptions(host));
  try {
    const [operation] = await admin.updateDatabaseDdl({ database: path, statements }, CALL);
    await operation.promise();
  } finally {
    await admin.close();
  }
}

export async function dropDatabase(host: string, path: string): Promise<void> {
  const admin = new DatabaseAdminClient(emulatorOptions(host));
  try {
    await admin.dropDatabase({ database: path }, CALL);
  } finally {
    await admin.close();
  }
}

/** A database that is dropped at its disposal. */
export interface FreshDatabase extends AsyncDisposable {
  readonly host: string;
  /** `projects/P/instances/I/databases/D` */
  readonly path: string;
}

let made = 0;

/** Creates a database in the shared emulator. */
export async function freshDatabase(
  statements: readonly string[] = GO_SYSTEM_TABLES,
): Promise<FreshDatabase> {
  const host = await sharedEmulator();
  // With the process id, since tests of other processes may use the same emulator.
  const database = `test-${process.pid}-${made++}`;
  const name = { project: "hedgerow", instance: "tests", database };
  const path = await createDatabase(host, name, statements);
  return { host, path, [Symbol.asyncDispose]: () => dropDatabase(host, path) };
}

/** Creates a client for queries without the store. The caller closes the client. */
export function dataClient(host: string): SpannerClient {
  return new SpannerClient(emulatorOptions(host));
}
