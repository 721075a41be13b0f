import type { CliContext } from "../context.ts";
import { passwordMaskOf } from "../masked-output.ts";
import { oneLine } from "../../observe/format.ts";

/** Minimum milliseconds between two updates of the line. */
const REDRAW_MS = 100;
const ERASE_LINE = "\r\u001b[K";

/** One line on stderr that shows the progress of a command. Only a terminal gets it. */
export class ProgressLine implements Disposable {
  #drawnAt = Number.NEGATIVE_INFINITY;
  #isShown = false;

  constructor(private readonly context: CliContext) {}

  /** Shows a line such as `read 1,000 keys`, or `imported 1,000 of 5,000 keys`. */
  update(verb: string, count: number, total?: number): void {
    const { stderr, runtime } = this.context;
    const now = runtime.clock.now();
    if (now - this.#drawnAt < REDRAW_MS) return;
    this.#drawnAt = now;
    if (!stderr.isTerminal) return;
    this.#isShown = true;
    const text =
      total === undefined ? keyCount(count) : `${groupedDigits(count)} of ${keyCount(total)}`;
    stderr.draw(`${ERASE_LINE}${verb} ${text}`);
  }

  /** Writes a line that stays, to a pipe as well. */
  async remark(text: string): Promise<void> {
    this.erase();
    const line = oneLine(passwordMaskOf(this.context).hide(text));
    await this.context.stderr.writeBytes(Buffer.from(`${line}\n`));
  }

  erase(): void {
    if (this.#isShown) this.context.stderr.draw(ERASE_LINE);
    this.#isShown = false;
  }

  [Symbol.dispose](): void {
    this.erase();
  }
}

/** `1 key`, `1,000 keys` */
export function keyCount(count: number): string {
  return countOf(count, "key");
}

/** `1 pause`, `1,000 pauses` */
export function countOf(count: number, noun: string): string {
  return `${groupedDigits(count)} ${noun}${count === 1 ? "" : "s"}`;
}

/** `1,000` */
export function groupedDigits(count: number): string {
  return String(count).replace(/\B(?=(\d{3})+$)/g, ",");
}
