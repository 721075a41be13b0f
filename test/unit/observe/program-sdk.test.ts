import { expect, spyOn, test } from "bun:test";
import { join } from "node:path";
import { context, createTraceState, ROOT_CONTEXT, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import {
  InMemorySpanExporter,
  type ReadableSpan,
  SimpleSpanProcessor,
  TracerProvider,
} from "@opentelemetry/sdk-trace";
import { actor, Hedgerow, type HedgerowOptions, method, silentLogger } from "../../../src/index.ts";
import { KeyQueues } from "../../../src/owners/key-queues.ts";
import { atEnd } from "../../kit/at-end.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { STALL_PROOF, start } from "../../kit/started.ts";
import { until } from "../../kit/wait.ts";
import { Collector } from "../../kit/observe/collector.ts";
import { setVariables, withNode } from "./tracing-kit.ts";

/** Registers OpenTelemetry's SDK as a program does, until the test ends. Returns a function for the ended spans. */
function registerSdk(): () => ReadableSpan[] {
  const exporter = new InMemorySpanExporter();
  const spanProcessors = [new SimpleSpanProcessor({ exporter })];
  trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors }));
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  atEnd(() => {
    trace.disable();
    context.disable();
  });
  return () => exporter.getFinishedSpans();
}

/** Runs `run` in a span of the program. */
function inSpan<T>(name: string, run: () => T | Promise<T>): Promise<T> {
  return trace.getTracer("program").startActiveSpan(name, async (span) => {
    try {
      return await run();
    } finally {
      span.end();
    }
  });
}

/** For each span of this name, the names from its root: `a > b > c`. */
function pathsTo(spans: readonly ReadableSpan[], name: string): string[] {
  const pathOf = (span: ReadableSpan): string => {
    const parent = spans.find(
      (each) => each.spanContext().spanId === span.parentSpanContext?.spanId,
    );
    return parent === undefined ? span.name : `${pathOf(parent)} > ${span.name}`;
  };
  return spans.filter((span) => span.name === name).map(pathOf);
}

/** Starts two nodes that talk over sockets, so only the messages can carry a trace. */
async function startPair(options: HedgerowOptions = {}) {
  const store = `sqlite:${join(await testFolder(), "hedgerow.db")}`;
  const start = async () => {
    const node = await Hedgerow.start({ store, address: "127.0.0.1:0", ...options });
    atEnd(() => node.stop());
    await until("the node knows the leader", () => node.leader);
    return node;
  };
  const leader = await start();
  await until("the first node leads", () => leader.isLeader);
  const follower = await start();
  await until("both are members", () => [leader, follower].every((n) => n.members().length === 2));
  return { leader, follower };
}

test("puts inside the program's spans are their children, also on the leader", async () => {
  const spans = registerSdk();
  const { follower } = await startPair();
  const requests = Array.from({ length: 20 }, (_, i) => `request ${i}`);
  await Promise.all(requests.map((name) => inSpan(name, () => follower.put(name, "value"))));
  expect(pathsTo(spans(), "store log_append").toSorted()).toEqual(
    requests.map((name) => `${name} > put > Commit > store log_append`).toSorted(),
  );
});

test("spans that a handler starts continue the trace of its message", async () => {
  const spans = registerSdk();
  const handle = (data: Uint8Array) => inSpan(`handle ${Buffer.from(data)}`, () => Bun.sleep(1));
  const handler = async (data: Uint8Array) => void (await handle(data));
  async function* onStream(messages: AsyncIterable<Uint8Array>) {
    for await (const message of messages) yield handle(message).then(() => "done");
  }
  const handlers = { onSend: handler, onBroadcast: handler, onKey: handler, onStream };
  const nodes = await startPair({ ...handlers, shards: 7 });
  const calls = {
    send: (node: Hedgerow, text: string) => node.sendToLeader(text),
    send_to_owner: (node: Hedgerow, text: string) => node.sendToOwner("one key", text),
    broadcast: (node: Hedgerow, text: string) => node.broadcast(text),
    stream_to_leader: (node: Hedgerow, text: string) =>
      Array.fromAsync(node.streamToLeader([text])),
  };
  // All at once, so messages wait for each other.
  const messages = Object.entries(calls).flatMap(([kind, call]) =>
    Object.entries(nodes).flatMap(([role, node]) =>
      [1, 2, 3].map((i) => ({ kind, call, node, text: `${kind} ${role} ${i}` })),
    ),
  );
  await Promise.all(
    messages.map(({ call, node, text }) => inSpan<unknown>(text, () => call(node, text))),
  );
  await until("the streams end", () => pathsTo(spans(), "leader stream").length === 3);
  for (const { kind, text } of messages) {
    const path = expect.stringMatching(RegExp(`^${text} > ${kind} > ([\\w ]+ > )?handle ${text}$`));
    expect(pathsTo(spans(), `handle ${text}`)).toEqual(
      kind === "broadcast" ? [path, path] : [path],
    );
  }
});

