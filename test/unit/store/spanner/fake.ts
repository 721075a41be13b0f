// A client of Spanner's API that answers as the test says, with a clock that the test sets.
import type { CallOptions } from "../../../../src/runtime/runtime.ts";
import type { SpannerClient } from "../../../../src/store/spanner/client.ts";
import { Connection, type ConnectionOptions } from "../../../../src/store/spanner/connection.ts";
import { Grpc } from "../../../../src/store/spanner/errors.ts";
import { deleteRows, type Mutation } from "../../../../src/store/spanner/values.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";
import { FakeStream } from "./stream.ts";

export type Method =
  | "createSession"
  | "deleteSession"
  | "executeSql"
  | "executeStreamingSql"
  | "read"
  | "streamingRead"
  | "commit"
  | "rollback";

/** Spanner's reaction to a call: a response, an error with a code (null: without one), or silence. */
export type Script = { readonly answer: object } | { readonly code: number | null } | "silence";

export interface Call {
  readonly method: Method;
  // biome-ignore lint/suspicious/noExplicitAny: each method has another message
  readonly request: any;
  readonly options: { timeout: number; retry: null; signal?: AbortSignal | undefined };
  /** Ends a silent call with a response, by default the usual one. */
  answer(message?: object): void;
  fail(code: number | null): void;
}

export const TOKEN = { stringValue: "2026-01-02T03:04:05.678901Z" };
/** Timestamp of each commit, in microseconds. */
export const COMMIT_MICROS = 1_700_000_000_000_123;

/** An error of Google's clients. `missing`: type of the missing resource, for NOT_FOUND. */
export function refusal(code: number | null, missing?: string): Error {
  const details = missing && {
    statusDetails: [{ resourceType: `type.googleapis.com/google.spanner.v1.${missing}` }],
  };
  return Object.assign(new Error(`code ${code}`), code !== null && { code }, details);
}

export class FakeSpanner {
  readonly calls: Call[] = [];
  /** Reaction to calls without a reaction of `next`; undefined: the usual response. */
  onCall: (call: Call) => Script | Error | undefined = () => undefined;
  /** Whether responses arrive although their call was canceled. */
  deaf = false;
  closed = false;
  readonly #scripts = new Map<Method, (Script | Error)[]>();
  #made = 0;

  constructor(
    readonly clock = new ManualClock(),
    readonly channel = { getConnectivityState: () => 2, watchConnectivityState: () => {} },
  ) {}

  /** Sets the reactions to the next calls of a method, in order. */
  next(method: Method, ...scripts: (Script | Error)[]): void {
    this.#scripts.set(method, [...(this.#scripts.get(method) ?? []), ...scripts]);
  }

  of(method: Method): Call[] {
    return this.calls.filter((call) => call.method === method);
  }

  last(method: Method): Call {
    const call = this.of(method).at(-1);
    if (call === undefined) throw new Error(`${method} was not called`);
    return call;
  }

