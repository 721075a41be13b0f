/** Follows the end of the process. A browser has no such events. */
export interface ProcessEndListener {
  /** Called when the event loop is empty. New work delays the exit, and another call follows that work. */
  onIdle(): void;
  /** Called at the exit, when no further work can run. */
  onExit(): void;
}

/** All clients share one listener of each event, since Node.js warns of more than ten. */
const listeners = new Set<ProcessEndListener>();

export function addProcessEndListener(listener: ProcessEndListener): void {
  if (listeners.size === 0) {
    globalThis.process?.on?.("beforeExit", onIdle);
    globalThis.process?.on?.("exit", onExit);
  }
  listeners.add(listener);
}

export function removeProcessEndListener(listener: ProcessEndListener): void {
  if (!listeners.delete(listener) || listeners.size > 0) return;
  globalThis.process?.off?.("beforeExit", onIdle);
  globalThis.process?.off?.("exit", onExit);
}

function onIdle(): void {
  for (const listener of listeners) listener.onIdle();
}

function onExit(): void {
  for (const listener of listeners) listener.onExit();
}
