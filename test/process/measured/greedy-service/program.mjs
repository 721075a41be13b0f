// The programs of two services that share nodes: `node program.mjs ROLE SETTINGS`, with the settings as JSON.
// The callers and the neighbor print one line of JSON for each line that they read.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { attach, connect } from "hedgerow/client";

const [, , role, json] = process.argv;
const { urls, prefixes, keys, callers, handlerMs, messageBytes, replyBytes } = JSON.parse(json);
/** A client runs at most 1,024 calls at once. */
const CALLERS_PER_CLIENT = 250;
const NEIGHBOR_KEYS = 30;
const NEIGHBOR_PAUSE_MS = 20;
const TIMEOUT_MS = 30_000;

const print = (fields) => console.log(JSON.stringify(fields));

/** Prints `report()` now, and at each line of the input. */
async function reportOnRequest(report) {
  print(report());
  for await (const _ of createInterface({ input: process.stdin })) print(report());
}

async function runGreedyWorker() {
  const reply = new Uint8Array(replyBytes);
  const steps = { calls: 0, alarms: 0, queued: 0 };
  const run = async (kind, state) => {
    await sleep(handlerMs * (0.5 + Math.random()));
    state.steps++;
    steps[kind]++;
  };
  const keyState = {
    initial: { steps: 0, text: "" },
    async onMessage(state, data) {
      await run(data[0] === 0 ? "calls" : "queued", state);
      return reply;
    },
    onAlarm: (state) => run("alarms", state),
  };
  const keyStates = Object.fromEntries(prefixes.map((prefix) => [prefix, keyState]));
  await attach(urls[0], { keyStates });
  await reportOnRequest(() => steps);
}

async function runGreedyCallers() {
  const message = new Uint8Array(messageBytes);
  const outcomes = {};
  let next = 0;
  const keepCalling = async (client) => {
    for (;;) {
      const number = next++ % keys;
      const key = `${prefixes[number % prefixes.length]}${number}`;
      const outcome = await client.sendToOwner(key, message, { timeoutMs: TIMEOUT_MS }).then(
        () => "ok",
        ({ code }) => code,
      );
      outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
    }
  };
  const clients = Array.from(
    { length: Math.max(urls.length, Math.ceil(callers / CALLERS_PER_CLIENT)) },
    (_, i) => connect(urls[i % urls.length]),
  );
  for (let i = 0; i < callers; i++) void keepCalling(clients[i % clients.length]);
  await reportOnRequest(() => outcomes);
}

/** Calls its own actors through each node in turn. A report has the calls since the previous one. */
async function runNeighbor() {
  const counter = { initial: { count: 0 }, onMessage: (state) => `${++state.count}` };
  await attach(urls[0], { keyStates: { "neighbor/": counter } });
  const clients = urls.map((url) => connect(url));
  const latenciesMs = [];
  const failures = [];
  void reportOnRequest(() => ({
    latenciesMs: latenciesMs.splice(0),
    failures: failures.splice(0),
  }));
  for (let i = 0; ; i++) {
    const key = `neighbor/${Math.floor(i / clients.length) % NEIGHBOR_KEYS}`;
    const start = performance.now();
    await clients[i % clients.length].sendToOwner(key, "").then(
      () => latenciesMs.push(performance.now() - start),
      ({ code, message }) => failures.push(`${code}: ${message}`),
    );
    await sleep(NEIGHBOR_PAUSE_MS);
  }
}

await { worker: runGreedyWorker, callers: runGreedyCallers, neighbor: runNeighbor }[role]();
