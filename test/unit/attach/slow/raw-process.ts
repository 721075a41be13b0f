import { type Client, ConnectError, createClient, type Interceptor } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { createConnectTransport } from "@connectrpc/connect-web";
import type { Roles } from "../../../../src/attach/attachment.ts";
import {
  type AttachResponse,
  type Delivery,
  type DeliveryResult,
  type Grants,
  HedgerowService,
  type WatchAttachmentResponse,
} from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { fromConnectError } from "../../../../src/rpc/errors.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { until } from "../../../kit/wait.ts";

export type Api = Client<typeof HedgerowService>;

const RENEW_EVERY_MS = 100;

export const OWNER = { owns: true, handlesKey: true };
export const LEADER = { leads: true, handlesSend: true };
export const LISTENER = { handlesBroadcast: true };

export const bytes = (text: string) => new TextEncoder().encode(text);
export const textOf = (data: Uint8Array) => new TextDecoder().decode(data);

/** A client without retries. `url`: the HTTP listener, or `grpc://` and the gRPC listener. */
export function apiAt(url: string, headers: Readonly<Record<string, string>> = {}): Api {
  const addHeaders: Interceptor = (next) => (request) => {
    for (const [name, value] of Object.entries(headers)) request.header.set(name, value);
    return next(request);
  };
  const options = { baseUrl: url.replace("grpc:", "http:"), interceptors: [addHeaders] };
  const transport = url.startsWith("grpc:")
    ? createGrpcTransport(options)
    : createConnectTransport({ ...options, useBinaryFormat: true });
  return createClient(HedgerowService, transport);
}

/** Hedgerow's code and message if the call fails, else "ok". Never rejects. */
export function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "ok",
    (thrown: unknown) => {
      const { code, message } = fromConnectError(ConnectError.from(thrown));
      return `${code}: ${message}`;
    },
  );
}

/** An attached process that makes the raw calls. It renews by itself, and leaves all deliveries to the test. */
export class RawProcess {
  readonly api: Api;
  readonly attachment: string;
  /** The responses of all streams. */
  readonly responses: WatchAttachmentResponse[] = [];
  held: Grants | undefined;
  /** If set, renewals list these grants instead of the held ones. */
  inUse: Pick<Grants, "leaderToken" | "shardTokens"> | undefined;
  /** false: the process renews as if the responses were lost. */
  appliesResponses = true;
  /** The outcome of the newest stream. */
  streamEnd: Promise<string> = Promise.resolve("ok");
  #sequence = 0n;
  #applied = 0n;
  #streams = 0n;
  #stream = new AbortController();
  #taken = 0;
  #renewal: Promise<unknown> | null = null;
  #renewing: ReturnType<typeof setInterval> | undefined;

  private constructor(
    url: string,
    readonly terms: AttachResponse,
    public roles: Partial<Roles>,
  ) {
    this.attachment = terms.attachment;
    this.api = apiAt(url, { "hedgerow-attachment": terms.attachment });
  }

  /** Attaches, renews, and opens a stream. */
  static async attach(url: string, roles: Partial<Roles>, name = "test"): Promise<RawProcess> {
    const process = new RawProcess(url, await apiAt(url).attach({ process: name }), roles);
    atEnd(() => process.crash());
    await process.renew();
    // Tests that end the attachment or the node make renewals fail.
    process.#renewing = setInterval(() => {
      if (process.#renewal === null) void outcomeOf(process.renew());
    }, RENEW_EVERY_MS);
    await process.watch(0n);
    return process;
  }

  get deliveries(): Delivery[] {
    return this.responses.flatMap(({ deliveries }) => deliveries);
  }

  get canceled(): bigint[] {
    return this.responses.flatMap(({ canceled }) => canceled);
  }

  get gaps(): number {
    return this.responses.filter(({ gap }) => gap).length;
  }

  /** Renews after the renewal in progress, since the node refuses one that a later one has overtaken. */
  async renew(): Promise<void> {
    while (this.#renewal !== null) await this.#renewal;
    const renewal = this.#sendRenewal();
    this.#renewal = outcomeOf(renewal).finally(() => (this.#renewal = null));
    await renewal;
  }

  async #sendRenewal(): Promise<void> {
    const sequence = ++this.#sequence;
    const { attachment, roles, inUse = this.held } = this;
    const request = { attachment, sequence, applied: this.#applied, roles };
    const { held } = await this.api.renewAttachment({ ...request, ...(inUse && { inUse }) });
    if (!this.appliesResponses) return;
    this.#applied = sequence;
    this.held = held;
  }

  /** Resolves when the process holds this many shards. */
  async untilShards(count: number): Promise<void> {
    await until(() => Object.keys(this.held?.shardTokens ?? {}).length === count);
  }

  /** Closes the stream, and opens the next one. Resolves at its first response. */
  async watch(received: bigint): Promise<void> {
    this.closeStream();
    this.#stream = new AbortController();
    const { signal } = this.#stream;
    const request = { attachment: this.attachment, received, sequence: ++this.#streams };
    const first = Promise.withResolvers<void>();
    const read = async () => {
      for await (const response of this.api.watchAttachment(request, { signal })) {
        if (signal.aborted) return;
        this.responses.push(response);
        first.resolve();
      }
    };
    const reading = read();
    this.streamEnd = outcomeOf(reading);
    await Promise.race([first.promise, reading]);
  }

  closeStream(): void {
    this.#stream.abort();
  }

  /** The first delivery that the test has not taken. */
  async next(): Promise<Delivery> {
    const index = this.#taken++;
    return await until("a delivery arrives", () => this.deliveries[index]);
  }

  async finish({ number }: Delivery, result: DeliveryResult["result"]): Promise<void> {
    await this.api.finishDeliveries({ attachment: this.attachment, results: [{ number, result }] });
  }

  reply(delivery: Delivery, text: string): Promise<void> {
    return this.finish(delivery, { case: "reply", value: bytes(text) });
  }

  async detach(received: bigint): Promise<void> {
    clearInterval(this.#renewing);
    await this.api.detach({ attachment: this.attachment, received });
  }

  /** Stops renewing, and closes the stream. */
  crash(): void {
    clearInterval(this.#renewing);
    this.closeStream();
  }
}
