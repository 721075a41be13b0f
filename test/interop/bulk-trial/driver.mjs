// The driver of DRIVER.md for Node.
import { createHash } from "node:crypto";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { attach, connect, HedgerowError, textOf } from "hedgerow/client";

const [url, filling] = process.argv.slice(2);
const cluster = connect(url);
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
let store;
let endWork;

function print(event, fields) {
  console.log(JSON.stringify({ event, ...fields }));
}

function fieldsOf(error) {
  if (!(error instanceof HedgerowError)) throw error;
  return { code: error.code, message: error.message };
}

function* items(count, onEnd) {
  try {
    for (let i = 0; i < count; i++) yield `${i} ${filling.slice(i % 1000)}`;
  } finally {
    onEnd?.();
  }
}

/** `after` is called with the number of items so far. */
async function digestOf(received, after) {
  const hash = createHash("sha256");
  let count = 0;
  for await (const item of received) {
    hash.update(item).update("\n");
    count++;
    await after?.(count);
  }
  return { count, sha256: hash.digest("hex") };
}

async function* dataOf(...replyLists) {
  for (const replies of replyLists) {
    for await (const reply of replies) {
      if ("error" in reply) throw reply.error;
      yield reply.data;
    }
  }
}

async function* slowEcho(messages, { pauseMs, delayMs }) {
  await sleep(Number(pauseMs));
  for await (const message of messages) {
    if (delayMs !== "0") await sleep(Number(delayMs));
    yield message;
  }
}

/** Resolves with "complete", "wrong", or an error's code. */
async function echoOutcome({ count, bytes, idleMs, metadata }, onFirstEcho) {
  async function* messages() {
    for (let i = 0; i < count; i++) {
      yield Buffer.alloc(bytes, i);
      if (i === 0) await sleep(idleMs);
    }
  }
  let echoes = 0;
  try {
    for await (const echo of cluster.streamToLeader(messages(), { metadata })) {
      if (echo.length !== bytes || echo.at(-1) !== echoes % 256) return "wrong";
      if (++echoes === 1) onFirstEcho();
    }
  } catch (error) {
    return fieldsOf(error).code;
  }
  return echoes === count ? "complete" : "wrong";
}

async function onStream(messages, { metadata }) {
  if (metadata.echo) return messages;
  if (metadata.pauseMs) return slowEcho(messages, metadata);
  const slowDown = async (count) => {
    if (count === 1) {
      print("began");
      await sleep(Number(metadata.stallMs));
    }
    if (count % 1000 === 0) await sleep(20);
  };
  print("handled", await digestOf(messages, slowDown).catch(fieldsOf));
}

function use(opened) {
  store = opened;
  return { handle: store.handle };
}

const METHODS = {
  Open: (command) => cluster.spill(command.store).then(use),
  Find: (command) => cluster.findSpill(command.store).then(use),
  async Write({ count }) {
    const writer = store.writer();
    for (const item of items(count)) await writer.append(item);
    await writer.close();
  },
  Read: ({ pauseAt }) =>
    digestOf(store.reader(), async (count) => {
      if (count !== pauseAt) return;
      print("paused");
      await lines.next();
    }),
  async Stats() {
    const { localMemory, localDisk, remoteMemory, remoteDisk } = (await store.stats()).tiers;
    const tiers = [localMemory, localDisk, remoteMemory, remoteDisk];
    return { tiers: tiers.map(({ records }) => records) };
  },
  Close: () => store.close(),
  async Stream({ count, metadata, readsLast }) {
    let replies;
    const sent = new Promise((resolve) => {
      replies = cluster.streamToLeader(items(count, resolve), { metadata });
    });
    if (readsLast) await sent;
    return await digestOf(replies);
  },
  async Streams(command) {
    let [started, ended] = [0, 0];
    const onEnd = (code) => {
      if (++ended === 1) print("ended", { code });
      return code;
    };
    const [all, firstEchoes] = [[], []];
    for (let i = 0; i < command.streams; i++) {
      await firstEchoes[i - command.atOnce];
      firstEchoes[i] = new Promise((resolve) => {
        const onFirstEcho = () => resolve(++started === command.streams && print("started"));
        all[i] = echoOutcome(command, onFirstEcho).then(onEnd).finally(resolve);
      });
    }
    return { outcomes: await Promise.all(all) };
  },
  StreamBroadcast: ({ count }) => digestOf(dataOf(cluster.streamBroadcast(items(count)))),
  Broadcast: async () => digestOf(dataOf(await cluster.broadcast(""), cluster.broadcastStream(""))),
  async BeginWork({ leaseMs }) {
    const held = await cluster.lock("work", { leaseMs }).acquire();
    const sends = [];
    let isWorking = true;
    const working = (async () => {
      while (isWorking) {
        const start = Date.now();
        const reply = await cluster.send("").then(textOf, (error) => fieldsOf(error).code);
        sends.push({ ms: Date.now() - start, reply });
        await sleep(100);
      }
    })();
    endWork = async () => {
      isWorking = false;
      await working;
      return { isHeld: !held.signal.aborted, sends };
    };
  },
  EndWork: () => endWork(),
  async Attach() {
    await attach(url, { onStream, onSend: (_, { token }) => token });
  },
};

for await (const line of lines) {
  const command = JSON.parse(line);
  print("returned", await METHODS[command.method](command).catch(fieldsOf));
}