  get client(): SpannerClient {
    const unary = (method: Method) => (request: object, options: Call["options"]) =>
      this.#unary(method, request, options).then((message) => [message]);
    const streaming = (method: Method) => (request: object, options: Call["options"]) => {
      // Google's library does not end streams with the signal.
      const cancel = new AbortController();
      const parts = this.#unary(method, request, { ...options, signal: cancel.signal });
      return new FakeStream(parts, () => cancel.abort());
    };
    this.#client ??= {
      initialize: async () => ({ getChannel: () => this.channel }),
      close: async () => {
        this.closed = true;
      },
      createSession: unary("createSession"),
      deleteSession: unary("deleteSession"),
      executeSql: unary("executeSql"),
      executeStreamingSql: streaming("executeStreamingSql"),
      read: unary("read"),
      streamingRead: streaming("streamingRead"),
      commit: unary("commit"),
      rollback: unary("rollback"),
    } as unknown as SpannerClient;
    return this.#client;
  }
  #client: SpannerClient | undefined;

  #unary(method: Method, request: object, options: Call["options"]): Promise<object> {
    const { promise, resolve, reject } = Promise.withResolvers<object>();
    const fail = (code: number | null) => reject(refusal(code));
    const usual = () => this.#usual(method, request);
    const call: Call = { method, request, options, fail, answer: (m = usual()) => resolve(m) };
    this.calls.push(call);
    if (this.closed) fail(null);
    // gRPC ends a call by its deadline, and with its signal.
    const timer = this.clock.schedule(options.timeout, () => fail(Grpc.DEADLINE_EXCEEDED));
    options.signal?.addEventListener("abort", () => this.deaf || fail(Grpc.CANCELLED));
    const script = this.#scripts.get(method)?.shift() ?? this.onCall(call);
    if (script === undefined) call.answer();
    else if (script instanceof Error) reject(script);
    else if (script === "silence") return promise.finally(() => timer.cancel());
    else if ("code" in script) fail(script.code);
    else call.answer(script.answer);
    return promise.finally(() => timer.cancel());
  }

  #usual(method: Method, request: { transaction?: { begin?: object } }): object {
    this.#made++;
    if (method === "createSession") return { name: `session-${this.#made}` };
    if (method === "commit") {
      return { commitTimestamp: { seconds: String(1_700_000_000), nanos: 123_456 } };
    }
    const begun = request.transaction?.begin && { id: new Uint8Array([this.#made]) };
    const rowType = { fields: [{ name: "token" }] };
    const row = { values: [TOKEN] };
    return { metadata: { rowType, transaction: begun ?? null }, rows: [row], ...row };
  }
}

/** The response to the query of a commit's conditions: the time 1 s, and these tokens by lock. */
export function lookUpAnswer(tokens: Readonly<Record<string, string>>): Script {
  const rows = [
    ["time", "", "", "", "", "1970-01-01T00:00:01Z"],
    ...Object.entries(tokens).map(([name, token]) => ["lock", name, "", "", "", token]),
  ].map((texts) => ({ values: texts.map((stringValue) => ({ stringValue })) }));
  return { answer: { metadata: { transaction: { id: new Uint8Array([7]) } }, rows } };
}

export const MUTATIONS: Mutation[] = [deleteRows("t", ["k"])];

/** A connection to a fake Spanner. Its pauses have their maximum length. */
export class FakeWorld {
  readonly spanner = new FakeSpanner();
  readonly clock = this.spanner.clock;
  readonly connection: Connection;

  constructor(options: Partial<ConnectionOptions> = {}) {
    const runtime = { clock: this.clock, random: { next: () => 0, id: () => "id" } };
    const { client } = this.spanner;
    this.connection = new Connection({ client, database: "d", runtime, ...options });
  }

  /** Runs a transaction that reads a cell, and writes. */
  transact(options: CallOptions = {}, mutations = MUTATIONS): Promise<number> {
    return this.connection.readWrite("change", options, async (transaction) => {
      await transaction.read("t", ["k"], ["token"]);
      transaction.write(...mutations);
      return (commitMicros) => commitMicros;
    });
  }

  write(options: CallOptions = {}): Promise<number> {
    return this.connection.write("insert", options, MUTATIONS);
  }

  async query(options: CallOptions = {}): Promise<number> {
    return (await this.connection.query("look", options, { sql: "SELECT 1" })).length;
  }

  /** Lets time pass. Returns the times of the method's calls, in milliseconds. */
  async timesOf(method: Method, ms: number): Promise<number[]> {
    const times: number[] = [];
    for (let passed = 0; passed <= ms; passed += 10) {
      const before = this.spanner.of(method).length;
      await this.pass(passed === 0 ? 0 : 10);
      for (let n = before; n < this.spanner.of(method).length; n++) times.push(passed);
    }
    return times;
  }

  /** Lets time pass in steps of 10 ms, and runs all pending tasks after each. */
  async pass(ms: number): Promise<void> {
    await settled();
    for (let left = ms; left > 0; left -= 10) {
      this.clock.pass(Math.min(10, left));
      await settled();
    }
  }
}

/** Ends of a call before its response, with the error's code if nothing was sent. */
export const ENDS = [
  ["its caller", "canceled", (_: FakeWorld, caller: AbortController) => caller.abort()],
  ["its deadline", "unavailable", ({ clock }: FakeWorld) => clock.pass(10_000)],
  ["close", "stopped", ({ connection }: FakeWorld) => void connection.close()],
] as const;

/** Runs all pending tasks of the event loop. */
export function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** The result or error of a promise; "pending" if it has neither yet. */
export async function outcome(promise: Promise<unknown>): Promise<unknown> {
  const pending = settled().then(() => "pending");
  return Promise.race([promise.catch((error: unknown) => error), pending]);
}
