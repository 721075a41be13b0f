// A server with responses of Google's that the emulator never sends, such as errors and silence. The tests encode the
// responses. Imports nothing of src.
import { Metadata, Server, ServerCredentials, type ServiceDefinition } from "@grpc/grpc-js";

/** An encoded response, an error, or no response. */
export type Answer = Uint8Array | Refusal | "never";

export interface Refusal {
  readonly code: number;
  /** Type of the missing resource, such as "Database". */
  readonly missing?: string;
  readonly says?: string;
  /** Seconds after which the server wants a retry. */
  readonly retryAfter?: number;
}

/** Responses by the method's path. `call`: number of earlier calls of the method. */
export type Answers = Readonly<Record<string, (call: number, request: Uint8Array) => Answer>>;

export interface FakeGoogle extends AsyncDisposable {
  /** `host:port` */
  readonly host: string;
  /** Number of calls by method. */
  readonly calls: ReadonlyMap<string, number>;
  /** Number of canceled calls by method. */
  readonly canceled: ReadonlyMap<string, number>;
  /** Headers of the last call by method. */
  readonly headers: ReadonlyMap<string, Metadata>;
}

const SPANNER = "/google.spanner.v1.Spanner/";
const ADMIN = "/google.spanner.admin.database.v1.DatabaseAdmin/";
export const METHODS = {
  createSession: `${SPANNER}CreateSession`,
  deleteSession: `${SPANNER}DeleteSession`,
  executeSql: `${SPANNER}ExecuteSql`,
  executeStreamingSql: `${SPANNER}ExecuteStreamingSql`,
  read: `${SPANNER}Read`,
  commit: `${SPANNER}Commit`,
  createDatabase: `${ADMIN}CreateDatabase`,
  updateDatabaseDdl: `${ADMIN}UpdateDatabaseDdl`,
  testIamPermissions: `${ADMIN}TestIamPermissions`,
  getOperation: "/google.longrunning.Operations/GetOperation",
} as const;

/** Responses of a database without rows. */
export const EMPTY_DATABASE: Answers = {
  [METHODS.createSession]: () => text(1, "s"),
  [METHODS.deleteSession]: () => new Uint8Array(),
  [METHODS.executeSql]: () => new Uint8Array(),
};

const bytesAsTheyAre = {
  requestSerialize: (bytes: Buffer) => bytes,
  requestDeserialize: (bytes: Buffer) => bytes,
  responseSerialize: (bytes: Buffer) => bytes,
  responseDeserialize: (bytes: Buffer) => bytes,
  requestStream: false,
} as const;

/** A call with one response or a stream. */
interface Call {
  readonly request: Buffer;
  readonly metadata: Metadata;
  on(event: "cancelled", listen: () => void): unknown;
  write(bytes: Buffer): void;
  end(): void;
  emit(event: "error", status: object): void;
}
type Reply = (refusal: object | null, bytes?: Buffer) => void;

export async function fakeGoogle(answers: Answers): Promise<FakeGoogle> {
  const calls = new Map<string, number>();
  const canceled = new Map<string, number>();
  const headers = new Map<string, Metadata>();
  const server = new Server();
  const paths = Object.values(METHODS);
  const service: ServiceDefinition = Object.fromEntries(
    paths.map((path) => [
      path,
      { path, ...bytesAsTheyAre, responseStream: path === METHODS.executeStreamingSql },
    ]),
  );
  const methods = paths.map((path) => [
    path,
    (call: Call, reply: Reply = streamed(call)) => {
      const count = calls.get(path) ?? 0;
      calls.set(path, count + 1);
      headers.set(path, call.metadata);
      call.on("cancelled", () => canceled.set(path, (canceled.get(path) ?? 0) + 1));
      const answer = answers[path]?.(count, call.request) ?? { code: 12 };
      if (answer === "never") return;
      if ("code" in answer) reply(statusOf(answer));
      else reply(null, Buffer.from(answer));
    },
  ]);
  server.addService(service, Object.fromEntries(methods));
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    );
  });
  return {
    host: `127.0.0.1:${port}`,
    calls,
    canceled,
    headers,
    async [Symbol.asyncDispose]() {
      server.forceShutdown();
    },
  };
}

/** Sends a response as a stream with one part. */
function streamed(call: Call): Reply {
  return (refusal, bytes) => {
    if (refusal !== null) return call.emit("error", refusal);
    call.write(bytes as Buffer);
    call.end();
  };
}

function statusOf({ code, missing, says = "refused", retryAfter }: Refusal) {
  const metadata = new Metadata();
  const detail = (type: string, bytes: Uint8Array) => {
    const any = [text(1, `type.googleapis.com/google.rpc.${type}`), part(2, bytes)];
    const status = [whole(1, code), part(3, Buffer.concat(any))];
    metadata.set("grpc-status-details-bin", Buffer.concat(status));
  };
  if (missing !== undefined) {
    detail("ResourceInfo", text(1, `type.googleapis.com/google.spanner.admin.${missing}`));
  }
  if (retryAfter !== undefined) detail("RetryInfo", part(1, whole(1, retryAfter)));
  return { code, details: says, metadata };
}

/** Encodes a field of a message with bytes; `text` and `whole` do so with a text and a whole number. */
export function part(field: number, bytes: Uint8Array): Uint8Array {
  return Buffer.concat([varint(field * 8 + 2), varint(bytes.length), bytes]);
}
export const text = (field: number, value: string) => part(field, Buffer.from(value));
export const whole = (field: number, value: number) =>
  Buffer.concat([varint(field * 8), varint(value)]);

/** Encodes a result with one row of texts. */
export function row(...values: string[]): Uint8Array {
  return part(2, Buffer.concat(values.map((value) => part(1, text(3, value)))));
}

/** Encodes a long-running operation. A number is the code of its failure. */
export function operation(state: "running" | "done" | number): Uint8Array {
  const name = text(1, "projects/p/instances/ii/databases/dd/operations/o");
  if (state === "running") return name;
  const done = whole(3, 1);
  if (state === "done") return Buffer.concat([name, done]);
  const status = [whole(1, state), text(2, "the work failed")];
  return Buffer.concat([name, done, part(4, Buffer.concat(status))]);
}

function varint(value: number): Uint8Array {
  const bytes = [];
  for (let rest = value; ; rest = Math.floor(rest / 128)) {
    if (rest < 128) return Uint8Array.from([...bytes, rest]);
    bytes.push((rest % 128) + 128);
  }
}
