// The platform's timers and clocks, without the fake time of a user's tests. A node counts a lease in real time, so its
// client must too. Vitest, Jest, node:test and bun:test replace the globals, and some also Node's module of timers.

type Timers = Pick<
  typeof globalThis,
  "setTimeout" | "clearTimeout" | "setImmediate" | "clearImmediate"
>;

/** Milliseconds by which `Date` may leave the monotonic clock before it is suspected to be fake. */
const MAX_DATE_SHIFT_MS = 500;

const IS_BUN = "Bun" in globalThis;
const timersModule: Timers = builtinModule("node:timers") ?? globalThis;
/** Bun's module has the global object, and is slow to load. */
const stopwatch = (IS_BUN ? null : builtinModule("node:perf_hooks")?.performance) ?? performance;
const readStopwatch = stopwatch.now.bind(stopwatch);
const readDate = Date.now;

let realTimers: Timers | null = null;
let readFreshDate: (() => number) | null = null;

interface BuiltinModules {
  "node:perf_hooks": { readonly performance: Pick<Performance, "now" | "timeOrigin"> };
  "node:timers": Timers;
  "node:vm": { runInNewContext(code: string): () => number };
}

/** Undefined in browsers. The globals from the time of the import then serve. */
function builtinModule<N extends keyof BuiltinModules>(name: N): BuiltinModules[N] | undefined {
  try {
    return globalThis.process?.getBuiltinModule?.(name as string) as BuiltinModules[N] | undefined;
  } catch {
    return undefined; // the edge runtime of Next.js has a function that only throws
  }
}

/** Fake timers have the property `clock`, except those of node:test, which are bound functions. */
function isFake(timer: Timers["setTimeout" | "setImmediate"] | undefined): boolean {
  return timer !== undefined && ("clock" in timer || timer.name.startsWith("bound "));
}

/** The timers as they first were without a fake. If they were fake at the import, that is after the test. */
function timers(): Timers {
  if (realTimers !== null) return realTimers;
  const { setTimeout, clearTimeout, setImmediate, clearImmediate } = timersModule;
  const current = { setTimeout, clearTimeout, setImmediate, clearImmediate };
  if (!isFake(setTimeout) && !isFake(setImmediate)) realTimers = current;
  return current;
}
timers();

/** Bun's fake timers also change each monotonic clock, below JavaScript. */
function hasFakeStopwatch(): boolean {
  return IS_BUN && "clock" in globalThis.setTimeout;
}

/** No tool fakes the `Date` of a new context. That costs megabytes, so the global `Date` serves until it jumps. */
function wallMs(): number {
  if (readFreshDate !== null) return readFreshDate();
  const ms = readDate();
  const shiftMs = Math.abs(ms - stopwatch.timeOrigin - readStopwatch());
  if (shiftMs <= MAX_DATE_SHIFT_MS && !hasFakeStopwatch()) return ms;
  readFreshDate = builtinModule("node:vm")?.runInNewContext("() => Date.now()") ?? readDate;
  return readFreshDate();
}

/** A monotonic clock that advances with the wall clock while the stopwatch is fake. */
function bunClock(): () => number {
  let nowMs = 0;
  let lastWallMs: number | null = null;
  let lastAwakeMs: number | null = null;
  return () => {
    const wall = wallMs();
    const awake = hasFakeStopwatch() ? null : readStopwatch();
    if (awake !== null && lastAwakeMs !== null) nowMs += awake - lastAwakeMs;
    else nowMs += Math.max(0, wall - (lastWallMs ?? wall));
    lastWallMs = wall;
    lastAwakeMs = awake;
    return nowMs;
  };
}

/** A timer for Bun 1.4, whose fake timers change the real `setTimeout` itself, but not the timeout of an atomic wait. */
function afterAtomicWait(ms: number, run: () => void): () => void {
  const cell = new Int32Array(new SharedArrayBuffer(4));
  let isCanceled = false;
  void Promise.resolve(Atomics.waitAsync(cell, 0, 0, Math.max(1, ms)).value).then(() => {
    if (!isCanceled) run();
  });
  return () => {
    isCanceled = true;
    Atomics.notify(cell, 0);
  };
}

/** The source of time of web.ts, and of the timers of system.ts. Hedgerow's own tests may replace its members. */
export const realTime = {
  /** Milliseconds of a clock that never jumps, and stops during suspend. */
  now: IS_BUN ? bunClock() : readStopwatch,
  /** Milliseconds since the epoch. */
  wallMs,

  /** Calls `run` after `ms` milliseconds. Returns a function that cancels the call. `kind`: see `Clock.schedule`. */
  after(ms: number, run: () => void, kind?: "background"): () => void {
    const { setTimeout, clearTimeout } = timers();
    if (IS_BUN && "clock" in setTimeout) return afterAtomicWait(ms, run);
    const timer = setTimeout(run, Math.min(Math.max(0, ms), 2 ** 31 - 1));
    if (kind === "background") timer.unref?.(); // a browser's timer is a number
    return () => clearTimeout(timer);
  },

  /** Like `after`, when the I/O that is due has been handled. Null in browsers, which lack `setImmediate`. */
  afterIo:
    timersModule.setImmediate === undefined
      ? null
      : (run: () => void): (() => void) => {
          const { setImmediate, clearImmediate } = timers();
          const immediate = setImmediate(run);
          return () => clearImmediate(immediate);
        },
};
