import { spyOn } from "bun:test";
import { realTime } from "../../src/runtime/real-time.ts";

/** Moves the clients' time of day ahead, as a suspend does, until the result is disposed. They ignore `setSystemTime`. */
export function shiftWallClock(ms: number): Disposable {
  const { wallMs } = realTime;
  return spyOn(realTime, "wallMs").mockImplementation(() => wallMs() + ms);
}
