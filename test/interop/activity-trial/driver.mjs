// The driver of DRIVER.md for Node.
import { existsSync, writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { actor, attach, Integer, method } from "hedgerow/client";

const [, , url, maxConcurrent] = process.argv;
const print = (line) => writeSync(1, `${line}\n`);

const Work = actor({
  prefix: "work/",
  initial: { done: [] },
  methods: {
    start: method([Integer, String], (_, step, ms, gate) => step.start("work", { ms, gate })),
  },
  activities: {
    work: {
      maxConcurrent: Number(maxConcurrent),
      async run({ id, signal }, { ms, gate }) {
        print(`began ${id}`);
        const report = () => print(`signaled ${id}`);
        signal.addEventListener("abort", report);
        await sleep(ms, null, { signal });
        if (gate === "") process.kill(process.pid, "SIGKILL");
        while (!existsSync(gate)) await sleep(500, null, { signal });
        signal.removeEventListener("abort", report); // the signal also follows the end
        return id;
      },
      done: ({ done }, _step, id) => void done.push(id),
    },
  },
});

await attach(url, { actors: [Work] });
print("attached");
