import { expect } from "bun:test";
import { PeerService } from "../../../src/gen/hedgerow/v1/peer_pb.ts";
import { bytes } from "../../kit/rpc/nodes.ts";
import type { Prng } from "../../simulation/world/prng.ts";
import { chunksOf, join, mutate, randomBytes } from "./bytes.ts";
import { hostileBytes } from "./messages.ts";
import { rounds } from "./rounds.ts";

/** Maximum time that a client stays connected. The listener may keep an incomplete request open for longer. */
export const PATIENCE_MS = 40;
/** Maximum growth of this process. It needs much less, and a leak in every connection would take much more. */
const MAX_GROWTH_BYTES = 150 * 1024 * 1024;
const { deliver } = PeerService.method;

const PREFACE = bytes("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
const SETTINGS = Uint8Array.of(0, 0, 0, 4, 0, 0, 0, 0, 0);
const CLIENT_HELLO = Uint8Array.of(0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3, ...new Uint8Array(32));

function request(prng: Prng): Uint8Array {
  const body = hostileBytes(prng, deliver.input);
  const path = prng.pick([
    "/hedgerow.v1.PeerService/Deliver",
    "/hedgerow.v1.PeerService/Append",
    "/",
    "/put",
  ]);
  const length = prng.pick([body.length, body.length + 5, 0, 99_999_999_999, -1, "x"]);
  const framing = prng.pick([`content-length: ${length}`, "transfer-encoding: chunked"]);
  const head = `POST ${path} HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-type: application/proto\r\n${framing}\r\n\r\n`;
  return join(bytes(head), body);
}

/** Bytes of a malicious client, or of another protocol. */
export function hostile(prng: Prng): Uint8Array {
  const whole = prng.pick([
    () => request(prng),
    () => join(request(prng), request(prng)),
    () => join(PREFACE, SETTINGS, randomBytes(prng, 100)),
    () => join(CLIENT_HELLO, randomBytes(prng, 200)),
    () => randomBytes(prng, 2_000),
    () =>
      join(
        bytes(`GET /${"x".repeat(prng.int(40_000))} HTTP/1.1\r\n`),
        bytes("a: b\r\n".repeat(prng.int(4_000))),
      ),
  ])();
  return prng.chance(0.5) ? whole : mutate(prng, whole);
}

/** Sends such bytes in chunks, and disconnects after a while. */
export async function sendHostile(prng: Prng, port: number): Promise<void> {
  const ended = Promise.withResolvers<void>();
  const socket = await Bun.connect({
    hostname: "127.0.0.1",
    port,
    socket: { data() {}, close: () => ended.resolve(), error: () => ended.resolve() },
  });
  for (const chunk of chunksOf(prng, hostile(prng))) socket.write(chunk);
  await Promise.race([ended.promise, Bun.sleep(prng.int(PATIENCE_MS))]);
  socket.terminate();
}

/** Runs 20 clients at once in each round. Fails if the process has grown by much afterwards. */
export async function attack(
  usualRounds: number,
  client: (prng: Prng) => Promise<void>,
): Promise<void> {
  Bun.gc(true);
  const before = process.memoryUsage().rss;
  await rounds(usualRounds, async (prng) => {
    await Promise.all(Array.from({ length: 20 }, () => client(prng.fork())));
  });
  Bun.gc(true);
  expect(process.memoryUsage().rss - before).toBeLessThan(MAX_GROWTH_BYTES);
}
