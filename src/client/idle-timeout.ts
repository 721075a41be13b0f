import { HedgerowError } from "../errors.ts";
import type { Clock } from "../runtime/runtime.ts";
import { shownUrl } from "../runtime/text.ts";
import type { Fetch } from "./options.ts";

/** Milliseconds without a byte after which a stream is broken. Nodes send a heartbeat after 8 quiet seconds. */
export const IDLE_TIMEOUT_MS = 12_000;

/**
 * A fetch for streams with heartbeats, which fails with `timeout` if the node falls silent. It counts bytes, since a
 * large message may take longer on a slow network. Time in which the caller does not read does not count.
 */
export function withIdleTimeout(fetch: Fetch, clock: Clock): Fetch {
  function unlessIdle<T>(url: string, arrival: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const timer = clock.schedule(IDLE_TIMEOUT_MS, () => reject(idleError(url)));
      arrival.finally(() => timer.cancel()).then(resolve, reject);
    });
  }

  return async (url, init) => {
    const response = await unlessIdle(url, fetch(url, init));
    if (!response.ok || response.body === null) return response;
    const reader = response.body.getReader();
    const source: UnderlyingDefaultSource<Uint8Array> = {
      async pull(controller) {
        const { done, value } = await unlessIdle(url, reader.read());
        if (done) controller.close();
        else controller.enqueue(value);
      },
      cancel: (reason) => reader.cancel(reason),
    };
    return new Response(new ReadableStream(source, { highWaterMark: 0 }), response);
  };
}

function idleError(url: string): HedgerowError {
  const problem = `${shownUrl(new URL(url).origin)} has sent nothing for ${IDLE_TIMEOUT_MS / 1_000} s`;
  return new HedgerowError("timeout", `${problem}: check the node and the network`);
}
