import { TcpProxy } from "../../kit/tcp-proxy.ts";
import { until } from "../../kit/wait.ts";
import { CALL_TIMEOUT_MS } from "../../process/faults/failure.ts";
import type { Entry, Node, Status } from "../../process/processes.ts";
import { Pod, Service } from "../attach-trial/pod.ts";

/** Maximum milliseconds of a wait. A loaded machine needs a minute to start a driver. */
export const WAIT_MS = 90_000;
const POLL_MS = 100;

/** An element of the response of `Alarms`. */
export interface ListedAlarm {
  readonly key: string;
  readonly name?: string;
  readonly phase: string;
  readonly attempts?: number;
}

/** The pods of one cluster, whose services are drivers; or the workers of one service, with the nodes that it shares. */
export class PodGroup implements AsyncDisposable {
  /** Also those that have left. */
  readonly pods: Pod[] = [];
  /** Nodes with `--workers`, also those that have ended. The group does not stop them. */
  sharedNodes: readonly Node[] = [];
  readonly #workers: Service[] = [];
  protected readonly resources = new AsyncDisposableStack();

  /** The nodes that run. */
  get nodes(): Node[] {
    return this.#allNodes.filter(({ running }) => running);
  }

  get #allNodes(): Node[] {
    return [...this.pods.map(({ node }) => node), ...this.sharedNodes];
  }

  /** Also those that have ended. */
  get services(): Service[] {
    return [...this.pods.flatMap(({ services }) => services), ...this.#workers];
  }

  get serving(): Service[] {
    return this.services.filter(({ isServing }) => isServing);
  }

  /** The ends of all logs, for a failure's message. */
  get report(): string {
    const nodes = this.#allNodes.map(
      ({ address, stderr }, i) =>
        `${this.pods[i]?.name ?? "node"} at ${address}\n${stderr.slice(-3_000)}`,
    );
    const living = this.services.filter(({ isEnding }) => !isEnding);
    return [...nodes, ...living.map(({ report }) => report)].join("\n");
  }

  /** Starts the node, in a pod without a service. `command`: the driver's. */
  addPod(node: Node, command: readonly string[]): Pod {
    const pod = this.resources.use(new Pod(`pod-${this.pods.length}`, node, command));
    this.pods.push(pod);
    return pod;
  }

  /** Returns when the process is attached. */
  async addService(pod: Pod): Promise<Service> {
    const service = await pod.startService();
    await this.until(`${service.name} attaches`, () => service.isServing);
    return service;
  }

  /** Returns when the process is attached. `balancer`: its `host:port`. */
  async addWorker(command: readonly string[], balancer: string): Promise<Service> {
    const proxy = this.resources.use(await TcpProxy.before(balancer));
    const worker = new Service(command, `worker-${this.#workers.length}`, null, proxy);
    this.#workers.push(worker);
    this.resources.defer(() => worker.kill());
    await this.until(`${worker.name} attaches`, () => worker.isServing);
    return worker;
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

  /** The stored states under a prefix, by key. */
  async readStates<State>(prefix: string): Promise<Map<string, State>> {
    const states = new Map<string, State>();
    let pageToken: string | undefined;
    do {
      type Page = { entries?: Entry[]; nextPageToken?: string };
      const page = await this.call<Page>("List", { prefix, pageToken });
      for (const { key, value = "" } of page.entries ?? []) states.set(key, JSON.parse(value));
      pageToken = page.nextPageToken;
    } while (pageToken);
    return states;
  }

  /** The operator's list of the alarms under a prefix. */
  async readAlarms(prefix = ""): Promise<ListedAlarm[]> {
    const alarms: ListedAlarm[] = [];
    let after: string | undefined;
    do {
      type Page = { alarms?: ListedAlarm[]; next?: string };
      const page = await this.call<Page>("Alarms", { after, limit: 1_000 });
      alarms.push(...(page.alarms ?? []));
      after = page.next;
    } while (after);
    return alarms.filter(({ key }) => key.startsWith(prefix));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resources.disposeAsync();
  }
}
