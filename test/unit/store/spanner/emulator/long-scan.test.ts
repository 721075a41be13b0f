// A scan that is silent for a long time, at a server with Google's limit of pings. The emulator has no slow queries.
import { expect, test } from "bun:test";
import { constants, createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { systemRuntime } from "../../../../../src/runtime/system.ts";
import { makeClient } from "../../../../../src/store/spanner/client.ts";
import { Connection } from "../../../../../src/store/spanner/connection.ts";
import { atEnd } from "../../../../kit/at-end.ts";
import { METHODS, row, text } from "../../../../kit/spanner/fake-google.ts";

const SCAN_MS = 45_000;
const MIN_PING_INTERVAL_MS = 30_000;
const MAX_EARLY_PINGS = 2;

/** Starts a server whose queries take SCAN_MS. Like gRPC's servers, it closes a connection after too many early pings. */
async function startServer(): Promise<string> {
  const server = createServer();
  server.on("session", (session) => {
    atEnd(() => session.destroy());
    let lastPingAt = Number.NEGATIVE_INFINITY;
    let earlyPings = 0;
    session.on("error", () => {}); // the client sees it
    session.on("ping", () => {
      if (performance.now() - lastPingAt < MIN_PING_INTERVAL_MS) earlyPings++;
      lastPingAt = performance.now();
      if (earlyPings <= MAX_EARLY_PINGS) return;
      session.goaway(constants.NGHTTP2_ENHANCE_YOUR_CALM, 0, Buffer.from("too_many_pings"));
      session.destroy();
    });
  });
  server.on("stream", async (stream: ServerHttp2Stream, headers) => {
    stream.on("error", () => {}).resume();
    const isScan = headers[":path"] === METHODS.executeSql;
    if (isScan) await Bun.sleep(SCAN_MS);
    if (stream.destroyed) return;
    const message = isScan ? row("found") : text(1, "session");
    stream.respond(
      { ":status": 200, "content-type": "application/grpc" },
      { waitForTrailers: true },
    );
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
    stream.end(Buffer.from([0, 0, 0, 0, message.length, ...message]));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  atEnd(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("a scan that is silent for 45 s finishes", async () => {
  const client = await makeClient(await startServer());
  const database = "projects/p/instances/ii/databases/dd";
  await using connection = new Connection({ client, database, runtime: systemRuntime() });
  const rows = await connection.query("scan", { timeoutMs: SCAN_MS + 30_000 }, { sql: "SELECT 1" });
  expect(rows).toEqual([["found"]]);
}, 120_000);
