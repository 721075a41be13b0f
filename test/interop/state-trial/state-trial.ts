import { stepViolations } from "../../kit/histories/step-checks.ts";
import type { KeyEnd, StepHistory, StepRun } from "../../kit/histories/step-history.ts";
import { until } from "../../kit/wait.ts";
import { CALL_TIMEOUT_MS } from "../../process/faults/failure.ts";
import type { Entry, Node, Status } from "../../process/processes.ts";
import { serviceEventsOf } from "../attach-trial/checks.ts";
import { Pod, type Service } from "../attach-trial/pod.ts";
import { CommitWatcher } from "./commit-watcher.ts";
import { ALL_PREFIXES, BRIEF_PREFIXES, PREFIX } from "./drivers.ts";
import { type Order, StepCalls } from "./step-calls.ts";

/** The flags of a node with steps, without its lease. */
export const STATE_FLAGS = [
  "--attach",
  "--shards",
  "31",
  ...[PREFIX, ...BRIEF_PREFIXES].flatMap((prefix) => ["--state-prefix", prefix]),
];

/** Maximum milliseconds of a wait. A loaded machine needs a minute to start a driver. */
const WAIT_MS = 90_000;
const POLL_MS = 100;
/** A node with a third of the keys owns one of so many in all but one of 3,000 cases. */
const MAX_KEY_TRIES = 20;

/** Pods whose services are drivers of DRIVER.md, and all that their users see. */
export class StateTrial implements AsyncDisposable {
  /** Also those that have left. */
  readonly pods: Pod[] = [];
  readonly calls = new StepCalls();
  readonly #resources = new AsyncDisposableStack();
  readonly watcher = this.#resources.use(new CommitWatcher(() => this.nodes));
  #lastNumber = 0;

  /** `command`: the driver's. */
  constructor(private readonly command: readonly string[]) {}

  /** The nodes that run. */
  get nodes(): Node[] {
    return this.pods.map(({ node }) => node).filter(({ running }) => running);
  }

  /** Also those that have ended. */
  get services(): Service[] {
    return this.pods.flatMap(({ services }) => services);
  }

  get serving(): Service[] {
    return this.services.filter(({ isServing }) => isServing);
  }

  get runs(): StepRun[] {
    return this.services.flatMap((service) => serviceEventsOf(service, "step"));
  }

  /** The ends of all logs, for a failure's message. */
  get report(): string {
    const nodes = this.pods.map(
      ({ name, node }) => `${name} at ${node.address}\n${node.stderr.slice(-3_000)}`,
    );
    const living = this.services.filter(({ isEnding }) => !isEnding);
    return [...nodes, ...living.map(({ report }) => report)].join("\n");
  }

  /** Starts the node, in a pod without a service. */
  addNode(node: Node): Pod {
    const pod = this.#resources.use(new Pod(`pod-${this.pods.length}`, node, this.command));
    this.pods.push(pod);
    return pod;
  }

  /** Returns when the process is attached. */
  async addService(pod: Pod): Promise<Service> {
    const service = await pod.startService();
    await this.until(`${service.name} attaches`, () => service.isServing);
    return service;
  }

  until<T>(what: string, condition: () => T | Promise<T>, withinMs = WAIT_MS) {
    const check = async () => {
      for (const service of this.services) if (!service.isEnding) service.requireRunning();
      const result = await condition();
      if (!result) await Bun.sleep(POLL_MS);
      return result;
    };
    return until<T>(what, check, withinMs).catch((cause: Error) => {
      throw new Error(`${cause.message}\n${this.report}`, { cause });
    });
  }

  /** Repeats a call at each node in turn, until it succeeds. */
  async call<T>(method: string, request: object): Promise<T> {
    let turn = 0;
    return await this.until(`${method} succeeds`, async () => {
      const { nodes } = this;
      const answer = await nodes[turn++ % nodes.length]?.call<T>(method, request, CALL_TIMEOUT_MS);
      return answer?.ok ? answer.value : null;
    });
  }

