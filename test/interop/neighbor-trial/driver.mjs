// The driver of DRIVER.md for Node.
import assert from "node:assert";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { attach, keyState, textOf } from "hedgerow/client";

const [url, roles, patience] = process.argv.slice(2);
const patienceMs = Number(patience);
const print = (event, fields) => console.log(JSON.stringify({ event, ...fields }));

/** Resolves with undefined if the call succeeds. */
const errorOf = (call) =>
  call.then(
    () => undefined,
    (error) => `${error.code}: ${error.message}`,
  );

async function* onStream(messages, { metadata }) {
  for await (const message of messages) {
    if (metadata.delayMs !== "0") await sleep(Number(metadata.delayMs));
    yield message;
  }
}

const documents = keyState({
  initial: { text: "", edits: 0 },
  onMessage(document, data) {
    document.text = textOf(data);
    document.edits++;
  },
});

const node = await attach(url, {
  timeoutMs: patienceMs,
  ...(roles.includes("neighbor") && { onStream, onSend: (data) => data }),
  ...(roles.includes("loader") && { keyStates: { "load/": documents } }),
});

const iteratorOf = (iterable) => iterable[Symbol.asyncIterator]();
const nextOf = async (iterator) => (await iterator.next()).value;
const passLock = (name, options) =>
  node.withLock(name, () => {}, { leaseMs: patienceMs, ...options });

async function beNeighbor() {
  const reportLoss = (name, { signal }) =>
    signal.addEventListener("abort", () => print("lost", { name }));
  const held = await node.lock("held", { leaseMs: patienceMs }).acquire();
  reportLoss("lock", held);
  node.whileLeader((term) => {
    reportLoss("leadership", term);
    return new Promise((resolve) => term.signal.addEventListener("abort", resolve));
  });
  node.schedule("job", "@every 1s", ({ time }) => print("ran", { time: time.getTime() }));
  await node.put("beat", "");
  const entries = iteratorOf(node.watch("beat", { initial: true }));
  await entries.next();
  const messages = iteratorOf(await node.subscribe("beat"));
  const calls = {
    lock: () => passLock("free", { timeoutMs: patienceMs }),
    async watch(beat) {
      await node.put("beat", beat, { fence: held });
      while ((await nextOf(entries)).value !== beat);
    },
    async topic(beat) {
      await node.publish("beat", beat);
      for (;;) {
        const { gap, data } = await nextOf(messages);
        assert(!gap, "a gap");
        if (textOf(data) === beat) return;
      }
    },
    send: (beat) => node.send(beat),
    async "new watch"() {
      for await (const _entry of node.watch("beat", { initial: true })) break;
    },
    "new subscription": async () => (await node.subscribe("other")).close(),
  };
  for (let beat = 0; ; beat++) {
    for (const [name, call] of Object.entries(calls)) {
      const start = performance.now();
      const error = await errorOf(call(`${beat}`));
      print("called", { name, ms: performance.now() - start, error });
    }
    await sleep(20);
  }
}

let isLoading = false;

const ROUNDS = {
  async streams(_name, data, { delayMs }) {
    let unechoed = 0;
    function* messages() {
      do {
        unechoed++;
        yield data;
      } while (isLoading);
    }
    const metadata = { delayMs: `${delayMs}` };
    for await (const echo of node.streamToLeader(messages(), { metadata }))
      if (data.equals(echo)) unechoed--;
    assert.equal(unechoed, 0);
  },
  async spill(name, data, { count }) {
    const store = await node.spill(name);
    try {
      const writer = store.writer();
      for (let i = 0; i < count; i++) await writer.append(data);
      await writer.close();
      let records = 0;
      for await (const record of store.reader()) if (data.equals(record)) records++;
      assert.equal(records, count);
    } finally {
      await store.close();
    }
  },
  async values(name, data) {
    await node.put(name, `${data}`);
    assert.equal((await node.getEntry(name)).value.length, data.length);
  },
  async watches(name, data, { count }) {
    await node.put(name, "");
    const watch = () => iteratorOf(node.watch(name, { initial: true }));
    const watches = Array.from({ length: count }, watch);
    try {
      await Promise.all(watches.map(nextOf));
      await node.put(name, `${data}`);
      for (const each of watches) assert.equal((await nextOf(each)).value.length, data.length);
    } finally {
      await Promise.all(watches.map((each) => each.return()));
    }
  },
  async topics(name, data, { count }) {
    const messages = await node.subscribe(name);
    try {
      for (let i = 0; i < count; i++) await node.publish(name, data);
      let unread = count;
      for await (const { gap } of messages) if (gap || --unread === 0) break;
    } finally {
      await messages.close();
    }
  },
  states: (name, data) => node.sendToOwner(`load/${name}`, data),
};

async function runLoad(load) {
  const data = Buffer.alloc(load.bytes, "x");
  const errors = [];
  let rounds = 0;
  const work = async (_, worker) => {
    while (isLoading) {
      const error = await errorOf(ROUNDS[load.kind](`${load.kind}-${worker}`, data, load));
      if (error === undefined) rounds++;
      else {
        errors.push(error);
        await sleep(100);
      }
    }
  };
  isLoading = true;
  await Promise.all(Array.from({ length: load.workers }, work));
  print("loaded", { rounds, errors });
}

const METHODS = {
  AwaitLock: async () => print("granted", { error: await errorOf(passLock("awaited")) }),
  BeginLoad: runLoad,
  EndLoad: () => (isLoading = false),
};

if (roles.includes("neighbor")) void beNeighbor();
print("attached");
for await (const line of createInterface({ input: process.stdin })) {
  const command = JSON.parse(line);
  void METHODS[command.method](command);
}
