import { expect } from "bun:test";
import { HedgerowError, messageOf } from "../../src/errors.ts";
import { bytes } from "../kit/rpc/nodes.ts";
import { until } from "../kit/wait.ts";
import { atEnd, callback, context } from "../unit/sidecar/kit.ts";
import { randomBytes } from "./kit/bytes.ts";
import { expectTyped } from "./kit/errors.ts";
import { hostileServer } from "./kit/responses.ts";
import { rounds, test } from "./kit/rounds.ts";
import { text } from "./kit/texts.ts";

const MAX_REPLY_BYTES = 1_000;
/** Time that a call waits for the service. */
const TIMEOUT_MS = 60;
/** Time for which a request stays open after that. */
const GRACE_MS = 20;
const MAX_MESSAGE_LENGTH = 700;
const late = new HedgerowError("timeout", "no response in time");

test("any response of the service becomes a reply of limited size, or a typed error in one line", async () => {
  const outcomes = await rounds(60, async (prng) => {
    using server = hostileServer(prng, () =>
      prng.pick([
        () => randomBytes(prng, 100),
        () => bytes(text(prng)),
        () => bytes("5\r\nhello\r\n0\r\n\r\n"),
        () => new Uint8Array(MAX_REPLY_BYTES + prng.int(3) - 1),
        () => new Uint8Array(200_000),
      ])(),
    );
    const url = new URL(`http://127.0.0.1:${server.port}/`);
    const { handle, logger } = callback(url, { maxReplyBytes: MAX_REPLY_BYTES, graceMs: GRACE_MS });
    const call = async () => {
      const leave = new AbortController();
      const timer = setTimeout(() => leave.abort(late), TIMEOUT_MS);
      try {
        const { signal } = leave;
        const reply = await handle(bytes("secret"), context({ signal, timeoutMs: TIMEOUT_MS }));
        expect(reply.length).toBeLessThanOrEqual(MAX_REPLY_BYTES);
        return "replied";
      } catch (error) {
        expect(messageOf(error)).not.toMatch(/[\r\n]/);
        expect(messageOf(error).length).toBeLessThan(MAX_MESSAGE_LENGTH);
        return expectTyped(error, "a callback");
      } finally {
        clearTimeout(timer);
      }
    };
    const codes = await Promise.all([call(), call(), call(), call()]);
    expect(logger.lines.join()).not.toContain("secret");
    return codes;
  });
  const expected = ["handler_failed", "replied", "timeout", "too_large"];
  expect(outcomes.flat()).toEqual(expect.arrayContaining(expected));
});

test("services that never finish a response block later messages only for the grace period", async () => {
  const open = new Set<object>();
  let stuck = true;
  const server = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    socket: {
      data(socket) {
        open.add(socket);
        socket.write("HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nhe");
        if (!stuck) socket.write("llo");
      },
      close: (socket) => void open.delete(socket),
    },
  });
  atEnd(() => server.stop(true));
  const { handle } = callback(new URL(`http://127.0.0.1:${server.port}/`), { graceMs: GRACE_MS });
  const leave = new AbortController();
  const calls = Array.from({ length: 100 }, () =>
    handle(bytes("x"), context({ signal: leave.signal })).catch((error: unknown) => error),
  );
  await until("some are in progress", () => open.size > 0);
  leave.abort(late);
  for (const outcome of await Promise.all(calls)) expect(outcome).toBe(late);
  stuck = false;
  expect(Buffer.from(await handle(bytes("x"), context())).toString()).toBe("hello");
  await until("all other connections are closed", () => open.size <= 1);
});
