import { xxh64 } from "../../../src/hashing/xxh64.ts";
import { Holders } from "../world/holders.ts";
import type { Machine } from "../world/machine.ts";
import type { Scheduler } from "../world/scheduler.ts";

export const SHARDS = 5;
/** A key of each shard, by the shard's number. */
export const KEYS: readonly string[] = Array.from({ length: SHARDS }, (_, shard) => keyOf(shard));

/** The leadership, or the number of a shard. */
export type Grant = "leader" | number;
export const GRANTS: readonly Grant[] = ["leader", ...KEYS.keys()];

/** An attached process, or a node without `--attach`. */
export interface Grantee {
  readonly name: string;
  readonly machine: Machine;
  /** The token under which it holds the grant, by its own check; null if it does not. */
  token(grant: Grant): string | null;
}

/**
 * Checks that no two grantees hold one grant, and that each gain has a greater token. It asks a former holder only
 * when another one gains the grant. Asking makes a process compare its clock, which a paused one must do by itself.
 */
export class GrantChecker {
  /** Number of grants that were gained. */
  gains = 0;
  readonly #holders: Holders;
  readonly #wrongTokens: string[] = [];
  readonly #newest = new Map<Grant, bigint>();
  readonly #seen = new WeakMap<Grantee, readonly (string | null)[]>();

  constructor(private readonly scheduler: Scheduler) {
    this.#holders = new Holders(scheduler);
  }

  get violations(): string[] {
    return [...this.#holders.violations, ...this.#wrongTokens];
  }

  /** Called after each event in which the grantee may have gained a grant. */
  check(grantee: Grantee): void {
    const before = this.#seen.get(grantee) ?? [];
    const tokens = GRANTS.map((grant) => grantee.token(grant));
    this.#seen.set(grantee, tokens);
    for (const [index, token] of tokens.entries()) {
      if (token === null || token === before[index]) continue;
      this.#gain(grantee, GRANTS[index] as Grant, token);
    }
  }

  #gain(grantee: Grantee, grant: Grant, token: string): void {
    const { name, machine } = grantee;
    const claim = {
      get held() {
        return grantee.token(grant) === token;
      },
    };
    this.gains++;
    this.#holders.add(nameOf(grant), { address: name, machine, claim, limit: 1 });
    const newest = this.#newest.get(grant) ?? 0n;
    if (BigInt(token) > newest) this.#newest.set(grant, BigInt(token));
    else {
      const problem = `${name} gains ${nameOf(grant)} with token ${token} after ${newest}`;
      this.#wrongTokens.push(`${this.scheduler.now.toFixed(1)}: ${problem}`);
    }
  }
}

export function nameOf(grant: Grant): string {
  return grant === "leader" ? "the leadership" : `shard ${grant}`;
}

function keyOf(shard: number): string {
  for (let number = 0; ; number++) {
    const key = `key ${number}`;
    if (xxh64(new TextEncoder().encode(key)) % BigInt(SHARDS) === BigInt(shard)) return key;
  }
}
