import { sleep } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";

/**
 * Fails a call of a closing client in the next turn of the event loop. A program may repeat failed calls without a pause.
 * If they failed at once, its loop would starve the close's timers and requests, and the listeners of signals.
 */
export async function rejectAfterTurn(clock: Clock, error: unknown): Promise<never> {
  await sleep(clock, 0);
  throw error;
}