  /** Sends the order as new messages, until one has a reply. Returns the process that has replied. */
  untilReplied(sender: Service, key: string, order: Order): Promise<Service> {
    return this.until(`${key} replies to ${sender.name}`, async () => {
      const { outcome, text = "" } = await this.calls.send(sender, key, order);
      return outcome === "replied" ? this.serviceOf(text) : null;
    });
  }

  /** The process that has run the step with this id. */
  serviceOf(stepId: string): Service | undefined {
    return this.services.find(({ name }) => stepId.startsWith(`${name}#`));
  }

  leader(): Promise<Node> {
    return this.until("a node leads", async () => {
      const { leader } = await this.call<Status>("Status", {});
      return this.nodes.find(({ address }) => address === leader);
    });
  }

  newKey(prefix: string = PREFIX): string {
    return `${prefix}${++this.#lastNumber}`;
  }

  /** Returns a new key that one of the nodes owns; null if they seem to own none. */
  async newKeyAt(nodes: readonly Node[]): Promise<string | null> {
    for (let i = 0; i < MAX_KEY_TRIES; i++) {
      const key = this.newKey();
      const { owner } = await this.call<{ owner?: string }>("Owner", { key });
      if (nodes.some(({ address }) => address === owner)) return key;
    }
    return null;
  }

  /** Returns when the watcher has all earlier commits. Call it once before the first step. */
  async watched(): Promise<void> {
    const id = `marker-${++this.#lastNumber}`;
    await this.call("Put", { key: "marker", id });
    const { otherIds, errors } = this.watcher;
    await this.until("the watcher catches up", () => otherIds.has(id) || errors.size > 0);
  }

  /** Waits for the calls and for all alarms, and returns the history with the broken promises. Stop the load first. */
  async finish(
    hasOlderMember: (at: number) => boolean = () => false,
  ): Promise<StepHistory & { violations: string[] }> {
    const { calls, watcher } = this;
    await calls.settled();
    const deadline = performance.now() + WAIT_MS;
    const readEnds = async () => {
      const { length } = watcher.commits;
      const ends = await this.#readEnds();
      await this.watched();
      const isQuiet = watcher.commits.length === length;
      const haveRung = ends.every(({ alarm }) => alarm !== "pending");
      return (isQuiet && haveRung) || performance.now() > deadline ? ends : null;
    };
    const ends = await this.until("the keys' ends", readEnds, 2 * WAIT_MS);
    // A driver prints the result of this call after all its earlier events.
    await Promise.all(
      this.serving.map((each) => calls.send(each, this.newKey(), { verb: "read" })),
    );
    const commits = watcher.commits.map((each) => ({
      ...each,
      isBesideOlder: hasOlderMember(each.at),
    }));
    const history = { runs: this.runs, messages: calls.messages, commits, ends };
    const violations = [...calls.defects, ...watcher.errors, ...stepViolations(history)];
    return { ...history, violations };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#resources.disposeAsync();
  }

  /** Reads the stored states, and the operator's list of alarms. */
  async #readEnds(): Promise<KeyEnd[]> {
    const ends = new Map<string, KeyEnd>();
    let pageToken: string | undefined;
    do {
      type Page = { entries?: Entry[]; nextPageToken?: string };
      const page = await this.call<Page>("List", { prefix: ALL_PREFIXES, pageToken });
      for (const { key, value = "" } of page.entries ?? [])
        ends.set(key, { key, writer: JSON.parse(value).writer, alarm: "none" });
      pageToken = page.nextPageToken;
    } while (pageToken);
    let after: string | undefined;
    do {
      type Page = { alarms?: { key: string; phase: string }[]; next?: string };
      const page = await this.call<Page>("Alarms", { after, limit: 1_000 });
      for (const { key, phase } of page.alarms ?? []) {
        const alarm = phase === "ALARM_PHASE_FAILED" ? "failed" : "pending";
        ends.set(key, { writer: "", ...ends.get(key), key, alarm });
      }
      after = page.next;
    } while (after);
    return [...ends.values()];
  }
}
