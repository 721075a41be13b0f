import { createClient, type HedgerowClient } from "../../client/client.ts";
import { mayRepeat } from "../../client/transport/retry-rules.ts";
import { HedgerowError } from "../../errors.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Runtime } from "../../runtime/runtime.ts";

/** Log key of the versions. */
const KEY = "dev";
const PUT_INTERVAL_MS = 500;
/** Maximum versions to check: the newest. */
const MAX_CHECKED = 1_000;
/**
 * Maximum age in milliseconds of a version to check if the cluster removes old versions: the minimum of `--keep-age`,
 * minus the time of a check.
 */
const SURELY_KEPT_MS = 50_000;

/** Writes versions of a key, and checks that all acknowledged versions exist. */
export class PutCheck {
  /** Time of each acknowledgement, by the version's id. */
  readonly #acknowledged = new Map<string, number>();

  constructor(
    private readonly runtime: Runtime,
    /** URLs of the nodes, from node 1. */
    private readonly urls: readonly string[],
    /** Whether the cluster removes old versions. */
    private readonly removesOld: boolean,
    private readonly stop: AbortSignal,
  ) {}

  /** Writes versions until `stop` aborts. Throws errors that a retry cannot fix. */
  async run(): Promise<void> {
    const { runtime, stop: signal } = this;
    const client = this.#clientOf(1);
    for (let count = 1; ; count++) {
      const id = runtime.random.id(); // the same id again writes nothing twice
      await repeated(() => client.put({ key: KEY, value: `${count}`, id }, { signal }));
      this.#acknowledged.set(id, runtime.clock.now());
      const [oldest = ""] = this.#acknowledged.keys();
      if (this.#acknowledged.size > MAX_CHECKED) this.#acknowledged.delete(oldest);
      await sleep(runtime.clock, PUT_INTERVAL_MS, signal);
    }
  }

  /** Reads the acknowledged versions through a node. Returns a phrase with the result. */
  async check(node: number): Promise<string> {
    const client = this.#clientOf(node);
    const since = this.removesOld ? this.runtime.clock.now() - SURELY_KEPT_MS : -Infinity;
    const expected = [...this.#acknowledged].filter(([, at]) => at >= since).map(([id]) => id);
    const missing = await this.#missing(client, expected, BigInt(expected.length + 1)); // one may be in progress
    // Other programs may write the key too. Then the newest versions include theirs.
    const lost = missing.length === 0 ? 0 : (await this.#missing(client, missing, -1n)).length;
    const puts = `${expected.length} acknowledged ${expected.length === 1 ? "put" : "puts"}`;
    return lost === 0 ? `all ${puts} were read back` : `${lost} of ${puts} are missing`;
  }

  /** A client that calls this node first, and the other nodes after a failure. */
  #clientOf(node: number): HedgerowClient {
    const { urls } = this;
    return createClient({ addresses: [...urls.slice(node - 1), ...urls.slice(0, node - 1)] });
  }

  /** Returns the ids that are not among the newest `limit` versions. */
  async #missing(client: HedgerowClient, ids: readonly string[], limit: bigint): Promise<string[]> {
    const call = { signal: this.stop };
    const { entries } = await repeated(() => client.get({ key: KEY, limit }, call));
    const found = new Set(entries.map(({ id }) => id));
    return ids.filter((id) => !found.has(id));
  }
}

/** Repeats a call until it succeeds. The call must be safe to repeat. */
async function repeated<T>(call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof HedgerowError) || !mayRepeat(error, "idempotent")) throw error;
    }
  }
}
