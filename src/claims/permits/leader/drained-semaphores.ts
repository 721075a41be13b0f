import { AdaptiveBatchSize } from "../../../concurrency/adaptive-batch-size.ts";
import { errorFields } from "../../../errors.ts";
import { sleep } from "../../../runtime/operation.ts";
import type { SemaphoreStore } from "../../../store/ports.ts";
import type { SemaphoreContext } from "../context.ts";

/** Milliseconds between the end of a sweep and the next one. */
export const SWEEP_EVERY_MS = 600_000;
/** Maximum rows that one statement reads. */
export const MAX_SWEPT_ROWS = 1_000;
/** Minimum milliseconds between two statements. */
const PAUSE_MS = 20;

type SweepOptions = Pick<SemaphoreContext, "runtime" | "logger" | "shutdown"> & {
  readonly timing: Pick<SemaphoreContext["timing"], "revokeAfterMs">;
};

/**
 * Deletes the rows that drained semaphores leave in the store while `leads` holds, since programs may use a new name for each
 * record. Takes at most half of the time. Never rejects.
 */
export async function sweepDrainedSemaphores(
  { removeDrained }: Pick<SemaphoreStore, "removeDrained">,
  { runtime: { clock }, logger, shutdown, timing }: SweepOptions,
  leads: () => boolean,
): Promise<void> {
  if (removeDrained === undefined) return;
  const size = new AdaptiveBatchSize(clock, MAX_SWEPT_ROWS);
  // A failed sweep keeps its position, so the next one gets further.
  let after: string | null = null;
  for (let pauseMs = timing.revokeAfterMs; ;) {
    await sleep(clock, pauseMs, shutdown).catch(() => {}); // the next line checks the signal
    if (shutdown.aborted || !leads()) return;
    const startedAt = clock.now();
    const { rows } = size;
    const position: string | null = after;
    try {
      after = await size.measure(
        rows,
        () => removeDrained(position, rows),
        (next) => (next === null ? null : rows),
      );
      pauseMs = after === null ? SWEEP_EVERY_MS : Math.max(PAUSE_MS, clock.now() - startedAt);
    } catch (error) {
      const message = "cannot delete the rows of unused semaphores: the next sweep tries again";
      if (leads()) logger.warn(message, errorFields(error));
      pauseMs = SWEEP_EVERY_MS;
    }
  }
}
