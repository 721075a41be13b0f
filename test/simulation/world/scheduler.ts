import { drainMicrotasks } from "bun:jsc";
import type { Timer } from "../../../src/runtime/runtime.ts";

interface Event {
  readonly at: number;
  readonly order: number;
  run: (() => void) | null;
}

/**
 * Runs events at simulated times; those of one time run in the order of their creation. Before the next event all
 * callbacks of settled promises run. Therefore a seed always gives the same history.
 */
export class Scheduler {
  /** Every run ends at a simulated time. This limit also ends a run whose events let no time pass. */
  maxEventsPerSecond = 1_000_000;
  /** Milliseconds since the simulation's start. */
  now = 0;
  events = 0;
  /** Called after each event. Checkers use this. */
  afterEach: () => void = () => {};
  readonly #heap: Event[] = [];
  #order = 0;
  /** The current simulated second, and the number of events before it. */
  #second = { endsAt: 0, eventsBefore: 0 };

  at(moment: number, run: () => void): Timer {
    const event: Event = { at: Math.max(moment, this.now), order: this.#order++, run };
    push(this.#heap, event);
    return {
      cancel() {
        event.run = null;
      },
    };
  }

  after(ms: number, run: () => void): Timer {
    return this.at(this.now + Math.max(0, ms), run);
  }

  /** Runs all events up to a moment. Events must not call this. */
  runUntil(moment: number): void {
    // Callbacks of calls that a test made since the last event run first.
    drainMicrotasks();
    for (let next = this.#heap[0]; next !== undefined && next.at <= moment; next = this.#heap[0]) {
      pop(this.#heap);
      if (next.run === null) continue;
      this.now = next.at;
      this.#countEvent();
      next.run();
      drainMicrotasks();
      this.afterEach();
    }
    this.now = moment;
  }

  /** Runs events until `done` returns true, at most up to a moment. Returns the last result of `done`. */
  runUntilDone(moment: number, done: () => boolean): boolean {
    drainMicrotasks();
    while (!done() && this.now < moment) {
      const next = this.#heap[0]?.at ?? moment;
      this.runUntil(Math.min(moment, Math.max(next, this.now)));
    }
    return done();
  }

  #countEvent(): void {
    if (this.now >= this.#second.endsAt)
      this.#second = { endsAt: this.now + 1_000, eventsBefore: this.events };
    if (++this.events - this.#second.eventsBefore <= this.maxEventsPerSecond) return;
    const problem = `over ${this.maxEventsPerSecond} events in one simulated second, at ${this.now} ms`;
    throw new Error(`${problem}: look for a loop without a pause`);
  }
}

const before = (a: Event, b: Event) => a.at < b.at || (a.at === b.at && a.order < b.order);

function push(heap: Event[], event: Event): void {
  let i = heap.push(event) - 1;
  while (i > 0) {
    const parent = (i - 1) >> 1;
    if (!before(event, heap[parent] as Event)) break;
    heap[i] = heap[parent] as Event;
    i = parent;
  }
  heap[i] = event;
}

function pop(heap: Event[]): void {
  const last = heap.pop() as Event;
  if (heap.length === 0) return;
  let i = 0;
  for (;;) {
    let child = 2 * i + 1;
    if (child >= heap.length) break;
    if (child + 1 < heap.length && before(heap[child + 1] as Event, heap[child] as Event)) child++;
    if (!before(heap[child] as Event, last)) break;
    heap[i] = heap[child] as Event;
    i = child;
  }
  heap[i] = last;
}
