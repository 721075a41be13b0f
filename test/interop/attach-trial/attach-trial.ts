import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Duration, Stopwatch } from "../../kit/real-time.ts";
import { until } from "../../kit/wait.ts";
import { BINARY, type Entry, freePlaces, Node, type Place } from "../../process/processes.ts";
import { POSTGRES } from "../../process/stores.ts";
import {
  counterErrors,
  defects,
  deliveryErrors,
  handlerOverlaps,
  holderErrors,
  KEYS,
  missedBroadcasts,
  type SentMessage,
  serviceEventsOf,
  TASKS,
  tenuresOf,
  untoldGaps,
} from "./checks.ts";
import { MessageLoad } from "./message-load.ts";
import { Pod, type Service } from "./pod.ts";

/** Maximum milliseconds for each step of a recovery. A loaded machine needs a minute to start a driver. */
const WAIT_MS = 90_000;
const POLL_MS = 100;
/** Number of a process's last events that show its present work. */
const RECENT_EVENTS = 200;
/** Maximum milliseconds from a recovery to a call of `onGap`. */
const GAP_MS = 45_000;

export interface AttachTrialOptions {
  /** The driver's command. */
  readonly command: readonly string[];
  readonly leaseMs: number;
  readonly binary?: string | undefined;
  /** As in `MessageLoad`. */
  readonly isClosedLoop?: boolean;
}

/** Pods on PostgreSQL under a load of messages. Faults act on them, `recovered` waits for all to work, and `violations` checks the events. */
export class AttachTrial implements AsyncDisposable {
  /** Also those that have left. */
  readonly pods: Pod[] = [];
  readonly load = new MessageLoad(() => this.services.filter(({ isServing }) => isServing));
  /** Ids of broadcasts, once for each process that has missed them. */
  readonly #missed = new Set<string>();

  private constructor(
    private readonly command: readonly string[],
    private readonly newNode: () => Node,
    private readonly resources: AsyncDisposableStack,
  ) {}

