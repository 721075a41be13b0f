import { LONG } from "../../kit/long.ts";

/** A cluster takes a third of a core, and more when it starts. CI's other files need the rest. */
const MAX_CLUSTERS = LONG ? 4 : 2;

let clusters = 0;
const waiting: (() => void)[] = [];

/** Waits until fewer than `limit` clusters run in this process. Dispose the result after the cluster's end. */
export async function clusterPermit(limit: number = MAX_CLUSTERS): Promise<Disposable> {
  if (++clusters > limit) await new Promise<void>((resolve) => waiting.push(resolve));
  return {
    [Symbol.dispose]() {
      clusters--;
      waiting.shift()?.();
    },
  };
}
