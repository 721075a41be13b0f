import { expect, test } from "bun:test";
import { readdirSync, readlinkSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { HedgerowError } from "../../../src/errors.ts";
import {
  CHUNK_HEADROOM,
  connect,
  Http1Connection,
  type HttpRequest,
} from "../../../src/peers/http1.ts";
import { serverTls, type TlsMaterial } from "../../../src/tls/tls.ts";
import { TestCluster, validity } from "../../kit/rpc/cluster.ts";
import { withoutLong } from "../../kit/manual-clock.ts";
import { peers, runtime } from "../../kit/rpc/nodes.ts";
import { otherName } from "../../kit/rpc/edited-certificate.ts";
import { freePort } from "../../kit/ports.ts";
import { rawServer } from "../../kit/rpc/sockets.ts";
import { KIND } from "../../kit/rpc/streams.ts";
import { failureOf, until, untilStill } from "../../kit/wait.ts";

const cluster = new TestCluster();
const foreign = new TestCluster();
const member = cluster.member("c");
const expired = cluster.member("x", validity(-7_200_000, -3_600_000));
const SECURE = [false, true];
const MB = 1024 * 1024;
const never = new AbortController().signal;

/** Events that a connection reported. */
class Events {
  readonly chunks: Buffer[] = [];
  readonly failures: Error[] = [];
  closes = 0;

  data(bytes: Buffer): void {
    this.chunks.push(bytes);
  }

  failed(error: Error): void {
    this.failures.push(error);
  }

  closed(): void {
    this.closes++;
  }
}

/** A server of TCP, or of mutual TLS in the cluster. */
function serve(secure: boolean, react?: Parameters<typeof rawServer>[0]) {
  return rawServer(react, { tls: secure ? serverTls(cluster.member("s")) : undefined });
}

/** Number of open sockets of this process. */
function sockets(): number {
  return readdirSync("/proc/self/fd").filter((fd) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`).startsWith("socket:");
    } catch {
      return false; // the descriptor was closed meanwhile
    }
  }).length;
}

const DISTRUSTED: readonly (readonly [string, TlsMaterial])[] = [
  ["of another authority", foreign.member("s")],
  ["for another name", otherName(cluster)],
  ["that has expired", expired],
  ["that is not valid yet", cluster.member("s", validity(3_600_000, 7_200_000))],
];

test.each(DISTRUSTED)("nothing is sent to a server with a certificate %s", async (_, shown) => {
  const server = rawServer(undefined, { tls: { key: shown.key, cert: shown.cert } });
  const events = new Events();
  const error = await failureOf(connect(server.address, member, events, never));
  expect(error).toMatchObject({ code: "unavailable" });
  await until("the server's connection closes", () => server.open() === 0);
  expect([events.closes, events.failures]).toEqual([0, []]);
  const clients = peers({ tls: () => member });
  expect(await failureOf(clients.stream(server.address, KIND, {}, ["secret"]))).toMatchObject({
    code: "unavailable",
  });
  expect(server.received).toEqual([]);
});

test("a server reads nothing from a client without a certificate of its authority", async () => {
  const server = serve(true);
  const ca = [cluster.authority.cert];
  for (const { key, cert } of [foreign.member("c"), expired]) {
    const events = new Events();
    // With TLS 1.3 the server checks the certificate after the client has begun to send.
    const connection = await connect(server.address, { key, cert, ca }, events, never).catch(
      (error: HedgerowError) => {
        expect(error.code).toBe("unavailable");
        return null;
      },
    );
    if (connection === null) continue;
    await connection.write(new Uint8Array(1_000));
    await until("the connection closes", () => events.closes > 0);
    expect(events.closes).toBe(1);
  }
  expect(server.received).toEqual([]);
});

test("a closed port, an unknown host and a failed handshake are `unavailable`", async () => {
  const cutting = rawServer((socket) => socket.terminate());
  const ending = rawServer((socket) => socket.end());
  const plain = rawServer((socket) => socket.write("HTTP/1.1 400 Bad Request\r\n\r\n"));
  const half = rawServer((socket) => {
    socket.write(new Uint8Array([0x16, 0x03, 0x03, 0x10]));
    socket.end();
  });
  const closed = `127.0.0.1:${freePort()}`;
  const addresses = [cutting, ending, plain, half].map(({ address }) => address);
  const before = sockets();
  for (const [address, tls] of [
    [closed, null],
    [closed, member],
    ["[::1]:1", null],
    ["127.0.0.1:99999", null],
    [plain.address, { ...member, key: foreign.member("x").key }],
    [plain.address, { ...member, ca: ["no certificate"] }],
    ["no-such-host.invalid:1", null],
    ["no-such-host.invalid:1", member],
    ...addresses.map((address) => [address, member] as const),
  ] as const) {
    const events = new Events();
    const error = await failureOf(connect(address, tls, events, never));
    expect([address, (error as HedgerowError).code]).toEqual([address, "unavailable"]);
    expect([events.closes, events.failures]).toEqual([0, []]);
  }
  await until("no socket is left", () => sockets() <= before);
});

const hasIpv6 = Object.values(networkInterfaces())
  .flat()
  .some((own) => own?.address === "::1");

test.skipIf(!hasIpv6)("a connection to an IPv6 address works (needs ::1)", async () => {
  const server = rawServer((socket, bytes) => void socket.write(bytes), { hostname: "::1" });
  const events = new Events();
  const connection = await connect(server.address, null, events, never);
  await connection.write(Buffer.from("x"));
  await until("the echo arrives", () => events.chunks.length > 0);
  connection.close();
});

test.each(SECURE)("a canceled connection attempt ends at once (TLS %p)", async (secure) => {
  const tls = secure ? member : null;
  const silent = rawServer();
  const before = sockets();
  for (const when of ["before", "at once", "in the handshake"] as const) {
    const controller = new AbortController();
    const reason = new HedgerowError("canceled", "given up");
    if (when === "before") controller.abort(reason);
    const made = connect(silent.address, tls, new Events(), controller.signal);
    if (when === "in the handshake") await until("the server accepts", () => silent.open() > 0);
    if (when === "in the handshake" && !secure) (await made).close();
    else {
      controller.abort(reason);
      expect(await failureOf(made)).toBe(reason);
    }
    await until("both sockets close", () => silent.open() === 0 && sockets() <= before);
  }
});

test("a peer that never completes the handshake does not delay a stop", async () => {
  const silent = rawServer();
  const clients = peers({ tls: () => member, clock: withoutLong(runtime.clock) });
  const call = clients.stream(silent.address, KIND, {}, []).catch((error: HedgerowError) => error);
  await until("the server accepts", () => silent.open() > 0);
  await clients.close();
  expect(await call).toMatchObject({ code: "stopped" });
  await until("the connection closes", () => silent.open() === 0);
});

test.each(SECURE)(
  "a slow reader pauses the writer, and gets all bytes unchanged (TLS %p)",
  async (secure) => {
    const pieces = [1, 100_000, 8 * MB, 0, 5, 3 * MB + 1];
    const total = pieces.reduce((sum, length) => sum + length, 0);
    const whole = Buffer.alloc(total, Buffer.from(Array.from({ length: 251 }, (_, i) => i)));
    let at = 0;
    let wrong = 0;
    let reader: Bun.Socket | null = null;
    const server = serve(secure, (socket, bytes) => {
      if (reader === null) socket.pause();
      reader ??= socket;
      if (!bytes.equals(whole.subarray(at, at + bytes.length))) wrong++;
      at += bytes.length;
    });
    const events = new Events();
    const connection = await connect(server.address, secure ? member : null, events, never);
    let written = 0;
    const writing = (async () => {
      let from = 0;
      for (const length of pieces) {
        const piece = Buffer.from(whole.subarray(from, from + length));
        await connection.write(piece);
        written++;
        piece.fill(0xee); // after a write the sender may change its buffer
        from += length;
      }
    })();
    await until("the first bytes arrive", () => reader !== null);
    await untilStill(() => written, 50);
    expect(written).toBeLessThan(pieces.length); // the system's buffers hold less
    (reader as Bun.Socket | null)?.resume();
    await writing;
    await until("all bytes arrive", () => at === total);
    expect(wrong).toBe(0);
    connection.close();
    await until("both ends close", () => server.open() === 0 && events.closes === 1);
  },
);

test.each(SECURE)("a waiting write ends when either side closes (TLS %p)", async (secure) => {
  for (const side of ["client", "server"] as const) {
    const server = serve(secure, (socket) => {
      socket.pause();
      if (side === "server") setTimeout(() => socket.terminate(), 20);
    });
    const events = new Events();
    const connection = await connect(server.address, secure ? member : null, events, never);
    await connection.write(new Uint8Array(1));
    const writing = connection.write(new Uint8Array(32 * MB));
    expect(writing).toBeInstanceOf(Promise);
    if (side === "client") setTimeout(() => connection.close(), 20);
    await writing;
    await until("the connection closes", () => events.closes === 1);
    await connection.write(new Uint8Array(10)); // a closed connection drops the bytes
    connection.close();
    expect(events.closes).toBe(1);
  }
});

const HEAD = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n";

async function send(address: string, request: HttpRequest): Promise<void> {
  const connection = await Http1Connection.open(address, null, request.signal);
  await connection.send("/x", request);
}

/** Opens a stream to the address, and returns its end and the received response. */
async function exchange(address: string) {
  let status = 0;
  let body = "";
  let isOver = false;
  const over = send(address, {
    headers: { a: "b" },
    signal: never,
    body: {
      next: async () =>
        isOver ? null : { head: new Uint8Array(CHUNK_HEADROOM + 3), body: new Uint8Array(200_000) },
    },
    onResponse(given) {
      status = given;
      return (bytes) => {
        body += Buffer.from(bytes).toString();
        return true;
      };
    },
  });
  const code = await over.then(
    () => "well",
    (error: unknown) => (error instanceof HedgerowError ? error.code : String(error)),
  );
  isOver = true;
  return { code, status, body };
}

test("a server that closes the connection ends the stream, and no socket stays open", async () => {
  const answers = {
    "": { code: "outcome_unknown", status: 0, body: "" },
    [HEAD.slice(0, 20)]: { code: "outcome_unknown", status: 0, body: "" },
    [`${HEAD}3\r\nab`]: { code: "outcome_unknown", status: 200, body: "ab" },
    [`${HEAD}2\r\nab\r\n`]: { code: "outcome_unknown", status: 200, body: "ab" },
    [`${HEAD}2\r\nab\r\n0\r\n\r\n`]: { code: "well", status: 200, body: "ab" },
    "HTTP/1.1 503 No\r\n\r\nx": { code: "well", status: 503, body: "x" },
    "no HTTP\r\n\r\n": { code: "outcome_unknown", status: 0, body: "" },
  };
  const before = sockets();
  for (const [answer, expected] of Object.entries(answers)) {
    const server = rawServer((socket, _, nth) => {
      if (nth > 1) return;
      socket.write(answer);
      socket.end();
    });
    expect([answer, await exchange(server.address)]).toEqual([answer, expected]);
    await until("the connection closes", () => server.open() === 0);
  }
  const listening = Object.keys(answers).length;
  await until("only listening sockets are left", () => sockets() <= before + listening);
});

test("a canceled stream ends at once, and reads no more input", async () => {
  const server = rawServer((socket) => socket.pause());
  const controller = new AbortController();
  let asked = 0;
  const reason = new HedgerowError("canceled", "given up");
  const over = send(server.address, {
    headers: {},
    signal: controller.signal,
    body: {
      next: async () => {
        asked++;
        return controller.signal.aborted
          ? null
          : { head: new Uint8Array(CHUNK_HEADROOM), body: new Uint8Array(64 * MB) };
      },
    },
    onResponse: () => () => true,
  });
  await until("the stream sends", () => asked === 1 && server.received.length > 0);
  controller.abort(reason);
  expect(await failureOf(over)).toBe(reason);
  await until("the connection closes", () => server.open() === 0);
  expect(asked).toBeLessThanOrEqual(2);
});
