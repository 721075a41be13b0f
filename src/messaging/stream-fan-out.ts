import type { BulkPool } from "../concurrency/bulk-pool.ts";
import { HedgerowError } from "../errors.ts";
import type { PeerStreamInput } from "../rpc/port.ts";
import { checkMessage, iteratorOf, type InputIterator } from "../peers/link/input.ts";
import type { Clock, Timer } from "../runtime/runtime.ts";
import { type End, Mailbox } from "./mailbox.ts";

type Message = Uint8Array | string;

/** Maximum messages and bytes by which the fastest branch may be ahead of the slowest. */
const MAX_AHEAD_MESSAGES = 256;
const MAX_AHEAD_BYTES = 1024 * 1024;
/** Milliseconds after which a member or process that reads no message is dropped, if others wait for it. */
export const STALL_MS = 30_000;

export function stalledError(reader: string): HedgerowError {
  const message = `${reader} read nothing for ${STALL_MS / 1e3} s while the others waited`;
  return new HedgerowError("timeout", message);
}

interface FanOutOptions {
  readonly clock: Clock;
  readonly input: PeerStreamInput;
  readonly branches: number;
  /** Counts the messages that wait in branches, and shortens the lead while it is short. */
  readonly pool?: BulkPool | undefined;
  /** Milliseconds after which a branch that reads nothing is ended, if others wait for it. */
  readonly stallMs: number;
  /** Called when a branch was ended for that reason. */
  readonly onStalled: (branch: number) => void;
  /** Called when the input yields a message after all readers have left. */
  readonly onLateMessage?: (() => void) | undefined;
}

/** Splits one input among several readers. Each gets all messages, and the slowest sets the pace. */
export class FanOut {
  readonly branches: readonly Branch[];
  /** null: the input is over. */
  #source: InputIterator | null = null;
  #reading = false;

  constructor(private readonly options: FanOutOptions) {
    const pool = options.pool?.isLimited === true ? options.pool : null;
    const newBranch = () => new Branch(() => this.#pull(), pool);
    this.branches = Array.from({ length: options.branches }, newBranch);
    try {
      this.#source = iteratorOf(options.input);
    } catch (error) {
      this.#end({ error });
    }
  }

  /** Reads the next message for a branch that waits. */
  #pull(): void {
    const source = this.#source;
    if (source === null) return;
    const open = this.branches.filter((branch) => !branch.hasEnded);
    if (open.length === 0) this.#leave(source);
    if (this.#reading || !open.some((branch) => branch.isAwaited)) return;
    const full = open.filter((branch) => branch.isFull);
    for (const branch of full) this.#limitStall(branch);
    if (full.length > 0) return;
    this.#reading = true;
    void (async () => source.next())().then(
      ({ done, value }) => (done ? this.#end("done") : this.#add(source, value as Message)),
      (error: unknown) => this.#end({ error }),
    );
  }

  #add(source: InputIterator, message: Message): void {
    this.#reading = false;
    if (this.#source === null) {
      this.options.onLateMessage?.();
      return;
    }
    try {
      const copy = copyOf(message);
      for (const branch of this.branches) branch.add(copy);
    } catch (error) {
      this.#end({ error });
      this.#leave(source);
    }
  }

  #end(end: End): void {
    this.#source = null;
    for (const branch of this.branches) branch.end(end);
  }

  #limitStall(branch: Branch): void {
    const { clock, stallMs, onStalled } = this.options;
    branch.stall ??= clock.schedule(stallMs, () => {
      if (branch.waitsForMemory) return; // the end of that wait restarts the timer
      if (!branch.isFull) return branch.resetStall(); // its pool has become ample
      void branch.return();
      onStalled(this.branches.indexOf(branch));
    });
  }

  #leave(source: InputIterator): void {
    this.#source = null;
    void (async () => source.return?.())().catch(() => {}); // no reader is left for the error
  }
}

/**
 * Copies a message, since the source may reuse its buffer for the next one while slower branches still send this one.
 * Throws `invalid_argument` for anything but text and bytes.
 */
function copyOf(message: Message): Message {
  checkMessage(message);
  return message instanceof Uint8Array ? new Uint8Array(message) : message;
}

/** One reader's view of the input. */
export class Branch extends Mailbox<Message> {
  /** Ends the branch unless its reader takes a message before. */
  stall: Timer | null = null;
  #bytes = 0;
  #waitsForMemory = false;

  /** `pull` reads the next message if a branch waits for it. */
  constructor(
    private readonly pull: () => void,
    private readonly pool: BulkPool | null,
  ) {
    super({ onWait: pull, onLeave: pull });
  }

  get isFull(): boolean {
    const { pool } = this;
    if (this.size >= MAX_AHEAD_MESSAGES || this.#bytes >= MAX_AHEAD_BYTES) return true;
    return pool !== null && !pool.isAmple && this.#bytes >= pool.batchBytes;
  }

  /** Whether a node's lack of memory holds up the reader, which then does not count as stalled. */
  get waitsForMemory(): boolean {
    return this.#waitsForMemory;
  }

  setWaitsForMemory(isWaiting: boolean): void {
    this.#waitsForMemory = isWaiting;
    if (!isWaiting) this.resetStall();
  }

  add(message: Message): void {
    const release = typeof message === "string" ? undefined : this.pool?.hold(message);
    this.#bytes += message.length;
    this.put(message, () => {
      this.#bytes -= message.length;
      release?.();
      this.resetStall();
    });
  }

  resetStall(): void {
    if (this.stall === null) return;
    this.stall.cancel();
    this.stall = null;
    this.pull(); // other branches may wait until this one is not full
  }
}
