// A nearly free application, Hedgerow's router in front of it, and a client that sends requests with keys.
import { leaseTiming } from "../../src/lease/timing.ts";
import { silentLogger } from "../../src/observe/logger.ts";
import { Owners } from "../../src/owners/owners.ts";
import { Router } from "../../src/router/router.ts";
import { connectPeers } from "../../src/peers/peer-clients.ts";
import { systemRuntime } from "../../src/runtime/system.ts";
import { MemoryDatabase } from "../../test/kit/memory-store/database.ts";
import { waitUntil } from "../harness/processes.ts";
import { freePort } from "../../test/kit/ports.ts";
import { playRole } from "../harness/roles.ts";

const SHARDS = 251;
const HEADERS = "content-type: application/json\r\ncontent-length: 64\r\n";
const RESPONSE = Buffer.from(`HTTP/1.1 200 OK\r\n${HEADERS}\r\n${"x".repeat(64)}`);
const END_OF_HEAD = "\r\n\r\n";

function startApplication(): number {
  const listener = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    socket: {
      open: (socket) => void socket.setNoDelay(true),
      data(socket, bytes) {
        // Each request arrives complete, since its client waits for the response.
        if (bytes.includes(END_OF_HEAD)) socket.write(RESPONSE);
      },
    },
  });
  return listener.port;
}

/** A cluster of one node, which owns all keys. */
async function startRouter(to: number): Promise<number> {
  const runtime = systemRuntime();
  const peers = connectPeers({ clock: runtime.clock, tls: () => null });
  const address = `127.0.0.1:${freePort()}`;
  const owners = new Owners({
    runtime,
    peers,
    address,
    endpoint: address,
    onFatal() {},
    logger: silentLogger,
    store: new MemoryDatabase(runtime.clock).connect(),
    lockName: "bench",
    timing: leaseTiming(5_000),
    incarnation: 1,
    shards: SHARDS,
    placement: "rendezvous",
    reached: () => [address],
    onKey: undefined,
    shutdown: new AbortController().signal,
  });
  const router = new Router({
    listen: { host: "127.0.0.1", port: 0 },
    to: { host: "127.0.0.1", port: to },
    owners,
    peers,
    runtime,
    logger: silentLogger,
  });
  await owners.participate(true);
  const { shardHolder } = owners;
  const shards = Array.from({ length: SHARDS }, (_, shard) => shard);
  await waitUntil("the node owns all keys", 5_000, () =>
    shards.every((shard) => shardHolder.claim(shard) !== null),
  );
  router.start();
  return router.port;
}

/** A connection with one request at a time. */
class Connection {
  readonly #requests: readonly Buffer[];
  #answered = Promise.withResolvers<void>();
  #bytes = 0;
  #length = 0;

  private constructor(private readonly socket: Bun.Socket) {
    this.#requests = Array.from({ length: 1_000 }, (_, i) =>
      Buffer.from(
        `GET /documents/${i} HTTP/1.1\r\nhost: app.example\r\nuser-agent: bench/1.0\r\naccept: */*\r\n` +
          `accept-encoding: gzip\r\nx-shard-key: document ${i}\r\n\r\n`,
      ),
    );
  }

  static async open(port: number): Promise<Connection> {
    const opened: { connection?: Connection } = {};
    const socket = await Bun.connect({
      hostname: "127.0.0.1",
      port,
      socket: { data: (_, bytes) => opened.connection?.receive(bytes) },
    });
    socket.setNoDelay(true);
    opened.connection = new Connection(socket);
    return opened.connection;
  }

  request(n: number): Promise<void> {
    this.#answered = Promise.withResolvers();
    this.#bytes = 0;
    this.#length = 0;
    this.socket.write(this.#requests[n % this.#requests.length] as Buffer);
    return this.#answered.promise;
  }

  receive(bytes: Buffer): void {
    this.#bytes += bytes.length;
    if (this.#length === 0) {
      if (!bytes.subarray(0, 12).equals(OK)) throw new Error(`an answer: ${bytes}`);
      this.#length = bytes.indexOf(END_OF_HEAD) + END_OF_HEAD.length + 64;
    }
    if (this.#bytes >= this.#length) this.#answered.resolve();
  }
}

const OK = Buffer.from("HTTP/1.1 200");

if (import.meta.main) {
  await playRole({
    server: async ({ is, to }) => ({
      port: is === "application" ? startApplication() : await startRouter(Number(to)),
    }),
    async client({ port }) {
      const idle: Connection[] = [];
      return async (n) => {
        const connection = idle.pop() ?? (await Connection.open(Number(port)));
        await connection.request(n);
        idle.push(connection);
      };
    },
  });
}