test("a call of a handler is a child of the handler's own span", async () => {
  const spans = registerSdk();
  const onSend = () => inSpan("handle", async () => void (await leader.get("key")));
  const { leader, follower } = await startPair({ onSend });
  await follower.sendToLeader("hello");
  expect(pathsTo(spans(), "get")).toEqual([expect.stringMatching(/^send > \w+ > handle > get$/)]);
});

test("a node that starts inside a span keeps its later work out of that trace", async () => {
  const spans = registerSdk();
  const onLeaderChange = () => inSpan("leader change", () => {});
  await inSpan("start", () => startPair({ onLeaderChange }));
  await until("the callback has run", () => pathsTo(spans(), "leader change").length > 0);
  expect(spans().filter((span) => span.parentSpanContext !== undefined)).toEqual([]);
});

test("a task that is registered inside a span runs outside of that trace", async () => {
  const spans = registerSdk();
  await withNode({ shards: 7 }, async (node) => {
    await until("the node owns the key", () => node.owned("key"));
    await inSpan("register", () => {
      node.whileLeader(() => inSpan("task", () => {}));
      node.whileOwner("key", () => inSpan("task", () => {}));
    });
    await until("both tasks have run", () => pathsTo(spans(), "task").length === 2);
  });
  expect(pathsTo(spans(), "task")).toEqual(["task", "task"]);
});

test("messages carry an unsampled trace and its state, alone, in batches and in streams", async () => {
  const spans = registerSdk();
  const describeTrace = () => {
    const { traceId, traceFlags, traceState } = trace.getSpanContext(context.active()) ?? {};
    return `${traceId} ${traceFlags} ${traceState?.serialize()}`;
  };
  async function* onStream() {
    yield describeTrace();
  }
  const { follower } = await startPair({ onSend: describeTrace, onStream });
  const traceId = "0af7651916cd43dd8448eb211c80319c";
  const expectTrace = async (state: string, call: () => Promise<Uint8Array | undefined>) => {
    const traceState = createTraceState(state);
    const caller = { traceId, spanId: "1".repeat(16), traceFlags: 0, traceState };
    const reply = await context.with(trace.setSpanContext(ROOT_CONTEXT, caller), call);
    expect(new TextDecoder().decode(reply)).toBe(`${traceId} 0 ${state}`);
  };
  const send = () => follower.sendToLeader("hello");
  await expectTrace("a=1,b=2", send);
  await Promise.all(Array.from({ length: 50 }, (_, i) => expectTrace(`call=${i}`, send)));
  await expectTrace("c=3", async () => (await Array.fromAsync(follower.streamToLeader([])))[0]);
  expect(spans()).toEqual([]);
});

test("the program's SDK gets the spans, and no second SDK reads the variables", async () => {
  const spans = registerSdk();
  using collector = new Collector();
  setVariables({ OTEL_EXPORTER_OTLP_ENDPOINT: collector.url });
  await withNode({}, (node) => inSpan("request", () => node.get("key")));
  expect(pathsTo(spans(), "get")).toEqual(["request > get"]);
  expect(collector.exports).toEqual([]);
});

test("with otlpEndpoint the spans go to that collector, as part of the program's trace", async () => {
  const spans = registerSdk();
  using collector = new Collector();
  await withNode({ otlpEndpoint: collector.url }, (node) => inSpan("request", () => node.get("k")));
  const [request, ...others] = spans();
  expect(others).toEqual([]);
  const get = collector.spans.find(({ name }) => name === "get");
  expect(get?.parentSpanId).toBe(request?.spanContext().spanId ?? "");
});

test("a node without tracing loads no package of OpenTelemetry", async () => {
  const program = `
    import { Hedgerow, memoryNetwork } from "${join(import.meta.dir, "../../../src/index.ts")}";
    await using node = await Hedgerow.start({ store: "none", network: memoryNetwork() });
    console.log(Object.keys(require.cache).some((path) => path.includes("@opentelemetry")));`;
  const isLoaded = (env: Record<string, string>) =>
    new Response(Bun.spawn([process.execPath, "-e", program], { env }).stdout).json();
  using collector = new Collector();
  const named = { OTEL_EXPORTER_OTLP_ENDPOINT: collector.url };
  const environments = [{}, { ...named, OTEL_SDK_DISABLED: "true" }, named];
  expect(await Promise.all(environments.map(isLoaded))).toEqual([false, false, true]);
});

