import { HedgerowError } from "../../../src/errors.ts";
import type { Operation } from "../../kit/histories/linearizable.ts";
import { type RegisterCall, registerViolation } from "../../kit/histories/register-order.ts";
import type { SimulatedCluster, SimulatedNode } from "./cluster.ts";
import type { Tempo } from "./tempo.ts";
import { isRefused } from "./workload.ts";

const KEYS = ["register-0", "register-1"];
const TIMEOUT_MS = 4_000;

/** Callers on all nodes that replace keys with `noAppend` puts, some of them direct, and get them. */
export class RegisterWorkload {
  /** Number of acknowledged puts. */
  acknowledged = 0;
  readonly #histories = new Map(KEYS.map((key) => [key, new Set<Operation<RegisterCall>>()]));
  #nextValue = 0;
  #stopped = false;

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly directShare: number,
  ) {}

  start(untilMs: number, callers: number, tempo: Tempo): void {
    const prng = this.cluster.prng.fork();
    const { scheduler, nodes } = this.cluster;
    for (let i = 0; i < callers; i++) {
      const next = () => {
        if (this.#stopped || scheduler.now >= untilMs) return;
        const [node, key] = [prng.pick(nodes), prng.pick(KEYS)];
        const isPut = prng.chance(0.4);
        if (node.machine.alive && !node.machine.paused)
          void (isPut ? this.#put(node, key, prng.chance(this.directShare)) : this.#get(node, key));
        scheduler.after(tempo.pause(prng.between(20, 400)), next);
      };
      scheduler.after(prng.between(0, 500), next);
    }
  }

  /** Starts no more calls. Pending ones continue. */
  stop(): void {
    this.#stopped = true;
  }

  check(): string[] {
    return [...this.#histories].flatMap(([key, calls]) => {
      const violation = registerViolation([...calls]);
      return violation === null ? [] : [`${key} is not linearizable: ${violation}`];
    });
  }

  async #put({ core }: SimulatedNode, key: string, directWrite: boolean): Promise<void> {
    const { scheduler } = this.cluster;
    const call = { kind: "put", value: `r${this.#nextValue++}` } as const;
    const put = { call, startedAt: scheduler.now, endedAt: null as number | null };
    this.#histories.get(key)?.add(put);
    try {
      await core.log.put(key, call.value, { noAppend: true, directWrite, timeoutMs: TIMEOUT_MS });
      put.endedAt = scheduler.now;
      this.acknowledged++;
    } catch (error) {
      if (isRefused({ outcome: HedgerowError.from(error).code }))
        this.#histories.get(key)?.delete(put);
    }
  }

  async #get({ core }: SimulatedNode, key: string): Promise<void> {
    const { scheduler } = this.cluster;
    const startedAt = scheduler.now;
    const entries = await core.log.get(key, { timeoutMs: TIMEOUT_MS }).catch(() => null); // a failed get shows nothing
    if (entries === null) return;
    const call = { kind: "get", value: entries[0]?.value ?? "" } as const;
    this.#histories.get(key)?.add({ call, startedAt, endedAt: scheduler.now });
  }
}
