import { conclusively, type Duration, Stopwatch } from "../../kit/real-time.ts";
import { random } from "../../kit/seeds.ts";
import { StallMeter } from "../../kit/stall-meter.ts";
import type { TcpProxy } from "../../kit/tcp-proxy.ts";
import { until } from "../../kit/wait.ts";
import { Callers } from "../../process/faults/callers.ts";
import { PurgedKeys } from "../../process/faults/purged-keys.ts";
import { chance } from "../../process/faults/random.ts";
import { type Endpoint, Recorder } from "../../process/faults/recorder.ts";
import { Cluster, type Entry, type Node } from "../../process/processes.ts";
import { Bursts } from "./bursts.ts";
import {
  endedProcesses,
  eventsOf,
  lateSignals,
  lateWaits,
  lateWork,
  overlaps,
  putErrors,
  type RecordedRun,
  scheduleErrors,
  successions,
  watchErrors,
} from "./checks.ts";
import { DriverProcess, proxiesBefore } from "./driver-process.ts";
import { failingCalls } from "./every-call.ts";
import { Service } from "./service.ts";
import { runSlowConsumer } from "./slow-consumer.ts";
import { TopicTraffic } from "./topic-traffic.ts";

/** Maximum milliseconds for each step of a recovery. A watch needs 12 s to notice a silent connection, and a loaded machine a minute to start a driver. */
const WAIT_MS = 120_000;
const POLL_MS = 50;
/** A driver exits if the start of a watch or the declaration of its schedule times out. */
const START_TIMEOUT = /^the driver of \w+ has exited.*(\(timeout\)|code: 'timeout')/s;
/** A shorter stall lets no call time out. */
const START_STALL_MS = 2_000;
/** The `lease` in a node's response, for the drivers' lock of 4 s. */
const GRANTED_MS = 3_500;
/** Average pause between two turns of a recorded caller, in milliseconds. */
const CALLER_PAUSE_MS = 700;
/** The same between two bursts of a driver. */
const BURST_PAUSE_MS = 2_000;
/** Pause between two messages of a driver, in milliseconds. */
const MESSAGE_PAUSE_MS = 100;
/** The watches and the subscription of one driver. */
const FEED_ITEMS = 3;
const BATCH_KINDS = ["reads", "writes", "claims"];
const PUT_SHARES = { noAppend: 0.15, directWrite: 0.25, delete: 0.3 };
const CANCELED_SHARE = 0.15;
/** Maximum milliseconds from a call to its cancellation: about a round trip. */
const CANCEL_MS = 8;

/** Whether a driver has the address of each node, or that of a Service. */
export type Addressing = "all addresses" | "one address";

/** The way from one driver to one node. */
interface Route {
  readonly node: Node;
  readonly proxy: TcpProxy;
}

/** The driver, with some calls canceled on their way. */
function withCancellations(driver: DriverProcess): Endpoint {
  const cancel = () =>
    chance(CANCELED_SHARE) ? AbortSignal.timeout(Math.floor(random() * CANCEL_MS)) : undefined;
  return {
    get running() {
      return driver.running;
    },
    call: (method, request, timeoutMs) => driver.call(method, request, timeoutMs, cancel()),
  };
}

/** Three nodes and two drivers. Faults act on them, `recovered` waits for all to work, and `violations` checks the events. */
export class ClientTrial implements AsyncDisposable {
  /** Tokens whose holder was paused. */
  readonly paused = new Set<string>();
  /** The latest end of each lease whose holder was cut off, by token. */
  readonly #leaseEnds = new Map<string, number>();
  /** The schedule's history by time and attempt. A node keeps only its end. */
  readonly #runs = new Map<string, RecordedRun>();
  readonly #recorder = new Recorder();
  readonly #bursts = new Bursts(this.#recorder);
  /** The kinds of calls that have shared a request. */
  readonly #sharedKinds = new Set<string>();
  readonly #callers: Callers;
  /** Number of recoveries after which the feeds have carried all watches and subscriptions. */
  #recoveriesInFeeds = 0;

