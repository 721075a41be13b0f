// Real Socket.IO servers and clients, and what connects the servers.
import { createServer } from "node:http";
import { join } from "node:path";
import { createClient } from "@redis/client";
import { createAdapter as redisAdapter } from "@socket.io/redis-adapter";
import { Server, type ServerOptions } from "socket.io";
import { io as openSocket, type Socket } from "socket.io-client";
import { connect, type LogFields, silentLogger } from "../../../../src/client/node.ts";
import type { TopicClient } from "../../../../src/socket-io/adapter-options.ts";
import { type AdapterOptions, createAdapter } from "../../../../src/socket-io/index.ts";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import { freePort } from "../../../kit/ports.ts";
import { LAST_RELEASE } from "../../../kit/released.ts";
import { start } from "../../../kit/started.ts";
import { until } from "../../../kit/wait.ts";

export const LONG_MS = 60_000;

export async function startNode(): Promise<string> {
  const store = `sqlite:${await temporaryFolder()}/hedgerow.db`;
  const address = "127.0.0.1:0";
  const node = await start({ store, address, http: address, lease: "60s", logger: silentLogger });
  return node.httpUrl as string;
}

export function clientOf(url: string, options = {}): ReturnType<typeof connect> {
  const cluster = connect(url, { timeoutMs: LONG_MS, logger: silentLogger, ...options });
  atEnd(() => cluster.close());
  return cluster;
}

/** Returns the last release's `createAdapter`. */
export async function releasedAdapter(): Promise<typeof createAdapter> {
  const folder = await temporaryFolder();
  await LAST_RELEASE.extract(folder);
  return (await import(join(folder, "src/socket-io/index.ts"))).createAdapter;
}

/** Starts Redis, and returns a function that starts a pod with Redis's adapter. */
export async function startRedis(): Promise<() => Promise<Pod>> {
  if (Bun.which("redis-server") === null)
    throw new Error("redis-server is missing: install it, as by apt-get install redis-server");
  const port = freePort();
  const command = ["redis-server", "--bind", "127.0.0.1", "--port", `${port}`, "--save", ""];
  const server = Bun.spawn(command, { stdout: "ignore" });
  atEnd(() => server.kill("SIGKILL"));
  const open = async () => {
    const client = createClient({ url: `redis://127.0.0.1:${port}` });
    await client.on("error", () => {}).connect(); // it retries until the server listens
    atEnd(() => client.close());
    return client;
  };
  return async () => {
    const adapter = redisAdapter(await open(), await open());
    return new Pod(() => adapter);
  };
}

/** A Socket.IO server. */
export class Pod {
  readonly io: Server;
  readonly #port = freePort();
  log = "";
  gaps = 0;

  /** A pod with our adapter. */
  static on(
    cluster: TopicClient,
    options: Partial<AdapterOptions> = {},
    create = createAdapter,
  ): Pod {
    return new Pod((pod) => {
      const warn = (text: string, fields?: LogFields) =>
        (pod.log += `${text} ${JSON.stringify(fields)}\n`);
      const logger = { ...silentLogger, warn, error: warn };
      const onGap = options.emitOnly ? undefined : () => pod.gaps++;
      return create(cluster, { prefix: "socket.io", logger, onGap, ...options });
    });
  }

  constructor(adapterOf: (pod: Pod) => ServerOptions["adapter"]) {
    const http = createServer().listen(this.#port, "127.0.0.1");
    this.io = new Server(http, { adapter: adapterOf(this), cleanupEmptyChildNamespaces: true });
    atEnd(() => this.io.close());
  }

  /** Connects a client, which acknowledges the event `id` with its id. `events` gets the first argument of each other event. */
  async join(namespace = "/"): Promise<{ socket: Socket; id: string; events: unknown[] }> {
    const socket = openSocket(`http://127.0.0.1:${this.#port}${namespace}`, {
      transports: ["websocket"],
      forceNew: true,
    });
    atEnd(() => socket.close());
    const events: unknown[] = [];
    socket.onAny((name, value) => (name === "id" ? value(socket.id) : events.push(value)));
    await until(() => socket.connected);
    return { socket, id: `${socket.id}`, events };
  }

  async untilServers(count: number, namespace = "/"): Promise<void> {
    await until(
      `${count} servers`,
      async () => (await this.io.of(namespace).adapter.serverCount()) === count,
    );
  }
}
