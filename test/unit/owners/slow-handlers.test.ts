import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import type { KeyHandler } from "../../../src/api/owners.ts";
import { CALL_BOUNDS } from "../../../src/concurrency/call-limiter.ts";
import type { HedgerowError } from "../../../src/errors.ts";
import type { NodeConfig } from "../../../src/node/config.ts";
import { DEFAULT_STREAM_LIMITS } from "../../../src/peers/link/limits.ts";
import type { CallOptions } from "../../../src/runtime/runtime.ts";
import { RecordingLogger } from "../../kit/rpc/nodes.ts";
import { Story } from "../../simulation/scenarios/world.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../../simulation/timeout.ts";
import type { SimulatedNode } from "../../simulation/world/cluster.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const text = (data: Uint8Array) => new TextDecoder().decode(data);
const KEYS = Array.from({ length: 100 }, (_, key) => `key ${key}`);

/** Three simulated nodes with shards. */
class KeyStory extends Story {
  readonly logger: RecordingLogger;

  constructor(configure: (address: string) => Partial<NodeConfig>) {
    const logger = new RecordingLogger();
    const sharding = { shards: 31, placement: "rendezvous" } as const;
    super({ configure: (address) => ({ sharding, logger, ...configure(address) }) });
    this.logger = logger;
    this.settledLeader();
    this.pass(3_000);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.cluster.scheduler.after(ms, resolve));
  }

  node(address: string): SimulatedNode {
    return this.cluster.nodes.find((node) => node.address === address) as SimulatedNode;
  }

  ownerOf(key: string): SimulatedNode {
    return this.cluster.nodes.find(({ core }) => core.owners.messages.owned(key)) as SimulatedNode;
  }

  otherThan(node: SimulatedNode): SimulatedNode {
    return this.cluster.nodes.find((other) => other !== node) as SimulatedNode;
  }

  /** Follows a call. The result has its reply or error, and its duration, once it has ended. */
  follow(call: Promise<Uint8Array>) {
    const result: { reply?: string; code?: string; message?: string; ms?: number } = {};
    const since = this.now;
    void call
      .then(
        (reply) => ({ reply: text(reply) }),
        ({ code, message }: HedgerowError) => ({ code, message }),
      )
      .then((outcome) => Object.assign(result, outcome, { ms: this.now - since }));
    return result;
  }

  send(from: SimulatedNode, key: string, data: string, options?: CallOptions) {
    return this.follow(from.core.owners.messages.send(key, data, options));
  }

  get stuckWarnings(): string[] {
    return this.logger.lines.filter((line) => line.startsWith("a handler still runs"));
  }
}

/** A story whose key handlers take as many milliseconds as their message says. */
function timedHandlers() {
  const events: string[] = [];
  const story: KeyStory = new KeyStory(() => ({
    async onKey(data) {
      events.push(`begin ${text(data)}`);
      await story.sleep(Number(text(data)));
      events.push(`end ${text(data)}`);
      return data;
    },
  }));
  const owner = story.ownerOf("k");
  return { story, events, owner, other: story.otherThan(owner) };
}

test.each(["times out at the owner", "times out at another node", "aborts", "dies"])(
  "if a sender %s, the key's next message starts only after the handler has ended",
  (how) => {
    const { story, events, owner, other } = timedHandlers();
    const sender = how.endsWith("owner") || how === "aborts" ? owner : other;
    const caller = new AbortController();
    story.send(sender, "k", "600", { timeoutMs: 200, signal: caller.signal });
    story.pass(100);
    if (how === "aborts") caller.abort();
    if (how === "dies") story.cluster.crash(sender);
    story.pass(150);
    const next = story.send(owner, "k", "1");
    story.pass(1_000);
    expect(events).toEqual(["begin 600", "end 600", "begin 1", "end 1"]);
    expect(next.reply).toBe("1");
  },
);

test("more handlers than a node sends messages at once each await a message to another key, and all succeed", () => {
  const story: KeyStory = new KeyStory(() => ({
    async onKey(data, { key }) {
      if (key.startsWith("stock")) return data;
      await story.sleep(100); // until all orders have begun
      return await sender.core.owners.messages.send(key.replace("order", "stock"), data);
    },
  }));
  const sender = story.ownerOf("k");
  const orders = Array.from({ length: 10_000 }, (_, i) => `order/${i}`)
    .filter((key) => story.ownerOf(key) === sender)
    .slice(0, CALL_BOUNDS.running + 1);
  const results = orders.map((key) => story.send(sender, key, "done"));
  story.pass(2_000);
  expect(results.filter(({ reply }) => reply === "done")).toHaveLength(CALL_BOUNDS.running + 1);
});

