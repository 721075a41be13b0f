/** Resolves when `condition` is true. Throws after `timeoutMs`. */
export async function until(
  what: string,
  condition: () => boolean | Promise<boolean>,
  timeoutMs = 20_000,
): Promise<void> {
  const giveUpAt = Date.now() + timeoutMs;
  while (!(await condition())) {
    if (Date.now() > giveUpAt) throw new Error(`not within ${timeoutMs} ms: ${what}`);
    await Bun.sleep(2);
  }
}

/** Number of consecutive checks without a change. */
const STILL_LOOKS = 20;

/** Resolves when `count` has not changed for a while. */
export async function untilStill(count: () => number, quietMs = 150): Promise<number> {
  let last = count();
  let since = Date.now();
  let looks = 0;
  await until("the count stays the same", async () => {
    await Bun.sleep(5);
    looks++;
    if (count() !== last) {
      last = count();
      since = Date.now();
      looks = 0;
    }
    // Elapsed time alone proves nothing, since the machine may stall.
    return looks >= STILL_LOOKS && Date.now() - since >= quietMs;
  });
  return last;
}

/** The error that `call` fails with. */
export async function failureOf(call: Promise<unknown>): Promise<unknown> {
  return call.then(
    () => {
      throw new Error("it did not fail");
    },
    (error: unknown) => error,
  );
}

/** Handles the rejections of calls that are awaited later. Otherwise they would fail the running test. */
export function lookedAtLater<T extends readonly Promise<unknown>[]>(calls: T): T {
  for (const call of calls) call.catch(() => {});
  return calls;
}
