import type { SpannerClient, v1 } from "@google-cloud/spanner-api";
import { optionalDependencies } from "../../../package.json";
import { HedgerowError } from "../../errors.ts";
import type { Operation } from "../../runtime/operation.ts";
import { environmentVariable } from "../../runtime/system.ts";

export type { SpannerClient };

/** Connection options of Google's clients. `emulatorHost`: `host:port`, or null for Cloud Spanner. */
async function clientOptions(emulatorHost: string | null) {
  const common = {
    // Separate connections, so the traffic of one client does not delay another.
    "grpc.use_local_subchannel_pool": 1,
    // Reconnects quickly. The default of 120 s is longer than most leases.
    "grpc.initial_reconnect_backoff_ms": 100,
    "grpc.max_reconnect_backoff_ms": 1_000,
    // Ends a long call on a dead connection. As in Google's own client: its servers close a connection with a ping
    // more often than every 30 s. `LiveClient` protects the lease.
    "grpc.keepalive_time_ms": 120_000,
    "grpc.keepalive_timeout_ms": 5_000,
  };
  if (emulatorHost === null) return common;
  const [, servicePath, port] = /^([\w.-]+|\[[\da-fA-F:.]+\]):(\d{1,5})$/.exec(emulatorHost) ?? [];
  if (servicePath === undefined || Number(port) < 1 || Number(port) > 65_535) {
    throw new HedgerowError(
      "invalid_argument",
      `SPANNER_EMULATOR_HOST ${JSON.stringify(emulatorHost)}: give host:port, as in 127.0.0.1:9010`,
    );
  }
  const { credentials } = await import("@grpc/grpc-js").catch(notInstalled);
  return {
    ...common,
    servicePath,
    port: Number(port),
    sslCreds: credentials.createInsecure(),
    projectId: "emulator",
    // No proxy, since the emulator is local.
    "grpc.enable_http_proxy": 0,
    // Without this, Google's library would ask a metadata server for the same value.
    clientOptions: { universe_domain: "googleapis.com" },
  };
}

const KEY_FILE = "GOOGLE_APPLICATION_CREDENTIALS";

/**
 * Creates one of Google's clients, and waits until it has found credentials: those of `former`, if given. A client
 * without them must not be called, since it would throw an error that cannot be caught. Throws `store_failed` without
 * credentials, and `not_supported` without Google's package, which takes 50 MB that no other store needs.
 */
export async function makeGoogleClient<Name extends keyof typeof v1>(
  name: Name,
  emulatorHost: string | null,
  former: SpannerClient | null = null,
): Promise<InstanceType<(typeof v1)[Name]>> {
  const options = await clientOptions(emulatorHost);
  // The path skips the package's message classes, which are unused, and which Bun cannot compile to bytecode. Bun
  // compiles programs without the package only if `catch` follows the import.
  const { [name]: GoogleClient } =
    await import("@google-cloud/spanner-api/build/src/v1/index.js").catch(notInstalled);
  const client = new GoogleClient({ ...options, ...(former !== null && { auth: former.auth }) });
  try {
    await client.initialize();
    return client as InstanceType<(typeof v1)[Name]>;
  } catch (cause) {
    const keyFile = environmentVariable(KEY_FILE);
    const message =
      keyFile === null
        ? `no credentials for Google Cloud: run gcloud auth application-default login, set ${KEY_FILE}, or use Workload Identity`
        : `${KEY_FILE}=${keyFile} is not a credentials file: name another, or unset it`;
    throw new HedgerowError("store_failed", message, { cause });
  }
}

/** Creates a client of Spanner's API. Reuses the credentials of `former`. */
export function makeClient(
  emulatorHost: string | null,
  former?: SpannerClient,
): Promise<SpannerClient> {
  return makeGoogleClient("SpannerClient", emulatorHost, former);
}

const PACKAGE = "@google-cloud/spanner";

function notInstalled(cause: { readonly code?: string }): never {
  if (cause.code !== "ERR_MODULE_NOT_FOUND") throw cause;
  const wanted = `${PACKAGE}@${optionalDependencies[PACKAGE]}`;
  const message = `Cloud Spanner's client is not installed: run bun add ${wanted}`;
  throw new HedgerowError("not_supported", message, { cause });
}

/** Disables the retries of Google's client, which would delay errors of streams by 7 s. */
const ONCE = { retry: null, retryRequestOptions: { retries: 0, noResponseRetries: 0 } };
/**
 * Sends the call directly to the region of the row's leader, which saves a round trip if the instance has several
 * regions.
 */
const TO_LEADER = { otherArgs: { headers: { "x-goog-spanner-route-to-leader": "true" } } };

/**
 * Options that end a call to Spanner with its operation. `isWriting`: the call belongs to a write or a read-write
 * transaction. Throws if the operation has ended, since gRPC interprets a timeout of 0 as none.
 */
export function callOptions(operation: Operation, isWriting: boolean) {
  operation.check();
  const timeout = Math.max(1, Math.ceil(operation.remainingMs()));
  const options = { ...ONCE, timeout, signal: operation.signal };
  // Copied, since Google's client adds its own headers to the object.
  return isWriting ? { ...options, ...structuredClone(TO_LEADER) } : options;
}