test("a message whose sender has left before its turn never starts, and a time-out names the busy handler", () => {
  const { story, events, owner, other } = timedHandlers();
  story.send(owner, "k", "600", { timeoutMs: 100 });
  story.pass(10);
  const caller = new AbortController();
  const late = story.send(other, "k", "2", { timeoutMs: 300 });
  const canceled = story.send(owner, "k", "3", { signal: caller.signal });
  story.pass(200);
  caller.abort();
  story.pass(2_000);
  expect(events).toEqual(["begin 600", "end 600"]);
  expect([late.code, canceled.code]).toEqual(["timeout", "canceled"]);
  expect(late.message).toMatch(/not started in time, the handler of key "k" has been busy/);
});

test("a slow handler's own sender is told so, with the command that finds its process", () => {
  const { story, other } = timedHandlers();
  const slow = story.send(other, "k $(x)", "600", { timeoutMs: 300 });
  story.pass(2_000);
  expect(slow.code).toBe("timeout");
  expect(slow.message).toMatch(/handler of key "k \$\(x\)" has been busy .* make it faster/);
  expect(slow.message).toContain("`hedgerow owner 'k $(x)'`");
});

test("messages behind many quick ones blame the queue, and succeed if they are spread over keys", () => {
  const { story, owner } = timedHandlers();
  const sendAll = (keys: string[]) => {
    const results = keys.map((key) => story.send(owner, key, "150", { timeoutMs: 1_000 }));
    story.pass(3_000);
    return results.filter(({ code }) => code !== undefined).map(({ message }) => message);
  };
  const failures = sendAll(KEYS.map(() => "k"));
  expect(failures.length).toBeGreaterThan(90);
  for (const message of failures)
    expect(message).toMatch(/has waited behind \d+ others for \d+ ms: .* over more keys/);
  expect(failures.at(-1)).toContain("behind 99 others");
  expect(sendAll(KEYS)).toEqual([]);
});

test("a message that begins too late for its handler blames the queue", () => {
  const { story, owner } = timedHandlers();
  const results = [1, 2, 3, 4].map(() => story.send(owner, "k", "270", { timeoutMs: 1_000 }));
  story.pass(3_000);
  expect(results[3]?.message).toMatch(
    /not done in time, .* has waited behind 3 others for 8\d\d ms/,
  );
});

test("a stuck handler is named in a warning, and only its key's messages fail, at once, until it ends", () => {
  const { story, owner, other } = timedHandlers();
  story.send(other, "k", "20000", { timeoutMs: 200 });
  story.pass(1_000);
  const waiting = story.send(other, "k", "1", { timeoutMs: 60_000 });
  story.pass(4_500);
  const later = story.send(other, "k", "1");
  const others = KEYS.map((key) => story.send(other, key, "1"));
  story.pass(20);
  const message = expect.stringMatching(
    /key "k" has been busy with message \w+ .* sender has left/,
  );
  for (const result of [waiting, later]) {
    expect(result).toMatchObject({ code: "handler_failed", message });
  }
  expect(others.filter(({ reply }) => reply !== "1")).toEqual([]);
  expect(story.stuckWarnings).toEqual([expect.stringContaining('"handler":"onKey","key":"k"')]);
  story.pass(15_000);
  expect(text(story.value(owner.core.owners.messages.send("k", "1")))).toBe("1");
});

test("at most 10,000 messages wait for their keys, and a free key is still served", () => {
  const { story, owner } = timedHandlers();
  const { messages } = owner.core.owners;
  const deliver = (key: string, data: string, id: number) => {
    const message = { key, id: `${id}`, attempt: 1, from: "", maxReplyBytes: 0, callers: [] };
    const served = messages.serveDeliver(
      { ...message, data: Buffer.from(data) },
      { timeoutMs: 900 },
    );
    return story.follow(served.then((reply) => reply.data));
  };
  const all = Array.from({ length: 10_002 }, (_, id) => deliver("k", "500", id));
  const free = deliver(KEYS.find((key) => story.ownerOf(key) === owner) as string, "1", -1);
  story.pass(10);
  expect(all.flatMap(({ code }) => code ?? [])).toEqual(["overloaded"]);
  expect(free.reply).toBe("1");
});

test("if the owner stops, the next owner waits for a handler whose sender has left", () => {
  const { story, events, owner, other } = timedHandlers();
  story.send(other, "k", "800", { timeoutMs: 100 });
  story.pass(150);
  story.cluster.stop(owner);
  story.send(other, "k", "1");
  story.pass(3_000);
  expect(events).toEqual(["begin 800", "end 800", "begin 1", "end 1"]);
});

test("if a key moves away and back while its handler runs, the next message waits for that handler", () => {
  const { story, events, owner } = timedHandlers();
  story.send(owner, "k", "4000", { timeoutMs: 100 });
  void owner.core.owners.participate(false);
  story.until("the key has moved", 2_000, () => ![owner, undefined].includes(story.ownerOf("k")));
  void owner.core.owners.participate(true);
  story.until("the key is back", 2_000, () => story.ownerOf("k") === owner);
  story.send(owner, "k", "1");
  story.pass(5_000);
  expect(events).toEqual(["begin 4000", "end 4000", "begin 1", "end 1"]);
});

