import type { Adapter } from "socket.io-adapter";
import { ConditionVariable } from "../concurrency/condition-variable.ts";
import { errorFields, HedgerowError } from "../errors.ts";
import { afterTick } from "../runtime/web.ts";
import { AdapterLog } from "./adapter-log.ts";
import type { AdapterSettings } from "./adapter-options.ts";
import { MAX_LINE_BYTES } from "./batch-sender.ts";
import { Heartbeats } from "./heartbeats.ts";
import { LocalNamespaces } from "./local-namespaces.ts";
import { PendingRequest, type RequestListener } from "./pending-request.ts";
import { MESSAGE_TYPE, type ServerMessage, WHOLE_SERVER } from "./server-messages.ts";
import { ServerRoster } from "./server-roster.ts";
import { ServerTopics } from "./server-topics.ts";
import { SpacedCall } from "./spaced-call.ts";

/** Maximum times for which `io.close()` waits for the responses to its listeners' requests, and then for unsent events. */
const CLOSE_GRACE_MS = { requests: 2_000, events: 5_000 };
/** Minimum time between two calls of `onGap`, since each may reload all browsers. */
const GAP_INTERVAL_MS = 5_000;

/** What all namespaces of one Socket.IO server share: its topics, its roster and its requests. */
export class ClusteredServer {
  readonly namespaces = new LocalNamespaces();
  readonly #log: AdapterLog;
  readonly #topics: ServerTopics;
  readonly #heartbeats: Heartbeats;
  readonly #gapRecovery: SpacedCall;
  readonly #requests = new Map<string, PendingRequest>();
  readonly #requestsEnded: ConditionVariable;
  /** A server that is not counted listens only while it has requests. */
  #listening: { readonly roster: ServerRoster; readonly stop: () => void } | null = null;
  #closing: Promise<void> | null = null;

  constructor(private readonly settings: AdapterSettings) {
    const { clock } = settings;
    this.#log = new AdapterLog(settings);
    this.#topics = new ServerTopics(settings, this.#log);
    this.#heartbeats = new Heartbeats(clock, (beat) => this.#topics.sendToAll("control", beat));
    this.#gapRecovery = new SpacedCall(clock, GAP_INTERVAL_MS, () => void this.#recoverFromGap());
    this.#requestsEnded = new ConditionVariable(clock);
    if (settings.emitOnly) return;
    this.#listen();
    this.#heartbeats.add(WHOLE_SERVER);
  }

  get isClosed(): boolean {
    return this.#closing !== null;
  }