  /** Returns when three pods work. */
  static async start({
    command,
    leaseMs,
    binary = BINARY,
    isClosedLoop = false,
  }: AttachTrialOptions) {
    const resources = new AsyncDisposableStack();
    const { env } = resources.use(await POSTGRES.make());
    const folder = await mkdtemp(join(tmpdir(), "hedgerow-pods-"));
    resources.defer(() => rm(folder, { recursive: true, force: true }));
    const flags = ["--attach", "--shards", "31", "--lease", `${leaseMs}ms`];
    const newNode = () => new Node(folder, freePlaces(1)[0] as Place, flags, binary, env);
    const trial = new AttachTrial(command, newNode, resources);
    trial.load.isClosedLoop = isClosedLoop;
    try {
      await Promise.all([trial.addPod(), trial.addPod(), trial.addPod()]);
      await trial.recovered();
      return trial;
    } catch (error) {
      await trial[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Also those that have ended. */
  get services(): Service[] {
    return this.pods.flatMap(({ services }) => services);
  }

  /** The ends of all logs, for a failure's message. */
  get report(): string {
    const nodes = this.pods.map(
      ({ name, node }) => `${name} at ${node.address}\n${node.stderr.slice(-3_000)}`,
    );
    return [...nodes, ...this.#living.map(({ report }) => report)].join("\n");
  }

  /** Starts a node, then its service as the manifests do. Returns when the service is attached. */
  async addPod(): Promise<Pod> {
    const pod = this.resources.use(
      new Pod(`pod-${this.pods.length}`, this.newNode(), this.command),
    );
    this.pods.push(pod);
    await this.addService(pod);
    return pod;
  }

  /** Returns when the process is attached. */
  async addService(pod: Pod): Promise<Service> {
    const service = await pod.startService();
    await this.until(`${service.name} attaches`, () => service.isServing);
    return service;
  }

  until<T>(what: string, condition: () => T | Promise<T>): Promise<NonNullable<T>> {
    const check = async () => {
      await Bun.sleep(POLL_MS);
      for (const service of this.#living) service.requireRunning();
      return condition();
    };
    return until<T>(what, check, WAIT_MS).catch((cause: Error) => {
      throw new Error(`${cause.message}\n${this.report}`, { cause });
    });
  }

  /** Waits until a process other than `former` works on the task. */
  holder(task: string, former?: Service): Promise<Service> {
    const since = Date.now();
    const works = ({ events }: Service) =>
      events
        .slice(-RECENT_EVENTS)
        .some((each) => each.event === "working" && each.name === task && each.at > since);
    return this.until(`a process works on ${task}`, () =>
      this.#living.find((service) => service !== former && works(service)),
    );
  }

  /** Waits until each task runs, each key and the leader reply, and each process sends and gets broadcasts. */
  async recovered(): Promise<void> {
    const [since, ended] = [Date.now(), this.load.messages.length];
    const acknowledged = (what: string, matches: (message: SentMessage) => boolean) =>
      this.until(what, () =>
        this.load.messages
          .slice(ended)
          .some((each) => each.sentAt > since && each.outcome === "ok" && matches(each)),
      );
    await Promise.all([
      ...TASKS.map((task) => this.holder(task)),
      ...KEYS.map((key) => acknowledged(`${key} grows`, (message) => message.key === key)),
      acknowledged("the leader replies", ({ method }) => method === "Send"),
      ...this.#living.flatMap(({ name, events }) => [
        acknowledged(`${name} sends`, ({ sender }) => sender === name),
        acknowledged(
          `${name} gets a broadcast`,
          ({ method, id }) =>
            method === "Broadcast" &&
            events.slice(-RECENT_EVENTS).some((each) => "id" in each && each.id === id),
        ),
      ]),
    ]);
  }

  /** Returns the broken promises. Call it after a recovery. No stall of the machine excuses them. */
  async violations(): Promise<string[]> {
    const messages = [...this.load.messages];
    const { Send = [], Broadcast = [] } = Object.groupBy(messages, ({ method }) => method);
    const errors = defects(messages);
    for (const key of KEYS) {
      const increments = messages.filter((message) => message.key === key);
      errors.push(...counterErrors(increments, await this.#history(key)));
    }
    // A handler's event may arrive after the event of its sender.
    const lateErrors = () => [
      ...deliveryErrors(Send, this.#handledIds()),
      ...this.#untoldGaps(Broadcast),
    ];
    const deadline = performance.now() + GAP_MS;
    await this.until("the events", () => lateErrors().length === 0 || performance.now() > deadline);
    const { services } = this;
    return [
      ...errors,
      ...lateErrors(),
      ...holderErrors(services),
      ...services.flatMap(handlerOverlaps),
    ];
  }

  /** Waits for a recovery, and throws if a promise is broken. `after` names the last fault. Returns the recovery's duration. */
  async expectNoViolation(after: string): Promise<Duration> {
    const stopwatch = new Stopwatch();
    await this.recovered();
    const duration = stopwatch.read();
    const violations = await this.violations();
    if (violations.length > 0)
      throw new Error(`after "${after}":\n${violations.join("\n")}\n${this.report}`);
    return duration;
  }

  /** Numbers of the events that the checks have seen. */
  counts(): Record<string, number> {
    const { services } = this;
    const count = (method: string, isAcknowledged: boolean) =>
      this.load.messages.filter(
        (each) => each.method === method && (each.outcome === "ok") === isAcknowledged,
      ).length;
    return {
      leaders: tenuresOf(services, "leader").length,
      owners: KEYS.flatMap((key) => tenuresOf(services, key)).length,
      increments: count("SendToOwner", true),
      "failed increments": count("SendToOwner", false),
      sends: count("Send", true),
      broadcasts: count("Broadcast", true),
      "missed broadcasts": this.#missed.size,
    };
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.load[Symbol.dispose]();
    return this.resources.disposeAsync();
  }

  get #living(): Service[] {
    return this.services.filter(({ isEnding }) => !isEnding);
  }

  #handledIds(): string[] {
    return this.services.flatMap((each) => serviceEventsOf(each, "handled")).map(({ id }) => id);
  }

  #untoldGaps(broadcasts: readonly SentMessage[]): string[] {
    return this.#living.flatMap((service) => {
      const missed = missedBroadcasts(service, service.pod.node.address, broadcasts);
      for (const { id } of missed) this.#missed.add(`${service.name} ${id}`);
      return untoldGaps(service, missed);
    });
  }

  /** Returns the values of a key, oldest first. */
  async #history(key: string): Promise<string[]> {
    const read = async () => {
      const { node } = (this.#living[0] as Service).pod;
      const answer = await node.call<{ entries?: Entry[] }>("Get", { key, limit: -1 });
      return answer.ok ? (answer.value.entries ?? []) : null;
    };
    const entries = (await read()) ?? (await this.until(`a node reads ${key}`, read));
    return entries.map(({ value = "" }) => value).reverse();
  }
}
