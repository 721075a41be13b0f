import { expect, test } from "bun:test";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import {
  CALLER_TIMEOUT_MS,
  MAX_WAITING,
  SharedPort,
} from "../../../src/hedge-peers/shared-port.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { atEnd } from "../../kit/at-end.ts";
import { ask, fromBase64 } from "../../kit/hedge/lines.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { freePort } from "../../kit/ports.ts";
import { until, untilStill } from "../../kit/wait.ts";

const MAX_LINE_BYTES = 100_000;

/** A port whose inner listener is `serveInner`. Each line's response is its length, once `mayRespond` allows it. */
function openPort(serveInner = (socket: Socket): unknown => socket.pipe(socket)) {
  const [port, innerPort] = [freePort(), freePort()];
  const inner = createServer((socket) => serveInner(socket.on("error", () => {})));
  inner.listen(innerPort, "127.0.0.1");
  const clock = new ManualClock();
  const state = { lines: 0, mayRespond: Promise.resolve() };
  const shared = new SharedPort({
    host: "127.0.0.1",
    port,
    clock,
    logger: silentLogger,
    inner: { host: "127.0.0.1", port: innerPort },
    maxLineBytes: MAX_LINE_BYTES,
    async respond(line) {
      state.lines++;
      if (line !== "HEY") await state.mayRespond;
      return `ACK ${line.length}`;
    },
  });
  atEnd(() => {
    const closed = shared.close();
    clock.pass(1_000);
    inner.close();
    return closed;
  });
  async function dial(first: string): Promise<Socket> {
    const socket = connect({ host: "127.0.0.1", port }).on("error", () => {});
    atEnd(() => socket.destroy());
    await once(socket, "connect");
    socket.write(first);
    return socket;
  }
  return { address: `127.0.0.1:${port}`, clock, state, dial };
}

async function readAll(socket: Socket): Promise<string> {
  return Buffer.concat(await Array.fromAsync(socket)).toString();
}

test("lines in pieces and in a row get their responses in order, also after the caller's end", async () => {
  const socket = await openPort().dial("L");
  await Bun.sleep(5);
  socket.end("DR\nSND abc\nALL a\nSND without an end");
  expect(await readAll(socket)).toBe("ACK 3\nACK 7\nACK 5\n");
});

test("a line over the limit gets an error in its command's form", async () => {
  const { address, state } = openPort();
  const fits = `SND ${"a".repeat(MAX_LINE_BYTES - 4)}`;
  expect(await ask(address, fits)).toBe(`ACK ${MAX_LINE_BYTES}`);
  const problem = `a line has over ${MAX_LINE_BYTES} bytes: shorten the message`;
  expect(fromBase64((await ask(address, `${fits}a`)) ?? "")).toBe(problem);
  const put = await ask(address, `PUT ${"a".repeat(50 * MAX_LINE_BYTES)}`);
  expect(put?.split(" ").map((word, i) => (i === 0 ? word : fromBase64(word)))).toEqual([
    "ACK",
    problem,
  ]);
  expect(await ask(address, `HEY ${fits}`)).toBeNull();
  expect(state.lines).toBe(1);
});

test("while large calls use all memory, more are refused, pings pass, and the memory returns", async () => {
  const { address, state } = openPort();
  const allow = Promise.withResolvers<void>();
  state.mayRespond = allow.promise;
  const line = `SND ${"a".repeat(MAX_LINE_BYTES - 5)}`;
  const calls = Array.from({ length: 8 }, () => ask(address, line));
  await until("all are in progress", () => state.lines === calls.length);
  expect(fromBase64((await ask(address, line)) ?? "")).toContain("too many large calls");
  expect(await ask(address, "HEY")).toBe("ACK 3");
  allow.resolve();
  await Promise.all(calls);
  for (const _ of [...calls, ...calls]) expect(await ask(address, line)).toBe(`ACK ${line.length}`);
});

test.each(["", "L", "SND a", "LDR\n", "ALL a\nA"])(
  "a caller that is silent after %j is cut",
  async (first) => {
    const { clock, dial } = openPort();
    const socket = (await dial(first)).resume();
    await until("the port waits", () => clock.timers.size === 1);
    await untilStill(() => socket.bytesRead, 20);
    clock.pass(CALLER_TIMEOUT_MS - 1);
    expect(clock.timers.size).toBe(1);
    clock.pass(1);
    await until("it is cut", () => socket.closed);
  },
);

test("a connection that is idle for a day after a broadcast serves the next one", async () => {
  const { clock, dial } = openPort();
  const socket = await dial("ALL a\n");
  await once(socket, "readable");
  clock.pass(86_400_000);
  await untilStill(() => socket.bytesRead, 20);
  socket.end("ALL ab\n");
  expect(await readAll(socket)).toBe("ACK 5\nACK 6\n");
});

test("beyond the limit of idle connections the oldest is cut, and a silent caller displaces none", async () => {
  const { address, dial } = openPort();
  const sockets: Socket[] = [];
  for (let i = 0; i <= MAX_WAITING; i++) {
    const socket = await dial("ALL a\n");
    await once(socket, "data");
    sockets.push(socket);
  }
  await dial("");
  expect(await ask(address, "HEY")).toBe("ACK 3");
  await until("the oldest is cut", () => sockets[0]?.closed);
  expect(await untilStill(() => sockets.filter(({ closed }) => closed).length, 20)).toBe(1);
});

test("beyond the limit of silent connections the oldest is cut, and callers of both kinds get through", async () => {
  const { address, clock, dial } = openPort();
  const sockets: Socket[] = [];
  for (let i = 0; i < MAX_WAITING; i++) sockets.push((await dial("")).resume());
  await until("all wait", () => clock.timers.size === MAX_WAITING);
  expect(await ask(address, "HEY")).toBe("ACK 3");
  expect(await ask(address, "POST")).toBe("POST");
  await until("the oldest is cut", () => sockets[0]?.closed);
  expect(sockets.slice(3).filter(({ closed }) => closed)).toEqual([]);
});

test("a connection that is reset before the port has accepted it does no harm", async () => {
  const { address } = openPort();
  const script = `const [hostname, port] = "${address}".split(":");
    (await Bun.connect({ hostname, port: Number(port), socket: { data() {} } })).terminate();`;
  expect(Bun.spawnSync([process.execPath, "-e", script]).exitCode).toBe(0);
  expect(await ask(address, "HEY")).toBe("ACK 3");
});

test("a relayed connection carries all bytes and the end in both directions", async () => {
  const sent = `\x16${crypto.getRandomValues(Buffer.alloc(60_000)).toHex().repeat(100)}`;
  let received = "";
  const { dial } = openPort((inner) =>
    inner.on("data", (data) => {
      received += data;
      if (received.length === sent.length) inner.end(received);
    }),
  );
  expect((await readAll(await dial(sent))) === sent).toBe(true);
});

test("a relay reads no faster than the other side, and cuts a side that never reads", async () => {
  const chunk = Buffer.alloc(64 * 1024);
  let written = 0;
  let isClosed = false;
  const { clock, dial } = openPort((inner) => {
    const write = () => {
      do written += chunk.length;
      while (inner.write(chunk));
    };
    inner.on("drain", write).on("close", () => (isClosed = true));
    inner.resume();
    write();
  });
  (await dial("GET")).pause();
  await until("bytes flow", () => written > 0);
  expect(await untilStill(() => written)).toBeLessThan(40_000_000);
  clock.pass(120_000);
  await until("the inner connection is closed", () => isClosed);
});
