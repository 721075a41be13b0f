import { HedgerowError } from "../../../src/errors.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { ConnectionLane } from "../../../src/store/postgres/connection/connection-lane.ts";
import type { ConnectionPool } from "../../../src/store/postgres/connection/connection-pool.ts";
import type { LaneName } from "../../../src/store/postgres/connection/lane-limits.ts";
import type { Prng } from "../world/prng.ts";

/** The kinds of call that a node makes. */
const KINDS: readonly (readonly [LaneName, "read" | "write"])[] = [
  ["own", "read"],
  ["own", "write"],
  ["users", "read"],
  ["users", "write"],
  ["writes", "write"],
  ["reads", "read"],
  ["reads", "read"],
];
const CALLERS_OF_KIND = 2;
/** The callers' timeouts in milliseconds. */
const TIMEOUTS_MS = [300, 2_000, 5_000];
/** Maximum milliseconds between two calls of a caller. */
const MAX_PAUSE_MS = 400;

interface Caller {
  readonly name: string;
  /** Start of the last call that succeeded. */
  succeededFrom: number;
}

/** Callers that read and write in all lanes of a pool until `stop`. */
export class PoolLoad {
  readonly violations: string[] = [];
  readonly #callers: Caller[] = [];
  #isStopped = false;
  #writes = 0;

  constructor(
    private readonly pool: ConnectionPool,
    private readonly prng: Prng,
  ) {
    for (const [lane, kind] of KINDS)
      for (let i = 0; i < CALLERS_OF_KIND; i++) void this.#callRepeatedly(lane, kind);
  }

  /** Names of the callers without a successful call that began at this time or later. */
  withoutSuccessSince(time: number): string[] {
    return this.#callers.filter((each) => each.succeededFrom < time).map(({ name }) => name);
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #callRepeatedly(laneName: LaneName, kind: "read" | "write"): Promise<void> {
    const lane = new ConnectionLane(this.pool, laneName);
    const { clock } = lane.runtime;
    const caller: Caller = { name: `${kind} of ${laneName}`, succeededFrom: -Infinity };
    this.#callers.push(caller);
    while (!this.#isStopped) {
      const options = { timeoutMs: this.prng.pick(TIMEOUTS_MS) };
      const startedAt = clock.now();
      try {
        if (kind === "read") await lane.read(kind, options, "SELECT");
        else await lane.write(kind, options, "INSERT", [++this.#writes]);
        caller.succeededFrom = startedAt;
      } catch (error) {
        if (!HedgerowError.is(error, "unavailable", "outcome_unknown"))
          this.violations.push(`a ${caller.name} failed with ${error}`);
      }
      await sleep(clock, this.prng.between(0, MAX_PAUSE_MS));
    }
  }
}
