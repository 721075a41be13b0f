import { HedgerowError } from "../../../src/errors.ts";
import type { Core } from "../../../src/node/core.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import type { StoredEntry } from "../../../src/store/ports.ts";
import type { Machine } from "../world/machine.ts";

export interface NamedToken {
  readonly name: string;
  readonly token: string;
}

/** The process in which a service's code runs. */
export interface Host {
  readonly name: string;
  readonly machine: Machine;
  /** Makes one call at the process's node. */
  call<T>(what: string, serve: (core: Core) => Promise<T>, timeoutMs: number): Promise<T>;
  /** Called when the database has refused a fence. */
  onFenced?(fence: NamedToken): void;
}

interface Increment {
  /** Id of the version that it read. */
  readonly read: string;
  readonly token: string;
  isAcknowledged: boolean;
}

/** Counters that are read, and written a while later. Only the fence protects the write: it has no condition. */
export class FencedCounters {
  /** Timeout of each read and write, in milliseconds. */
  timeoutMs = 1_000;
  gets = 0;
  /** Number of writes that the database refused for their fence. */
  fenced = 0;
  readonly keys = new Set<string>();
  readonly #increments = new Map<string, Increment>();

  get acknowledged(): number {
    return this.#acknowledgedIds().size;
  }

  /** Never looks at the grant again, like a careless service. */
  async increment(host: Host, key: string, { name, token }: NamedToken, workMs: number) {
    const { timeoutMs } = this;
    const fence = { name, token };
    this.keys.add(key);
    const [read] = await host.call("Get", ({ log }) => log.get(key, { timeoutMs }), timeoutMs);
    this.gets++;
    await sleep(host.machine, workMs);
    const id = `increment-${this.#increments.size + 1}`;
    const increment: Increment = { read: read?.id ?? "", token, isAcknowledged: false };
    this.#increments.set(id, increment);
    const value = `${Number(read?.value ?? 0) + 1}`;
    try {
      await host.call("Put", ({ log }) => log.put(key, value, { id, fence, timeoutMs }), timeoutMs);
      increment.isAcknowledged = true;
    } catch (error) {
      if (HedgerowError.is(error, "fenced")) {
        this.fenced++;
        host.onFenced?.(fence);
      }
      throw error;
    }
  }

  /** Returns all violations. `stored` has the versions of each counter, newest first. */
  check(stored: ReadonlyMap<string, readonly StoredEntry[]>): string[] {
    const histories = [...stored.values()].map((versions) => versions.map(({ id }) => id));
    const missing = this.#acknowledgedIds().difference(new Set(histories.flat()));
    return [
      ...[...missing].map((id) => `acknowledged ${id} is missing`),
      ...histories.flatMap((ids) => ids.flatMap((id, i) => this.#checkPair(ids[i + 1] ?? "", id))),
    ];
  }

  /** A write of unknown outcome may arrive after later ones of its own grant. Only `ifVersion` prevents that. */
  #checkPair(formerId: string, id: string): string[] {
    const former = this.#increments.get(formerId);
    const { read, token, isAcknowledged } = this.#increments.get(id) as Increment;
    if (former?.isAcknowledged !== true || read === formerId) return [];
    const isLate = !isAcknowledged && token === former.token;
    return isLate ? [] : [`acknowledged ${formerId} is overwritten by ${id}`];
  }

  #acknowledgedIds(): Set<string> {
    const all = this.#increments.entries();
    return new Set(all.filter(([, { isAcknowledged }]) => isAcknowledged).map(([id]) => id));
  }
}
