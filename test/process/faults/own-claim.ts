// One claim of a client, judged by the client's own clock alone. Imports nothing of src.
import type { Node } from "../processes.ts";
import { serverStream } from "./server-stream.ts";

/** Request for a claim. */
export interface Wanted {
  readonly method: "HoldLock" | "HoldSemaphore";
  readonly request: { readonly name: string };
}

/** A message of the node: the grant or a renewal. */
interface Held {
  /** Fencing token of a lock, decimal. */
  readonly token?: string;
}

/** Milliseconds after which a renewal without a response is repeated. */
const RENEW_TIMEOUT_MS = 400;
const RENEW_EVERY_MS = 300;

/**
 * A claim from the node's first confirmation until the client releases it, learns of its end, or its lease expires.
 * Leases count from when the client sent the request.
 */
export class OwnClaim {
  readonly from = performance.now();

  constructor(
    private deadline: number,
    /** Fencing token of a lock. */
    readonly token: string,
  ) {}

  get until(): number {
    return this.deadline;
  }

  get held(): boolean {
    return performance.now() < this.deadline;
  }

  /** Extends the claim, unless it is already over. */
  extend(deadline: number): void {
    if (this.held) this.deadline = Math.max(this.deadline, deadline);
  }

  end(): void {
    this.deadline = Math.min(this.deadline, performance.now());
  }
}

/** Acquires a claim at `node`, runs `work`, and releases the claim. Throws StreamFailure, and the errors of `work`. */
export async function holdOnce(
  node: Node,
  { method, request }: Wanted,
  stopped: AbortSignal,
  onGrant: (claim: OwnClaim) => void,
  work: (claim: OwnClaim) => Promise<void>,
): Promise<void> {
  const done = new AbortController();
  const signal = AbortSignal.any([done.signal, stopped]);
  const hold = crypto.randomUUID();
  let claim: OwnClaim | null = null;
  let working: Promise<void> | null = null;
  const begin = async (token: string) => {
    try {
      const deadline = await renew(node, hold);
      if (deadline === null || performance.now() >= deadline || signal.aborted) return;
      claim = new OwnClaim(deadline, token);
      onGrant(claim);
      void keep(node, hold, claim, signal);
      await work(claim);
    } finally {
      claim?.end(); // before another client can get the claim
      done.abort();
    }
  };
  try {
    for await (const { token = "" } of serverStream<Held>(
      node,
      method,
      { ...request, hold },
      signal,
    )) {
      working ??= begin(token);
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    (claim as OwnClaim | null)?.end();
    done.abort();
    await working;
  }
}

async function keep(node: Node, hold: string, claim: OwnClaim, signal: AbortSignal): Promise<void> {
  while (!signal.aborted && claim.held) {
    await Bun.sleep(RENEW_EVERY_MS);
    claim.extend((await renew(node, hold)) ?? 0);
  }
}

/** Renews the claim. Returns its end by the client's clock; null if the node does not confirm the claim. */
async function renew(node: Node, hold: string): Promise<number | null> {
  const sentAt = performance.now();
  const answer = await node.call<{ lease?: string }>("KeepHold", { hold }, RENEW_TIMEOUT_MS);
  return answer.ok ? sentAt + Number.parseFloat(answer.value.lease ?? "0s") * 1e3 : null;
}
