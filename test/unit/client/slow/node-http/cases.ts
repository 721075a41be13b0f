// What the HTTP/2 transport does when a server freezes or leaves, on a manual clock. Runs on Node and Bun.
import { once } from "node:events";
import {
  constants,
  createServer,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from "node:http2";
import { type AddressInfo, connect, createServer as createRelay, type Socket } from "node:net";
import { bytesOf } from "../../../../../src/client/transport/http-client.ts";
import { NodeHttp } from "../../../../../src/client/transport/node-http.ts";
import { fails, same, until } from "../../../../kit/cluster-suite/assertions.ts";
import { ManualClock } from "../../../../kit/manual-clock.ts";

/** A client, and a server that responds at once to each path but `/wait`. A relay between them can freeze. */
export class World implements Disposable {
  readonly clock = new ManualClock();
  readonly http = new NodeHttp(this.clock);
  readonly paths: string[] = [];
  /** The header `content-length` of each request. */
  readonly lengths: (string | null)[] = [];
  readonly waiting: ServerHttp2Stream[] = [];
  /** The relay's sockets to the client and to the server, for each connection. */
  readonly links: (readonly [Socket, Socket])[] = [];
  /** Whether new connections are frozen. */
  isFrozen = false;
  pings = 0;
  readonly #server = createServer();
  readonly #relay = createRelay({ allowHalfOpen: true }, (client) => this.#link(client));

  static async start(): Promise<World> {
    const world = new World();
    world.#server.on("session", (session: ServerHttp2Session) => {
      session.on("error", () => {}).on("ping", () => world.pings++);
    });
    world.#server.on("stream", (stream: ServerHttp2Stream, headers) => {
      const { ":path": path = "", "content-length": length = null } = headers;
      world.paths.push(path);
      world.lengths.push(length);
      stream.on("error", () => {}).resume();
      if (path === "/wait") world.waiting.push(stream);
      else if (path === "/refuse") stream.close(constants.NGHTTP2_REFUSED_STREAM);
      else respond(stream, path === "/unavailable" ? 503 : 200);
    });
    for (const server of [world.#server, world.#relay])
      await once(server.listen(0, "127.0.0.1"), "listening");
    return world;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#relay.address() as AddressInfo).port}`;
  }

  /** Resolves with the response's text. */
  async call(
    path: string,
    { signal = new AbortController().signal, isStreamed = false, bytes = 1 } = {},
  ) {
    const url = this.url + path;
    const request = { url, method: "POST", header: new Headers(), body: bodyOf(bytes), signal };
    const { body } = await this.http.send(request, isStreamed);
    return new TextDecoder().decode(await bytesOf(body));
  }

  /** Starts a call that the server keeps waiting. Its outcome is the response's text, or the error's message. */
  async wait(isStreamed = false, bytes = 1): Promise<{ readonly outcome: Promise<string> }> {
    const { length } = this.waiting;
    const outcome = this.call("/wait", { isStreamed, bytes }).catch(
      (error: Error) => error.message,
    );
    await until("the server has the call", () => this.waiting.length > length);
    return { outcome };
  }

  /** Stops all open connections like a SIGSTOP of the server: they stay open, and nothing is read. */
  freeze(): void {
    for (const socket of this.links.flat()) socket.unpipe().pause();
  }

  /** Closes the open connections, as a server does that continues and reads their end. */
  async thaw(): Promise<void> {
    const open = this.links.flat().filter((socket) => !socket.destroyed);
    await Promise.all(open.map((socket) => once(socket.destroy(), "close")));
  }

  /** Lets the time pass, once the client has a timer. */
  async pass(ms: number): Promise<void> {
    await until("a timer", () => this.clock.timers.size > 0);
    this.clock.pass(ms);
  }

  [Symbol.dispose](): void {
    this.http.close();
    for (const socket of this.links.flat()) socket.destroy();
    this.#relay.close();
    this.#server.close();
  }

  #link(client: Socket): void {
    const server = connect((this.#server.address() as AddressInfo).port, "127.0.0.1");
    this.links.push([client, server]);
    for (const socket of [client, server]) socket.on("error", () => {});
    if (!this.isFrozen) client.pipe(server).pipe(client);
  }
}

function respond(stream: ServerHttp2Stream | undefined, status = 200): void {
  stream?.respond({ ":status": status });
  stream?.end("done");
}

async function* bodyOf(bytes: number): AsyncGenerator<Uint8Array> {
  yield new Uint8Array(bytes);
}

const GOAWAY_AFTER_FIRST_STREAM = Uint8Array.of(0, 0, 8, 7, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0);
/** A body that is a whole backlog, and a body that is just not small. */
const [BACKLOG_BYTES, LARGE_BYTES] = [2 ** 20, 2 ** 16 + 1];
const NO_PONG = "no response to a ping within 5 s";

export const CASES: Record<string, (world: World) => Promise<void>> = {
  async "a large body declares its length"(world) {
    await world.call("/large", { bytes: 20_000 });
    same(world.lengths.at(-1), "20000");
  },

  async "large bodies come one after the other: they share the connection of small ones"(world) {
    await world.call("/small");
    for (let i = 0; i < 3; i++) await world.call("/large", { bytes: BACKLOG_BYTES });
    same(world.links.length, 1);
  },

  async "a large body is aborted: it leaves the backlog"(world) {
    const cancel = new AbortController();
    const call = world.call("/wait", { signal: cancel.signal, bytes: BACKLOG_BYTES });
    await until("the server has the call", () => world.waiting.length === 1);
    cancel.abort();
    same(await call.catch(() => "aborted"), "aborted");
    await world.call("/large", { bytes: LARGE_BYTES });
    same(world.links.length, 1);
  },

  async "large bodies stall beyond the backlog: small ones, batches and renewals pass them"(world) {
    await world.wait(false, BACKLOG_BYTES);
    await world.wait(false, LARGE_BYTES);
    same(world.links.length, 2);
    for (const socket of world.links.at(-1) ?? []) socket.unpipe().pause();
    await world.call("/small", { bytes: LARGE_BYTES - 1 });
    for (const path of ["/BatchClaims", "/BatchWrites", "/RenewRuns", "/RenewAttachment"])
      same(await world.call(path, { bytes: LARGE_BYTES }), "done");
  },

  async "a body beyond the backlog gets a 503: only its connection is replaced"(world) {
    await world.wait(false, BACKLOG_BYTES);
    for (const path of ["/large", "/unavailable"]) await world.call(path, { bytes: LARGE_BYTES });
    await world.call("/small");
    same(world.links.length, 2);
    await world.call("/large", { bytes: LARGE_BYTES });
    same(world.links.length, 3);
  },

  async "a reconnect also replaces the connection beyond the backlog"(world) {
    await world.wait(false, BACKLOG_BYTES);
    await world.call("/large", { bytes: LARGE_BYTES });
    world.freeze();
    world.http.reconnect(world.url);
    same(await world.call("/large", { bytes: LARGE_BYTES }), "done");
  },

  async "the client closes: a call beyond the backlog ends too"(world) {
    await world.wait(false, BACKLOG_BYTES);
    const { outcome } = await world.wait(false, LARGE_BYTES);
    world.http.close();
    same(await outcome, "the client is closed");
  },

  async "a server freezes: its calls fail after 10 s, and the late end of the connection does no harm"(
    world,
  ) {
    const calls = [await world.wait(), await world.wait(true)];
    world.freeze();
    await world.pass(10_000);
    same(await Promise.all(calls.map(({ outcome }) => outcome)), [NO_PONG, NO_PONG]);
    same(await world.call("/next"), "done");
    const newest = world.links.splice(-1);
    await world.thaw();
    world.links.push(...newest);
    same(await world.call("/last"), "done");
  },

  async "a quiet connection is dead: the next call takes a new one, and is sent once"(world) {
    await world.call("/first");
    await until("no timer", () => world.clock.timers.size === 0);
    world.freeze();
    world.clock.pass(5_000);
    const second = world.call("/second");
    await world.pass(5_000);
    same([await second, world.paths], ["done", ["/first", "/second"]]);
  },

  async "a call is canceled while it waits for a ping: it is never sent"(world) {
    await world.call("/first");
    await until("no timer", () => world.clock.timers.size === 0);
    world.freeze();
    world.clock.pass(5_000);
    const cancel = new AbortController();
    const canceled = world.call("/canceled", { signal: cancel.signal }).catch(() => "canceled");
    await world.pass(0);
    cancel.abort();
    same(await canceled, "canceled");
    world.clock.pass(5_000);
    await world.call("/last");
    same(world.paths, ["/first", "/last"]);
  },

  async "a server responds to pings: a call may wait for long"(world) {
    const { outcome } = await world.wait();
    for (const pings of [1, 2, 3]) {
      await world.pass(5_000);
      await until("a ping", () => world.pings >= pings);
      await world.call("/other"); // its response follows that of the ping
    }
    respond(world.waiting[0]);
    same(await outcome, "done");
  },

  async "after GOAWAY a quiet call may finish, and new calls take a new connection"(world) {
    const { outcome } = await world.wait();
    const [client] = world.links.at(-1) ?? [];
    const { length } = world.links;
    const session = world.waiting[0]?.session;
    await new Promise((resolve) => session?.ping(resolve));
    session?.goaway();
    await until("a new connection", async () => {
      await world.call("/other").catch(() => {}); // a call may cross the GOAWAY
      return world.links.length > length;
    });
    world.clock.pass(60_000);
    await world.call("/other");
    respond(world.waiting[0]);
    same(await outcome, "done");
    await until("the old connection ends", () => client?.resume().readable === false);
  },

  async "a server refuses a stream, as HAProxy does after forwarding it: the call is not unavailable"(
    world,
  ) {
    const outcome = await world.call("/refuse").catch((error: Error) => error.message);
    same(/REFUSED_STREAM|HTTP\/2 code 7/.test(outcome), true);
  },

  async "a GOAWAY crosses a call: that call is unavailable, and an earlier one is not"(world) {
    const { outcome } = await world.wait();
    const [client] = world.links.at(-1) as [Socket, Socket];
    await world.call("/other");
    world.freeze();
    const crossed = fails(() => world.call("/crossed"), "unavailable", "has refused");
    await until("the call is sent", () => client.readableLength > 0);
    client.resume().end(GOAWAY_AFTER_FIRST_STREAM);
    await crossed;
    same((await outcome).includes("has refused"), false);
  },

  async "after many reconnects in a second, calls share one new connection, and a slow call finishes"(
    world,
  ) {
    const { outcome } = await world.wait();
    for (let i = 0; i < 20; i++) {
      world.http.reconnect(world.url);
      await world.call("/other");
    }
    respond(world.waiting[0]);
    same([await outcome, world.links.length], ["done", 2]);
  },

  async "calls are aborted at a slow server: no connection opens"(world) {
    for (let i = 1; i <= 5; i++) {
      const cancel = new AbortController();
      const call = world.call("/wait", { signal: cancel.signal }).catch(() => "aborted");
      await until("the server has the call", () => world.waiting.length === i);
      cancel.abort();
      same(await call, "aborted");
    }
    same(world.links.length, 1);
  },

  async "a new connection is silent: after 500 ms the call takes another"(world) {
    world.isFrozen = true;
    const call = world.call("/first");
    await until("a connection", () => world.links.length === 1);
    world.isFrozen = false;
    await world.pass(500);
    same([await call, world.paths], ["done", ["/first"]]);
  },

  async "the process is blocked while a connection opens: no other opens"(world) {
    const call = world.call("/first");
    while (world.clock.timers.size < 2) await Promise.resolve(); // the server gets no turn
    world.clock.block(2_000);
    same(await call, "done");
    await world.call("/second");
    same(world.links.length, 1);
  },

  async "a server is silent from the start: nothing is sent, and the call is unavailable"(world) {
    world.isFrozen = true;
    const failed = fails(() => world.call("/first"), "unavailable", "does not respond");
    await world.pass(5_000);
    await failed;
  },

  async "the client closes while a call waits for a ping: no connection opens"(world) {
    await world.call("/first");
    await until("no timer", () => world.clock.timers.size === 0);
    world.freeze();
    world.clock.pass(5_000);
    const second = world.call("/second").catch((error: Error) => error.message);
    await world.pass(0);
    world.http.close();
    same([await second, world.clock.timers.size], ["the client is closed", 0]);
    await world.thaw();
  },
};
