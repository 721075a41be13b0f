// One claim of a client, judged by the client's own clock alone. Imports nothing of src.
import type { Node } from "../processes.ts";
import { failureOf } from "./failure.ts";
import { StreamFailure } from "./server-stream.ts";

/** Request for a claim. */
export interface Wanted {
  readonly method: "AcquireLock" | "AcquireSemaphore";
  readonly request: { readonly name: string };
}

/** The response to an acquisition or a renewal. */
interface Grant {
  /** Fencing token of a lock, decimal. */
  readonly token?: string;
  /** Owner of a permit. */
  readonly owner?: string;
  readonly lease?: string;
}

/** Exceeds each `wait` of a request. */
const ACQUIRE_TIMEOUT_MS = 10_000;
const RELEASE_TIMEOUT_MS = 2_000;
/** Milliseconds after which a renewal without a response is repeated. */
const RENEW_TIMEOUT_MS = 400;
const RENEW_EVERY_MS = 300;
const CHECK_EVERY_MS = 20;

/**
 * A claim from the node's first confirmation until the client releases it, or its lease expires.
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
  const hold = method === "AcquireSemaphore" && { hold: crypto.randomUUID() };
  const granted = await node.call<Grant>(method, { ...request, ...hold }, ACQUIRE_TIMEOUT_MS);
  if (!granted.ok) throw new StreamFailure(failureOf(granted).code, granted.message);
  const { token = "", owner } = granted.value;
  const held = hold ? { ...hold, owner } : { token };
  const renewal = { method, request: { ...request, ...held, wait: "0s" } };
  try {
    // The lease of the grant counts from before the wait.
    const deadline = await renew(node, renewal);
    if (performance.now() >= deadline || stopped.aborted) return;
    const claim = new OwnClaim(deadline, token);
    onGrant(claim);
    const keeping = keep(node, renewal, claim, stopped);
    try {
      await work(claim);
    } finally {
      claim.end(); // before another client can get the claim
      if (hold) await keeping; // a permit's renewal after its release would acquire another
    }
  } finally {
    const release = hold ? "ReleaseSemaphore" : "ReleaseLock";
    // A claim whose release fails expires.
    await node.call(release, { name: request.name, ...held }, RELEASE_TIMEOUT_MS);
  }
}

async function keep(
  node: Node,
  renewal: Wanted,
  claim: OwnClaim,
  stopped: AbortSignal,
): Promise<void> {
  let renewsAt = performance.now() + RENEW_EVERY_MS;
  for (; claim.held && !stopped.aborted; await Bun.sleep(CHECK_EVERY_MS)) {
    if (performance.now() < renewsAt) continue;
    claim.extend(await renew(node, renewal));
    renewsAt = performance.now() + RENEW_EVERY_MS;
  }
  claim.end();
}

/** Renews the claim. Returns its end by the client's clock; 0 if the node does not confirm the claim. */
async function renew(node: Node, { method, request }: Wanted): Promise<number> {
  const sentAt = performance.now();
  const answer = await node.call<Grant>(method, request, RENEW_TIMEOUT_MS);
  return answer.ok ? sentAt + Number.parseFloat(answer.value.lease ?? "0s") * 1e3 : 0;
}
