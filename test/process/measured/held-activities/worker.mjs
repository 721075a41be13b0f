// A worker whose activities run until they get their signal: `node worker.mjs URLS MAX_CONCURRENT`.
// It prints its report as one line of JSON, at its start and for each line that it reads. The line `release` ends one attempt.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { actor, attach, Integer, method } from "hedgerow/client";

const [, , urls, maxConcurrent] = process.argv;
const ALARM_MS = 20;

const now = () => performance.timeOrigin + performance.now();
const report = { begun: 0, repeated: 0, probes: 0, signals: {} };
/** The function that ends each running attempt. */
const running = new Set();

function hold({ id, attempt, signal }) {
  report.begun++;
  if (attempt > 1) report.repeated++;
  const { promise, resolve, reject } = Promise.withResolvers();
  running.add(resolve);
  signal.addEventListener("abort", () => {
    if (!running.has(resolve)) return; // the signal also aborts when a handler has ended
    report.signals[id] = now();
    reject(signal.reason);
  });
  return promise.finally(() => running.delete(resolve));
}

const Holder = actor({
  prefix: "holders/",
  initial: { count: 0, isOccupied: false },
  methods: {
    add: method([], (holder) => ++holder.count),
    hold: method([Integer], (_holder, step, count) =>
      Array.from({ length: count }, () => step.start("hold")),
    ),
    cancel: method([String], (_holder, step, id) => step.cancel(id)),
    probe: method([], (_holder, step) => step.start("probe")),
    occupy: method([Boolean], (holder, step, isOccupied) => {
      holder.isOccupied = isOccupied;
      step.setAlarm(0);
    }),
  },
  async onAlarm(holder, step) {
    await sleep(ALARM_MS);
    if (holder.isOccupied) step.setAlarm(0);
  },
  activities: {
    hold: { run: hold, maxConcurrent: Number(maxConcurrent) },
    probe: { run: () => void report.probes++ },
  },
});

await attach(urls.split(","), { actors: [Holder] });
const print = () => console.log(JSON.stringify({ ...report, running: running.size }));
print();
for await (const line of createInterface({ input: process.stdin })) {
  if (line === "release") running.values().next().value();
  print();
}