  private constructor(
    private readonly cluster: Cluster,
    private readonly service: Service,
    private readonly drivers: readonly DriverProcess[],
    private readonly topic: TopicTraffic,
    private readonly resources: AsyncDisposableStack,
  ) {
    for (const driver of drivers) driver.compete();
    const purgedKeys = new PurgedKeys(this.#recorder);
    const clients = { nodes: drivers.map(withCancellations) };
    this.#callers = new Callers(clients, this.#recorder, 1, CALLER_PAUSE_MS, PUT_SHARES, [
      { pauseMs: CALLER_PAUSE_MS, turn: (client) => purgedKeys.write(client) },
      { pauseMs: BURST_PAUSE_MS, turn: (client) => this.#bursts.run(client) },
    ]);
    resources.defer(() => void this.#callers.stop()); // the drivers' end ends the last calls
  }

  /** Returns when both drivers work. */
  static async start(
    command: readonly string[],
    addressing: Addressing = "all addresses",
  ): Promise<ClientTrial> {
    let trial: ClientTrial | undefined;
    await conclusively(async () => {
      await using onFailure = new AsyncDisposableStack();
      trial = onFailure.use(await ClientTrial.#spawn(command, addressing));
      using stalls = trial.measureStalls();
      await trial.recovered().catch((error: Error) => {
        if (!START_TIMEOUT.test(error.message)) throw error;
        throw stalls.errorFor(`a driver's first call has timed out\n${error}`, START_STALL_MS);
      });
      onFailure.move();
    });
    return trial as ClientTrial;
  }

  static async #spawn(command: readonly string[], addressing: Addressing): Promise<ClientTrial> {
    await using resources = new AsyncDisposableStack();
    const hasService = addressing === "one address";
    const flags = ["--lease", "5s", ...(hasService ? ["--shutdown-delay", "6s"] : [])]; // as in the manifests
    const cluster = resources.use(await Cluster.start({ flags }));
    await cluster.settled(WAIT_MS);
    const service = new Service(cluster.nodes);
    const drivers: DriverProcess[] = [];
    for (const name of ["a", "b"]) {
      const proxies = hasService
        ? [resources.use(await service.openRelay())]
        : await proxiesBefore(
            cluster.nodes.map(({ place }) => place.http),
            resources,
          );
      drivers.push(resources.use(new DriverProcess(command, name, proxies)));
    }
    // The first calls of new processes are the slowest, and a driver exits if the start of a watch times out.
    for (const driver of drivers) {
      const writes = async () => {
        driver.requireRunning();
        return (await driver.call("Put", { key: "started", value: "1", noAppend: true })).ok;
      };
      await until("a driver writes", writes, WAIT_MS);
    }
    const topic = await TopicTraffic.start(drivers, MESSAGE_PAUSE_MS);
    return new ClientTrial(cluster, service, drivers, topic, resources.move());
  }

  measureStalls(): StallMeter {
    return new StallMeter(() => [...this.cluster.nodes, ...this.drivers]);
  }

  until<T>(what: string, condition: () => T | Promise<T>): Promise<NonNullable<T>> {
    const check = async () => {
      await Bun.sleep(POLL_MS);
      for (const driver of this.drivers) driver.requireRunning();
      return condition();
    };
    return until<T>(what, check, WAIT_MS).catch((cause: Error) => {
      throw new Error([cause.message, ...this.drivers.map(({ report }) => report)].join("\n"), {
        cause,
      });
    });
  }

  /** Waits until a driver other than `former` holds the lock. */
  holder(former?: DriverProcess): Promise<DriverProcess> {
    return this.until("a driver holds the lock", () =>
      this.drivers.find((driver) => driver !== former && driver.token !== null),
    );
  }

  /** Waits until the nodes list the lock with a token other than `former`. Returns null after `withinMs`. */
  async tokenAfter(former: string | null, withinMs: number): Promise<string | null> {
    const deadline = performance.now() + withinMs;
    const { token } = await this.until("the lock is granted again", async () => {
      const { locks } = await this.#read<{ locks?: { name: string; token: string }[] }>("Claims", {
        name: "trial",
      });
      const granted = locks?.find(({ name, token }) => name === "trial" && token !== former);
      return granted ?? (performance.now() > deadline ? { token: null } : undefined);
    });
    return token;
  }

  /** Waits for the driver's next put, and returns its route. */
  calledRoute(driver: DriverProcess): Promise<Route> {
    let called: Route | undefined;
    for (const proxy of driver.proxies) {
      void proxy.targetOfNext(driver.key).then((target) => {
        called ??= {
          node: this.cluster.nodes.find(({ place }) => place.http === target) as Node,
          proxy,
        };
      });
    }
    return this.until(`a put of ${driver.key} is sent`, () => called);
  }

  /** Replaces all nodes behind the Service: the followers together, which saves time, and then the leader. */
  async rollOut(): Promise<void> {
    const leader = await this.#leader();
    const replace = async (node: Node) => {
      this.service.remove(node);
      node.signal("SIGTERM");
      await node.exited();
      node.start();
    };
    for (const nodes of [this.cluster.nodes.filter((node) => node !== leader), [leader]]) {
      await Promise.all(nodes.map(replace));
      await this.#leader();
      this.service.addRunning();
    }
  }

  /** Runs bursts of the driver until `event` has happened. */
  async burstUntil(driver: DriverProcess, what: string, event: Promise<unknown>): Promise<void> {
    let hasHappened = false;
    void event.then(() => (hasHappened = true));
    await this.until(what, async () => {
      await this.#bursts.run(driver);
      return hasHappened;
    });
  }

  rivalOf(driver: DriverProcess): DriverProcess {
    return this.drivers.find((other) => other !== driver) as DriverProcess;
  }

  /** Drops a driver's requests until it reconnects, and waits until it has lost the lock. Responses still pass. */
  async cutOff(driver: DriverProcess): Promise<void> {
    driver.dropRequests();
    if (driver.token !== null) this.#leaseEnds.set(driver.token, Date.now() + GRANTED_MS);
    await this.until("the holder notices its loss", () => driver.token === null);
  }

  /** Waits until a put of this driver succeeds that began after this call. */
  async written(driver: DriverProcess): Promise<void> {
    const from = eventsOf(driver.events, "put").length + 1;
    await this.until(`a put of ${driver.key} succeeds`, () =>
      eventsOf(driver.events, "put")
        .slice(from)
        .some(({ error }) => error === undefined),
    );
  }

  /** Asks for a run, which the next fault then meets. A refusal does no harm: the last run may not have ended. */
  async requestRun(): Promise<void> {
    await (await this.#leader()).call("RunSchedule", { name: "trial" }, 1_000);
  }

  /** Waits until both drivers write, all their watches have caught up, their messages arrive, and one holds the lock. */
  async recovered(): Promise<void> {
    const messagesArrive = this.topic.flowsAgain();
    await this.#leader();
    this.service.addRunning();
    await Promise.all(this.drivers.map((driver) => this.written(driver)));
    const [newest] = await this.#versions("trial/a", 1);
    const isCurrent = (last?: { value: string }) => Number(last?.value) >= Number(newest?.value);
    await this.until("the watches catch up", () =>
      this.drivers.every(
        ({ events }) =>
          isCurrent(eventsOf(events, "version").at(-1)) &&
          isCurrent(eventsOf(events, "change").findLast(({ key }) => key === "trial/a")),
      ),
    );
    await Promise.all([this.holder(), this.until("the messages arrive", messagesArrive)]);
    await this.#readRuns();
    await this.#readBatchMetrics();
    await this.#readFeedMetrics();
  }

  /** Returns the violations of a slow consumer of a key, and one of a prefix. Each was removed from its feed. */
  async slowConsumerViolations(): Promise<string[]> {
    const put = async (key: string, value: string) =>
      void (await this.#read("Put", { key, value, id: key + value.trimEnd() }));
    const violations: string[] = [];
    const runs = this.drivers.map((driver, i) =>
      this.until("a slow consumer is removed and added again", async () => {
        const result = await runSlowConsumer(driver, i === 0 ? "WatchKey" : "WatchPrefix", put);
        violations.push(...result.violations);
        return result.wasAddedAgain;
      }),
    );
    await Promise.all(runs);
    return violations;
  }

  /** See TopicTraffic.violations. */
  topicViolations(patienceMs = WAIT_MS): Promise<string[]> {
    return this.topic.violations(patienceMs);
  }

  /** Waits until a time of the schedule's own expression has run. That takes up to a minute after the start. */
  async scheduledRun(): Promise<void> {
    const hasRun = async () => {
      await Bun.sleep(250);
      return (await this.#readRuns()).some(({ manual, outcome }) => !manual && outcome === "ok");
    };
    await until("a scheduled time runs", hasRun, 60_000 + WAIT_MS);
  }

  /**
   * Waits until each kind of call has succeeded in both drivers, the lock's holder has worked, and a job has run. Returns
   * the duration of the calls.
   */
  async progressed(): Promise<Duration> {
    const hasMore = (kind: "working" | "ran") => {
      const before = eventsOf(this.#events, kind).length;
      return () => eventsOf(this.#events, kind).length > before;
    };
    const [hasWorked, hasRun] = [hasMore("working"), hasMore("ran")];
    const callAll = async () => {
      const stopwatch = new Stopwatch();
      const failing = await Promise.all(this.drivers.map((each) => failingCalls(each, WAIT_MS)));
      if (failing.flat().length > 0) throw new Error(failing.flat().join("\n"));
      return stopwatch.read();
    };
    const [duration] = await Promise.all([
      callAll(),
      this.until("the holder works", hasWorked),
      this.until("a job runs", async () => hasRun() || void (await this.requestRun())),
    ]);
    return duration;
  }

  /** Returns the broken promises that no stall of the machine can excuse. */
  async violations(): Promise<string[]> {
    const reports = this.drivers.map(({ key, events }) => ({ key, events: [...events] }));
    const runs = await this.#readRuns();
    await Promise.all(this.drivers.map((driver) => this.written(driver))); // their earlier events have arrived
    const all = this.#events;
    const nodes = this.cluster.nodes.map(({ address, running, stderr }) => ({
      name: `the node ${address}, whose log ends with ${JSON.stringify(stderr.slice(-500))},`,
      running,
    }));
    const errors = [
      ...endedProcesses([...this.drivers, ...nodes]),
      ...lateWork(all, successions(all), "the next holder began"),
      ...lateWork(all, this.#leaseEnds, "the lease of its last request"),
      ...overlaps(all),
      ...scheduleErrors(all, runs),
    ];
    for (const writer of reports) {
      const history = (await this.#versions(writer.key, -1))
        .map(({ value = "" }) => value)
        .reverse();
      errors.push(...putErrors(writer.events, history));
      for (const { events } of reports) {
        const changes = eventsOf(events, "change").flatMap(({ key, value }) =>
          key === writer.key ? [value] : [],
        );
        const sinceSnapshot = history.slice(history.indexOf(changes[0] ?? ""));
        errors.push(...watchErrors("the watch of the prefix", changes, sinceSnapshot));
        const versions = eventsOf(events, "version").map(({ value }) => value);
        if (writer.key === "trial/a")
          errors.push(...watchErrors("the watch of the key", versions, history));
      }
    }
    return errors;
  }

  /** Ends the recorded calls, and returns the violations in their histories. */
  async historyViolations(): Promise<string[]> {
    await this.#callers.stop();
    return this.#recorder.violations({ entries: (key) => this.#versions(key, -1) });
  }

  /** Waits until a node has served several calls in one request, for each kind of call. */
  async sharedAllKinds(): Promise<void> {
    for (const kind of BATCH_KINDS) {
      await this.until(`${kind} share a request`, async () => {
        await this.#readBatchMetrics();
        return this.#sharedKinds.has(kind);
      });
    }
  }

  lateSignals(): string[] {
    return lateSignals(this.#events, this.paused);
  }

  /** The waits of the bursts that have outlasted their timeout. A canceled call may have queued in its driver. */
  lateWaits(marginMs: number): string[] {
    const waits = this.drivers.flatMap(({ failedWaits }) => failedWaits);
    return lateWaits(
      waits.filter(({ end }) => end === "timeout"),
      marginMs,
    );
  }

  /** Numbers of the events that the checks have seen. */
  counts(): Record<string, number> {
    const events = this.#events;
    const puts = eventsOf(events, "put");
    return {
      holders: eventsOf(events, "held").length,
      puts: puts.length,
      "failed puts": puts.filter(({ error }) => error !== undefined).length,
      "watched versions": eventsOf(events, "version").length + eventsOf(events, "change").length,
      "short holds": eventsOf(events, "worked").length,
      jobs: eventsOf(events, "ran").length,
      "recorded calls": this.#recorder.operations,
      "not done": this.#recorder.refused,
      unknown: this.#recorder.unknown,
      purges: this.#recorder.acknowledgedWith.isPurge,
      transactions: this.#recorder.acknowledgedTransactions,
      "recoveries in feeds": this.#recoveriesInFeeds,
      ...this.topic.counts(),
    };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resources.disposeAsync();
  }

  get #events() {
    return this.drivers.flatMap(({ events }) => events);
  }

  #read<Response>(method: string, request: object): Promise<NonNullable<Response>> {
    return this.until(`a node responds to ${method}`, async () => {
      const answer = await (await this.#leader()).call<Response>(method, request);
      return answer.ok ? answer.value : null;
    });
  }

  /** Returns the newest versions of a key, newest first. */
  async #versions(key: string, limit: number): Promise<Entry[]> {
    return (await this.#read<{ entries?: Entry[] }>("Get", { key, limit })).entries ?? [];
  }

  #leader(): Promise<Node> {
    return this.cluster.settled(WAIT_MS);
  }

  /** A node's counters end with its process, so each recovery reads them. */
  async #readBatchMetrics(): Promise<void> {
    for (const kind of BATCH_KINDS.filter((each) => !this.#sharedKinds.has(each))) {
      for (const node of this.cluster.living) {
        const batches = await node.metric(`hedgerow_batch_size_count{kind="${kind}"}`);
        const calls = await node.metric(`hedgerow_batch_size_sum{kind="${kind}"}`);
        if (calls > batches) this.#sharedKinds.add(kind);
      }
    }
  }

  async #readFeedMetrics(): Promise<void> {
    let items = 0;
    for (const node of this.cluster.living) items += await node.metric("hedgerow_feed_items");
    if (items >= FEED_ITEMS * this.drivers.length) this.#recoveriesInFeeds++;
  }

  async #readRuns(): Promise<RecordedRun[]> {
    type Runs = { runs?: { time: string; attempt?: number; outcome?: string; manual?: boolean }[] };
    const { runs = [] } = await this.#read<Runs>("ScheduleRuns", { name: "trial" });
    for (const { time, attempt = 0, outcome, manual = false } of runs)
      this.#runs.set(`${time} ${attempt}`, { time: Date.parse(time), attempt, outcome, manual });
    return [...this.#runs.values()];
  }
}
