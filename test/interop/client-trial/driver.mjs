// The driver of DRIVER.md for `connect` on Node.
import { once } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "hedgerow/client";

const [name, ...addresses] = process.argv.slice(2);
const cluster = connect(addresses, { token: process.env.DRIVER_TOKEN });
const report = (event, fields) => console.log(JSON.stringify({ event, ...fields }));

async function work(held) {
  const { token } = held;
  report("held", { token, at: Date.now() });
  const reportLoss = () => report("lost", { token, at: Date.now() });
  if (held.signal.aborted) reportLoss();
  else held.signal.addEventListener("abort", reportLoss);
  for (let at = Date.now(); !held.signal.aborted; at = Date.now()) {
    report("working", { token, at });
    await sleep(20);
  }
}

async function job({ time, attempt }) {
  report("ran", { time: time.getTime(), attempt });
  await sleep(300);
}

async function watchKey() {
  for await (const { value } of cluster.watch("trial/a", { fromId: "" }))
    report("version", { value });
}

async function watchPrefix() {
  for await (const { entries } of cluster.watch({ prefix: "trial/" }))
    for (const { key, value } of entries) report("change", { key, value });
}

async function write() {
  for (let n = 1; ; n++) {
    const value = `${n}`;
    await cluster.put(`trial/${name}`, value).then(
      () => report("put", { value }),
      ({ code }) => report("put", { value, error: code }),
    );
    await sleep(50);
  }
}

async function compete() {
  cluster.whileLocked("trial", work, { leaseMs: 4_000 });
  cluster.schedule("trial", "* * * * *", job);
  await Promise.race([watchKey(), watchPrefix(), write()]);
  throw new Error("a watch has ended");
}

async function hold({ name, windDownMs, workMs }, held) {
  const { signal } = held;
  const from = Date.now();
  report("began", { name, at: from });
  if (workMs !== undefined) {
    await sleep(workMs);
    const at = Date.now();
    if (!held.signal.aborted) report("worked", { name, from, at });
  }
  if (windDownMs !== undefined) {
    if (!signal.aborted) await once(signal, "abort");
    await sleep(windDownMs);
  }
  report("ended", { name, at: Date.now() });
}

/** By label: the function that wakes the consumer. */
const wakings = new Map();

async function take({ label, sleeps }, value) {
  report("element", { label, value: value.trimEnd() });
  if (!sleeps || wakings.has(label)) return;
  await new Promise((wake) => wakings.set(label, wake));
}

const LIVE_UPDATES = {
  async WatchKey(request) {
    for await (const { value } of cluster.watch(request.key, { fromId: "" }))
      await take(request, value);
  },
  async WatchPrefix(request) {
    for await (const { entries } of cluster.watch({ prefix: request.key }))
      for (const { value } of entries) await take(request, value);
  },
  Mirror(request) {
    const onChange = (changes) => {
      for (const { entry } of changes) void take(request, entry.value);
    };
    return cluster.mirror(request.key, { background: true, onChange });
  },
  async Subscribe(request) {
    const messages = await cluster.subscribe(request.key);
    await take(request, "subscribed");
    for await (const { gap, data } of messages)
      await take(request, gap ? "gap" : Buffer.from(data).toString());
  },
  Publish: ({ key, value }, call) => cluster.publish(key, value, call),
  Wake: ({ label }) => wakings.get(label)(),
};

const METHODS = {
  ...LIVE_UPDATES,
  Put: ({ key, value, ...options }, call) => cluster.put(key, value, { ...options, ...call }),
  Delete: ({ key, ...options }, call) => cluster.delete(key, { ...options, ...call }),
  Purge: ({ key, ...options }, call) => cluster.purge(key, { ...options, ...call }),
  Transact: ({ id, conditions, puts, deletes }, call) =>
    cluster.transaction({ if: conditions, put: puts, delete: deletes }, { id, ...call }),
  Get: ({ key, limit }, call) => cluster.get(key, { limit: Number(limit), ...call }),
  Send: ({ value }, call) => cluster.send(value, call),
  Lock: (request, call) =>
    cluster.withLock(request.name, (held) => hold(request, held), {
      leaseMs: request.leaseMs ?? 60_000,
      ...call,
    }),
  async Permit(request, call) {
    const permit = await cluster.semaphore(request.name, 1).acquire(call);
    await hold(request, permit).finally(() => permit.release());
  },
};

const cancels = new Map();

async function perform({ call, method, request, timeoutMs }) {
  const cancel = new AbortController();
  cancels.set(call, cancel);
  try {
    const result = await METHODS[method](request, { timeoutMs, signal: cancel.signal });
    report("returned", { call, entries: method === "Get" ? result : [] });
  } catch ({ code = "internal", message, key, current }) {
    report("returned", { call, code, message, key, current });
  }
  cancels.delete(call);
}

process.once("SIGTERM", () => {
  void cluster.close().then(() => report("closed"));
  report("interrupted");
});
for await (const line of createInterface({ input: process.stdin })) {
  const command = JSON.parse(line);
  if (command.method === "Compete") void compete();
  else if (command.method === "Cancel") {
    cancels.get(command.call)?.abort();
    report("interrupted");
  } else void perform(command);
}
