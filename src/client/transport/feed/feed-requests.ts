import { create, type Message } from "@bufbuild/protobuf";
import type { HedgerowError } from "../../../errors.ts";
import {
  type ChangeFeedRequest,
  type FeedItem,
  HedgerowService,
  type WatchFeedResponse,
} from "../../../gen/hedgerow/v1/hedgerow_pb.ts";
import { nodeErrorFrom } from "../../../rpc/errors.ts";
import type { Operation } from "../../../runtime/operation.ts";
import type { Clock } from "../../../runtime/runtime.ts";
import {
  codecOf,
  failureOf,
  messagesOf,
  type NodeConnectionOptions,
  onlyChunk,
  openPlainStream,
  plainCall,
} from "../connection.ts";
import { bytesOf, type HttpClient } from "../http-client.ts";
import { withIdleTimeout } from "../idle-timeout.ts";
import { isPageStatus, isRefusalInStream, isRefusingStatus } from "../sharing/refusals.ts";

const { watchFeed, changeFeed } = HedgerowService.method;

/** A response of a feed, with the length of its encoding. */
export interface FeedFrame {
  readonly response: WatchFeedResponse;
  readonly encodedBytes: number;
}

/** A failed request of a feed. */
export class FeedRequestFailure {
  /**
   * `kind` "refused": the address does not serve feeds. "page": the same, but its response counts as a failed attempt.
   * "failed": any other failure.
   */
  constructor(
    readonly kind: "refused" | "page" | "failed",
    readonly error: HedgerowError,
  ) {}
}

/** Yields the responses of a new feed, until `operation` ends. Throws `FeedRequestFailure`. */
export async function* readFeed(
  connection: NodeConnectionOptions,
  clock: Clock,
  add: FeedItem[],
  operation: Operation,
  onHeader: (header: Headers) => void,
): AsyncGenerator<FeedFrame, void, undefined> {
  const observer = new StatusObserver(withIdleTimeout(connection.http, clock));
  let received: "no stream" | "stream" | "responses" = "no stream";
  try {
    const request = create(watchFeed.input, { add });
    const observed = { ...connection, http: observer.http };
    const { header, body } = await openPlainStream(observed, watchFeed, request, operation.signal);
    received = "stream";
    onHeader(header);
    for await (const frame of messagesOf(body, { parse: parseFrame })) {
      received = "responses";
      yield frame;
    }
  } catch (thrown) {
    const error = failureOf(thrown);
    if (received === "no stream") throw observer.failureWith(error);
    const isRefused = received === "stream" && isRefusalInStream(thrown, error);
    throw new FeedRequestFailure(isRefused ? "refused" : "failed", error);
  }
}

/** Makes one attempt of ChangeFeed. Throws `FeedRequestFailure`. */
export async function sendFeedChange(
  connection: NodeConnectionOptions,
  change: Omit<ChangeFeedRequest, keyof Message>,
  attempt: Operation,
): Promise<void> {
  const observer = new StatusObserver(connection.http);
  try {
    const request = codecOf(changeFeed).request.serialize(create(changeFeed.input, change));
    await plainCall({ ...connection, http: observer.http }, changeFeed, request, attempt);
  } catch (thrown) {
    throw observer.failureWith(failureOf(thrown));
  }
}

/** Messages of topics are views of the parsed bytes. Without a copy, an unread one would keep a whole chunk in memory. */
function parseFrame(bytes: Uint8Array): FeedFrame {
  const own = bytes.length === bytes.buffer.byteLength ? bytes : new Uint8Array(bytes);
  const response = codecOf(watchFeed).response.parse(own) as WatchFeedResponse;
  return { response, encodedBytes: bytes.length };
}

/** Notes the HTTP status of one request, and who has sent it. */
class StatusObserver {
  /** 0 before the response. */
  #status = 0;
  #isFromNode = false;

  constructor(private readonly send: HttpClient) {}

  readonly http: HttpClient = async (request, isStreamed) => {
    const response = await this.send(request, isStreamed);
    const { status, header } = response;
    this.#status = status;
    if (status === 200) {
      this.#isFromNode = header.get("content-type")?.startsWith("application/proto") === true;
      return response;
    }
    const body = await bytesOf(response.body);
    this.#isFromNode = nodeErrorFrom(header, body) !== null;
    return { ...response, body: onlyChunk(body) };
  };

  /** A node's `unauthenticated` is no refusal: the items must return to a feed with the next token. */
  failureWith(error: HedgerowError): FeedRequestFailure {
    const status = this.#status;
    if (isRefusingStatus(status) && !(this.#isFromNode && error.code === "unauthenticated"))
      return new FeedRequestFailure("refused", error);
    const isPage = isPageStatus(status) && !this.#isFromNode;
    return new FeedRequestFailure(isPage ? "page" : "failed", error);
  }
}