test("a shard that comes back before its work has ended is taken again", () => {
  const { story, owner } = timedHandlers();
  const own = KEYS.filter((key) => story.ownerOf(key) === owner);
  const { shardHolder } = owner.core.owners;
  // All of the node's shards are busy, so no other missing shard causes another check.
  for (let shard = 0; shard < 31; shard++) shardHolder.claim(shard)?.begin();
  void owner.core.owners.participate(false);
  story.until("the claims have ended", 1_000, () => shardHolder.stats.held === 0);
  void owner.core.owners.participate(true);
  story.pass(5_000);
  expect(own.filter((key) => story.ownerOf(key) !== owner)).toEqual([]);
});

test.each(["onSend", "onBroadcast", "onKey"] as const)(
  "%s handlers whose senders have left keep their places in maxCalls",
  (option) => {
    let running = 0;
    const handler = async () => {
      running++;
      await story.sleep(8_000);
      running--;
      return "done";
    };
    const story: KeyStory = new KeyStory(() => ({ [option]: handler, maxCalls: 3 }));
    const [leader, { core }] = story.leaderFirst();
    const keys = KEYS.filter((key) => story.ownerOf(key) === leader);
    const call = { timeoutMs: 100, onlySendTo: [leader.address] };
    const send = {
      onSend: () => core.messaging.send("x", call),
      onBroadcast: () => core.messaging.broadcast("x", call).next(),
      onKey: () => core.owners.messages.send(keys.pop() as string, "x", call),
    }[option];
    const sendAndLeave = () => {
      send().catch(() => {});
      story.pass(200);
    };
    for (let count = 0; count < 6; count++) sendAndLeave();
    expect(running).toBe(3);
    story.pass(9_000);
    expect(story.stuckWarnings).toEqual(Array(3).fill(expect.stringContaining(option)));
    sendAndLeave();
    expect(running).toBe(1);
  },
);

test.each(["function", "generator"])(
  "a stream's handler, a %s, counts against maxStreams after the end of its stream",
  (form) => {
    let running = 0;
    const work = async () => {
      running++;
      await story.sleep(8_000);
      running--;
      return undefined;
    };
    const generator = async function* () {
      yield (await work()) ?? "done";
    };
    const story: KeyStory = new KeyStory(() => ({
      onStream: form === "function" ? work : generator,
      limits: { ...DEFAULT_STREAM_LIMITS, maxStreams: 3 },
    }));
    const [, { core }] = story.leaderFirst();
    const openAndLeave = () => {
      core.streams
        .toLeader([], { timeoutMs: 100 })
        .next()
        .catch(() => {});
      story.pass(200);
    };
    for (let count = 0; count < 6; count++) openAndLeave();
    expect(running).toBe(3);
    story.pass(9_000);
    expect(story.stuckWarnings).toHaveLength(3);
    openAndLeave();
    expect(running).toBe(1);
  },
);

type Task = (claim: { readonly signal: AbortSignal }) => Promise<void>;

const TASKS: Record<string, (node: SimulatedNode, task: Task) => unknown> = {
  whileLeader: ({ core }, task) => core.tasks.whileLeader(task),
  whileOwner: ({ core }, task) => core.tasks.whileOwner("k", task),
  schedule: ({ core }, task) => core.schedules.add("job", "* * * * *", task),
};

/** Starts a task on all nodes that needs `endMs` to end after its signal. Waits for its first run. */
function slowlyEndingTask(kind: string, endMs: number) {
  const story = new KeyStory(() => ({}));
  const events: string[] = [];
  const runners: SimulatedNode[] = [];
  const ends = story.cluster.nodes.map((node) =>
    TASKS[kind]?.(node, async ({ signal }) => {
      events.push("begin");
      runners.push(node);
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      await story.sleep(endMs);
      events.push("end");
    }),
  ) as (() => void)[];
  story.until("the task runs", 70_000, () => events.length > 0);
  const runner = runners[0] as SimulatedNode;
  return { story, events, runner, end: ends[story.cluster.nodes.indexOf(runner)] as () => void };
}

test.each(Object.keys(TASKS))(
  "if a node stops, its %s task ends before the next node's task begins",
  (kind) => {
    const { story, events, runner } = slowlyEndingTask(kind, 600);
    story.cluster.stop(runner);
    story.pass(5_000);
    expect(events).toEqual(["begin", "end", "begin"]);
  },
);

