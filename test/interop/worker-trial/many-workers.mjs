// The driver of many-workers.ts: many workers of one counter in one process.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { actor, attach, method } from "hedgerow/client";

const [, , options, , url] = process.argv;
const { workers, slowMs, maxConcurrentAlarms } = JSON.parse(options);
const print = (event, fields) => console.log(JSON.stringify({ event, ...fields }));

const served = new Set();
const slow = { running: 0, ended: 0, busyMs: 0, countedAt: 0 };

function countBusyTime() {
  const now = performance.now();
  slow.busyMs += slow.running * (now - slow.countedAt);
  slow.countedAt = now;
}

/** With equal durations all handlers would end together. */
async function workSlowly(counter) {
  countBusyTime();
  slow.running++;
  await sleep(slowMs * (0.5 + Math.random()));
  countBusyTime();
  slow.running--;
  slow.ended++;
  counter.count++;
}

function counterOf(worker) {
  return actor({
    prefix: "counters/",
    initial: { count: 0 },
    maxConcurrentAlarms,
    methods: {
      add: method([], (counter) => {
        served.add(worker);
        return ++counter.count;
      }),
      work: method([], workSlowly),
      repeat: method([], (_, step) => step.setAlarm(0, "again")),
    },
    alarms: {
      async again(counter, step) {
        await workSlowly(counter);
        step.setAlarm(0, "again");
      },
    },
  });
}

await Promise.all(
  Array.from({ length: workers }, (_, worker) => attach(url, { actors: [counterOf(worker)] })),
);
print("attached");

for await (const line of createInterface({ input: process.stdin })) {
  const command = JSON.parse(line);
  countBusyTime();
  const counts = { served: served.size, ended: slow.ended, busyMs: slow.busyMs };
  print("returned", { call: command.call, ...counts });
  if (command.method === "Reset") served.clear();
}
