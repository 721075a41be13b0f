import { create } from "@bufbuild/protobuf";
import { type Duration, durationMs } from "@bufbuild/protobuf/wkt";
import type { AttachServer } from "../../../src/attach/attach-server.ts";
import { HedgerowError } from "../../../src/errors.ts";
import * as wire from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import type { Timer } from "../../../src/runtime/runtime.ts";
import type { SimulatedNode } from "./cluster.ts";
import { Machine } from "./machine.ts";
import type { Scheduler } from "./scheduler.ts";

/** Milliseconds of a request or a response on its way. */
const LATENCY_MS = 1;
const RETRY_MS = 100;

/** The leadership, or the number of a shard. */
export type Granted = "leader" | number;

interface Grant {
  readonly what: Granted;
  readonly token: string;
  /** End of the granted time, by the process's clock. */
  deadline: number;
  isLost: boolean;
}

export interface AttachedProcessOptions {
  /** Rate of the process's clock. Default 1. */
  readonly rate?: number;
  /** Milliseconds that work continues after the loss of its grant. Default 0. */
  readonly workMs?: number;
  /** Default: the process leads and owns. */
  readonly roles?: Partial<Omit<wire.ProcessRoles, "$typeName">>;
}

/** A process beside a simulated node. It renews, gains and loses grants as in src/client/attach/DESIGN.md. */
export class AttachedProcess {
  readonly machine: Machine;
  /** Whether the process's calls and its stream are dropped. The process itself goes on. */
  isCutOff = false;
  renewals = 0;
  /** Each grant that the process has gained. */
  readonly gained: { readonly what: Granted; readonly token: string }[] = [];
  /** Numbers of the deliveries that the node has sent. They get no result before `reply`. */
  readonly deliveries: bigint[] = [];
  #roles: NonNullable<AttachedProcessOptions["roles"]>;
  #attachment: string | null = null;
  #sequence = 0n;
  #applied = 0n;
  /** Grants in the last applied response, as "what token". */
  #listed = new Set<string>();
  readonly #inUse = new Set<Grant>();
  readonly #connections = new AbortController();
  #timer: Timer | null = null;

  constructor(
    private readonly scheduler: Scheduler,
    readonly node: SimulatedNode,
    readonly name: string,
    private readonly options: AttachedProcessOptions = {},
  ) {
    this.machine = new Machine(scheduler, options.rate);
    this.#roles = options.roles ?? { leads: true, owns: true };
    this.#renewIn(0);
  }

  /** The token with which the process holds this, by its own check; null if it does not. */
  token(what: Granted): string | null {
    return this.#live().find((grant) => grant.what === what && !grant.isLost)?.token ?? null;
  }

  /** The shards that the process holds. */
  get shards(): number[] {
    const held = this.#live().filter(({ isLost }) => !isLost);
    return held.map(({ what }) => what).filter((what) => what !== "leader");
  }

  /** Everything that the process holds, or still works on within the granted time. No other may have it. */
  get uses(): Granted[] {
    return this.#live().map(({ what }) => what);
  }

  setRoles(roles: NonNullable<AttachedProcessOptions["roles"]>): void {
    this.#roles = roles;
    this.#renewIn(0);
  }