  /** Whether the other servers wait for this one's responses. */
  get #isCounted(): boolean {
    return this.#heartbeats.has(WHOLE_SERVER);
  }

  /** Number of the servers that have this namespace, with this one. */
  serverCount(nsp: string): number {
    return 1 + (this.#listening?.roster.countIn(nsp) ?? 0);
  }

  add(adapter: Adapter): void {
    this.namespaces.add(adapter);
    if (this.#isCounted) this.#heartbeats.add(adapter.nsp.name);
  }

  /** Only `io.close()` closes the main namespace, so the server ends with it. */
  async remove(adapter: Adapter): Promise<void> {
    const { name } = adapter.nsp;
    this.namespaces.remove(adapter);
    if (!this.namespaces.has(name)) this.#heartbeats.remove(name);
    if (name === "/" || this.namespaces.isEmpty) this.#closing ??= this.#close();
    await this.#closing;
  }

  onSocket(): void {
    if (this.settings.emitOnly)
      this.#log.warn(
        "a socket has connected, and gets no events of other servers: remove emitOnly",
      );
  }

  takeLossError(): HedgerowError | null {
    return this.#topics.takeLossError();
  }

  /** Returns the error of a message that was not queued, or null. */
  send(message: ServerMessage): unknown {
    const { nsp, type } = message;
    const isEvent = type !== MESSAGE_TYPE.fetchSockets && type !== MESSAGE_TYPE.greeting;
    return this.#topics.sendToAll(isEvent ? "event" : "control", message, ...this.#noticesFor(nsp));
  }

  /** Sends a message to which each other server responds. Calls the listener only later. */
  request(message: ServerMessage, timeoutMs: number, listener: RequestListener): void {
    const { clock, random } = this.settings;
    const { nsp } = message;
    const roster = this.#listening?.roster ?? this.#listen();
    if (!this.#isCounted) {
      for (const name of [WHOLE_SERVER, nsp]) this.send({ nsp: name, type: MESSAGE_TYPE.greeting });
    }
    const requestId = random.id();
    const request = new PendingRequest(clock, nsp, timeoutMs, listener, () => {
      this.#requests.delete(requestId);
      if (this.#requests.size === 0) this.#onRequestsEnded();
    });
    this.#requests.set(requestId, request);
    const error = this.send({ ...message, data: { ...message.data, requestId, asksAll: true } });
    void roster.respondersIn(nsp, error === null ? timeoutMs / 2 : 0).then((servers) => {
      if (error !== null) return request.settle(HedgerowError.from(error));
      if (roster.isCutOff) return request.settle(cutOffError());
      request.expect(servers, (server) => roster.has(nsp, server));
    });
  }

  /** A server counts the sender of each message as alive in its namespace. Without a close notice, requests would wait for it. */
  #noticesFor(nsp: string): ServerMessage[] {
    return this.#heartbeats.has(nsp) ? [] : [{ nsp, type: MESSAGE_TYPE.closeNotice }];
  }

  #listen(): ServerRoster {
    const roster = new ServerRoster(this.settings.clock, (server) => {
      if (roster.has(WHOLE_SERVER, server)) return;
      for (const request of this.#requests.values())
        if (!roster.has(request.nsp, server)) request.onServerLeft(server);
    });
    const stop = this.#topics.listen(
      {
        onMessage: (sender, message) => {
          roster.onMessage(sender, message);
          if (this.#isCounted) this.#handle(sender, message);
        },
        onGap: (cause) => this.#reportGap(cause),
        onSubscribed: () => {
          if (this.namespaces.hasSockets) this.#reportGap("the subscription began late");
        },
        onEcho: () => roster.onEcho(),
      },
      {
        onMessage: (sender, response) => this.#takeResponse(sender, response),
        onGap: () => {
          for (const request of this.#requests.values()) request.onResponsesLost();
        },
      },
    );
    this.#listening = { roster, stop };
    return roster;
  }

  #handle(sender: string, message: ServerMessage): void {
    const { nsp, type, data } = message;
    if (type === MESSAGE_TYPE.greeting) this.#heartbeats.onGreeting(nsp);
    if (data === undefined) return;
    const { requestId = "" } = data;
    this.namespaces.handle(message, (type, fields) => {
      this.#respond(sender, { nsp, type, data: { requestId, ...fields } });
    });
  }

  /** If the response cannot be sent, the server that asked gets its error. */
  #respond(server: string, response: ServerMessage): void {
    try {
      this.#topics.sendTo(server, response);
    } catch (thrown) {
      const error = errorFields(responseError(thrown));
      this.#log.warn("a response has failed", error);
      if (response.type === MESSAGE_TYPE.failure) return;
      const data = { requestId: response.data?.requestId ?? "", error };
      this.#respond(server, { nsp: response.nsp, type: MESSAGE_TYPE.failure, data });
    }
  }

  #takeResponse(sender: string, response: ServerMessage): void {
    const { requestId = "", error } = response.data ?? {};
    // Socket.IO gives an adapter no way to fail `emitWithAck`, which only times out.
    if (error !== undefined) this.#log.warn("a request has failed at another server", error);
    this.#requests.get(requestId)?.onResponse(sender, response);
  }

  #onRequestsEnded(): void {
    this.#requestsEnded.wakeAll();
    // The caller may make its next request at once, which then needs no further roll call.
    if (!this.#isCounted) afterTick(() => this.#stopListeningIfUnused());
  }

  #stopListeningIfUnused(): void {
    if (this.#requests.size > 0) return;
    this.#listening?.roster.stop();
    this.#listening?.stop();
    this.#listening = null;
  }

  /** The sockets' last listeners may still emit and make requests. */
  async #close(): Promise<void> {
    const nextTick = () => new Promise<void>((resolve) => afterTick(resolve));
    this.#heartbeats.stop();
    this.#gapRecovery.cancel();
    await nextTick();
    const { clock } = this.settings;
    const deadline = clock.now() + CLOSE_GRACE_MS.requests;
    while (this.#requests.size > 0 && clock.now() < deadline) {
      await this.#requestsEnded.wait(deadline - clock.now());
      await nextTick();
    }
    await this.#topics.flush(CLOSE_GRACE_MS.events);
    this.#stopListeningIfUnused();
  }

  #reportGap(cause: string): void {
    if (!this.#isCounted) return;
    this.#log.warn("a gap: this server may have missed events", { cause });
    this.#gapRecovery.request();
  }

  async #recoverFromGap(): Promise<void> {
    // The servers may have missed each other's heartbeats, and `fetchSockets` would leave them out.
    this.#heartbeats.greetAgain();
    this.#listening?.roster.onGreetingAfterGap();
    try {
      await this.settings.onGap?.();
    } catch (error) {
      this.#log.error("onGap has failed", error);
    }
  }
}

function cutOffError(): HedgerowError {
  const problem = "no node carries this server's messages, so it cannot ask the other servers";
  const fix = "check the nodes and the token, or ask only this server with io.local";
  return new HedgerowError("unavailable", `${problem}: ${fix}`);
}

function responseError(cause: unknown): HedgerowError {
  const { code, message } = HedgerowError.from(cause);
  if (code !== "too_large") return new HedgerowError(code, `a server cannot respond: ${message}`);
  const problem = `a server's response exceeds the limit of ${MAX_LINE_BYTES / 2 ** 20} MiB`;
  const fix = "fetch fewer sockets at once, as with io.in(room), or acknowledge with less data";
  return new HedgerowError(code, `${problem}: ${fix}`);
}
