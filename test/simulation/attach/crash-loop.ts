import type { Timer } from "../../../src/runtime/runtime.ts";
import type { Scheduler } from "../world/scheduler.ts";

/** Crashes a service `lifeMs` after each start, and starts it again at once. Disposing it ends the loop with a crash. */
export class CrashLoop implements Disposable {
  #process: { crash(): void };
  #timer: Timer;

  constructor(
    private readonly scheduler: Scheduler,
    private readonly lifeMs: number,
    private readonly start: () => { crash(): void },
  ) {
    this.#process = start();
    this.#timer = scheduler.after(lifeMs, () => this.#restart());
  }

  [Symbol.dispose](): void {
    this.#timer.cancel();
    this.#process.crash();
  }

  #restart(): void {
    this.#process.crash();
    this.#process = this.start();
    this.#timer = this.scheduler.after(this.lifeMs, () => this.#restart());
  }
}
