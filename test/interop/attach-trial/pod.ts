import { TcpProxy } from "../../kit/tcp-proxy.ts";
import type { Node } from "../../process/processes.ts";
import { Driver } from "../client-trial/driver.ts";
import type { ServiceEvent } from "./checks.ts";

/** A driver of DRIVER.md, with a proxy of its own before its node, or for a worker before the balancer. */
export class Service extends Driver<ServiceEvent> {
  /** Whether the trial has begun to end the process. */
  isEnding = false;
  readonly #calls = new Set<Promise<unknown>>();

  constructor(
    command: readonly string[],
    name: string,
    /** null for a worker. */
    private readonly sharedPod: Pod | null,
    readonly proxy: TcpProxy,
  ) {
    super(command, name, [proxy], [`http://${proxy.host}`]);
  }

  get pod(): Pod {
    if (this.sharedPod === null) throw new Error(`${this.name} is a worker, and has no node`);
    return this.sharedPod;
  }

  get isServing(): boolean {
    return !this.isEnding && this.events.some(({ event }) => event === "attached");
  }

  /** Makes `stop` wait for this call. */
  async finishing<T>(call: Promise<T>): Promise<T> {
    this.#calls.add(call);
    return call.finally(() => this.#calls.delete(call));
  }

  /** Finishes the process's own calls, as a server finishes its requests. Then sends SIGTERM, and waits for the exit. */
  async stop(): Promise<void> {
    this.isEnding = true;
    await Promise.all(this.#calls);
    this.signal("SIGTERM");
    const code = await this.exited();
    if (code !== 0) throw new Error(`a driver has exited with ${code}: ${this.report}`);
  }

  async kill(): Promise<void> {
    this.isEnding = true;
    await this[Symbol.asyncDispose]();
  }
}

/** A node, and the processes beside it. */
export class Pod implements AsyncDisposable {
  /** Also those that have ended. */
  readonly services: Service[] = [];

  constructor(
    readonly name: string,
    readonly node: Node,
    private readonly command: readonly string[],
  ) {
    node.start();
  }

  async startService(): Promise<Service> {
    const proxy = await TcpProxy.before(this.node.place.http);
    const service = new Service(this.command, `${this.name}/${this.services.length}`, this, proxy);
    this.services.push(service);
    return service;
  }

  async endNode(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    this.node.signal(signal);
    await this.node.exited();
  }

  /** Stops in the order of the manifests: the service, then its node. */
  async stop(): Promise<void> {
    await Promise.all(this.services.filter((each) => !each.isEnding).map((each) => each.stop()));
    await this.endNode("SIGTERM");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.endNode("SIGKILL"), ...this.services.map((each) => each.kill())]);
    await Promise.all(this.services.map(({ proxy }) => proxy.refuse()));
  }
}
