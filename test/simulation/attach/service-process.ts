import { AttachedMember } from "../../../src/client/attach/attached-member.ts";
import type { MemberSteps } from "../../../src/client/attach/delivery-runner.ts";
import { HedgerowError, messageOf } from "../../../src/errors.ts";
import type { Core } from "../../../src/node/core.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import type { SimulatedCluster, SimulatedNode } from "../world/cluster.ts";
import { Machine, MAX_DRIFT } from "../world/machine.ts";
import type { Prng } from "../world/prng.ts";
import type { FencedCounters, Host, NamedToken } from "./fenced-counters.ts";
import { type Grant, type Grantee, KEYS } from "./grant-checker.ts";
import { type MessageWorkload, workMsOf } from "./message-workload.ts";
import { NodeLink } from "./node-link.ts";

/** Longer than any run. */
const WAIT_FOR_NODE_MS = 24 * 3_600_000;

/** Returns the handlers of states for a process. */
export type StepsOf = (process: Pick<ServiceProcess, "node" | "machine">) => MemberSteps;

export interface ServiceProcessOptions {
  readonly cluster: SimulatedCluster;
  readonly node: SimulatedNode;
  readonly name: string;
  readonly messages: MessageWorkload;
  readonly counters: FencedCounters;
  readonly stepsOf: StepsOf | undefined;
  /** Called when the process may have gained a grant. */
  readonly onRenewed: () => void;
  /** Called if `attach` fails, or the client logs an error. */
  readonly onError: (message: string) => void;
}

/** A service beside a node. It runs the real client for attaching, on a machine with its own clock rate. */
export class ServiceProcess implements Grantee, Host {
  readonly name: string;
  readonly node: SimulatedNode;
  readonly machine: Machine;
  readonly link: NodeLink;
  /** false: the process has neither handlers nor work, and can drop its roles. */
  readonly hasHandlers: boolean;
  readonly #member: AttachedMember;
  readonly #prng: Prng;
  #state: "starting" | "running" | "closing" = "starting";
  #roles: (() => void)[] = [];
  /** The newest renewal with a response. The client shows the leader's token only to tasks, which may begin late. */
  #newest = { attachment: "", sequence: 0n, leaderToken: "" };

  constructor(private readonly options: ServiceProcessOptions) {
    const { cluster, node, name, messages, stepsOf, onRenewed, onError } = options;
    const prng = cluster.prng.fork();
    const drift = prng.pick([-MAX_DRIFT, MAX_DRIFT, prng.between(-MAX_DRIFT, MAX_DRIFT)]);
    this.#prng = prng;
    this.name = name;
    this.node = node;
    this.machine = new Machine(cluster.scheduler, 1 + drift);
    this.hasHandlers = prng.chance(0.85);
    this.link = new NodeLink(cluster, node, this, prng.fork());
    this.link.onRenewed = (request, { held }) => {
      const { attachment = "", sequence = 0n } = request;
      if (attachment !== this.#newest.attachment || sequence > this.#newest.sequence)
        this.#newest = { attachment, sequence, leaderToken: held?.leaderToken ?? "" };
      onRenewed();
    };
    this.#member = new AttachedMember({
      runtime: { clock: this.machine, random: prng.fork() },
      logger: { ...silentLogger, error: (text, fields) => onError(`${text} ${fields?.error}`) },
      calls: this.link,
      handlers: this.hasHandlers
        ? { ...messages.handlers(() => this), steps: stepsOf?.(this) }
        : {},
      process: name,
    });
    this.#run().catch((error: unknown) => onError(messageOf(error)));
  }

  /** Whether `attach` has returned, and the process has not begun to end. */
  get isRunning(): boolean {
    return this.machine.alive && this.#state === "running";
  }

  token(grant: Grant): string | null {
    if (grant !== "leader") return this.#member.owned(KEYS[grant] as string)?.token ?? null;
    return this.#member.isLeader ? this.#newest.leaderToken : null;
  }

  call<T>(what: string, serve: (core: Core) => Promise<T>, timeoutMs: number): Promise<T> {
    return this.link.call(what, serve, { timeoutMs });
  }

  onFenced(fence: NamedToken): void {
    this.#member.invalidate(fence);
  }

  /** Ends the process. Its kernel closes the stream. */
  crash(): void {
    this.link.closeConnections();
    this.machine.kill();
  }

  /** Closes the client, then ends the process. */
  close(): void {
    this.#state = "closing";
    void this.#member.close().then(() => this.crash());
  }

  /** Offers to lead and to own keys, without work. */
  offerRoles(): void {
    if (!this.isRunning || this.#roles.length > 0) return;
    this.#roles = [this.#member.whileLeader(() => {}), this.#member.observeOwned(() => {})];
  }

  dropRoles(): void {
    for (const drop of this.#roles.splice(0)) drop();
  }

  async #run(): Promise<void> {
    await this.#member.start({ timeoutMs: WAIT_FOR_NODE_MS });
    this.#state = "running";
    if (!this.hasHandlers) return this.offerRoles();
    this.#member.whileLeader((term) => this.#keepIncrementing("leader's counter", term));
    this.#member.whileOwner(KEYS[0] as string, (owned) =>
      this.#keepIncrementing("owner's counter", owned),
    );
  }

  async #keepIncrementing(key: string, held: NamedToken & { readonly signal: AbortSignal }) {
    while (!held.signal.aborted) {
      await this.options.counters
        .increment(this, key, held, workMsOf(this.#prng))
        .catch((error: unknown) => {
          if (HedgerowError.from(error).code === "internal") this.options.onError(messageOf(error));
        });
      await sleep(this.machine, this.#prng.between(100, 1_000), held.signal);
    }
  }
}
