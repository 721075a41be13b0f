/** Runs a seed for each message, and posts the result. */
import { runSeedTask, type SeedTask } from "./seed-task.ts";

declare const self: Worker;

// A run creates many errors, and no code reads their stacks.
Error.stackTraceLimit = 0;

self.onmessage = ({ data }: MessageEvent<SeedTask>) => {
  self.postMessage(runSeedTask(data));
};
