// The driver of DRIVER.md for `attach` on Node.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { attach, HedgerowError } from "hedgerow/client";

const print = (event, fields) => console.log(JSON.stringify({ event, ...fields }));
const text = (data) => new TextDecoder().decode(data);
const counters = new Map();

async function increment(data, owned) {
  const { key, token, signal } = owned;
  if (counters.get(key)?.token !== token) {
    const [entry] = await node.get(key, { signal });
    counters.set(key, { token, count: Number(entry?.value.split(" ")[0] ?? 0), unsaved: null });
  }
  const counter = counters.get(key);
  const save = async () => {
    const id = `${key}-${token}-${counter.count}`;
    await node.put(key, `${counter.count} ${counter.unsaved}`, { id, fence: owned, signal });
    counter.unsaved = null;
  };
  if (counter.unsaved !== null) await save();
  await sleep(10);
  counter.count++;
  counter.unsaved = text(data);
  await save();
  return `${counter.count}`;
}

async function onKey(data, owned) {
  print("began", { key: owned.key });
  try {
    return await increment(data, owned);
  } finally {
    print("ended", { key: owned.key });
  }
}

async function work(name, held) {
  for (let at = Date.now(); !held.signal.aborted; at = Date.now()) {
    print("working", { name, token: held.token, at });
    await sleep(50);
  }
}

const onMessage = (data) => print("handled", { id: text(data) });
const node = await attach(process.argv[3], {
  onKey,
  onSend: onMessage,
  onBroadcast: onMessage,
  onGap: () => print("gap", { at: Date.now() }),
});
process.on("SIGTERM", () => node.close().then(() => process.exit(0)));
node.whileLeader((term) => work("leader", term));
for (let i = 0; i < 6; i++) node.whileOwner(`counter-${i}`, (owned) => work(owned.key, owned));
print("attached", { at: Date.now() });

const methods = {
  SendToOwner: async ({ key, id }) => ({ reply: text(await node.sendToOwner(key, id)) }),
  Send: async ({ id }) => void (await node.send(id)),
  async Broadcast({ id }) {
    const failed = (await node.broadcast(id)).filter((reply) => reply.error);
    return {
      failed: failed.map((reply) => reply.node),
      errors: failed.map((reply) => reply.error.message),
    };
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const { call, method, request } = JSON.parse(line);
  methods[method](request)
    .catch((error) => ({ code: HedgerowError.from(error).code, message: error.message }))
    .then((result) => print("returned", { call, ...result }));
}
