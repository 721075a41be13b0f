import { expect, test } from "bun:test";
import { createClient } from "../../src/client/index.ts";
import { Hedgerow } from "../../src/hedgerow.ts";
import type { HedgerowOptions } from "../../src/index.ts";
import { inFolder } from "../kit/cli/process-kit.ts";
import { LEADS, Program, programSource } from "../unit/node/program-kit.ts";
import {
  conclusively,
  describeTimed,
  expectWithin,
  judgesTime,
  markTimed,
  MAX_RUNS,
  Stopwatch,
} from "../kit/real-time.ts";
import { StallMeter } from "../kit/stall-meter.ts";
import { BINARY, Cluster, LINK_STALL_MS, type Node } from "./processes.ts";
import { until } from "../kit/wait.ts";

const KILLS = 3;
const CALLERS = 64;

interface Call {
  readonly kind: "put" | "send";
  /** Id of the entry, or the message itself. */
  readonly id: string;
  readonly startedAt: number;
  readonly tookMs: number;
  /** Code and message of the error; null: the call succeeded. */
  readonly failure: string | null;
}

/** Callers that put and send through some nodes, without own timeouts and retries. */
class Callers {
  readonly calls: Call[] = [];
  #going = true;
  #next = 0;
  readonly #callers: Promise<void>[];

  constructor(
    private readonly through: readonly Node[],
    count: number,
    private readonly name: string,
  ) {
    this.#callers = Array.from({ length: count }, (_, i) => this.#run(i));
  }

  async stop(): Promise<void> {
    this.#going = false;
    await Promise.all(this.#callers);
  }

  /** Duration of the longest call that ended between these two moments. */
  longestMs(from = 0, to = Infinity): number {
    const ended = this.calls.filter(({ startedAt, tookMs }) => {
      const endedAt = startedAt + tookMs;
      return endedAt >= from && endedAt < to;
    });
    return Math.round(Math.max(0, ...ended.map(({ tookMs }) => tookMs)));
  }

  async #run(index: number): Promise<void> {
    const node = this.through[index % this.through.length] as Node;
    const kind = index % 4 < 2 ? "put" : "send";
    while (this.#going) {
      const id = `${this.name}-${this.#next++}`;
      const startedAt = performance.now();
      const answer = await (kind === "put"
        ? node.call("Put", { key: `callers-${index}`, value: "x", id }, null)
        : node.call("Send", { data: btoa(id) }, null));
      const failure = answer.ok ? null : `${answer.code}: ${answer.message}`;
      this.calls.push({ kind, id, startedAt, tookMs: performance.now() - startedAt, failure });
      await Bun.sleep(10);
    }
  }
}

/** A service that counts how often it got each message. */
function messageCounter() {
  const received = new Map<string, number>();
  const server = Bun.serve({
    port: 0,
    hostname: "127.0.0.1",
    async fetch(request) {
      const message = await request.text();
      received.set(message, (received.get(message) ?? 0) + 1);
      return new Response("ok");
    },
  });
  const url = `http://127.0.0.1:${server.port}/`;
  return { received, url, [Symbol.dispose]: () => void server.stop(true) };
}

/** Runs a program whose node leads, and two nodes that join it. */
async function withLeadingProgram(
  run: (program: Program, cluster: Cluster) => Promise<void>,
): Promise<void> {
  const source = `await using node = await Hedgerow.start({
      store: "sqlite:hedgerow.db",
      address: "127.0.0.1:0",
      onSend: () => "ok",
      onLeaderChange: (leads) => console.log(leads ? "${LEADS}" : ""),
    });
    await new Promise(() => {});`;
  await inFolder(async (folder) => {
    await using program = await Program.run(folder, programSource(source));
    await program.printed(LEADS);
    const flags = ["--store", `sqlite:${folder}/hedgerow.db`, "--lease", ""];
    using service = messageCounter();
    await using cluster = await Cluster.start({
      nodes: 2,
      flags: [...flags, "--on-send", service.url],
    });
    await until("the nodes join", async () => {
      const seen = await Promise.all(cluster.nodes.map((node) => node.status()));
      return seen.every((status) => status?.members?.length === 3);
    });
    await run(program, cluster);
  });
}

