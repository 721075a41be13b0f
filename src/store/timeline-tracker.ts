import { INITIAL_TIMELINE, type ServerTimeline } from "./ports.ts";

/** The timeline of the server that a store uses. */
export class TimelineTracker implements ServerTimeline {
  #current = INITIAL_TIMELINE;
  readonly #listeners: (() => void)[] = [];

  get current(): number {
    return this.#current;
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  update(timeline: number): void {
    if (timeline === this.#current) return;
    this.#current = timeline;
    for (const listener of this.#listeners) listener();
  }
}