  /** Gives all deliveries an empty reply. */
  reply(): void {
    const request = create(wire.FinishDeliveriesRequestSchema, {
      attachment: this.#attachment ?? "",
      results: this.deliveries.map((number) => ({ number })),
    });
    this.#call(
      (server) => server.finish(request),
      () => {},
    );
  }

  /** Detaches, and ends the process. */
  close(): void {
    const request = create(wire.DetachRequestSchema, { attachment: this.#attachment ?? "" });
    this.#call(
      (server) => server.detach(request),
      () => {},
    );
    this.machine.kill();
  }

  /** Ends the process. Its kernel closes the stream. */
  crash(): void {
    this.#send(this.node.machine, () => this.#connections.abort());
    this.machine.kill();
  }

  #live(): Grant[] {
    const now = this.machine.now();
    return this.machine.alive ? [...this.#inUse].filter(({ deadline }) => now < deadline) : [];
  }

  #renewIn(ms: number): void {
    this.#timer?.cancel();
    this.#timer = this.machine.schedule(ms, () => {
      this.#renewIn(RETRY_MS); // unless a response arrives
      this.#lose(({ deadline }) => this.machine.now() >= deadline);
      if (this.#attachment === null) this.#attach();
      else this.#renew(this.#attachment);
    });
  }

  #attach(): void {
    if (this.#inUse.size > 0) return;
    const request = create(wire.AttachRequestSchema, { process: this.name });
    this.#call(
      (server) => {
        const { attachment = "" } = server.attach(request);
        void this.#watch(server, attachment);
        return attachment;
      },
      (attachment) => {
        if (attachment instanceof HedgerowError || this.#attachment !== null) return;
        this.#attachment = attachment;
        this.#sequence = this.#applied = 0n;
        this.#listed = new Set();
        this.#renewIn(0);
      },
    );
  }

  async #watch(server: AttachServer, attachment: string): Promise<void> {
    const request = create(wire.WatchAttachmentRequestSchema, { attachment });
    try {
      const responses = server.watch(request, this.#connections.signal);
      for await (const { renewNow, deliveries = [] } of responses) {
        this.deliveries.push(...deliveries.map(({ number = 0n }) => number));
        if (renewNow === true) this.#send(this.machine, () => this.#renewIn(0));
      }
    } catch (error) {
      // The next renewal shows the end of the attachment.
      if (!HedgerowError.is(error, "claim_lost", "stopped")) throw error;
    }
  }

  #renew(attachment: string): void {
    this.renewals++;
    const [sequence, sentAt] = [++this.#sequence, this.machine.now()];
    const grants = [...this.#inUse];
    const shards = grants.filter(({ what }) => what !== "leader");
    const request = create(wire.RenewAttachmentRequestSchema, {
      attachment,
      sequence,
      applied: this.#applied,
      roles: this.#roles,
      inUse: {
        leaderToken: grants.find(({ what }) => what === "leader")?.token ?? "",
        shardTokens: Object.fromEntries(shards.map(({ what, token }) => [what, token])),
      },
    });
    this.#call(
      (server) => create(wire.RenewAttachmentResponseSchema, server.renew(request)),
      (response) => {
        if (attachment !== this.#attachment || sequence <= this.#applied) return;
        if (!(response instanceof HedgerowError)) return this.#apply(response, sequence, sentAt);
        if (response.code !== "claim_lost") return;
        this.#attachment = null;
        this.#lose(() => true);
      },
    );
  }

  #apply(response: wire.RenewAttachmentResponse, sequence: bigint, sentAt: number): void {
    const now = this.machine.now();
    const { leaderToken = "", shardTokens = {} } = response.held ?? {};
    const held = Object.entries(shardTokens).map(([shard, token]) => ({
      what: Number(shard) as Granted,
      token,
    }));
    if (leaderToken !== "") held.push({ what: "leader", token: leaderToken });
    const listed = new Set(held.map(nameOf));
    const deadlineOf = (what: Granted) =>
      sentAt + msOf(what === "leader" ? response.leaderLease : response.shardsLease);
    this.#lose((grant) => now >= grant.deadline || !listed.has(nameOf(grant)));
    for (const grant of this.#inUse) if (!grant.isLost) grant.deadline = deadlineOf(grant.what);
    const gained = held.filter((each) => !this.#listed.has(nameOf(each)));
    for (const { what, token } of gained.filter((each) => deadlineOf(each.what) > now)) {
      this.#inUse.add({ what, token, deadline: deadlineOf(what), isLost: false });
      this.gained.push({ what, token });
    }
    this.#listed = listed;
    this.#applied = sequence;
    this.#renewIn(gained.length > 0 ? 0 : msOf(response.renewAfter));
  }

  #lose(isLost: (grant: Grant) => boolean): void {
    const lost = [...this.#inUse].filter((grant) => !grant.isLost && isLost(grant));
    if (lost.length === 0) return;
    for (const grant of lost) grant.isLost = true;
    this.machine.schedule(this.options.workMs ?? 0, () => {
      for (const grant of lost) this.#inUse.delete(grant);
      this.#renewIn(0);
    });
  }

  #call<T>(serve: (server: AttachServer) => T, onEnd: (result: T | HedgerowError) => void): void {
    const { machine, core } = this.node;
    this.#send(machine, () => {
      if (core.attachServer === null || !(core.running || core.isHandingOver)) return;
      let result: T | HedgerowError;
      try {
        result = serve(core.attachServer);
      } catch (error) {
        if (!(error instanceof HedgerowError)) throw error;
        result = error;
      }
      this.#send(this.machine, () => onEnd(result));
    });
  }

  #send(to: Machine, receive: () => void): void {
    if (!this.isCutOff) this.scheduler.after(LATENCY_MS, () => to.arrive(receive));
  }
}

function nameOf({ what, token }: Pick<Grant, "what" | "token">): string {
  return `${what} ${token}`;
}

function msOf(duration: Duration | undefined): number {
  return duration === undefined ? 0 : durationMs(duration);
}

/** Everything that two processes use at this moment. */
export function usedTwice(processes: readonly AttachedProcess[]): Granted[] {
  const all = processes.flatMap(({ uses }) => [...new Set(uses)]);
  return all.filter((what, index) => all.indexOf(what) !== index);
}
