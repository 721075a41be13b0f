// The load of all contenders in bench/cases/stream.ts: messages in one direction, as fast as the other side reads.
import type { Load, LoadOptions } from "../harness/load.ts";
import type { Info } from "../harness/roles.ts";

/** A connection that can open streams. */
export interface StreamClient {
  /** Receives messages of `bytes` bytes for `seconds` seconds. Resolves when all have been read. */
  down(bytes: number, seconds: number, onMessage: () => void): Promise<unknown>;
  /** Sends messages. Resolves when the other side has read all of them. */
  up(messages: AsyncIterable<Uint8Array>): Promise<unknown>;
}

/** Messages between two checks of the clock. */
const MESSAGES_A_LOOK = 64;

/** Repeats one message until the time is over. */
export async function* endless(
  bytes: number,
  seconds: number,
): AsyncGenerator<Uint8Array<ArrayBuffer>> {
  const message = new Uint8Array(bytes).fill(7);
  const end = performance.now() + seconds * 1e3;
  while (performance.now() < end) for (let i = 0; i < MESSAGES_A_LOOK; i++) yield message;
}

/** The load of a client. `info` has the `direction`, `up` or `down`, and the `bytes` of a message. */
export function streamLoad(client: StreamClient, info: Info) {
  const bytes = Number(info.bytes);
  return async ({ seconds }: LoadOptions): Promise<Load> => {
    const started = performance.now();
    let calls = 0;
    if (info.direction === "down") {
      await client.down(bytes, seconds, () => calls++);
    } else {
      async function* counted() {
        for await (const message of endless(bytes, seconds)) {
          calls++;
          yield message;
        }
      }
      await client.up(counted());
    }
    return { calls, elapsedMs: performance.now() - started, latencies: [] };
  };
}
