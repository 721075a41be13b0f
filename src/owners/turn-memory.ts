import type { Share } from "../concurrency/service-shares.ts";
import { HedgerowError } from "../errors.ts";
import { MAX_VALUE_BYTES } from "../limits.ts";
import type { Operation } from "../runtime/operation.ts";
import { SMALL_VALUE_BYTES } from "../store/small-values.ts";
import type { ActorMemory } from "./actor-memory.ts";
import type { KeyTurn } from "./key-turn.ts";
import { keyMovedError } from "./step-errors.ts";
import { shortOfMemoryError } from "./turn-errors.ts";

/** Memory of a step without its data. */
const STEP_BYTES = 8 * 1024;
/** A state is held as it was read, as the handler has returned it, and encoded for the handler or the commit. */
const ROW_COPIES = 3;
/** A result is held as it came, as the handler's runner has copied it, and twice while it is encoded for the sender. */
const RESULT_COPIES = 4;
/** A result that exceeds its reservation by at most these bytes is always taken. */
const SMALL_EXCESS_BYTES = 8 * 1024;
/** Share of its remaining time for which a message waits. A handler that began later would mostly run into the timeout. */
const MESSAGE_WAIT_SHARE = 0.5;
/** Milliseconds for which other work waits. An alarm or a queued call then stays due. */
const OTHER_WAIT_MS = 5_000;

export interface TurnMemoryOptions {
  readonly memory: ActorMemory;
  readonly key: string;
  readonly turn: Pick<KeyTurn, "enterStage" | "waitingDepth">;
  /** The number of handlers that wait for the turn's own work. */
  readonly depth: number;
  /** Aborts when the key leaves this node. */
  readonly moved: AbortSignal;
  /** The message's operation; null for other work. */
  readonly operation: Operation | null;
  /** Whether the turn continues a message that has had memory before. */
  readonly isResumed: boolean;
}

/** The memory of one turn of a key with a state. The turn reserves it before it reads, and keeps it until it ends. */
export class TurnMemory {
  /** null until `reserve` has succeeded, and after `release`. */
  #share: Share | null = null;
  #held = 0;
  #prefix = "";
  #rowBytes = SMALL_VALUE_BYTES;
  #otherBytes = 0;
  #resultBytes = 0;

  constructor(private readonly options: TurnMemoryOptions) {}

  /**
   * Reserves memory for the key's rows, for `otherBytes`, and for a usual result of the prefix. Returns a promise only if
   * the turn must wait, which rejects with `overloaded` or `moved`. Does nothing if the turn has its memory.
   */
  reserve(prefix: string, otherBytes = 0): Promise<void> | undefined {
    if (this.#share !== null) return undefined;
    const { memory, depth, isResumed } = this.options;
    this.#prefix = prefix;
    this.#otherBytes = otherBytes;
    const share = this.#shareAt(depth);
    if (!memory.stepQueue.mayPass(share, this.#estimateBytes())) return this.#wait(isResumed);
    this.#share = share;
    this.#count(this.#bytes);
    return undefined;
  }

  /**
   * Reserves memory for rows above 64 KiB, as an import may store them. The turn gives up its reservation meanwhile, or all
   * turns could wait for each other's. Throws like `reserve`.
   */
  async reserveLargeRows(count: number): Promise<void> {
    this.#rowBytes += count * MAX_VALUE_BYTES;
    const waiting = this.#wait(true);
    this.release();
    await waiting;
  }

  /** Replaces the reservation for the key's rows by their size. */
  countRows(bytes: number): void {
    this.#rowBytes = bytes;
    this.#count(this.#bytes);
  }

  /** Replaces the `otherBytes` of `reserve`. */
  countOther(bytes: number): void {
    this.#otherBytes = bytes;
    this.#count(this.#bytes);
  }

  /**
   * Counts a handler's result. No node knows its size in advance, so many results may be far larger than usual at once.
   * The step must then drop its result and fail with the returned error, and its retry reserves more.
   */
  countResult(replyBytes: number, stateBytes: number): HedgerowError | null {
    const bytes = replyBytes + Math.max(0, stateBytes - this.#rowBytes);
    this.options.memory.recordResult(this.#prefix, bytes);
    if (bytes > this.#resultBytes + SMALL_EXCESS_BYTES && this.#share?.isOverdrawn)
      return droppedResultError(this.options.key, bytes);
    this.#resultBytes = bytes;
    this.#count(this.#bytes);
    return null;
  }

  release(): void {
    this.#count(0);
    this.#share = null;
  }

  get #bytes(): number {
    const data = ROW_COPIES * this.#rowBytes + RESULT_COPIES * this.#resultBytes;
    return STEP_BYTES + data + this.#otherBytes;
  }

  /** Returns the bytes to reserve, with the prefix's newest average of results. */
  #estimateBytes(): number {
    this.#resultBytes = Math.floor(this.options.memory.stepsOf(this.#prefix).resultBytes);
    return this.#bytes;
  }

  #count(bytes: number): void {
    if (this.#share === null) return;
    const change = bytes - this.#held;
    this.#held = bytes;
    this.#share.add(change);
    const { stepQueue } = this.options.memory;
    if (change < 0 && stepQueue.size > 0) stepQueue.admitWaiters();
  }

  #shareAt(depth: number): Share {
    const { memory } = this.options;
    const prefix = this.#prefix;
    return memory.steps.get({ service: memory.serviceOf(prefix), prefix, depth });
  }

  async #wait(isResumed: boolean): Promise<void> {
    const { memory, key, turn, depth, moved, operation } = this.options;
    const { clock, stepQueue } = memory;
    const waitMs = operation ? MESSAGE_WAIT_SHARE * operation.remainingMs() : OTHER_WAIT_MS;
    const wait = { since: clock.now() };
    const deadline = wait.since + waitMs;
    const { waitingAttempts } = memory.stepsOf(this.#prefix);
    const { promise, resolve: end } = Promise.withResolvers<Share | null>();
    turn.enterStage("memory");
    if (operation === null) waitingAttempts.add(wait);
    stepQueue.add({
      isResumed,
      // The handlers that hold the memory may wait for a message behind this turn.
      findShare: () => this.#shareAt(Math.max(depth, turn.waitingDepth())),
      findAmount: () => this.#estimateBytes(),
      hasGivenUp: () => moved.aborted || clock.now() >= deadline || Boolean(operation?.ended),
      end,
    });
    this.#share = await promise;
    waitingAttempts.delete(wait);
    turn.enterStage("read");
    if (this.#share !== null) this.#held = this.#bytes;
    else if (moved.aborted) throw keyMovedError(key);
    else throw shortOfMemoryError(key, operation?.remainingMs());
  }
}

function droppedResultError(key: string, bytes: number): HedgerowError {
  const problem = `the step of ${JSON.stringify(key)} has stored nothing, since its owner has no memory for a result of ${bytes} bytes`;
  const fix = "try again, make fewer such calls at once, or raise the nodes' memory limit";
  return new HedgerowError("overloaded", `${problem}: ${fix}`);
}
