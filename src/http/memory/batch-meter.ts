import { type BulkPool, SMALL_TRANSFER_BYTES } from "../../concurrency/bulk-pool.ts";
import type { ClientMemory } from "../../concurrency/client-memory.ts";
import type { BodyMeter } from "../../rpc/read-body.ts";

/** A batch is held as it came, and once more by its stream, its store or a link. */
const COPIES = 2;
/** Share of the pool's limit up to which an admitted body may grow. Others keep a busy pool just above its limit. */
const GROWTH_SHARE = 1.25;

/** Counts a request of WriteStream or SpillAppend in the pool of batches. A small one is never refused. */
export class BatchMeter implements BodyMeter {
  readonly #pool: BulkPool;
  #bytes = 0;
  #isReleased = false;

  constructor(private readonly memory: ClientMemory) {
    this.#pool = memory.batches;
  }

  /** Bodies without a declared length grow side by side, so each further chunk may be refused. */
  countBody(length: number): void {
    if (this.#isReleased || length <= SMALL_TRANSFER_BYTES || COPIES * length <= this.#bytes)
      return;
    const maxShare = this.#bytes === 0 ? 1 : GROWTH_SHARE;
    this.#setBytes(0); // a request is not refused for its own size
    if (this.#pool.usedShare >= maxShare) throw this.memory.bulkRefusalError();
    this.#setBytes(COPIES * length);
  }

  release(): void {
    this.#isReleased = true;
    this.#setBytes(0);
  }

  #setBytes(bytes: number): void {
    if (bytes !== this.#bytes) this.#pool.change(bytes - this.#bytes);
    this.#bytes = bytes;
  }
}
