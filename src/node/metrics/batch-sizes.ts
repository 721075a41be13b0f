import { Histogram } from "../../observe/call-counts.ts";

const BOUNDS = [1, 2, 4, 8, 16, 32, 64, 128, 256] as const;

/** Numbers of calls in the batches of clients, by the kind of batch. */
export class BatchSizes {
  readonly reads = new Histogram(BOUNDS);
  readonly writes = new Histogram(BOUNDS);
  readonly claims = new Histogram(BOUNDS);
}
