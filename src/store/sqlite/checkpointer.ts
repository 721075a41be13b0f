import { messageOf } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { WalBase } from "./wal-base.ts";

/** Number of WAL frames between two checkpoints: 4 MiB, since a frame has one page. */
const FRAMES = 1_000;

/** Minimum time between two truncations. Each blocks writes briefly, and a WAL that grows again is slower to sync. */
const TRUNCATE_INTERVAL_MS = 30_000;
/** Maximum wait of a truncation for readers and the writer. It blocks further writes meanwhile. */
const TRUNCATE_WAIT_MS = 20;

/**
 * A worker that checkpoints on its own connection for each message. With a number in `truncation` it also truncates
 * the WAL. It responds with that number, or with 0 if it has not truncated. It ends when it gets null,
 * or after 10 s without work. The code is a string, so compiled programs include it without another entry point.
 */
const WORKER = `
import { Database } from "bun:sqlite";
let database, idle;
function end() {
  database?.close(true);
  process.exit();
}
onmessage = ({ data }) => {
  if (data === null) end();
  const { path, truncation } = data;
  clearTimeout(idle);
  idle = setTimeout(end, 10_000);
  if (database === undefined) {
    database = new Database(path, { readwrite: true, create: false });
    database.run("PRAGMA checkpoint_fullfsync = ON");
    database.run("PRAGMA busy_timeout = ${TRUNCATE_WAIT_MS}");
  }
  database.run("PRAGMA wal_checkpoint(PASSIVE)");
  const isTruncated = truncation > 0 && database.query("PRAGMA wal_checkpoint(TRUNCATE)").get().busy === 0;
  postMessage(isTruncated ? truncation : 0);
};
`;

/**
 * Writes the WAL back into the database on its own thread, since syncing both files takes long. Writes continue
 * meanwhile, so the WAL always keeps a few newer frames. SQLite's automatic checkpoint on the event loop copies
 * those, and everything if the worker fails.
 */
export class Checkpointer {
  #worker: Worker | null = null;
  #ended = Promise.resolve();
  #isBusy = false;
  /** Whether a checkpoint became due while the worker was busy. */
  #isBehind = false;
  /** Id of the WAL in which the last transaction began, and length at which its next checkpoint is due. */
  #wal = 0;
  #dueAt = FRAMES;
  /** Numbers of the last requested truncation, and of the last finished one. */
  #requestedTruncation = 0;
  #finishedTruncation = 0;
  #truncateTimer: Timer | null = null;

  constructor(
    private readonly path: string,
    private readonly walBase: WalBase,
    private readonly clock: Clock,
    private readonly logger: Logger,
  ) {}

  /**
   * Called at the start of a write transaction, before it changes anything. The process that wrote a frame
   * checkpoints it.
   */
  transactionBegan(): void {
    const wal = this.walBase.currentWal();
    if (wal !== this.#wal) this.#dueAt = FRAMES;
    this.#wal = wal;
    while (this.walBase.hasFrame(wal, this.#dueAt)) this.#dueAt += FRAMES;
  }

  transactionCommitted(): void {
    if (!this.walBase.hasFrame(this.#wal, this.#dueAt)) return;
    if (this.#isBusy) this.#isBehind = true;
    else this.#checkpoint(0);
  }

  /** Writes the whole WAL back and truncates it. Tries again while other connections prevent that. */
  truncateSoon(): void {
    this.#requestedTruncation++;
    if (this.#truncateTimer === null) this.#truncateRepeatedly();
  }

  /** Waits for a running checkpoint, and for a last attempt of a pending truncation. */
  async close(): Promise<void> {
    this.#isBehind = false;
    this.#truncateTimer?.cancel();
    this.#truncateIfPending();
    this.#worker?.postMessage(null);
    await this.#ended;
  }

  #truncateRepeatedly(): void {
    this.#truncateTimer = this.#truncateIfPending()
      ? this.clock.schedule(TRUNCATE_INTERVAL_MS, () => this.#truncateRepeatedly())
      : null;
  }

  #truncateIfPending(): boolean {
    const isPending = this.#finishedTruncation < this.#requestedTruncation;
    if (isPending) this.#checkpoint(this.#requestedTruncation);
    return isPending;
  }

  #checkpoint(truncation: number): void {
    try {
      this.#worker ??= this.#startWorker();
      this.#worker.postMessage({ path: this.path, truncation });
      this.#isBusy = true;
      this.#isBehind = false;
    } catch (error) {
      this.#warn(messageOf(error)); // the transaction is still committed
    }
  }

  #startWorker(): Worker {
    const url = URL.createObjectURL(new Blob([WORKER], { type: "text/javascript" }));
    const worker = new Worker(url, { smol: true });
    worker.onmessage = ({ data: truncation }: MessageEvent<number>) => {
      this.#isBusy = false;
      this.#finishedTruncation = Math.max(this.#finishedTruncation, truncation);
      if (this.#isBehind) this.#checkpoint(0);
    };
    worker.onerror = ({ message }) => this.#warn(message);
    this.#ended = new Promise((resolve) => {
      worker.addEventListener("close", () => {
        URL.revokeObjectURL(url);
        this.#worker = null;
        this.#isBusy = false;
        resolve();
      });
    });
    return worker;
  }

  #warn(error: string): void {
    this.logger.warn("cannot write the WAL of the SQLite file back", { file: this.path, error });
  }
}