test("a step's span names its prefix and method, and each attempt of an alarm has a span", async () => {
  const spans = registerSdk();
  const Plan = actor({
    prefix: "plans/",
    initial: {},
    methods: { start: method((_plan, step) => step.setAlarm(0, "charge")) },
    alarms: {
      charge: {
        firstPauseMs: 1,
        run: (_plan, step) =>
          inSpan("bank", () => step.attempt > 1 || Promise.reject(new Error("declined"))),
      },
    },
  });
  const store = `sqlite:${await testFolder()}/hedgerow.db`;
  const node = await start({
    ...STALL_PROOF,
    store,
    address: "127.0.0.1:0",
    tls: "none",
    logger: silentLogger,
    shards: 3,
    actors: [Plan],
  });
  await inSpan("request", () => node.actor(Plan, "7").with({ timeoutMs: 60_000 }).start());
  const attempts = () => spans().filter(({ name }) => name === "alarm plans/ charge");
  await until("two attempts", () => attempts().length === 2);
  expect(attempts().map(({ attributes }) => "error.type" in attributes)).toEqual([true, false]);
  expect(pathsTo(spans(), "bank")).toEqual(Array(2).fill("alarm plans/ charge > bank"));
  expect(pathsTo(spans(), "step plans/ start")).toEqual([
    "request > send_to_owner > step plans/ start",
  ]);
});

test("each call of a chain has one step span in its own trace, also if it runs in a later chain", async () => {
  const spans = registerSdk();
  const held = Promise.withResolvers<void>();
  const methods = {
    hold: method([], () => held.promise),
    read: method([], () => inSpan("work", () => {})),
    add: method([], (counter: { count: number }) => inSpan("work", () => ++counter.count)),
  };
  const Counter = actor({ prefix: "counters/", initial: { count: 0 }, methods });
  const store = `sqlite:${await testFolder()}/hedgerow.db`;
  const options = { ...STALL_PROOF, store, logger: silentLogger, shards: 3, actors: [Counter] };
  const node = await start({ ...options, address: "127.0.0.1:0", tls: "none" });
  const counter = node.actor(Counter, "7").with({ timeoutMs: 60_000 });
  await counter.read(); // until then the node may not own the key
  using waits = spyOn(KeyQueues.prototype, "waitOrJoin");
  const holding = counter.hold();
  const names = ["read", "add", "add"] as const;
  const calls = names.map((name, i) => inSpan(`request ${i}`, async () => await counter[name]()));
  await until("the calls wait", () => waits.mock.calls.length >= names.length);
  held.resolve();
  await Promise.all([holding, ...calls]);
  const expected = names.map((name, i) => `request ${i} > send_to_owner > step counters/ ${name}`);
  const pathsOf = (name: string) =>
    pathsTo(spans(), name).filter((path) => path.startsWith("request"));
  expect(pathsOf("work").sort()).toEqual(expected.map((path) => `${path} > work`));
  expect(pathsOf("step counters/ add").sort()).toEqual(expected.slice(1));
});

test("each attempt of an alarm links to the step that has set it, also after a restart", async () => {
  const spans = registerSdk();
  let isBankUp = false;
  const Plan = actor({
    prefix: "plans/",
    initial: {},
    methods: { start: method((_plan, step) => step.setAlarm(0, "charge")) },
    alarms: {
      charge: {
        firstPauseMs: 1,
        longestPauseMs: 200,
        run(_plan, step) {
          if (!isBankUp) throw new Error("declined");
          step.setAlarm(0);
        },
      },
    },
    onAlarm() {},
  });
  const store = `sqlite:${await testFolder()}/hedgerow.db`;
  const options = { ...STALL_PROOF, store, logger: silentLogger, shards: 3, actors: [Plan] };
  const named = (name: string) => spans().filter((span) => span.name === name);
  const first = await start({ ...options, address: "127.0.0.1:0", tls: "none" });
  await inSpan("request", () => first.actor(Plan, "7").with({ timeoutMs: 60_000 }).start());
  await until("two attempts have failed", () => named("alarm plans/ charge").length >= 2);
  await first.stop();
  isBankUp = true;
  await start({ ...options, address: "127.0.0.1:0", tls: "none" });
  const next = await until("the next alarm has fired", () => named("alarm plans/")[0]);

  const idOf = (span: ReadableSpan | undefined) => span?.spanContext().spanId ?? "missing";
  const linksOf = ({ links }: ReadableSpan) => links.map((link) => link.context.spanId);
  const attempts = named("alarm plans/ charge");
  expect(attempts.map(linksOf)).toEqual(attempts.map(() => [idOf(named("step plans/ start")[0])]));
  expect(linksOf(next)).toEqual([idOf(attempts.at(-1))]);
});