test.each(["whileLeader", "whileOwner"])(
  "a %s task that does not end delays a stop by a second",
  (kind) => {
    const { story, events, runner } = slowlyEndingTask(kind, 60_000);
    story.cluster.stop(runner);
    const ms = story.until("the next node's task begins", 5_000, () => events.length === 2);
    expect(ms).toBeWithin(1_000, 1_300);
  },
);

test.each(Object.keys(TASKS))("a %s task that ignores its signal is named in a warning", (kind) => {
  const { story, end } = slowlyEndingTask(kind, 60_000);
  end();
  story.pass(6_000);
  expect(story.stuckWarnings).toEqual([expect.stringContaining(kind)]);
});

type Send = (key: string, data: string) => Promise<Uint8Array>;

/** A story whose key handlers run `first` for the message "first", and echo other messages. */
function sendingHandlers(first: (send: Send, story: KeyStory) => ReturnType<KeyHandler>) {
  const handled: string[] = [];
  const story: KeyStory = new KeyStory((address) => ({
    onKey(data) {
      handled.push(text(data));
      const send: Send = (key, sent) => story.node(address).core.owners.messages.send(key, sent);
      return text(data) === "first" ? first(send, story) : data;
    },
  }));
  const result = story.send(story.otherThan(story.ownerOf("k")), "k", "first");
  story.pass(60_000);
  return { result, handled };
}

const CYCLE = expect.stringContaining('wait in a cycle, "k" -> "k"');

test.each<[string, (send: Send) => ReturnType<KeyHandler>]>([
  ["awaits", async (send) => await send("k", "x")],
  ["returns", (send) => send("k", "x")],
  ["awaits with Promise.all", async (send) => (await Promise.all([send("k", "x")]))[0]],
])("a handler that %s a message to its own key gets the cycle at once", (_, first) => {
  const { result, handled } = sendingHandlers(first);
  expect(result).toMatchObject({ code: "handler_failed", message: CYCLE });
  expect(result.ms).toBeLessThan(10);
  expect(handled).toEqual(["first"]);
});

test("a handler that waits for its own key through `then` gets the cycle before the time-out", () => {
  const { result } = sendingHandlers((send) =>
    send("k", "x").then(text, ({ code, message }: HedgerowError) => `${code} ${message}`),
  );
  expect(result.reply).toEqual(CYCLE);
  expect(result.reply).toStartWith("conflict");
});

test("a cycle over three keys of three nodes fails at once, and names the keys", () => {
  const story: KeyStory = new KeyStory((address) => ({
    async onKey(_, { key }) {
      const next = ring[(ring.indexOf(key) + 1) % ring.length] as string;
      return await story.node(address).core.owners.messages.send(next, "x");
    },
  }));
  const { nodes } = story.cluster;
  const ring = nodes.map((node) => KEYS.find((key) => story.ownerOf(key) === node) as string);
  const result = story.send(nodes[0] as SimulatedNode, ring[0] as string, "x");
  story.pass(50);
  expect(result.message).toContain([...ring, ring[0]].map((key) => `"${key}"`).join(" -> "));
});

test.each<[string, (send: Send, story: KeyStory) => unknown]>([
  ["ignores", (send) => send("k", "x")],
  ["only catches", (send) => send("k", "x").catch(() => {})],
  ["leaves to a function that it does not await", async (send) => void (await send("k", "x"))],
  ["sends after its end", (send, story) => story.sleep(4_000).then(() => send("k", "x"))],
])("a message to its own key that a slow handler %s is handled next", (_, begin) => {
  const { result, handled } = sendingHandlers(async (send, story) => {
    void begin(send, story);
    await story.sleep(3_000);
    return "done";
  });
  expect([result.reply, handled]).toEqual(["done", ["first", "x"]]);
});

test("a handler may await a message to a key whose handler has sent to it without waiting", () => {
  const story: KeyStory = new KeyStory((address) => ({
    async onKey(data, { key }) {
      const { messages } = story.node(address).core.owners;
      if (key === "b") return await messages.send("a", "back");
      if (text(data) === "back") return data;
      replies.push(story.follow(messages.send("b", "x")));
      await story.sleep(2_000);
      return data;
    },
  }));
  const replies: { reply?: string }[] = [];
  story.send(story.ownerOf("a"), "a", "first");
  story.pass(3_000);
  expect(replies).toMatchObject([{ reply: "back" }]);
});

test("handlers that send to each other for ever pass on at most 16 callers", () => {
  let count = 0;
  const story: KeyStory = new KeyStory((address) => ({
    onKey(data) {
      if (++count < 50) void story.node(address).core.owners.messages.send("k", data);
      return data;
    },
  }));
  const owner = story.ownerOf("k");
  const served = spyOn(owner.core.owners.messages, "serveDeliver");
  story.send(owner, "k", "x");
  story.pass(100);
  expect([count, served.mock.lastCall?.[0].callers.length]).toEqual([50, 16]);
});