describeTimed("callers with the default timeouts", () => {
  test(
    `with default settings and ${CALLERS} callers, ${KILLS} kills of the leader fail only sends that it had received`,
    async () => {
      using service = messageCounter();
      await using cluster = await Cluster.start({
        lease: "",
        flags: ["--on-send", service.url],
      });
      const longestMs: number[] = [];
      let unknown = 0;
      for (let kill = 0; kill < KILLS; kill++) {
        await conclusively(async () => {
          const [leader, ...others] = await cluster.leaderAndFollowers();
          const callers = new Callers(others, CALLERS, `kill-${longestMs.length}`);
          await until("the calls flow", () => callers.calls.length > 10 * CALLERS);
          const stopwatch = new Stopwatch();
          leader.signal("SIGKILL");
          await leader.exited();
          const exitedAt = performance.now();
          await cluster.settled();
          await Bun.sleep(300);
          await callers.stop();
          leader.start();

          const failed = callers.calls.filter(({ failure }) => failure !== null);
          const sent = failed.filter(
            ({ kind, startedAt }) => kind === "send" && startedAt < exitedAt,
          );
          expect(failed.filter((call) => !sent.includes(call))).toEqual([]);
          for (const { failure } of sent) expect(failure).toStartWith("unknown: ");
          for (const { kind, id, failure } of callers.calls) {
            if (kind === "put") continue;
            const times = service.received.get(id) ?? 0;
            expect(times).toBeWithin(failure === null ? 1 : 0, 2);
          }
          longestMs.push(callers.longestMs());
          unknown += sent.length;
          expectWithin("the longest call", { ...stopwatch.read(), ms: callers.longestMs() }, 8_000);
        });
      }
      console.log(
        `longest call of each kill, ms: ${longestMs.join(" ")}; unknown sends: ${unknown}`,
      );
    },
    KILLS * MAX_RUNS * 40_000,
  );

  test(
    `SIGTERM ends a leading program under ${CALLERS} callers: no call fails, or takes 0.5 s longer than before`,
    async () => {
      const addedMs: number[] = [];
      for (let stop = 0; stop < KILLS; stop++) {
        await conclusively(() =>
          withLeadingProgram(async (program, cluster) => {
            const callers = new Callers(cluster.nodes, CALLERS, `stop-${stop}`);
            await Bun.sleep(1_500); // all connections are open, all code is compiled
            const warmAt = performance.now();
            await Bun.sleep(1_000);
            const stoppedAt = performance.now();
            const stopwatch = new Stopwatch();
            program.child.kill("SIGTERM");
            await program.ended();
            await cluster.settled();
            await Bun.sleep(300);
            await callers.stop();
            expect(callers.calls.filter(({ failure }) => failure !== null)).toEqual([]);
            const beforeMs = callers.longestMs(warmAt, stoppedAt);
            const ms = callers.longestMs(stoppedAt) - beforeMs;
            addedMs.push(ms);
            expectWithin("the delay of calls", { ...stopwatch.read(), ms }, 500);
          }),
        );
      }
      console.log(`added to the longest call by each stop, ms: ${addedMs.join(" ")}`);
    },
    KILLS * MAX_RUNS * 40_000,
  );
});

async function callWithoutLeader(): Promise<void> {
  // The default timeouts outlast a failover at the default lease by only 3 s.
  await using cluster = await Cluster.start({ lease: judgesTime() ? "" : "3s" });
  const [leader, other] = await cluster.leaderAndFollowers();
  const options: HedgerowOptions = {
    store: `sqlite:${cluster.folder}/hedgerow.db`,
    address: "127.0.0.1:0",
    onSend: (data) => data, // this node may lead next
    onStream: (messages) => messages,
  };
  // Handlers of the user's would turn off the replies of the other nodes.
  const demoHandlers = ["onSend", "onStream"];
  await using node = await Hedgerow.startIsolable(options, {}, undefined, {
    demoHandlers,
    demoReplies: true,
  });
  const client = createClient({ addresses: other.url });
  const endpoint = async (path: string) => {
    const { status, text } = await other.demo(path, "key value");
    if (status !== 200) throw new Error(text);
  };
  const command = async (...words: string[]) => {
    const env = { ...process.env, HEDGEROW_SERVER: other.url };
    const child = Bun.spawn([BINARY, ...words], { env, stdout: "ignore", stderr: "pipe" });
    if ((await child.exited) !== 0) throw new Error(await new Response(child.stderr).text());
  };
  using stalls = new StallMeter(() => cluster.living);
  leader.signal("SIGKILL");
  await leader.exited();

  const calls: Record<string, Promise<unknown>> = {
    "node.put": node.put("key", "value"),
    "node.send": node.send("hello"),
    "node.sendToLeader": node.sendToLeader("hello"),
    "node.streamToLeader": Array.fromAsync(node.streamToLeader(["hello"])),
    "node.lock": node.lock("library").acquire(),
    "node.semaphore, acquire": node.semaphore("waiting", 1).acquire(),
    "node.semaphore, tryAcquire": node.semaphore("trying", 1).tryAcquire(),
    "client.put": client.put({ key: "key", value: "value" }),
    "client.send": client.send({ data: Buffer.from("hello") }),
    "client.acquireSemaphore": client.acquireSemaphore({ name: "client", limit: 1, owner: "me" }),
    "/put": endpoint("/put"),
    "/send": endpoint("/send"),
    "/streamsend": endpoint("/streamsend"),
    "hedgerow put": command("put", "key", "value"),
    "hedgerow send": command("send", "hello"),
    "hedgerow lock": command("lock", "command", "--", "true"),
    "hedgerow semaphore": command("semaphore", "acquire", "command", "--limit", "1", "--", "true"),
  };
  const outcomes = await Promise.allSettled(Object.values(calls));
  const failed = Object.keys(calls).flatMap((name, i) => {
    const outcome = outcomes[i];
    return outcome?.status === "rejected" ? [`${name}: ${outcome.reason}`] : [];
  });
  expect(failed.filter((failure) => !failure.includes("no data from"))).toEqual([]);
  if (failed.length > 0) throw stalls.errorFor(failed.join(", "), LINK_STALL_MS);
}

markTimed(() => {
  test(
    "without a leader every kind of call waits for the next leader, and succeeds",
    () => conclusively(callWithoutLeader),
    MAX_RUNS * 120_000,
  );
});
