// The driver of `bench socket-io`, on Node: two Socket.IO servers, and a WebSocket client at the second.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { createAdapter as postgresAdapter } from "@socket.io/postgres-adapter";
import { createAdapter as redisAdapter } from "@socket.io/redis-adapter";
import { createClient } from "@redis/client";
import { connect } from "hedgerow/client";
import { createAdapter } from "hedgerow/socket.io";
import pg from "pg";
import { Server } from "socket.io";
import { io } from "socket.io-client";
import type { Sample } from "../harness/harness.ts";
import { Histogram } from "../harness/histogram.ts";
import { check } from "./client-work.ts";

/** The driver's one argument, as JSON. */
export interface SocketIoJob {
  readonly work: "socket.io";
  readonly client: keyof typeof ADAPTERS;
  /** The URL for each server's adapter. */
  readonly urls: readonly [string, string];
  /** Events that are emitted, and have not reached the client yet. */
  readonly inFlight: number;
}

const TEXT = "x".repeat(64);

const ADAPTERS = {
  hedgerow: async (url: string) => createAdapter(connect(url), { prefix: "bench" }),
  redis: async (url: string) =>
    redisAdapter(await createClient({ url }).connect(), await createClient({ url }).connect()),
  async postgres(url: string) {
    const pool = new pg.Pool({ connectionString: url });
    const columns = "id bigserial, created_at timestamptz DEFAULT now(), payload bytea";
    await pool.query(`CREATE TABLE IF NOT EXISTS socket_io_attachments (${columns})`);
    return postgresAdapter(pool);
  },
};

const job: SocketIoJob = JSON.parse(process.argv[2] ?? "");
const http = createServer().listen(0, "127.0.0.1");
await once(http, "listening");
const sender = new Server({ adapter: await ADAPTERS[job.client](job.urls[0]) });
new Server(http, { adapter: await ADAPTERS[job.client](job.urls[1]) });
const socket = io(`http://127.0.0.1:${(http.address() as AddressInfo).port}`, {
  transports: ["websocket"],
});

/** Emits an event for each that arrives. A lost event keeps it from ending, and the harness then fails the run. */
async function measure(seconds: number): Promise<Sample> {
  const latencies = new Histogram();
  const emittedAt = new Map<number, number>();
  const startedAt = performance.now();
  let emitted = 0;
  const emit = () => {
    emittedAt.set(emitted, performance.now());
    sender.emit("event", emitted++, TEXT);
  };
  await new Promise<void>((resolve) => {
    socket.off("event").on("event", (number: number) => {
      const now = performance.now();
      latencies.record(now - (emittedAt.get(number) ?? now));
      check(emittedAt.delete(number), "an event has arrived twice");
      if (now - startedAt < seconds * 1_000) emit();
      else if (emittedAt.size === 0) resolve();
    });
    while (emitted < job.inFlight) emit();
  });
  const perSecond = (emitted * 1_000) / (performance.now() - startedAt);
  const [p50Ms, p99Ms] = [latencies.quantile(0.5), latencies.quantile(0.99)];
  return { events: emitted, perSecond, p50Ms, p99Ms };
}

let isReady = false;
socket.once("ready", () => (isReady = true));
while (!isReady) {
  sender.emit("ready");
  await sleep(20);
}
console.log("{}");
for await (const seconds of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await measure(Number(seconds))));
}
process.exit(0);
