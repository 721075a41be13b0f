import {
  type BulkPool,
  type Reservation,
  SMALL_TRANSFER_BYTES,
} from "../../concurrency/bulk-pool.ts";

/** A window starts with these bytes, and grows with the received bytes. So idle streams are promised little. */
const FIRST_WINDOW_BYTES = 64 * 1024;

/** Keeps what one stream receives within a pool: decides on its credit, and counts its unread bytes. */
export class ReceivePacer {
  /** Whether the stream's reader has begun to read. */
  hasReader = false;
  #receivedBytes = 0;
  /** The memory for the large message that the other side has announced. */
  #reservation: Reservation | null = null;

  /** `onMemory` is called when a message that has waited for memory may come. */
  constructor(
    private readonly pool: BulkPool,
    private readonly onMemory: () => void,
  ) {}

  /** The credit that the stream may have now, at most `linkWindow`. `isAwaited`: its reader waits for a message. */
  window(linkWindow: number, isAwaited: boolean): number {
    const { isAmple, batchBytes } = this.pool;
    const window = Math.min(linkWindow, FIRST_WINDOW_BYTES + this.#receivedBytes);
    this.hasReader ||= isAwaited || this.#receivedBytes > 0;
    if (isAmple && this.hasReader) return window;
    return isAwaited ? Math.min(window, batchBytes) : 0;
  }

  /** Whether a message of `bytes` may come now. */
  admits(bytes: number, isAwaited: boolean): boolean {
    const { pool } = this;
    if (isAwaited && bytes <= Math.max(SMALL_TRANSFER_BYTES, pool.batchBytes)) return true;
    if (isAwaited || pool.isAmple) this.#reservation ??= pool.reserve(bytes, this.onMemory);
    return this.#reservation?.isGranted === true;
  }

  /** Adds `bytes` to the unread bytes. May be negative. */
  keep(bytes: number): void {
    this.#receivedBytes += Math.max(0, bytes);
    this.pool.change(bytes);
  }

  /** Called when a message has arrived, and when no more are read. */
  endReservation(): void {
    this.#reservation?.release();
    this.#reservation = null;
  }
}
