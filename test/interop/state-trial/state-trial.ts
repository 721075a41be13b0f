import { stepViolations } from "../../kit/histories/step-checks.ts";
import type { KeyEnd, StepHistory, StepRun } from "../../kit/histories/step-history.ts";
import type { Node } from "../../process/processes.ts";
import { serviceEventsOf } from "../attach-trial/checks.ts";
import type { Pod, Service } from "../attach-trial/pod.ts";
import { CommitWatcher } from "./commit-watcher.ts";
import { ALL_PREFIXES, BRIEF_PREFIXES, PREFIX } from "./drivers.ts";
import { PodGroup, WAIT_MS } from "./pod-group.ts";
import { type Order, StepCalls } from "./step-calls.ts";

/** The flags of a node with steps, without its lease. */
export const STATE_FLAGS = [
  "--attach",
  "--shards",
  "31",
  ...[PREFIX, ...BRIEF_PREFIXES].flatMap((prefix) => ["--state-prefix", prefix]),
];

/** A node with a third of the keys owns one of so many in all but one of 3,000 cases. */
const MAX_KEY_TRIES = 20;

/** Pods whose services are drivers of DRIVER.md, and all that their users see. */
export class StateTrial extends PodGroup {
  readonly calls = new StepCalls();
  readonly watcher = this.resources.use(new CommitWatcher(() => this.nodes));
  #lastNumber = 0;

  /** `command`: the driver's. */
  constructor(private readonly command: readonly string[]) {
    super();
  }

  get runs(): StepRun[] {
    return this.services.flatMap((service) => serviceEventsOf(service, "step"));
  }

  /** Starts the node, in a pod without a service. */
  addNode(node: Node): Pod {
    return this.addPod(node, this.command);
  }

  /** Sends the order as new messages, until one has a reply. Returns the process that has replied. */
  untilReplied(sender: Service, key: string, order: Order): Promise<Service> {
    return this.until(`${key} replies to ${sender.name}`, async () => {
      const { outcome, text = "" } = await this.calls.send(sender, key, order);
      return outcome === "replied" ? this.serviceOf(text) : null;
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
  async finish(): Promise<StepHistory & { violations: string[] }> {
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
    const commits = [...watcher.commits];
    const history = { runs: this.runs, messages: calls.messages, commits, ends };
    const violations = [...calls.defects, ...watcher.errors, ...stepViolations(history)];
    return { ...history, violations };
  }

  /** Reads the stored states, and the operator's list of alarms. */
  async #readEnds(): Promise<KeyEnd[]> {
    const ends = new Map<string, KeyEnd>();
    for (const [key, { writer }] of await this.readStates<{ writer: string }>(ALL_PREFIXES))
      ends.set(key, { key, writer, alarm: "none" });
    for (const { key, phase } of await this.readAlarms(ALL_PREFIXES)) {
      const alarm = phase === "ALARM_PHASE_FAILED" ? "failed" : "pending";
      ends.set(key, { writer: "", ...ends.get(key), key, alarm });
    }
    return [...ends.values()];
  }
}
